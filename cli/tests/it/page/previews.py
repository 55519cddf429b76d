"""Sound and film, of which a browser fetches only the parts that it plays."""

import random
import re
import wave

from browser import drop, made, person, row, shown, until, visit

SOUND_S = 40
RATE = 44_100

# Records a film of changing colours. Only the browser can make one: no other program here does.
RECORD = """async () => {
    const canvas = document.createElement('canvas');
    const paint = canvas.getContext('2d');
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: 'video/webm;codecs=vp8' });
    const pieces = [];
    recorder.ondataavailable = ({ data }) => { if (data.size) pieces.push(data); };
    const stopped = new Promise((resolve) => { recorder.onstop = resolve; });
    recorder.start(100);
    for (let frame = 0; frame < 15 || (!pieces.length && frame < 900); frame += 1) {
        paint.fillStyle = `hsl(${frame * 24} 80% 50%)`;
        paint.fillRect(0, 0, canvas.width, canvas.height);
        await new Promise((resolve) => setTimeout(resolve, 33));
    }
    recorder.stop();
    await stopped;
    return [...new Uint8Array(await new Blob(pieces).arrayBuffer())];
}"""


def sound():
    """Noise in stereo. Silence consists of equal pieces, of which the cluster would store only one."""
    path = made("sound.wav", b"")
    with wave.open(str(path), "wb") as file:
        file.setparams((2, 2, RATE, 0, "NONE", "not compressed"))
        file.writeframes(random.Random(7).randbytes(SOUND_S * RATE * 4))
    return path


def film(page):
    studio = page.context.new_page()
    content = bytes(studio.evaluate(RECORD))
    studio.close()
    page.bring_to_front()
    return made("film.webm", content)


def play(page, name, start):
    """Opens a file, and plays it from this second to its end."""
    row(page, name).get_by_role("link").click()
    player = page.locator(".preview audio, .preview video")
    until(page, lambda: player.evaluate("player => player.readyState > 0"))
    player.evaluate("(player, start) => { player.muted = true; if (start) player.currentTime = start; player.play(); }", start)
    until(page, lambda: player.evaluate("player => player.ended"))
    return player


def plays_alone(page, name):
    """Somebody with a link gets a film by itself. The browser's own player fetches it once more."""
    link = page.evaluate("""(name) => import('/page/api.js').then(({ ask }) => ask('POST', '/api/links', { name }))
        .then(({ url }) => location.origin + url)""", name)
    friend = person(page.context.browser)
    with friend.expect_response(lambda response: response.request.resource_type == "media") as played:
        friend.goto(link, wait_until="commit")
    assert played.value.status < 400, played.value.status
    friend.context.close()


def leave(page):
    page.go_back()
    page.locator(".preview").wait_for(state="detached")


def plays(page):
    """Hears the end of a long sound, for which the beginning is not needed, and sees a film."""
    visit(page, "files/recordings/")
    shown(page, "No such folder")
    drop(page, sound(), film(page))
    shown(page, "2 files stored")
    page.locator("#tray").get_by_role("button", name="Close").click()
    ranges = []
    page.on("response", lambda response: ranges.append(response.headers.get("content-range", "")) if "/files/recordings/" in response.url else None)
    assert round(play(page, "sound.wav", SOUND_S - 0.3).evaluate("player => player.duration")) == SOUND_S
    begins = [int(re.match(r"bytes (\d+)-", part)[1]) for part in ranges]
    assert max(begins) > SOUND_S * RATE * 2, ranges
    leave(page)
    # A preview that the Back button has closed can be opened again.
    row(page, "sound.wav").get_by_role("link").click()
    page.locator(".preview audio").wait_for()
    leave(page)
    assert play(page, "film.webm", 0).evaluate("player => player.videoWidth") == 300
    leave(page)
    plays_alone(page, "recordings/film.webm")
