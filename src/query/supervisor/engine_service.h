/// The SQL service of a node. Its engine runs in processes of their own, one for each set of
/// rights: a process cannot give away what it never had.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/column_sweeper.h"
#include "supervisor/engine_host.h"
#include "supervisor/internal_client.h"
#include "supervisor/service.h"
#include "supervisor/shared_services.h"
#include "supervisor/view_refresher.h"
#include "supervisor/requests/writer.h"

namespace dlog::supervisor {

/// Lives as long as the node's cores. An engine starts with the first session that needs it.
class EngineService final : public Service {
  public:
    EngineService(std::vector<node::Core*> cores, InnerAccess access, EngineRunner runner);

    [[nodiscard]] port::Task<wire::Result<std::unique_ptr<Session>>> connect(
        port::Spawn& home, access::Caller caller, wire::SessionKind kind) override;
    [[nodiscard]] port::Task<std::optional<Buffer>> answer(port::Spawn& home,
                                                           Buffer question) override;
    [[nodiscard]] bool is_compiling() const override { return settings_.runner.is_compiling(); }
    void view_changed(CoreId core) override;
    void measure(CoreId core, node::MetricSums& sums) const override;

    /// Removes the files and ends the transactions that the node has left when it was killed. Runs
    /// on the first core once clients are served.
    [[nodiscard]] port::Task<void> clean_up();

    /// From now on the engine for all rights runs while a topic always has column files, no such
    /// file outlives its records, and live views are refreshed. To be called once, on the first
    /// core, when clients are served.
    void keep_topics();

    /// Ends the engines, and so all statements. To be called on the first core.
    void interrupt();
    /// Waits until nothing of SQL is under way; sessions are gone then, and the cores still run.
    [[nodiscard]] port::Task<void> stop();

  private:
    using LanePtr = EngineHost::LanePtr;

    [[nodiscard]] node::Core& first() const { return *settings_.cores.front(); }
    /// Runs on the core. Null if no process for these rights takes sessions there.
    [[nodiscard]] LanePtr find_lane(CoreId core, const std::string& rights) const;
    /// Runs on the core.
    [[nodiscard]] std::vector<LanePtr> lanes_of(CoreId core) const;
    /// Adds the way to this node's own engines.
    [[nodiscard]] InnerAccess with_own_engines(InnerAccess access);
    /// Like `find_lane`, but starts a process if there is none.
    [[nodiscard]] port::Task<wire::Result<LanePtr>> lane_of(node::Core* core, std::string rights,
                                                            std::string user);
    /// Passes a call to the column builder. The first call of a job starts it.
    [[nodiscard]] port::Task<std::optional<Buffer>> call_builder(node::Core* core, Buffer call);

    // These run on the first core.

    /// Returns when there may be a process for these rights. The error: it does not start, or all
    /// engines are in use by others until `deadline`.
    [[nodiscard]] port::Task<wire::Result<void>> provide(std::string rights, std::string user,
                                                         Instant deadline);
    /// The hosts that may have an engine for these rights.
    [[nodiscard]] std::vector<EngineHost*> hosts_for(const std::string& rights) const;
    /// Ends the engine that has had no session for longest. Returns false if all have some.
    [[nodiscard]] static port::Task<bool> make_room(std::vector<EngineHost*> hosts);
    /// Does its work once, before the first engine starts. Returns when no folder is being cleaned.
    [[nodiscard]] port::Task<void> clean_folders();
    /// Null if no process for these rights runs.
    [[nodiscard]] EngineHost* find_host(const std::string& rights) const;
    /// Takes in what has changed since `seen_`.
    void follow_topics();
    /// Starts the engine for all rights whenever topics need it and there is room for it.
    [[nodiscard]] port::Task<void> keep_standing();
    [[nodiscard]] port::Task<void> sweep_columns();
    [[nodiscard]] port::Task<void> keep_views();

    TransactionNames names_;
    ColumnCounts ended_counts_;
    const EngineSettings settings_;
    SharedServices services_;
    /// One for each engine, and a last one for the column builder.
    std::vector<std::unique_ptr<EngineHost>> hosts_;

    // These belong to the first core.
    std::unique_ptr<InnerClient> cleaner_;
    port::Gate work_;
    port::Gate cleaning_folders_;
    ColumnSweeper sweeper_;
    ViewKeeper views_;
    node::ViewPtr seen_;  ///< null before `keep_topics`
    /// The topics that always have column files.
    std::int64_t always_count_ = 0;
    port::Notifier changed_;
    bool has_cleaned_folders_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::supervisor
