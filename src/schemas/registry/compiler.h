/// The node's side of `dlog-schemas`.
#pragma once

#include <set>
#include <string>

#include "base/lru.h"
#include "confluent/analysis.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"
#include "subprocess/subprocess.h"

namespace dlog::registry {

/// Belongs to core 0. Each user has at most one query in the process's queue, so a user with slow
/// schemas delays another's query by one timeout at most.
class Compiler {
  public:
    explicit Compiler(const port::Ports& ports);

    /// Call it before the first query.
    void set_launcher(subprocess::Launcher launcher) { launcher_ = std::move(launcher); }
    /// An invalid schema is a successful analysis with problems. `user` is empty for the node.
    [[nodiscard]] port::Task<confluent::Result<confluent::AnalysisPtr>> analyze(
        confluent::Query query, std::string user);
    [[nodiscard]] port::Task<void> stop() { return process_.stop(); }

  private:
    port::Task<confluent::Result<confluent::AnalysisPtr>> run(const confluent::Query* query);

    subprocess::Launcher launcher_;
    subprocess::Subprocess process_;
    Lru<confluent::AnalysisPtr> cache_;
    std::set<std::string> busy_users_;
    port::Notifier finished_;
};

}  // namespace dlog::registry
