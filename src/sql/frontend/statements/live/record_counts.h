/// A histogram of the event times of all records that a windowed query has read. If the input has
/// fewer records in a span than were counted, retention has deleted records of its windows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace dlog::live {

class RecordCounts {
  public:
    /// The number of records whose time, in microseconds, is at least `from` and less than `to`.
    struct Span {
        std::int64_t from = 0;
        std::int64_t to = 0;
        std::int64_t count = 0;

        bool operator==(const Span&) const = default;
    };

    static constexpr std::size_t kSpansMax = 48;

    /// Adds one cell of a fixed grid. Beyond `kSpansMax`, two neighbours are merged. Recent spans
    /// stay exact, and none grows beyond a small part of the `retained` records that the input
    /// still has at most, except for the span of those that it has lost.
    void add(Span cell, std::int64_t retained = INT64_MAX);
    /// Sorted and disjoint.
    [[nodiscard]] const std::vector<Span>& spans() const { return spans_; }

  private:
    void merge_two(double retained);

    std::vector<Span> spans_;
};

}  // namespace dlog::live
