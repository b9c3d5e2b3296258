/// Keeps a core's page up to date, from which the engine reads where partitions end.
#pragma once

#include <cstddef>
#include <map>
#include <memory>

#include "base/ids.h"
#include "node/core.h"
#include "ipc/shm/page.h"
#include "partition/partition.h"
#include "port/sync.h"

namespace dlog::supervisor {

/// Belongs to its core. `page` outlives it.
class PageWriter {
  public:
    PageWriter(node::Core& core, shm::Page& page) : core_(core), page_(page) { show_version(); }
    PageWriter(const PageWriter&) = delete;
    PageWriter& operator=(const PageWriter&) = delete;

    /// To be called when the core has a new view.
    void show_version();
    /// Shows the range of the partition from now on, if this core has it. It writes
    /// the leader's lease anew, which grows without a notice.
    void show_range(TopicId topic, std::int16_t number);

  private:
    /// Writes a partition's range whenever it changes.
    class Follower final : public port::Notifier::Listener {
      public:
        Follower(shm::Page& page, const partition::PartitionPtr& partition);
        /// The page says no more what it has written.
        ~Follower();
        [[nodiscard]] bool follows(const partition::PartitionPtr& partition) const {
            return partition_.lock() == partition;
        }
        void write();

      private:
        void notified() override { write(); }

        shm::Page& page_;
        /// Names the partition, and counts for no time.
        const shm::Range unknown_;
        const std::weak_ptr<partition::Partition> partition_;
    };

    node::Core& core_;
    shm::Page& page_;
    /// By their places on the page.
    std::map<std::size_t, Follower> followers_;
};

}  // namespace dlog::supervisor
