/// A node's web console: its static files, and the endpoints that only the console uses
/// (docs/guides/cluster/web-console.md).
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/admin/node_actors.h"
#include "console/monitor/snapshot.h"
#include "http/response.h"
#include "node/core.h"
#include "port/task.h"
#include "web/route.h"

namespace dlog::console {

struct Context;
struct Request;

struct Endpoint {
    std::string_view method;
    std::string_view path;
    port::Task<http::Response> (*answer)(const Request*);
    std::size_t body_bytes_max = 0;
};

/// Runs on core 0. Constructed before the node starts, and must outlive the HTTP listener.
class Console {
  public:
    /// Registers a `node::Part` on each core to handle RPCs from other nodes' consoles. `cpu_time`
    /// returns the whole process's CPU time, and may be called on any core.
    Console(node::Core& home, const std::function<Duration()>& cpu_time);
    Console(const Console&) = delete;
    Console& operator=(const Console&) = delete;
    ~Console();

    [[nodiscard]] std::vector<web::Route> routes();
    /// Returns the routes of a feature's endpoints, which must outlive the console.
    [[nodiscard]] std::vector<web::Route> routes_of(std::span<const Endpoint> endpoints);
    /// Adds a feature's rows to `GET /v1/node-actors`.
    void add_node_actors(client::NodeActorSource source);
    /// Starts recording cluster history until the node stops. Call once the node is serving.
    void start();
    /// Returns a cluster snapshot, shared by all callers within a few seconds. The caller must hold
    /// `Core::work`.
    [[nodiscard]] port::Task<monitor::SnapshotPtr> look();

  private:
    const std::unique_ptr<Context> context_;
};

}  // namespace dlog::console
