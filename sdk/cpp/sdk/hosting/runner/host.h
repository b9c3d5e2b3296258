/// A member of an actor type's consumer group, which runs the shards that the group assigns to it.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <vector>

#include "client/cluster.h"
#include "client/consumer/group_member.h"
#include "port/sync.h"
#include "port/task.h"
#include "sdk/hosting/runner/runner.h"

namespace dlog::hosting {

/// The group only places shards: each reads the mailbox from the position in its row, and fences
/// its earlier host itself. Belongs to one core, and must outlive `run`.
class Host final : private client::GroupListener {
  public:
    Host(const port::Ports& ports, HostConfig config, Environment& environment);

    /// Runs until `stop`, or until an error that no retry can fix. The type's topics must exist.
    [[nodiscard]] port::Task<client::Result<void>> run();
    /// Commits the completed work, and hands the shards to the other hosts.
    void stop(client::Result<void> result = {});
    [[nodiscard]] std::vector<std::int32_t> shards() const;

  private:
    struct Slot {
        Slot(Host& host, std::int32_t number)
            : shard(number), runner(host.ports_, host.config_, host.environment_, number) {}
        std::int32_t shard;
        Runner runner;
        bool is_assigned = true;
        bool has_ended = false;
    };

    port::Task<void> assigned(client::TopicPartitions added) override;
    port::Task<void> revoked(client::TopicPartitions partitions) override;
    port::Task<void> lost(client::TopicPartitions partitions) override;
    void failed(client::Error error) override;
    [[nodiscard]] Instant last_poll() const override { return ports_.clock.now(); }
    port::Task<void> serve(Slot* slot, port::Gate::Hold hold);
    port::Task<void> release(std::vector<std::int32_t> numbers, Duration patience);
    port::Task<void> watch(port::Gate::Hold hold);

    const port::Ports& ports_;
    const HostConfig config_;
    Environment& environment_;
    client::Cluster cluster_;
    client::GroupMember member_;
    std::list<Slot> slots_;
    std::optional<client::Result<void>> result_;
    port::Notifier changed_;
    port::Gate gate_;
};

}  // namespace dlog::hosting
