//! Draws the results: a row for each goal, on a logarithmic scale: twice as fast is as far from 1 as half as fast.

use std::ops::Range;

use crate::goals::{Comparison, Spread};

/// Position of the scale, in pixels from the left.
const SCALE_PX: Range<f64> = 476.0..840.0;
const WIDTH_PX: f64 = 900.0;
const TOP_PX: f64 = 64.0;
const ROW_HEIGHT_PX: f64 = 28.0;
/// Values that may be marked on the scale.
const TICKS: [f64; 13] = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0];

/// Readers may have a light or a dark screen, so the picture has its own background.
const STYLE: &str = "\
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.faint, .step { fill: #59636e }
.step { text-anchor: middle }
.ground { fill: #ffffff }
.line { stroke: #d1d9e0 }
.one { stroke: #59636e }
.range { stroke: #0969da; stroke-width: 3; stroke-linecap: round; opacity: 0.5 }
.median { fill: #0969da }
.goal { stroke: #bc4c00; stroke-width: 3 }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc }
  .faint, .step { fill: #9198a1 }
  .ground { fill: #0d1117 }
  .line { stroke: #3d444d }
  .one { stroke: #9198a1 }
  .range { stroke: #4493f8 }
  .median { fill: #4493f8 }
  .goal { stroke: #f0883e }
}
";

/// The whole picture.
pub(crate) fn svg(comparisons: &[Comparison]) -> String {
    let ends = ends(comparisons);
    let bottom = TOP_PX + ROW_HEIGHT_PX * comparisons.len() as f64;
    let height = bottom + 16.0;
    let mut parts = vec![
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH_PX} {height}\" role=\"img\">"
        ),
        "<title>How many times as fast as others Gossamer is</title>".to_owned(),
        format!("<style>\n{STYLE}</style>"),
        format!("<rect class=\"ground\" width=\"{WIDTH_PX}\" height=\"{height}\"/>"),
        legend(),
    ];
    for step in TICKS.into_iter().filter(|step| (ends.start..=ends.end).contains(step)) {
        let (x, class) = (x_position(step, &ends), if step == 1.0 { "one" } else { "line" });
        parts.push(line(class, [x, TOP_PX - 8.0], [x, bottom]));
        parts.push(text("step", x, TOP_PX - 14.0, &format!("{step}×")));
    }
    let rows = comparisons.iter().enumerate();
    parts.extend(
        rows.map(|(number, comparison)| {
            row(comparison, TOP_PX + ROW_HEIGHT_PX * (number as f64 + 0.5), &ends)
        }),
    );
    parts.push("</svg>\n".to_owned());
    parts.join("\n")
}

fn row(comparison: &Comparison, y: f64, ends: &Range<f64>) -> String {
    let Comparison { title, baseline, goal, speedup: Spread { lowest, median, highest } } = comparison;
    let [lowest, middle, highest] = [lowest, median, highest].map(|speedup| x_position(*speedup, ends));
    let goal = goal.map(|speedup| x_position(speedup, ends));
    let parts = [
        text("", 16.0, y + 4.0, title),
        text("faint", 264.0, y + 4.0, &format!("vs. {baseline}")),
        line("range", [lowest, y], [highest, y]),
        goal.map(|goal| line("goal", [goal, y - 8.0], [goal, y + 8.0])).unwrap_or_default(),
        format!("<circle class=\"median\" cx=\"{middle:.1}\" cy=\"{y}\" r=\"5\"/>"),
        text("", SCALE_PX.end + 12.0, y + 4.0, &format!("{median:.2}")),
    ];
    parts.join("")
}

fn legend() -> String {
    let parts = [
        text("", 16.0, 24.0, "Times as fast as others"),
        "<circle class=\"median\" cx=\"270\" cy=\"20\" r=\"5\"/>".to_owned(),
        text("faint", 281.0, 24.0, "median"),
        line("range", [342.0, 20.0], [362.0, 20.0]),
        text("faint", 371.0, 24.0, "lowest to highest round"),
        line("goal", [552.0, 12.0], [552.0, 28.0]),
        text("faint", 562.0, 24.0, "goal"),
    ];
    parts.join("")
}

/// The two ticks between which all values lie.
fn ends(comparisons: &[Comparison]) -> Range<f64> {
    let all = || {
        comparisons.iter().flat_map(|of| [of.speedup.lowest, of.speedup.highest, of.goal.unwrap_or(1.0), 1.0])
    };
    let (lowest, highest) = (all().fold(1.0, f64::min), all().fold(1.0, f64::max));
    let below = TICKS.into_iter().rev().find(|step| *step <= lowest);
    let above = TICKS.into_iter().find(|step| *step >= highest);
    below.unwrap_or(lowest)..above.unwrap_or(highest)
}

/// The position of a value on the scale.
fn x_position(speedup: f64, ends: &Range<f64>) -> f64 {
    let part = (speedup / ends.start).ln() / (ends.end / ends.start).ln();
    SCALE_PX.start + part * (SCALE_PX.end - SCALE_PX.start)
}

fn line(class: &str, [x1, y1]: [f64; 2], [x2, y2]: [f64; 2]) -> String {
    format!("<line class=\"{class}\" x1=\"{x1:.1}\" y1=\"{y1}\" x2=\"{x2:.1}\" y2=\"{y2}\"/>")
}

fn text(class: &str, x: f64, y: f64, text: &str) -> String {
    format!("<text class=\"{class}\" x=\"{x:.1}\" y=\"{y}\">{text}</text>")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(lowest: f64, highest: f64) -> Comparison {
        let speedup = Spread { lowest, median: 1.0, highest };
        Comparison { title: "put".to_owned(), baseline: "etcd".to_owned(), goal: Some(2.0), speedup }
    }

    #[test]
    fn the_scale_holds_everything() {
        assert_eq!(ends(&[of(0.3, 1.0), of(1.0, 11.0)]), 0.2..20.0);
        assert_eq!(ends(&[of(1.0, 1.0)]), 1.0..2.0);
        assert_eq!(ends(&[of(0.001, 300.0)]), 0.001..300.0);
    }

    #[test]
    fn twice_as_fast_is_as_far_as_half_as_fast() {
        let ends = 0.1..10.0;
        assert_eq!(
            [0.1, 10.0].map(|speedup| x_position(speedup, &ends).round()),
            [SCALE_PX.start, SCALE_PX.end]
        );
        let [half, one, twice] = [0.5, 1.0, 2.0].map(|speedup| x_position(speedup, &ends));
        assert!((one - half - (twice - one)).abs() < 1e-9);
    }
}
