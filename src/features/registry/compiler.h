/// The node's side of `dlog-schemas`.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "base/lru.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"
#include "registry/confluent/analysis.h"
#include "subprocess/subprocess.h"

namespace dlog::registry {

/// Lets each user do one thing at a time, and at most `users_max` users at once. Belongs to one
/// core.
class UserTurns {
  public:
    explicit UserTurns(port::Clock& clock, std::size_t users_max = SIZE_MAX)
        : clock_(clock), users_max_(users_max) {}

    /// Fails if the deadline passes first.
    [[nodiscard]] port::Task<confluent::Result<void>> take(std::string user, Instant deadline);
    void release(const std::string& user);

  private:
    port::Clock& clock_;
    const std::size_t users_max_;
    std::set<std::string> busy_;
    port::Notifier released_;
};

/// Belongs to core 0. There are two processes, and a user occupies at most one, so one user with
/// slow schemas delays nobody else. The second one starts only while the first is busy. If both
/// are occupied, the users take turns in FIFO order, one query each.
class Compiler {
  public:
    explicit Compiler(const port::Ports& ports);

    /// Call it before the first query.
    void set_launcher(subprocess::Launcher launcher) { launcher_ = std::move(launcher); }
    /// An invalid schema is a successful analysis with problems. `deadline` limits only the wait
    /// for a process.
    [[nodiscard]] port::Task<confluent::Result<confluent::AnalysisPtr>> analyze(
        confluent::Query query, std::string user, Instant deadline);
    [[nodiscard]] port::Task<void> stop();

  private:
    struct Worker {
        subprocess::Subprocess process;
        bool is_busy = false;
    };

    Worker make_worker(const port::Ports& ports);
    port::Task<confluent::Result<confluent::AnalysisPtr>> run_when_idle(
        const confluent::Query* query, Instant deadline);
    port::Task<confluent::Result<confluent::AnalysisPtr>> run(subprocess::Subprocess* process,
                                                              const confluent::Query* query);

    port::Clock& clock_;
    subprocess::Launcher launcher_;
    std::array<Worker, 2> workers_;
    port::Notifier finished_;
    UserTurns turns_;
    Lru<confluent::AnalysisPtr> cache_;
};

}  // namespace dlog::registry
