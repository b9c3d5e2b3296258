/// A transaction's write set for one keyed table. It stays in memory until COMMIT sends it to the
/// log.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "contract/log.h"

namespace dlog::duck {

/// A row that the transaction has written or deleted.
struct RowChange {
    std::string key;
    /// The offset of the row's record in the snapshot, or `contract::kNoRecord` if there was no
    /// row.
    std::int64_t expected = contract::kNoRecord;
    /// Unset if the row is deleted.
    std::optional<std::string> value = {};
    /// For a misplaced record, the partition that it is in. A record is misplaced if a client wrote
    /// it to a partition other than its key's. It can only be deleted.
    std::optional<std::int32_t> misplaced = {};
    /// A row of a table without a PRIMARY KEY keeps its `_timestamp`, which may be an event time.
    std::optional<std::int64_t> timestamp_ms = {};
};

/// Holds one change per key, however often the key changed, in order of first change.
class Changes {
  public:
    /// A key that has already changed keeps its original expected offset.
    void add(std::vector<RowChange> changes);
    /// Sets the `contract::Step` of subsequent changes; 0 if no savepoint can undo them.
    void set_step(std::uint64_t step);
    /// Undoes the changes of this step and of later ones.
    void roll_back_to(std::uint64_t step);
    const RowChange* find(const std::string& key, std::optional<std::int32_t> misplaced = {}) const;
    const std::vector<RowChange>& all() const { return changes_; }

    /// Returns the next batch of records for COMMIT to write, or an empty list when all are taken.
    std::vector<contract::NewRecord> take(const contract::TopicPtr& topic);
    /// Call this after the commit. Returns the changes that `take` turned into records, in order.
    std::vector<RowChange> take_written();

  private:
    /// The undo log of one step.
    struct Undo {
        std::uint64_t step = 0;
        std::size_t size = 0;  ///< the size of `changes_` before the step
        /// The previous values of the entries before `size`, by position.
        std::unordered_map<std::size_t, std::optional<std::string>> values = {};
    };

    std::uint64_t step_ = 0;
    std::vector<Undo> undos_;
    std::vector<RowChange> changes_;
    std::unordered_map<std::string, std::size_t> places_;
    /// Positions in `changes_`, keyed by partition and record key.
    std::map<std::pair<std::int32_t, std::string>, std::size_t> misplaced_places_;
    std::size_t taken_ = 0;
};

}  // namespace dlog::duck
