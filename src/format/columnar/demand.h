/// How often statements have read each stretch of a partition from its records.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "columnar/offset_span.h"

namespace dlog::columnar {

/// Its memory is bounded: it forgets the lowest offsets first.
class Demand {
  public:
    void add_read(Stretch read);
    /// These offsets have a file now, or no records any more.
    void forget(Stretch offsets);
    /// The offsets that were read at least so often, in order. No two stretches touch.
    [[nodiscard]] std::vector<Stretch> read_at_least(int times) const;
    [[nodiscard]] bool is_empty() const { return counts_.empty(); }

  private:
    template <class Change>
    void change(Stretch offsets, const Change& changed);

    /// The count of the offsets from this one to the next. Neighbours differ, and the last is 0.
    std::map<std::int64_t, int> counts_;
};

}  // namespace dlog::columnar
