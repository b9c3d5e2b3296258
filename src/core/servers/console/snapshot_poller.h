/// Takes cluster snapshots for all viewers, and keeps the last hour of them.
#pragma once

#include <cstddef>
#include <map>
#include <optional>

#include "base/time.h"
#include "console/assembly.h"
#include "console/monitor/history.h"
#include "console/monitor/report.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::console {

/// Runs on core 0, which knows the leaders of all partitions.
class SnapshotPoller {
  public:
    static constexpr std::size_t kHistoryBytesMax = 32 << 20;

    explicit SnapshotPoller(node::Core& core) : core_(core) {}
    SnapshotPoller(const SnapshotPoller&) = delete;
    SnapshotPoller& operator=(const SnapshotPoller&) = delete;

    /// Starts recording history until the core stops. Call once the node is serving.
    void start();

    /// Takes a snapshot unless the last one is newer than `pace`. The caller must hold
    /// `Core::work`.
    [[nodiscard]] port::Task<monitor::Snapshots> look();
    /// Returns the history, ending with the latest snapshot.
    [[nodiscard]] monitor::History history() const;

    /// The snapshot interval while a console is open, and the interval for the history.
    [[nodiscard]] Duration pace() const;
    [[nodiscard]] Duration history_pace() const;

  private:
    using Reports = std::map<NodeId, NodeReport>;

    static port::Task<void> keep_history(SnapshotPoller* self);
    [[nodiscard]] port::Task<void> take_snapshot();
    static port::Task<void> ask(port::Gate::Hold hold, node::Core* core, NodeId node,
                                Reports* reports);
    [[nodiscard]] PeerReports peer_reports() const;

    node::Core& core_;
    std::optional<Layout> layout_;
    monitor::History history_{kHistoryBytesMax};
    /// The latest snapshot and its predecessor. Initially null.
    monitor::SnapshotPtr last_;
    monitor::SnapshotPtr before_;
    std::size_t entry_count_ = 0;  ///< the number of entries in the snapshot `last_`
    bool is_polling_ = false;
    port::Notifier snapshot_done_;
};

}  // namespace dlog::console
