/// Takes looks at the whole cluster for all viewers, and keeps those of the last hour.
#pragma once

#include <cstddef>
#include <map>
#include <optional>

#include "base/time.h"
#include "console/assembly.h"
#include "monitor/history.h"
#include "monitor/report.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::console {

/// Belongs to core 0, which knows the leaders of all partitions.
class Watcher {
  public:
    static constexpr std::size_t kHistoryBytesMax = 32 << 20;

    explicit Watcher(node::Core& core) : core_(core) {}
    Watcher(const Watcher&) = delete;
    Watcher& operator=(const Watcher&) = delete;

    /// Begins to keep the history, until the core stops. The node serves.
    void start();

    /// Takes a look unless the last one is younger than `pace`. The caller holds `Core::work`.
    [[nodiscard]] port::Task<monitor::Looks> look();
    /// The history, with the last look at its end.
    [[nodiscard]] monitor::History history() const;

    /// The time between two looks while somebody is looking, and between two of the history.
    [[nodiscard]] Duration pace() const;
    [[nodiscard]] Duration history_pace() const;

  private:
    using Reports = std::map<NodeId, NodeReport>;

    static port::Task<void> keep_history(Watcher* self);
    [[nodiscard]] port::Task<void> take_look();
    static port::Task<void> ask(port::Gate::Hold hold, node::Core* core, NodeId node,
                                Reports* reports);
    [[nodiscard]] Hearsay hearsay() const;

    node::Core& core_;
    std::optional<Layout> layout_;
    monitor::History history_{kHistoryBytesMax};
    /// The last look, and the one before it. Null at first.
    monitor::LookPtr last_;
    monitor::LookPtr before_;
    std::size_t entry_count_ = 0;  ///< of `last_`
    bool is_looking_ = false;
    port::Notifier has_looked_;
};

}  // namespace dlog::console
