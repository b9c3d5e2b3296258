/// Reads, in the engine process, the offsets that the node's cores publish (wire/ipc/shm/page.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "contract/log.h"
#include "wire/ipc/shm/layout.h"

namespace dlog::remote {

/// Reads the same clock that the node's cores use.
[[nodiscard]] Instant monotonic_now();

/// Points into the node's shared memory, which must outlive it. Thread-safe.
class NodePages {
  public:
    /// With empty `memory`, every range lookup misses.
    explicit NodePages(ByteView memory = {}) : memory_(memory) {}

    [[nodiscard]] std::int64_t topics_version(std::size_t core) const {
        return shm::page_in(memory_, core).topics_version();
    }
    /// Returns the latest metadata version of any core.
    [[nodiscard]] std::int64_t latest_topics_version() const;
    /// Like `contract::Log::ranges`, but without a privilege check. Returns nullopt if the caller
    /// must query the node instead.
    [[nodiscard]] std::optional<std::vector<std::vector<contract::OffsetRange>>> ranges(
        std::span<const contract::TopicPtr> topics) const;

    /// Like `ranges`, for one partition.
    [[nodiscard]] std::optional<contract::OffsetRange> range_of(const contract::Topic& topic,
                                                                std::int32_t partition) const;

  private:
    /// Returns nullopt unless the partition has a valid entry and no open transaction.
    [[nodiscard]] std::optional<shm::Range> find(TopicId topic, std::int32_t partition,
                                                 Instant now) const;

    ByteView memory_;
};

}  // namespace dlog::remote
