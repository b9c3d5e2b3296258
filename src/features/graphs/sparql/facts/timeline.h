/// The periods of valid time in which a fact holds.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace dlog::facts {

/// Microseconds since 1970-01-01 in UTC. The two limits stand for open bounds.
using ValidTime = std::int64_t;
inline constexpr ValidTime kLatest = std::numeric_limits<ValidTime>::max();
inline constexpr ValidTime kEarliest = -kLatest;

/// The half-open range [`from`, `to`), and the provenance of the fact in it.
struct Period {
    ValidTime from = kEarliest;
    ValidTime to = kLatest;
    std::optional<std::string> source = {};

    [[nodiscard]] bool contains(ValidTime time) const { return from <= time && time < to; }
    [[nodiscard]] bool is_unbounded() const { return from == kEarliest && to == kLatest; }
    bool operator==(const Period&) const = default;
};

/// Each operation takes logarithmic time, besides that for the periods that it removes.
class Timeline {
  public:
    /// Replaces whatever the range has. It must not be empty.
    void assign(Period period);
    void erase(ValidTime from, ValidTime to);

    /// Returns the periods in order. Adjacent ones with the same source are merged.
    [[nodiscard]] std::vector<Period> periods() const;
    /// Returns the parts of `period` that this timeline does not cover.
    [[nodiscard]] std::vector<Period> gaps_in(const Period& period) const;

  private:
    void split_at(ValidTime time);

    /// Keyed by `from`.
    std::map<ValidTime, Period> periods_;
};

struct Difference {
    std::vector<Period> retracted;
    /// Includes the ranges whose source has changed.
    std::vector<Period> asserted;
};

/// Both arguments are sorted and disjoint.
[[nodiscard]] Difference difference(const std::vector<Period>& before,
                                    const std::vector<Period>& after);

}  // namespace dlog::facts
