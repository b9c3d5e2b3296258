/// A transaction's own record of its locks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "locking/lock_table.h"
#include "lockmanager/items.h"

namespace dlog::lockmanager {

/// It serves to count the locks, to find those of a savepoint, and to request them again from a new
/// leader. It holds no keys. Pure.
class HeldLocks {
  public:
    struct Held {
        locking::Request request;
        std::int32_t partition = 0;
    };

    /// Notes that the requests from `sequence` on belong to savepoint step `step`.
    void begin_step(std::uint64_t step, locking::Sequence sequence);
    /// Forgets the steps from `step` on, and returns their first sequence number.
    [[nodiscard]] std::optional<locking::Sequence> end_steps(std::uint64_t step);

    /// Records a granted lock, unless it was held. Sequence numbers must ascend.
    void add(const Item& item);
    /// Forgets the latest lock if it has at least this sequence number. Returns whether it did.
    bool remove_latest(locking::Sequence first);

    [[nodiscard]] locking::Modes modes_of(const locking::Resource& resource) const;
    [[nodiscard]] std::size_t row_count() const { return row_count_; }
    [[nodiscard]] std::size_t row_count(TopicId topic) const;
    /// In the order of their sequence numbers.
    [[nodiscard]] std::span<const Held> all() const { return all_; }

  private:
    std::vector<Held> all_;
    std::map<locking::Resource, locking::Modes> modes_;
    std::map<TopicId, std::size_t> rows_of_topic_;
    std::size_t row_count_ = 0;
    std::map<std::uint64_t, locking::Sequence> steps_;
};

}  // namespace dlog::lockmanager
