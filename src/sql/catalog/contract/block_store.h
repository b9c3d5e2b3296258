/// The files in which the PromQL cache keeps the samples of a topic by series
/// (docs/guides/telemetry/promql.md).
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "contract/error.h"
#include "contract/log.h"

namespace dlog::contract {

/// Immutable bytes that were derived from the committed records in [`first`, `mark.end`) of one
/// partition.
struct Block {
    virtual ~Block() = default;

    std::int64_t first = 0;
    ReadMark mark = {};
    ByteView bytes = {};
};
using BlockPtr = std::shared_ptr<const Block>;

/// A block that is being written. It is discarded unless `finish` succeeds.
class NewBlock {
  public:
    virtual ~NewBlock() = default;
    [[nodiscard]] virtual Result<void> append(ByteView bytes) = 0;
    [[nodiscard]] virtual Result<BlockPtr> finish() = 0;
};

/// Keeps blocks among the column files, and removes them when the log deletes one of their records.
/// It checks no privileges. Thread-safe.
///
/// The engine's `ColumnMaintainer` implements this interface too.
class BlockStore {
  public:
    virtual ~BlockStore() = default;

    /// Returns the valid blocks that end after the offset `from`, in order. They do not overlap.
    /// `cut` must be newer than all blocks, because a block outside it is removed.
    [[nodiscard]] virtual Result<std::vector<BlockPtr>> find(Log& log, const TopicPtr& topic,
                                                             std::int32_t partition,
                                                             const OffsetRange& cut,
                                                             std::int64_t from) = 0;
    /// The finished block replaces those that it overlaps. Writing fails with 53100 or 58030 if the
    /// file cannot be stored. Returns null if the topic must not have files.
    [[nodiscard]] virtual std::unique_ptr<NewBlock> create(const Topic& topic,
                                                           std::int32_t partition,
                                                           std::int64_t first, ReadMark mark) = 0;
    /// Removes a block that cannot be decoded. Ignores a block that is not in the store.
    virtual void discard(const BlockPtr& block) = 0;
};

}  // namespace dlog::contract
