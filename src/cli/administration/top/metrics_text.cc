#include "cli/administration/top/metrics_text.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>
#include <vector>

#include "base/parse_number.h"

namespace dlog::cli {

namespace {

/// Parses a decimal number, +Inf or -Inf. Returns nullopt for NaN and invalid input.
std::optional<double> parse_number(std::string_view text) {
    if (text.starts_with('+')) text.remove_prefix(1);
    const auto number = parse_as<double>(text);
    return number && !std::isnan(*number) ? number : std::nullopt;
}

/// Returns the last label's value and the sample value of each series with the prefix `head`, such
/// as `name{label="`.
std::vector<std::pair<std::string, double>> labelled(const Metrics& metrics,
                                                     const std::string& head) {
    std::vector<std::pair<std::string, double>> found;
    for (auto at = metrics.lower_bound(head);
         at != metrics.end() && at->first.starts_with(head) && at->first.ends_with("\"}"); ++at) {
        if (at->first.size() < head.size() + 2) break;
        found.emplace_back(at->first.substr(head.size(), at->first.size() - head.size() - 2),
                           at->second);
    }
    return found;
}

std::vector<monitor::Bucket> latencies_of(const Metrics& metrics, const std::string& api) {
    const std::string head = "dlog_request_latency_seconds_bucket{api=\"" + api + "\",le=\"";
    std::vector<monitor::Bucket> buckets;
    for (const auto& [text, count] : labelled(metrics, head)) {
        if (const auto limit = parse_number(text)) buckets.push_back({*limit, count});
    }
    std::ranges::sort(buckets, {}, &monitor::Bucket::limit);
    return buckets;
}

}  // namespace

Metrics parse_metrics(std::string_view text) {
    Metrics metrics;
    while (!text.empty()) {
        const std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        // DLog's labels contain no spaces, and its samples have no trailing timestamp.
        const std::size_t blank = line.rfind(' ');
        if (line.starts_with('#') || blank == std::string_view::npos || blank == 0) continue;
        const auto value = parse_number(line.substr(blank + 1));
        if (value) metrics[std::string(line.substr(0, blank))] = *value;
    }
    return metrics;
}

monitor::Counters counters_of(const Metrics& metrics) {
    const auto value_of = [&](std::string_view series) {
        const auto found = metrics.find(series);
        return found == metrics.end() ? 0 : found->second;
    };
    monitor::Counters counters{.bytes_in = value_of("dlog_produce_bytes_total"),
                               .bytes_out = value_of("dlog_fetch_bytes_total"),
                               .cpu_seconds = value_of("process_cpu_seconds_total")};
    for (const auto& [api, count] : labelled(metrics, "dlog_requests_total{api=\"")) {
        counters.requests.push_back({api, count, latencies_of(metrics, api)});
    }
    return counters;
}

}  // namespace dlog::cli
