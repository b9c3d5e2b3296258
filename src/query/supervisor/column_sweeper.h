/// Removes column files that would outlive their records while their engine does not run.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "columnar/orphan_files.h"
#include "node/core.h"
#include "node/engine_directories.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// An engine that runs removes its files itself. If no other engine has files, the sweeper has no
/// timer. Belongs to the first core.
class ColumnSweeper {
  public:
    struct Engines {
        /// Whether the engine for these rights (`Rights::name`) runs.
        std::function<bool(const std::string& rights)> is_running;
        /// No engine starts while this is held.
        port::Gate& cleaning;
        /// If it is false, all files go.
        bool have_columns = true;
    };
    ColumnSweeper(node::Core& core, const InnerAccess& access, Engines engines)
        : core_(core), access_(access), engines_(std::move(engines)) {}

    /// Returns soon after `interrupt`.
    [[nodiscard]] port::Task<void> run();
    void interrupt();

    /// The arguments are those of `node::View::visit_changes`.
    void note_change(const node::TopicView* before, const node::TopicView* after);
    /// Sweeps soon, since an engine has ended.
    void wake();

  private:
    using Folders = std::vector<node::ColumnFolder>;

    /// Returns whether an engine that does not run still has files.
    [[nodiscard]] port::Task<bool> sweep();
    /// Returns when the next sweep is due, which is sooner if the disk fills.
    [[nodiscard]] port::Task<void> rest(bool has_files);
    [[nodiscard]] port::Task<bool> is_disk_full() const;
    /// The topics that may keep the files which they have in these folders.
    [[nodiscard]] std::vector<node::TopicViewPtr> find_kept(const Folders& folders) const;
    /// A topic is there without offsets if its leaders do not answer.
    [[nodiscard]] port::Task<columnar::LogStarts> find_starts(
        std::vector<node::TopicViewPtr> topics);
    [[nodiscard]] port::Task<void> remove_leftovers(Folders* folders, columnar::LogStarts kept);
    [[nodiscard]] port::Task<void> remove(node::ColumnFolder* folder,
                                          std::vector<std::string> names);

    node::Core& core_;
    const InnerAccess& access_;
    const Engines engines_;
    std::unique_ptr<InnerClient> client_;  ///< during `find_starts`
    port::Notifier changed_;
    bool is_due_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::supervisor
