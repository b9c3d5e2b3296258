/// Manages one SQL engine process: starts it on demand and stops it when it is idle.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "access/tenant.h"
#include "base/time.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/process.h"
#include "port/sync.h"
#include "port/task.h"
#include "subprocess/subprocess.h"
#include "supervisor/column_counts.h"
#include "supervisor/engine_lane.h"
#include "supervisor/engine_process.h"
#include "supervisor/gateway/settings.h"
#include "supervisor/internal_client.h"
#include "wire/error.h"

namespace dlog::supervisor {

/// The number of streams between each core and the engine: one for sessions, followed by one for
/// log requests.
constexpr std::size_t kStreamsOfCore = 2;

/// The resources of one engine. INT64_MAX means that only the node's settings apply.
struct EngineShare {
    /// The number of engines among which the node's SQL memory is divided.
    std::size_t sharer_count = 1;
    std::int64_t memory_bytes = INT64_MAX;
    std::int64_t spill_bytes = INT64_MAX;
    std::int64_t columns_bytes = INT64_MAX;
    std::int64_t cpu_percent = INT64_MAX;
};

/// Callbacks and limits for starting engines and cleaning up after them.
struct EngineRunner {
    /// Starts an engine for callers with these privileges (`Privileges::name`). For each core, the
    /// result has kStreamsOfCore streams, an optional handoff socket, and shared memory
    /// (wire/ipc/shm/layout.h). Called on the first core.
    std::function<port::StartResult(const std::string& privileges, const EngineShare& share)> start;
    /// Removes the temporary files of the engine with these privileges, or of all engines for
    /// nullopt. The caller ensures that these engines are not running. May block.
    std::function<void(const std::optional<std::string>& privileges)> clean_up = [](const auto&) {};
    struct KeptDirs {
        std::set<std::string> running;  ///< by `Privileges::name`
        /// The number of other directories, by tenant. A missing tenant keeps none.
        std::map<std::string, std::int64_t> counts;
    };
    /// Removes the least recently used directories of tenants' engines. May block.
    std::function<void(KeptDirs kept)> trim_tenants = [](const auto&) {};
    /// Returns true while the engine binary is still being built; see `Service::is_compiling`.
    std::function<bool()> is_compiling = [] { return false; };
    /// Starts `dlog-functions`, without which SQL cannot call WebAssembly functions.
    subprocess::Launcher launcher = {};
    gateway::Settings objects = {};
    /// The maximum number of concurrent engine processes.
    std::size_t engines_max = 1;
    /// The number of further processes for tenants.
    std::size_t tenant_engines_max = 0;
    /// An idle engine is stopped after this time, and a tenant's after a tenth of it.
    Duration idle_max = seconds(300);
    /// Whether engines build column files.
    bool has_columns = true;
};

/// All engines of a node share these settings, which outlive them.
struct EngineSettings {
    std::vector<node::Core*> cores;
    InternalAccess access;
    SharedServices& services;
    EngineRunner runner;
    /// The counters of exited processes. Belongs to the first core.
    ColumnCounts& ended_counts;
    /// Called on the first core after a process exits.
    std::function<void()> on_end;
};

/// Lives as long as the node's cores.
class EngineHost {
  public:
    using LanePtr = std::shared_ptr<EngineLane>;

    explicit EngineHost(const EngineSettings& settings);
    EngineHost(const EngineHost&) = delete;
    EngineHost& operator=(const EngineHost&) = delete;
    /// Requires a prior `stop`.
    ~EngineHost();

    /// Returns the core's connection to the process, or null. Must be called on that core.
    [[nodiscard]] const LanePtr& lane(CoreId core) const { return lanes_[core.value]; }

    // The following methods run on the first core.

    /// The privileges of the current or last process (`Privileges::name`).
    [[nodiscard]] const std::string& privileges() const { return privileges_; }
    [[nodiscard]] bool has_process() const { return is_changing_ || process_.is_there(); }
    [[nodiscard]] std::string_view tenant() const { return access::tenant_of(privileges_); }
    [[nodiscard]] EngineProcess& process() { return process_; }
    /// When the process last had an active session.
    [[nodiscard]] Instant used_at() const { return used_at_; }
    /// The number of unexpected process exits.
    [[nodiscard]] std::uint64_t loss_count() const { return loss_count_; }
    /// While set, the fully privileged engine keeps running without sessions, to build column files
    /// as the node's owner. It is stopped only to make room for another engine.
    void set_standing(bool is_standing) { is_standing_ = is_standing; }
    [[nodiscard]] bool is_standing() const { return is_standing_; }
    /// Starts a process for `user` and all other users with the same privileges. This host must not
    /// have a running process.
    [[nodiscard]] port::Task<wire::Result<void>> start(std::string privileges, std::string user);
    /// Waits until the process is neither starting nor stopping.
    [[nodiscard]] port::Task<void> settle();
    /// Stops the process if it has been idle for `idle_min`, and its sessions can be suspended.
    /// Returns true if no process remains.
    [[nodiscard]] port::Task<bool> end_if_idle(Duration idle_min);
    /// Kills the process and all its statements, and prevents restarts.
    void interrupt();
    /// Waits until all pending work has finished.
    [[nodiscard]] port::Task<void> stop();

  private:
    /// Periodically checks whether the process is idle.
    class IdleWatch final : public port::Timer {
      public:
        explicit IdleWatch(EngineHost& host) : host_(host) {}
        void fired() override;

      private:
        EngineHost& host_;
    };

    [[nodiscard]] node::Core& first() const { return *settings_.cores.front(); }
    [[nodiscard]] Duration pause_before_start();
    [[nodiscard]] EngineShare share() const;
    [[nodiscard]] Duration idle_max() const;
    [[nodiscard]] port::Task<void> open_lanes(port::StartedProcess started);
    /// Starts on the first core, and returns there after the process and `core`'s sessions have
    /// ended.
    static port::Task<void> run_lane(EngineHost* self, node::Core* core, LaneParts parts);
    /// Kills a process that has lost one of its streams.
    [[nodiscard]] port::Task<void> reap();
    /// Waits for the process to exit. A nonzero `patience` means that the node requested the exit.
    [[nodiscard]] port::Task<void> end_process(Duration patience);
    static port::Task<void> watch(EngineHost* self);

    const EngineSettings& settings_;
    /// One entry per core, accessed only by that core. Null while there is no process.
    std::vector<LanePtr> lanes_;
    EngineProcess process_;
    std::atomic<bool> is_stopping_ = false;
    std::atomic<bool> is_ready_ = false;  ///< The process has reported readiness.
    std::atomic<bool> is_standing_ = false;
    std::string first_user_;
    const EngineHome home_;

    // The remaining members belong to the first core.
    std::string privileges_;
    port::Gate work_;
    bool is_changing_ = false;  ///< The process is starting or stopping.
    port::Notifier changed_;
    /// Connections (lanes) opened to the process; `ended_` counts the closed ones.
    std::size_t opened_ = 0;
    std::size_t ended_ = 0;
    std::vector<Instant> failures_;  ///< times of recent exits during startup
    std::uint64_t loss_count_ = 0;
    Instant used_at_;
    IdleWatch idle_watch_{*this};
};

}  // namespace dlog::supervisor
