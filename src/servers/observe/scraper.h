/// Makes samples of a node's own metrics, as Prometheus does of a target. Pure.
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

/// Remembers the series of the last text. For one thread at a time.
class Scraper {
  public:
    explicit Scraper(std::string instance) : instance_(std::move(instance)) {}

    /// `text` is in Prometheus' text format, as this program writes it. Adds a sample for each of
    /// its series, and a stale marker for each series that only the last text had. `infos` gets the
    /// metrics that no earlier text had.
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
    /// By the text before the value.
    std::map<std::string, Series, std::less<>> series_;
    std::set<std::string, std::less<>> described_;
    std::uint64_t scrape_count_ = 0;
};

}  // namespace dlog::observe
