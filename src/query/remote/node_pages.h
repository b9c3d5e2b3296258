/// Reads the pages of the node's cores (page/page.h) in the engine's process.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "engine/log.h"
#include "page/layout.h"

namespace dlog::remote {

/// A view of the node's memory, which outlives it. Any thread may call it.
class NodePages {
  public:
    /// Without memory it knows no ranges.
    explicit NodePages(ByteView memory = {}) : memory_(memory) {}

    [[nodiscard]] std::int64_t topics_version(std::size_t core) const {
        return page::page_in(memory_, core).topics_version();
    }
    /// Like `engine::Log::ranges`, but without a look at rights. Returns nothing if the node has to
    /// be asked.
    [[nodiscard]] std::optional<std::vector<std::vector<engine::OffsetRange>>> ranges(
        std::span<const engine::TopicPtr> topics) const;

    /// Like `ranges`, for one partition.
    [[nodiscard]] std::optional<engine::OffsetRange> range_of(const engine::Topic& topic,
                                                              std::int32_t partition) const;

  private:
    [[nodiscard]] std::optional<page::Range> find(const engine::Topic& topic,
                                                  std::int32_t partition, Instant now) const;

    ByteView memory_;
};

}  // namespace dlog::remote
