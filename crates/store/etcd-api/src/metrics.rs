//! Metrics for Prometheus. The crate `prometheus` keeps the histograms and writes the text.

use std::collections::BTreeMap;
use std::time::Duration;

use prometheus::core::Metric as _;
use prometheus::proto::{Counter, Gauge, LabelPair, Metric, MetricFamily, MetricType};
use prometheus::{HistogramOpts, TextEncoder};

/// A distribution of durations. The bounds of its buckets double from 125 microseconds to 8.192 s.
#[derive(Debug)]
pub struct Histogram(prometheus::Histogram);

impl Default for Histogram {
    fn default() -> Self {
        let bounds = (0..17).map(|at| Duration::from_micros(125 << at).as_secs_f64());
        // It gets its name and its help text in `MetricsScrape::histogram`.
        let options = HistogramOpts::new("seconds", "seconds").buckets(bounds.collect());
        Self(prometheus::Histogram::with_opts(options).expect("the name and the bounds are valid"))
    }
}

impl Histogram {
    /// Records one duration in the histogram.
    pub fn observe(&self, duration: Duration) {
        self.0.observe(duration.as_secs_f64());
    }

    /// Returns whether no duration has been recorded.
    pub fn is_empty(&self) -> bool {
        self.0.get_sample_count() == 0
    }
}

/// The labels of a Prometheus sample, as pairs of name and value.
type MetricLabels<'a> = &'a [(&'a str, &'a str)];

/// The Prometheus samples collected for one request to `/metrics`. Samples with one name must be of
/// one type.
#[derive(Default, Debug)]
pub struct MetricsScrape(BTreeMap<String, MetricFamily>);

impl MetricsScrape {
    /// Adds a gauge sample: a value that can rise and fall.
    pub fn gauge(&mut self, name: &str, help: &str, labels: MetricLabels<'_>, value: u64) {
        let (mut metric, mut gauge) = (Metric::default(), Gauge::default());
        gauge.set_value(value as f64);
        metric.set_gauge(gauge);
        self.add(name, help, labels, MetricType::GAUGE, metric);
    }

    /// Adds a counter sample: a value that only rises.
    pub fn counter(&mut self, name: &str, help: &str, labels: MetricLabels<'_>, value: u64) {
        let (mut metric, mut counter) = (Metric::default(), Counter::default());
        counter.set_value(value as f64);
        metric.set_counter(counter);
        self.add(name, help, labels, MetricType::COUNTER, metric);
    }

    /// Adds a histogram of durations, in seconds.
    pub fn histogram(
        &mut self,
        name: &str,
        help: &str,
        labels: MetricLabels<'_>,
        value: &Histogram,
    ) {
        self.add(name, help, labels, MetricType::HISTOGRAM, value.0.metric());
    }

    /// Adds metrics for the CPU time, memory, threads and open files of this OS process. Only Linux
    /// reports them.
    pub(crate) fn process(&mut self) {
        #[cfg(target_os = "linux")]
        {
            use prometheus::core::Collector;
            let all = prometheus::process_collector::ProcessCollector::for_self().collect();
            self.0.extend(all.into_iter().map(|family| (family.name().into(), family)));
        }
    }

    /// Renders all samples in the Prometheus text format, sorted by name.
    pub fn text(self) -> String {
        let families: Vec<_> = self.0.into_values().collect();
        // Only a family without a name or without samples is refused.
        TextEncoder.encode_to_string(&families).unwrap_or_default()
    }

    fn add(
        &mut self,
        name: &str,
        help: &str,
        labels: MetricLabels<'_>,
        kind: MetricType,
        mut metric: Metric,
    ) {
        let label = |(name, value): &(&str, &str)| {
            let mut pair = LabelPair::default();
            pair.set_name((*name).into());
            pair.set_value((*value).into());
            pair
        };
        metric.set_label(labels.iter().map(label).collect());
        let family = self.0.entry(name.into()).or_insert_with(|| {
            let mut family = MetricFamily::default();
            family.set_name(name.into());
            family.set_help(help.into());
            family.set_field_type(kind);
            family
        });
        family.mut_metric().push(metric);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn histogram_buckets_are_cumulative_and_inclusive() {
        let (histogram, mut scrape) = (Histogram::default(), MetricsScrape::default());
        for micros in [0, 125, 126, 250, 1_000, 8_192_000, 8_192_001] {
            histogram.observe(Duration::from_micros(micros));
        }
        scrape.histogram("took", "How long.", &[("of", "x")], &histogram);
        let text = scrape.text();
        let value = |bound: &str| {
            let start = format!("took_bucket{{of=\"x\",le=\"{bound}\"}} ");
            let line = text.lines().find_map(|line| line.strip_prefix(&start));
            line.and_then(|count| count.parse::<u64>().ok())
        };
        assert_eq!(value("0.000125"), Some(2));
        assert_eq!(value("0.00025"), Some(4));
        assert_eq!((value("0.0005"), value("0.001")), (Some(4), Some(5)));
        assert_eq!((value("8.192"), value("+Inf")), (Some(6), Some(7)));
        assert!(text.starts_with("# HELP took How long.\n# TYPE took histogram\n"), "{text}");
        assert!(text.contains("took_sum{of=\"x\"} 16.38550"), "{text}");
        assert!(text.ends_with("took_count{of=\"x\"} 7\n"), "{text}");
    }
}
