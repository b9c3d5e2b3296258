/// A transaction's own record of its locks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "contract/locking/lock_table.h"
#include "lockmanager/items.h"

namespace dlog::lockmanager {

/// It serves to count the locks, to find those of a savepoint, and to confirm them with their
/// leaders. It holds no keys. Pure.
class HeldLocks {
  public:
    /// The first grant in a partition. If that lock is still held, so are the later ones.
    struct FirstGrant {
        NodeId node;
        LeaderEpoch epoch;
        locking::Sequence sequence = 0;
    };

    /// Notes that the requests from `sequence` on belong to savepoint step `step`.
    void begin_step(std::uint64_t step, locking::Sequence sequence);
    /// Forgets the steps from `step` on, and returns their first sequence number.
    [[nodiscard]] std::optional<locking::Sequence> end_steps(std::uint64_t step);

    /// Records a granted lock, unless it was held. Sequence numbers must ascend.
    void add(const Item& item, const Outcome& grant);
    /// Forgets the latest lock if it has at least this sequence number. Returns whether it did.
    bool remove_latest(locking::Sequence first);

    [[nodiscard]] locking::Modes modes_of(const locking::Resource& resource) const;
    [[nodiscard]] std::size_t row_count() const { return row_count_; }
    [[nodiscard]] std::size_t row_count(TopicId topic) const;
    [[nodiscard]] const std::map<GroupId, FirstGrant>& first_grants() const {
        return first_grants_;
    }
    /// False with only intention locks and locks of absent keys. Another transaction can take such
    /// a lock only to insert the key, and conditional records detect that.
    [[nodiscard]] bool guards_data() const { return first_guard_.has_value(); }

  private:
    std::vector<locking::Request> all_;  ///< in the order of their sequence numbers
    std::map<GroupId, FirstGrant> first_grants_;
    std::optional<locking::Sequence> first_guard_;
    std::map<locking::Resource, locking::Modes> modes_;
    std::map<TopicId, std::size_t> rows_of_topic_;
    std::size_t row_count_ = 0;
    std::map<std::uint64_t, locking::Sequence> steps_;
};

}  // namespace dlog::lockmanager
