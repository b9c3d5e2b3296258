/// Counts the records and bytes of each topic, on one core.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "node/part.h"

namespace dlog::kafka {

/// Belongs to its core, and counts from the node's start. A topic takes memory once it is used.
class TopicTraffic final : public node::Part {
  public:
    struct Counts {
        std::uint64_t records_in = 0;
        std::uint64_t bytes_in = 0;
        std::uint64_t bytes_out = 0;
    };
    using ByTopic = std::unordered_map<TopicId, Counts, IdHash>;

    explicit TopicTraffic(const node::Core& core) : core_(core) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;

    void add(TopicId topic, const Counts& more);
    [[nodiscard]] const ByTopic& by_topic() const { return by_topic_; }

  private:
    const node::Core& core_;
    ByTopic by_topic_;
};

}  // namespace dlog::kafka
