//! The alert rules and the dashboard in `deploy/monitoring` use only what a running program shows.

use std::io::{Write, read_to_string};
use std::net::TcpStream;

use serde_json::Value;

use crate::cluster::wait;
use crate::s3::Dev;

const RULES: &str = include_str!("../../../deploy/monitoring/alerts.yml");
const DASHBOARD: &str = include_str!("../../../deploy/monitoring/dashboard.json");
/// The labels that Prometheus adds.
const TARGET_LABELS: [&str; 2] = ["job", "instance"];
/// The metric from which queries take the label `machine`.
const MACHINES: &str = "gossamer_node_machine_info";

fn get(addr: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(addr.trim_end_matches('/')).unwrap();
    write!(stream, "GET {path} HTTP/1.0\r\nhost: localhost\r\n\r\n").unwrap();
    read_to_string(stream).unwrap()
}

/// The name with which a text begins, and the rest.
fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(text.len()))
}

/// Whether the metrics have each name, label and exact value in a query and its caption.
fn fits(metrics: &str, query: &str) -> bool {
    let lists = [("by (", ')'), ("on (", ')'), ("{{", '}')]
        .into_iter()
        .flat_map(|(begin, end)| query.split(begin).skip(1).map(move |rest| rest.split_once(end).unwrap().0));
    let labels = lists.flat_map(|list| list.split(',')).map(|it| it.trim().trim_start_matches("$labels."));
    let is_shown = |(name, rest): (&str, &str)| {
        let series = || metrics.lines().map(split_name).filter(|(known, _)| *known == name);
        let has_label = |(label, comparison): (&str, &str)| {
            let value = comparison.trim_start_matches(['!', '=']);
            let wanted = format!(",{label}={}", if value.starts_with('~') { "" } else { value });
            TARGET_LABELS.contains(&label)
                || series().any(|(_, rest)| rest.replace('{', ",").contains(&wanted))
        };
        let matchers = rest.strip_prefix('{').map_or("", |rest| rest.split_once('}').unwrap().0);
        let is_joined = |label: &str| label == "machine" && name != MACHINES && query.contains(MACHINES);
        series().next().is_some()
            && matchers.split_terminator(',').map(split_name).all(has_label)
            && labels.clone().filter(|label| !is_joined(label)).map(split_name).all(has_label)
    };
    query.contains("gossamer_")
        && query.match_indices("gossamer_").map(|(at, _)| split_name(&query[at..])).all(is_shown)
}

#[test]
fn rules_and_dashboard() {
    let dev = Dev::start();
    for path in ["/missing/a", "/missing/b", "/missing?invented"] {
        get(dev.word("AWS_ENDPOINT_URL=http://", ' '), path);
    }
    dev.gossamer(&["verify"]);
    let metrics = wait("a node to report its scrub", || {
        Some(get(dev.word("In a browser: http://", '\n'), "/metrics"))
            .filter(|all| all.contains("last_scrub"))
    });
    for line in [
        r#"gossamer_s3_requests_total{operation="GetObject",status="404"} 2"#,
        r#"gossamer_s3_requests_total{operation="Unknown",status="501"} 1"#,
        r#"gossamer_s3_request_duration_seconds_count{operation="GetObject"} 2"#,
    ] {
        assert!(metrics.lines().any(|it| it == line), "{line} is not in {metrics}");
    }
    assert!(!metrics.contains("gossamer_disk_sync_duration_seconds_count 0"), "{metrics}");

    let dashboard: Value = serde_json::from_str(DASHBOARD).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter();
    let queries = panels
        .flat_map(|panel| panel["targets"].as_array().unwrap())
        .map(|target| format!("{} {}", target["expr"].as_str().unwrap(), target["legendFormat"]))
        .chain([dashboard["templating"].to_string()])
        .chain(RULES.split_once("- alert:").unwrap().1.split("- alert:").map(str::to_owned));
    for query in queries {
        assert!(fits(&metrics, &query), "{query} does not fit {metrics}");
    }
    for wrong in [
        "gossamer_node",
        "sum by (id) (gossamer_node_up)",
        r#"gossamer_node_up{node!="a"}"#,
        "gossamer_node_up {{machine}}",
    ] {
        assert!(!fits(&metrics, wrong), "{wrong}");
    }
}
