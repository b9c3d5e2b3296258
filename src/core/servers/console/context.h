/// State and helpers shared by the console's endpoints.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "access/principal.h"
#include "base/time.h"
#include "client/admin/node_actors.h"
#include "client/cluster.h"
#include "console/event_stream.h"
#include "console/monitor/report.h"
#include "console/record_search.h"
#include "console/snapshot_poller.h"
#include "console/viewers.h"
#include "http/response.h"
#include "http/server.h"
#include "node/core.h"
#include "port/task.h"
#include "web/user_client.h"

namespace dlog::console {

/// Used only on core 0.
struct Context {
    explicit Context(node::Core& home) : core(home), watcher(home), viewers(home) {}

    node::Core& core;
    SnapshotPoller watcher;
    Viewers viewers;
    OpenStreams streams;
    ReadTurns turns;
    std::vector<client::NodeActorSource> node_actors;
};

/// A request being handled. Everything it references outlives it.
struct Request {
    Context& context;
    const http::Request& message;
    const access::Caller& caller;
    /// The user's Kafka client.
    client::Cluster& cluster;
    /// The path after the route's prefix: a topic or group name, and anything that follows.
    std::string rest;
    /// The value of the `at=` parameter, for historical requests.
    std::optional<Timestamp> at;
    Instant deadline;

    [[nodiscard]] node::Core& core() const { return context.core; }
};

/// A value, or the HTTP error response to send.
template <class T>
using RouteResult = std::expected<T, http::Response>;

/// Converts the result of a Kafka request.
template <class T>
[[nodiscard]] RouteResult<T> as_route_result(client::Result<T> result) {
    if (!result) return std::unexpected(web::rejection_of(result.error()));
    if constexpr (std::is_void_v<T>) {
        return {};
    } else {
        return *std::move(result);
    }
}

/// Returns the response of a handler, whether it succeeded or not.
[[nodiscard]] port::Task<http::Response> either(port::Task<RouteResult<http::Response>> handled);

/// Fails as a Kafka request would if the ACLs deny the operation on a topic, group or the cluster.
[[nodiscard]] client::Result<void> authorize(const Request& request, access::Operation operation,
                                             access::ResourceType type, std::string_view name);

/// Parses an integer parameter between 1 and `most`. Returns `otherwise` if it is absent.
[[nodiscard]] RouteResult<std::int64_t> int_parameter(const Request& request, std::string_view name,
                                                      std::int64_t otherwise, std::int64_t most);

/// Returns the snapshots for the requested time, or HTTP 410 if it predates the history.
[[nodiscard]] port::Task<RouteResult<monitor::Snapshots>> looks_asked(const Request* request);

}  // namespace dlog::console
