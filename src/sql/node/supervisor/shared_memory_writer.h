/// Publishes a core's partition end offsets in shared memory for the engine to read.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "node/core.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "port/sync.h"
#include "supervisor/commits/observed_times.h"
#include "wire/ipc/shm/page.h"

namespace dlog::supervisor {

/// Belongs to its core. `page` and `observed` must outlive this object.
class SharedMemoryWriter final : private port::Notifier::Listener, private port::Timer {
  public:
    SharedMemoryWriter(node::Core& core, shm::Page& page, ObservedTimes& observed,
                       std::string_view tenant)
        : core_(core), page_(page), observed_(observed), tenant_(tenant) {
        show_version();
        if (core.id() == CoreId(0)) fired();
    }
    SharedMemoryWriter(const SharedMemoryWriter&) = delete;
    SharedMemoryWriter& operator=(const SharedMemoryWriter&) = delete;

    /// Call it when the core has a new metadata snapshot.
    void show_version();
    /// Starts publishing the partition's offset range, if this core owns the partition. Also
    /// republishes the expiry of the leader lease, because a lease extension triggers no
    /// notification.
    void show_range(TopicId topic, std::int16_t number);

  private:
    /// The schema registry has changed.
    void notified() override { show_version(); }
    /// Publishes the cluster's time.
    void fired() override;

    /// Writes a partition's range whenever it changes.
    class Follower final : public port::Notifier::Listener {
      public:
        Follower(SharedMemoryWriter& writer, const partition::PartitionPtr& partition);
        /// Invalidates the published range.
        ~Follower();
        [[nodiscard]] bool follows(const partition::PartitionPtr& partition) const {
            return partition_.lock() == partition;
        }
        void write();

      private:
        void notified() override { write(); }

        SharedMemoryWriter& writer_;
        /// An entry whose lease has already expired. Writing it invalidates the partition's
        /// published range.
        const shm::Range unknown_;
        const std::weak_ptr<partition::Partition> partition_;
        /// The last leader epoch that is known to have caught up with the controller.
        std::optional<LeaderEpoch> caught_up_;
    };

    node::Core& core_;
    shm::Page& page_;
    ObservedTimes& observed_;
    /// The engine's tenant, or empty.
    const std::string tenant_;
    /// Keyed by `shm::Page::place_of`.
    std::map<std::size_t, Follower> followers_;
};

}  // namespace dlog::supervisor
