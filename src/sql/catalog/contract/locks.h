/// Row and table locks, which make concurrent SQL writers wait for each other.
///
/// Locks live in the memory of each partition's leader, and a leader change loses them. Their
/// transaction then cannot commit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "contract/error.h"
#include "contract/locking/mode.h"

namespace dlog::contract {

struct Topic;

using LockMode = locking::Mode;

/// The action to take when another transaction holds a conflicting lock.
enum class LockWait : std::int8_t {
    kBlock,
    kFail,  ///< NOWAIT
    kSkip,  ///< SKIP LOCKED; only for rows
};

struct LockOptions {
    LockMode mode = LockMode::kExclusive;
    LockWait wait = LockWait::kBlock;
    /// `lock_timeout`; 0 means no limit.
    std::int64_t timeout_ms = 0;
    /// The savepoint step that `Locks::roll_back_to` refers to.
    std::uint64_t step = 0;
};

/// The outcome of locking one key.
struct RowGrant {
    /// False only with `LockWait::kSkip`.
    bool is_granted = false;
    /// The offset of the key's latest record, or `kNoRecord` if the key is absent or deleted. Every
    /// later snapshot includes that record.
    std::int64_t latest = -1;
};

/// The locks of one transaction. Destroying the object releases them. Requests are granted in
/// arrival order. Thread-safe; calls block.
///
/// Errors: 55P03 for `LockWait::kFail` and at the timeout, 40P01 for the victim of a deadlock,
/// 57014 after an interrupt, 42501 without the privilege to write to the table, and 53200 beyond
/// `kRowsMax` or the node's limits. Locks that a failed call had already acquired stay held.
class Locks {
  public:
    /// The most row locks that a transaction can hold in one table. It must lock the table instead.
    static constexpr std::size_t kRowsMax = 65'536;

    virtual ~Locks() = default;

    /// Locks record keys of a keyed topic, and returns one entry per key. A key that an open Kafka
    /// transaction has written, or whose latest record is not visible yet, counts as locked.
    /// Locking a key again is allowed, and can upgrade its mode.
    ///
    /// With `LockWait::kSkip`, keys are tried in order until `grants_max` are granted.
    [[nodiscard]] virtual Result<std::vector<RowGrant>> lock_rows(
        const std::shared_ptr<const Topic>& topic, std::span<const std::string> keys,
        const LockOptions& options,
        std::size_t grants_max = std::numeric_limits<std::size_t>::max()) = 0;

    /// Locks a whole topic, keyed or not. Every later snapshot includes the commits of the earlier
    /// holders of conflicting locks. To ensure that, a mode from kShared up also waits for the
    /// Kafka transactions that are open in a keyed topic.
    [[nodiscard]] virtual Result<void> lock_table(const std::shared_ptr<const Topic>& topic,
                                                  const LockOptions& options) = 0;

    /// Call it before the commit. Fails with 40001 if a lock on a table or an existing row has been
    /// lost. Otherwise no new leader grants these locks before they are released.
    ///
    /// A node that is then paused or cut off still loses them. Conditional records detect that for
    /// the rows that are written. If the locks also protect other reads, set `guards_reads`: the
    /// commit then fails too, but needs a Kafka transaction and one more sync.
    [[nodiscard]] virtual Result<void> confirm(bool guards_reads) = 0;

    /// Releases the locks that were first acquired at `step` or later.
    virtual void roll_back_to(std::uint64_t step) = 0;
};

}  // namespace dlog::contract
