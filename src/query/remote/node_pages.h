/// Reads the pages of the node's cores (ipc/shm/page.h) in the engine's process.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "contract/log.h"
#include "ipc/shm/layout.h"

namespace dlog::remote {

/// A view of the node's memory, which outlives it. Any thread may call it.
class NodePages {
  public:
    /// Without memory it knows no ranges.
    explicit NodePages(ByteView memory = {}) : memory_(memory) {}

    [[nodiscard]] std::int64_t topics_version(std::size_t core) const {
        return shm::page_in(memory_, core).topics_version();
    }
    /// Like `contract::Log::ranges`, but without a look at rights. Returns nothing if the node has to
    /// be asked.
    [[nodiscard]] std::optional<std::vector<std::vector<contract::OffsetRange>>> ranges(
        std::span<const contract::TopicPtr> topics) const;

    /// Like `ranges`, for one partition.
    [[nodiscard]] std::optional<contract::OffsetRange> range_of(const contract::Topic& topic,
                                                              std::int32_t partition) const;

  private:
    [[nodiscard]] std::optional<shm::Range> find(const contract::Topic& topic,
                                                  std::int32_t partition, Instant now) const;

    ByteView memory_;
};

}  // namespace dlog::remote
