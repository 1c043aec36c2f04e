#include "conclave/http/metrics.hpp"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <limits>
#include <sstream>

namespace conclave::http {
namespace {

double in_seconds(Duration span) { return std::chrono::duration<double>(span).count(); }

}  // namespace

void MetricsPage::add(std::string_view name, std::string_view help, Kind kind, Sample sample) {
  const auto [family, is_new] = families_.try_emplace(std::string(name));
  if (is_new) family->second = {std::string(help), kind, {}};
  family->second.samples.push_back(std::move(sample));
}

void MetricsPage::counter(std::string_view name, std::string_view help, double value, Labels labels) {
  add(name, help, Kind::counter, {std::move(labels), value, {}});
}

void MetricsPage::gauge(std::string_view name, std::string_view help, double value, Labels labels) {
  add(name, help, Kind::gauge, {std::move(labels), value, {}});
}

void MetricsPage::histogram(std::string_view name, std::string_view help, const HistogramView& histogram, Labels labels) {
  Sample sample{std::move(labels), in_seconds(histogram.sum), {}};
  sample.buckets.reserve(histogram.counts.size());
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < histogram.counts.size(); ++i) {
    count += histogram.counts[i];
    const bool last = i == histogram.bounds.size();
    sample.buckets.emplace_back(last ? std::numeric_limits<double>::infinity() : in_seconds(histogram.bounds[i]), count);
  }
  add(name, help, Kind::histogram, std::move(sample));
}

void MetricsPage::histogram(std::string_view name, std::string_view help, const LatencyHistogram& histogram, Labels labels) {
  this->histogram(name, help, histogram.view(), std::move(labels));
}

void MetricsPage::server(std::string_view prefix, const Counters& counters) {
  const std::string http = std::string(prefix) + "_http_";
  const auto number = [](std::uint64_t value) { return static_cast<double>(value); };
  gauge(http + "connections", "Number of open HTTP connections", number(counters.connections));
  gauge(http + "open_replies", "Number of HTTP responses in progress, including streams", number(counters.open_replies));
  counter(http + "connections_total", "Total number of accepted HTTP connections", number(counters.accepted));
  counter(http + "requests_total", "Total number of HTTP requests with valid headers", number(counters.requests));
  counter(http + "received_bytes_total", "Total bytes received on HTTP connections", number(counters.bytes_in));
  counter(http + "sent_bytes_total", "Total bytes sent on HTTP connections", number(counters.bytes_out));
  counter(http + "certificate_failures_total", "Total number of failed reloads of the HTTP certificates",
          number(counters.certificates_failed));
  for (std::size_t family = 1; family < counters.replies.size(); ++family) {
    counter(http + "replies_total", "Total number of HTTP responses, by status class", number(counters.replies[family]),
            {{"status", std::to_string(family) + "xx"}});
  }
  // An alert takes the rate of these, which misses the first refusals unless the series starts at zero.
  auto refused = counters.refused;
  for (const char* const kind : {"only_short_calls", "too_many_connections"}) refused.emplace(kind, 0);
  for (const auto& [kind, count] : refused) {
    counter(http + "refused_total", "Total number of rejected HTTP requests and connections, by reason", number(count),
            {{"kind", kind}});
  }
}

std::string MetricsPage::render() const {
  std::vector<prometheus::MetricFamily> families;
  for (const auto& [name, family] : families_) {
    prometheus::MetricFamily out;
    out.name = name;
    out.help = family.help;
    out.type = family.kind == Kind::counter ? prometheus::MetricType::Counter
               : family.kind == Kind::gauge ? prometheus::MetricType::Gauge
                                            : prometheus::MetricType::Histogram;
    for (const Sample& sample : family.samples) {
      prometheus::ClientMetric metric;
      for (const auto& [label, value] : sample.labels) metric.label.push_back({label, value});
      metric.counter.value = sample.value;
      metric.gauge.value = sample.value;
      metric.histogram.sample_sum = sample.value;
      metric.histogram.sample_count = sample.buckets.empty() ? 0 : sample.buckets.back().second;
      for (const auto& [bound, count] : sample.buckets) metric.histogram.bucket.push_back({count, bound});
      out.metric.push_back(std::move(metric));
    }
    families.push_back(std::move(out));
  }
  std::ostringstream text;
  prometheus::TextSerializer().Serialize(text, families);
  return std::move(text).str();
}

Reply MetricsPage::reply() const {
  return {.status = 200, .body = render(), .content_type = "text/plain; version=0.0.4; charset=utf-8"};
}

}  // namespace conclave::http
