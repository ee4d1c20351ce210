//! Exports traces to the formats of other tools: ITF, Mermaid and ShiViz.

pub(crate) mod itf;
pub(crate) mod mermaid;
pub(crate) mod shiviz;

/// Encodes a trace as JSON Lines: the header, the events and the footer.
pub fn json_lines(trace: &quorate_trace::Trace) -> alloc::string::String {
    use serde_json::to_string;
    let lines = [to_string(&trace.header)].into_iter().chain(trace.events.iter().map(to_string));
    // Only a map whose keys are no strings cannot be encoded, and a trace has none.
    lines.chain([to_string(&trace.footer)]).map(|line| line.unwrap_or_default() + "\n").collect()
}
