/// The console of a node: its page, and all routes that only the page needs (docs/console.md).
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/time.h"
#include "monitor/snapshot.h"
#include "node/core.h"
#include "port/task.h"
#include "web/route.h"

namespace dlog::console {

struct Context;

/// Belongs to core 0. It is made before the node starts, and outlives the HTTP port.
class Console {
  public:
    /// Adds a part to each core, which answers the consoles of other nodes. `cpu_time` returns that
    /// of the whole process, on any core.
    Console(node::Core& home, const std::function<Duration()>& cpu_time);
    Console(const Console&) = delete;
    Console& operator=(const Console&) = delete;
    ~Console();

    [[nodiscard]] std::vector<web::Route> routes();
    /// Begins to keep the cluster's history, until the node stops. The node serves.
    void start();
    /// A look at the cluster, which all who ask within a few seconds share. The caller holds
    /// `Core::work`.
    [[nodiscard]] port::Task<monitor::LookPtr> look();

  private:
    const std::unique_ptr<Context> context_;
};

}  // namespace dlog::console
