/// One process of the SQL engine: started when it is needed, ended when nobody does.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/process.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/column_counts.h"
#include "supervisor/engine_lane.h"
#include "supervisor/engine_process.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/writer.h"
#include "wire/error.h"

namespace dlog::supervisor {

/// Each core has one for sessions and one for what they ask the log, in this order.
constexpr std::size_t kStreamsOfCore = 2;

/// How a program starts engines, and cleans up after them.
struct EngineRunner {
    /// Starts an engine for callers with these rights (`Rights::name`), as one of so many engines
    /// that share the memory for SQL. For each core it has kStreamsOfCore streams, a lender or
    /// none, and memory as in ipc/shm/layout.h. The first core calls it.
    std::function<port::StartResult(const std::string& rights, std::size_t sharer_count)> start;
    /// Removes the temporary files of the engine with these rights, or of all engines if none are
    /// given. The caller makes sure that these engines are not running. The call may block.
    std::function<void(const std::optional<std::string>& rights)> clean_up = [](const auto&) {};
    /// Implements `Service::is_compiling`.
    std::function<bool()> is_compiling = [] { return false; };
    /// Processes at a time.
    std::size_t engines_most = 1;
    /// An engine without sessions ends after this time.
    Duration idle_most = seconds(300);
    /// Engines make column files.
    bool has_columns = true;
};

/// All engines of a node share these settings, which outlive them.
struct EngineSettings {
    std::vector<node::Core*> cores;
    InnerAccess access;
    TransactionNames& names;
    SharedServices& services;
    EngineRunner runner;
    /// The work of the processes that have ended. It belongs to the first core.
    ColumnCounts& ended_counts;
    /// The first core calls it when a process has ended.
    std::function<void()> on_end;
};

/// Lives as long as the node's cores.
class EngineHost {
  public:
    using LanePtr = std::shared_ptr<EngineLane>;

    explicit EngineHost(const EngineSettings& settings);
    EngineHost(const EngineHost&) = delete;
    EngineHost& operator=(const EngineHost&) = delete;
    /// After `stop`.
    ~EngineHost();

    /// The core's way to the process; null if there is none. To be called on that core.
    [[nodiscard]] const LanePtr& lane(CoreId core) const { return lanes_[core.value]; }

    // All of these run on the first core.

    /// The rights for which there is a process, or was (`Rights::name`).
    [[nodiscard]] const std::string& rights() const { return rights_; }
    [[nodiscard]] bool has_process() const { return is_changing_ || process_.is_there(); }
    /// When the last session was seen.
    [[nodiscard]] Instant used_at() const { return used_at_; }
    /// The processes that have ended without being asked to.
    [[nodiscard]] std::uint64_t loss_count() const { return loss_count_; }
    /// While this is set, a process for all rights makes column files in the name of the node's
    /// owner, and ends only to make room for another.
    void set_standing(bool is_standing) { is_standing_ = is_standing; }
    [[nodiscard]] bool is_standing() const { return is_standing_; }
    /// Starts a process for the user, and others with these rights. There is none so far.
    [[nodiscard]] port::Task<wire::Result<void>> start(std::string rights, std::string user);
    /// Returns when the process neither starts nor ends.
    [[nodiscard]] port::Task<void> settle();
    /// Ends the process if it has had no session for so long. Returns whether there is none.
    [[nodiscard]] port::Task<bool> end_if_idle(Duration idle_least);
    /// Ends the process, and so all statements. There will be no other.
    void interrupt();
    /// Waits until nothing is under way.
    [[nodiscard]] port::Task<void> stop();

  private:
    /// Looks now and then whether anybody needs the process.
    class IdleWatch final : public port::Timer {
      public:
        explicit IdleWatch(EngineHost& host) : host_(host) {}
        void fired() override;

      private:
        EngineHost& host_;
    };

    [[nodiscard]] node::Core& first() const { return *settings_.cores.front(); }
    [[nodiscard]] Duration pause_before_start();
    [[nodiscard]] port::Task<void> open_lanes(port::StartedProcess started);
    /// Begins there with the streams, and ends there when the process has ended and the core's
    /// sessions with it.
    static port::Task<void> run_lane(EngineHost* self, node::Core* core, LaneParts parts);
    /// Ends a process that has lost a stream.
    [[nodiscard]] port::Task<void> reap();
    /// Waits for the end of the process; with patience, it is an end that the node has asked for.
    [[nodiscard]] port::Task<void> end_process(Duration patience);
    static port::Task<void> watch(EngineHost* self);

    const EngineSettings& settings_;
    /// By core, each of which has its own; null without a process.
    std::vector<LanePtr> lanes_;
    EngineProcess process_;
    std::atomic<bool> is_stopping_ = false;
    std::atomic<bool> is_ready_ = false;  ///< The process has been ready.
    std::atomic<bool> is_standing_ = false;
    std::string first_user_;
    const EngineHome home_;

    // The rest belongs to the first core.
    std::string rights_;
    port::Gate work_;
    bool is_changing_ = false;  ///< The process starts or ends.
    port::Notifier changed_;
    std::size_t opened_ = 0;  ///< lanes of the process, and those that have ended again
    std::size_t ended_ = 0;
    std::deque<Instant> failures_;  ///< the latest ends of processes that were never ready
    std::uint64_t loss_count_ = 0;
    Instant used_at_;
    IdleWatch idle_watch_{*this};
};

}  // namespace dlog::supervisor
