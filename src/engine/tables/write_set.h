/// The changes that a transaction has made in a keyed table. They stay in memory until COMMIT sends
/// them to the log.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "contract/log.h"

namespace dlog::duck {

/// A row that the transaction has written or deleted.
struct RowChange {
    std::string key;
    /// The offset of the row that the transaction saw first; `contract::kNoRecord` if there was none.
    std::int64_t expected = contract::kNoRecord;
    /// Empty if the row is gone.
    std::optional<std::string> value = {};
    /// Set for a stray, which is a record that a client has put into another partition than its
    /// key's. It is the partition that the record lies in. A stray can only be deleted.
    std::optional<std::int32_t> stray = {};
};

/// One for each key, however often it changed, in the order in which they changed first.
class Changes {
  public:
    /// A key that has changed before keeps the offset that it expects of the log.
    void add(std::vector<RowChange> changes);
    /// The `contract::Step` of the next changes; 0 if no savepoint can undo them.
    void set_step(std::uint64_t step);
    /// Undoes the changes of this step and of later ones.
    void roll_back_to(std::uint64_t step);
    const RowChange* find(const std::string& key, std::optional<std::int32_t> stray = {}) const;
    const std::vector<RowChange>& all() const { return changes_; }

    /// Returns the next records that COMMIT is to write; none when all are taken.
    std::vector<contract::NewRecord> take(const contract::TopicPtr& topic);
    /// After the commit: the changes that `take` has made records of, in their order.
    std::vector<RowChange> take_written();

  private:
    /// How to undo the changes of one step.
    struct Undo {
        std::uint64_t step = 0;
        std::size_t size = 0;  ///< of `changes_` before the step
        /// The earlier values of those before `size`, by place.
        std::unordered_map<std::size_t, std::optional<std::string>> values = {};
    };

    std::uint64_t step_ = 0;
    std::vector<Undo> undos_;
    std::vector<RowChange> changes_;
    std::unordered_map<std::string, std::size_t> places_;
    /// By partition and key.
    std::map<std::pair<std::int32_t, std::string>, std::size_t> stray_places_;
    std::size_t taken_ = 0;
};

}  // namespace dlog::duck
