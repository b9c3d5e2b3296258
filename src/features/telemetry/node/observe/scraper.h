/// Converts a node's own metrics to samples, like a Prometheus scrape. Performs no I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "telemetry/rows.h"

namespace dlog::observe {

/// Remembers the series of the previous scrape. Not thread-safe.
class Scraper {
  public:
    explicit Scraper(std::string instance) : instance_(std::move(instance)) {}

    /// `text` is in Prometheus' text format, as DLog writes it. Adds a sample for each series, and
    /// a stale marker for each series that has disappeared since the previous scrape. `infos`
    /// receives the metadata of metrics that are seen for the first time.
    void scrape(std::string_view text, Timestamp time, telemetry::Rows& samples,
                telemetry::Rows& infos);

  private:
    struct Series {
        std::string labels;  ///< JSON
        std::uint64_t seen_in = 0;
    };

    void add_sample(std::string_view line, Timestamp time, telemetry::Rows& samples);
    [[nodiscard]] std::string labels_of(std::string_view series) const;

    const std::string instance_;
    /// Keyed by the metric name and labels, as they appear in the scraped text.
    std::map<std::string, Series, std::less<>> series_;
    std::set<std::string, std::less<>> described_;
    std::uint64_t scrape_count_ = 0;
};

}  // namespace dlog::observe
