/// The items of a lock request, and their outcomes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/journal.h"
#include "contract/locking/lock_table.h"
#include "lockmanager/messages/lock_calls.h"

namespace dlog::lockmanager {

using Item = Acquire::Item;
using Outcome = AcquireResult::Outcome;
/// A topic and one of its partitions.
using consensus::raft::GroupId;

/// The most keys in one request, which a leader processes without yielding.
inline constexpr std::size_t kKeysMax = 1024;
/// The most blockers of one wait, and the most wait-for edges, that a lock table reports.
inline constexpr std::size_t kBlockersMax = 32;
inline constexpr std::size_t kEdgesMax = 65'536;
/// The sequence number of every wait for an advisory lock.
inline constexpr locking::Sequence kAdvisorySequence = 0;
/// A waiting transaction repeats its request after this time, even if nothing woke it.
inline constexpr Duration kRepeatInterval = milliseconds(500);

/// The session that requests a lock.
struct Requester {
    std::int32_t process = 0;
    std::string user;
    /// While it is set, waits fail with 57014. Call `Transaction::wake` after setting it.
    std::shared_ptr<const std::atomic<bool>> is_interrupted;
};

/// The values of these two types are sent between nodes and must not change.
enum class ItemKind : std::int8_t {
    kTable,  ///< It is kept by the leader of partition 0.
    kRow,
    kBarrier,  ///< No lock: it waits for the partition's open Kafka transactions.
};
enum class ItemStatus : std::int8_t {
    kNotTried,
    kGranted,
    kBusy,
    kUnavailable,  ///< The node cannot serve the partition.
    kLoading,      ///< The leader is still building the partition's key index.
    kFull,         ///< The leader's lock table is at its limit.
};

[[nodiscard]] inline ItemKind kind_of(const Item& item) {
    return static_cast<ItemKind>(item.kind);
}
[[nodiscard]] inline bool is_intention(const Item& item) {
    return kind_of(item) == ItemKind::kTable &&
           static_cast<locking::Mode>(item.mode) <= locking::Mode::kIntentionExclusive;
}
[[nodiscard]] inline ItemStatus status_of(const Outcome& outcome) {
    return static_cast<ItemStatus>(outcome.status);
}
[[nodiscard]] inline Outcome make_outcome(ItemStatus status, std::int64_t offset = -1) {
    return {.status = static_cast<std::int8_t>(status), .offset = offset};
}
[[nodiscard]] inline GroupId group_of(const Item& item) {
    return {.topic = item.topic, .partition = PartitionId(item.partition)};
}
[[nodiscard]] inline locking::Request request_of(const Item& item) {
    return {.resource = {.key_high = static_cast<std::uint64_t>(item.key_high),
                         .key_low = static_cast<std::uint64_t>(item.key_low),
                         .topic = item.topic,
                         .is_row = kind_of(item) == ItemKind::kRow},
            .mode = static_cast<locking::Mode>(item.mode),
            .sequence = item.sequence};
}

/// Returns true if a request continues after this outcome.
[[nodiscard]] inline bool is_done(const Item& item, const Outcome& outcome, bool skips_rows) {
    return status_of(outcome) == ItemStatus::kGranted ||
           (skips_rows && status_of(outcome) == ItemStatus::kBusy &&
            kind_of(item) == ItemKind::kRow);
}

}  // namespace dlog::lockmanager
