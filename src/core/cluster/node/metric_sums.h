/// Sums metrics over a node's cores and renders them in the Prometheus text format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::node {

/// Sums the values that the cores report under the same name. `name` and `help` must have static
/// lifetime.
class MetricSums {
  public:
    /// Adds a monotonic counter, cumulative since the node started.
    void counter(std::string_view name, std::string_view help, std::uint64_t value) {
        add({name, "counter", help, value});
    }
    void gauge(std::string_view name, std::string_view help, std::uint64_t value) {
        add({name, "gauge", help, value});
    }
    /// Adds a gauge whose value is the maximum over the cores, instead of their sum.
    void peak(std::string_view name, std::string_view help, std::uint64_t value) {
        add({name, "gauge", help, value, true});
    }
    /// Renders the metrics in the order in which they were first added.
    [[nodiscard]] std::string text() const;

  private:
    struct Metric {
        std::string_view name;
        std::string_view type;
        std::string_view help;
        std::uint64_t sum = 0;
        bool is_peak = false;
    };
    void add(const Metric& metric);

    std::vector<Metric> metrics_;
};

}  // namespace dlog::node
