/// Removes obsolete column files of engines that are not running, so that the files do not outlive
/// their records.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "iceberg/columnar/orphan_files.h"
#include "node/core.h"
#include "node/engine_directories.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// A running engine removes its own files. The sweeper uses no timer unless a stopped engine has
/// files. Belongs to the first core.
class ColumnSweeper {
  public:
    struct Engines {
        /// Returns whether the engine for these privileges (`Privileges::name`) is running.
        std::function<bool(const std::string& privileges)> is_running;
        /// No engine process starts while this gate is held.
        port::Gate& cleaning;
        /// If false, all column files are removed.
        bool have_columns = true;
    };
    ColumnSweeper(node::Core& core, const InternalAccess& access, Engines engines)
        : core_(core), access_(access), engines_(std::move(engines)) {}

    /// Returns soon after `interrupt`.
    [[nodiscard]] port::Task<void> run();
    void interrupt();

    /// For the arguments, see `node::MetadataSnapshot::visit_changes`.
    void note_change(const node::TopicView* before, const node::TopicView* after);
    /// Schedules a sweep, because an engine has exited.
    void wake();

  private:
    using Directories = std::vector<node::ColumnDirectory>;

    /// Returns whether a stopped engine still has files.
    [[nodiscard]] port::Task<bool> sweep();
    /// Waits until the next sweep is due, or until the disk is nearly full.
    [[nodiscard]] port::Task<void> rest(bool has_files);
    [[nodiscard]] port::Task<bool> is_disk_full() const;
    /// Returns the topics whose column files in these directories need not be deleted.
    [[nodiscard]] std::vector<node::TopicViewPtr> find_kept(const Directories& dirs) const;
    /// Looks up log start offsets. A topic whose leaders do not respond gets an empty list.
    [[nodiscard]] port::Task<columnar::LogStarts> find_starts(
        std::vector<node::TopicViewPtr> topics);
    [[nodiscard]] port::Task<void> remove_leftovers(Directories* dirs, columnar::LogStarts kept);
    [[nodiscard]] port::Task<void> remove(node::ColumnDirectory* dir,
                                          std::vector<std::string> names);

    node::Core& core_;
    const InternalAccess& access_;
    const Engines engines_;
    std::unique_ptr<InternalClient> client_;  ///< during `find_starts`
    port::Notifier changed_;
    bool is_due_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::supervisor
