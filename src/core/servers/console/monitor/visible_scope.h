/// The part of a cluster that one user may see.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "console/monitor/snapshot.h"

namespace dlog::monitor {

/// Not thread-safe, but a copy can be passed to another thread.
class VisibleScope {
  public:
    using TopicTest = std::function<bool(const Topic&)>;
    using GroupTest = std::function<bool(std::string_view id)>;

    /// Creates a scope in which everything is visible.
    VisibleScope() = default;
    /// `sees_nodes` allows seeing node load, disk usage and log sizes.
    VisibleScope(TopicTest sees_topic, GroupTest sees_group, bool sees_nodes)
        : sees_topic_(std::move(sees_topic)),
          sees_group_(std::move(sees_group)),
          sees_nodes_(sees_nodes) {}

    [[nodiscard]] bool sees_nodes() const { return sees_nodes_; }
    [[nodiscard]] bool sees_group(std::string_view id) const {
        return !sees_group_ || sees_group_(id);
    }
    [[nodiscard]] bool sees_topic(const Topic& topic) const {
        return !sees_topic_ || sees_topic_(topic);
    }
    /// Returns the visibility of each topic in the snapshot. The result is valid until a call with
    /// different topics.
    [[nodiscard]] const std::vector<bool>& topics_of(const Snapshot& look) {
        if (look.topics == topics_) return seen_;
        topics_ = look.topics;
        seen_.clear();
        for (const Topic& topic : topics_->all()) seen_.push_back(sees_topic(topic));
        return seen_;
    }

  private:
    TopicTest sees_topic_;
    GroupTest sees_group_;
    bool sees_nodes_ = true;
    std::shared_ptr<const Topics> topics_;
    std::vector<bool> seen_;  ///< Indexed like `topics_`.
};

}  // namespace dlog::monitor
