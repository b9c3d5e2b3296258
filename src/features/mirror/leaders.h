/// Looks up partition leaders on behalf of many concurrent coroutines.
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
    TopicId id;  ///< Zero if the broker predates topic ids.
    std::int32_t partition = 0;
    /// The name for messages, if `topic` is an address (transfer/catalog.h).
    std::string label = {};

    /// Returns a description such as "orders partition 3".
    [[nodiscard]] std::string text() const;
};

/// A result that another coroutine will provide.
template <class T>
class Promised {
  public:
    /// Sets the result, and resumes the waiting coroutines before returning.
    void keep(Result<T> result) {
        DLOG_ASSERT(!result_.has_value());
        result_ = std::move(result);
        kept_.notify_all();
    }
    [[nodiscard]] port::Task<Result<T>> get() {
        while (!result_) co_await kept_.wait();
        co_return *result_;
    }

  private:
    std::optional<Result<T>> result_;
    port::Notifier kept_;
};

/// Concurrent lookups for the partitions of one topic share one Metadata request.
class Leaders {
  public:
    explicit Leaders(client::Cluster& cluster) : cluster_(cluster) {}

    /// Does not wait for a leader election. Fails with UNKNOWN_TOPIC_ID if the name now belongs to
    /// another topic.
    [[nodiscard]] port::Task<Result<NodeId>> find(const Place* place);

  private:
    port::Task<Result<client::TopicInfoPtr>> look_up(std::string topic);

    client::Cluster& cluster_;
    std::map<std::string, std::shared_ptr<Promised<client::TopicInfoPtr>>> asked_;
};

}  // namespace dlog::mirror
