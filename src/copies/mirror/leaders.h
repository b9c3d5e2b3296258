/// Finds the leaders of partitions for many coroutines at once.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/ids.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

using client::Error;
using client::Result;

/// A partition of one cluster.
struct Place {
    std::string topic;
    TopicId id;  ///< Zero if the broker is too old to have ids.
    std::int32_t partition = 0;

    /// "orders partition 3"
    [[nodiscard]] std::string text() const;
};

/// A result that another coroutine will provide.
template <class T>
class Promised {
  public:
    /// Resumes the waiting coroutines before it returns.
    void keep(Result<T> result) {
        DLOG_ASSERT(!result_.has_value());
        result_ = std::move(result);
        kept_.notify_all();
    }
    [[nodiscard]] bool is_kept() const { return result_.has_value(); }
    [[nodiscard]] port::Task<Result<T>> get() {
        while (!result_) co_await kept_.wait();
        co_return *result_;
    }

  private:
    std::optional<Result<T>> result_;
    port::Notifier kept_;
};

/// The partitions of a topic share one request for its metadata.
class Leaders {
  public:
    explicit Leaders(client::Cluster& cluster) : cluster_(cluster) {}

    /// It does not wait for an election. UNKNOWN_TOPIC_ID: the name belongs to another topic now.
    [[nodiscard]] port::Task<Result<NodeId>> find(const Place* place);

  private:
    port::Task<Result<client::TopicInfoPtr>> look_up(std::string topic);

    client::Cluster& cluster_;
    std::map<std::string, std::shared_ptr<Promised<client::TopicInfoPtr>>> asked_;
};

}  // namespace dlog::mirror
