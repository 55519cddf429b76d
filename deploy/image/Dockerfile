# The image is the program, `curl` for health checks, and a shell: 40 MB. `deploy/package` builds it; in a folder where its tar.gz was
# unpacked, `docker build -f …/deploy/image/Dockerfile .` does the same.
ARG BASE=debian:stable-slim
FROM $BASE AS debian
RUN apt-get update && apt-get install -y --no-install-recommends busybox ca-certificates curl
COPY gossamer /usr/bin/
COPY LICENSE-MIT LICENSE-APACHE THIRD-PARTY-NOTICES /image/usr/share/doc/gossamer/
RUN mkdir -p /image/tmp /image/etc /image/usr/bin && chmod 1777 /image/tmp \
    && cp -L --parents $(ldd /bin/busybox /usr/bin/curl /usr/bin/gossamer | grep -o '/[^ ]*' | grep -v ':$' | sort -u) \
        /etc/ssl/certs/ca-certificates.crt /usr/share/doc/*/copyright /usr/share/common-licenses/* /image \
    && cp /bin/busybox /usr/bin/curl /usr/bin/gossamer /image/usr/bin \
    && ln -s usr/bin /image/bin \
    && chroot /image /usr/bin/busybox --install -s /usr/bin \
    && echo 'gossamer:x:4068:4068::/home:/bin/sh' >/image/etc/passwd && echo 'gossamer:x:4068:' >/image/etc/group \
    && mkdir -p /image/var/lib/gossamer /image/var/lib/gossamer-known /image/home/.local/share \
    && ln -s /var/lib/gossamer /image/home/.local/share/gossamer

FROM scratch
COPY --from=debian /image /
RUN chown gossamer: /home /var/lib/gossamer /var/lib/gossamer-known && chmod 700 /var/lib/gossamer
USER gossamer
ENV HOME=/home GOSSAMER_KNOWN=/var/lib/gossamer-known/folders GOSSAMER_HIDE_TOKEN=1
VOLUME /var/lib/gossamer /var/lib/gossamer-known
HEALTHCHECK CMD ["curl", "-fsS", "http://127.0.0.1:4069/healthz"]
ENTRYPOINT ["gossamer"]
CMD ["up"]
