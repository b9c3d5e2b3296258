#include "telemetry/node/observe/scraper.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "base/assert.h"
#include "base/split.h"
#include "telemetry/node/observe/origin.h"

namespace dlog::observe {

namespace {

constexpr std::string_view kHelp = "# HELP ";
constexpr std::string_view kType = "# TYPE ";

std::string_view metric_name(std::string_view series) {
    return series.substr(0, series.find('{'));
}

/// Consumes a label value and its closing quote from the start of `text`.
std::string take_value(std::string_view& text) {
    std::string value;
    std::size_t at = 0;
    for (; at < text.size() && text[at] != '"'; ++at) {
        const bool is_escaped = text[at] == '\\' && at + 1 < text.size();
        if (is_escaped) ++at;
        value += is_escaped && text[at] == 'n' ? '\n' : text[at];
    }
    DLOG_ASSERT(at < text.size(), text);
    text.remove_prefix(at + 1);
    return value;
}

/// Splits the rest of a HELP or TYPE line into the metric name and the remaining text.
std::pair<std::string_view, std::string_view> split_comment(std::string_view rest) {
    const std::size_t blank = rest.find(' ');
    DLOG_ASSERT(blank != std::string_view::npos, rest);
    return {rest.substr(0, blank), rest.substr(blank + 1)};
}

}  // namespace

void Scraper::scrape(std::string_view text, Timestamp time, telemetry::Rows& samples,
                     telemetry::Rows& infos) {
    ++scrape_count_;
    std::string_view help;
    for (const std::string_view line : split_at(text, '\n')) {
        if (line.starts_with(kHelp)) {
            help = split_comment(line.substr(kHelp.size())).second;
        } else if (line.starts_with(kType)) {
            const auto [name, type] = split_comment(line.substr(kType.size()));
            if (!described_.emplace(name).second) continue;
            infos.add(telemetry::MetricInfo{
                .name = std::string(name), .type = std::string(type), .help = std::string(help)});
        } else if (!line.empty()) {
            add_sample(line, time, samples);
        }
    }
    std::erase_if(series_, [&](const auto& entry) {
        const auto& [series, known] = entry;
        if (known.seen_in == scrape_count_) return false;
        samples.add(telemetry::Sample{
            .time = time, .name = metric_name(series), .labels = known.labels, .is_stale = true});
        return true;
    });
}

void Scraper::add_sample(std::string_view line, Timestamp time, telemetry::Rows& samples) {
    // DLog's samples have no timestamp after the value.
    const std::size_t blank = line.rfind(' ');
    DLOG_ASSERT(blank != std::string_view::npos, line);
    const std::string_view series = line.substr(0, blank);
    double value = 0;
    const auto read = std::from_chars(line.data() + blank + 1, line.data() + line.size(), value);
    DLOG_ASSERT(read.ec == std::errc(), line);
    auto known = series_.find(series);
    if (known == series_.end()) {
        known = series_.emplace(series, Series{.labels = labels_of(series)}).first;
    }
    // A group that moves from one core to another may be listed twice.
    if (std::exchange(known->second.seen_in, scrape_count_) == scrape_count_) return;
    samples.add(telemetry::Sample{
        .time = time, .name = metric_name(series), .labels = known->second.labels, .value = value});
}

std::string Scraper::labels_of(std::string_view series) const {
    std::vector<std::pair<std::string_view, std::string>> found{{"instance", instance_},
                                                                {"job", std::string(kService)}};
    std::string_view rest = series.substr(metric_name(series).size());
    // Each label follows a brace or a comma.
    while (rest.size() > 1) {
        const std::size_t sign = rest.find("=\"");
        DLOG_ASSERT(sign != std::string_view::npos, series);
        const std::string_view name = rest.substr(1, sign - 1);
        rest.remove_prefix(sign + 2);
        found.emplace_back(name, take_value(rest));
    }
    std::ranges::sort(found);
    std::vector<telemetry::Label> labels;
    for (const auto& [name, value] : found) labels.push_back({name, value});
    std::string json;
    telemetry::append_labels(json, labels);
    return json;
}

}  // namespace dlog::observe
