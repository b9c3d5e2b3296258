/// A node's SQL service. It runs a separate engine process for each set of privileges, so that a
/// compromised process cannot leak data that its users may not read.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "guard/tenants/cpu_budget.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/column_sweeper.h"
#include "supervisor/engine_host.h"
#include "supervisor/internal_client.h"
#include "supervisor/service.h"
#include "supervisor/shared_services.h"
#include "supervisor/view_refresher.h"

namespace dlog::supervisor {

/// Lives as long as the node's cores. An engine starts with the first session that needs it.
class EngineService final : public Service {
  public:
    EngineService(std::vector<node::Core*> cores, InternalAccess access, EngineRunner runner);

    [[nodiscard]] port::Task<wire::Result<std::unique_ptr<Session>>> connect(
        port::Spawn& home, access::Caller caller, wire::SessionKind kind) override;
    [[nodiscard]] port::Task<std::optional<Buffer>> answer(port::Spawn& home,
                                                           Buffer question) override;
    [[nodiscard]] bool is_compiling() const override { return settings_.runner.is_compiling(); }
    void view_changed(CoreId core) override;
    void measure(CoreId core, node::MetricSums& sums) const override;

    /// Removes the files left over from a node crash. Runs on the first core once the node serves
    /// clients.
    [[nodiscard]] port::Task<void> clean_up();

    /// Starts background maintenance: keeps the fully privileged engine running while any topic
    /// needs column files even without queries, deletes obsolete column files, and refreshes live
    /// views. Call it once, on the first core, when the node is serving clients.
    void keep_topics();

    /// Kills all engines and their statements. Must be called on the first core.
    void interrupt();
    /// Waits until all SQL work has finished and all sessions are closed. The cores must still run.
    [[nodiscard]] port::Task<void> stop();

  private:
    using LanePtr = EngineHost::LanePtr;

    [[nodiscard]] node::Core& first() const { return *settings_.cores.front(); }
    /// Returns `core`'s connection to the engine with these privileges, or null if no such engine
    /// accepts sessions. Runs on `core`.
    [[nodiscard]] LanePtr find_lane(CoreId core, const std::string& privileges) const;
    /// Returns `core`'s connections to all engine processes. Runs on `core`.
    [[nodiscard]] std::vector<LanePtr> lanes_of(CoreId core) const;
    /// Sets `ask_here`, the callback that reaches this node's own engines.
    [[nodiscard]] InternalAccess with_own_engines(InternalAccess access);
    /// Like `find_lane`, but starts a process if there is none.
    [[nodiscard]] port::Task<wire::Result<LanePtr>> lane_of(node::Core* core,
                                                            std::string privileges,
                                                            std::string user);
    /// Forwards an RPC to the column builder, the process that writes column files. The first RPC
    /// of a build job starts that process.
    [[nodiscard]] port::Task<std::optional<Buffer>> call_builder(node::Core* core, Buffer call);

    // The following methods run on the first core.

    /// Starts or waits for a process with these privileges; the caller must recheck. Fails if it
    /// cannot start, or if all engines stay busy with other privileges until `deadline`.
    [[nodiscard]] port::Task<wire::Result<void>> provide(std::string privileges, std::string user,
                                                         Instant deadline);
    /// Returns the hosts that may run an engine with these privileges.
    [[nodiscard]] std::vector<EngineHost*> hosts_for(const std::string& privileges) const;
    /// Stops the engine that has been idle longest. Returns false if all are in use.
    [[nodiscard]] static port::Task<bool> make_room(std::vector<EngineHost*> hosts);
    /// Cleans up once, before the first engine starts, and waits for any cleanup in progress.
    [[nodiscard]] port::Task<void> clean_dirs();
    /// Returns null if no process with these privileges is running.
    [[nodiscard]] EngineHost* find_host(const std::string& privileges) const;
    /// Applies the metadata changes since `seen_`.
    void follow_topics();
    /// Starts the fully privileged engine whenever topics need column files and no other engine
    /// occupies its `EngineHost`.
    [[nodiscard]] port::Task<void> keep_standing();
    [[nodiscard]] port::Task<void> sweep_columns();
    [[nodiscard]] port::Task<void> keep_views();
    /// While any tenant has an engine, pauses those of tenants that exceed `sql.cpu.percent`.
    [[nodiscard]] port::Task<void> limit_cpu();
    /// Removes the files of deleted tenants, and those of a tenant's former privilege sets.
    [[nodiscard]] port::Task<void> trim_tenant_dirs();
    void end_deleted_tenants(const node::MetadataSnapshot* previous);

    ColumnCounts ended_counts_;
    const EngineSettings settings_;
    SharedServices services_;
    /// By core: the ACLs under which its sessions were last checked.
    std::vector<std::optional<access::Rules>> checked_rules_;
    /// `engines_max` hosts, then those of tenants, then one for the process that builds column
    /// files.
    std::vector<std::unique_ptr<EngineHost>> hosts_;

    // These belong to the first core.
    port::Gate work_;
    port::Gate cleaning_dirs_;
    /// Only the engines of tenants wait for it.
    port::Gate trimming_dirs_;
    ColumnSweeper sweeper_;
    ViewRefresher views_;
    node::MetadataPtr seen_;  ///< null before `keep_topics`
    /// The number of topics that get column files even if no statement reads them.
    std::int64_t always_count_ = 0;
    port::Notifier changed_;
    std::map<std::string, tenants::CpuBudget> cpu_budgets_;
    bool is_limiting_cpu_ = false;
    bool has_cleaned_dirs_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::supervisor
