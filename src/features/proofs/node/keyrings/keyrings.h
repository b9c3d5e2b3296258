/// The keys with which one core encrypts and decrypts the values of topics with
/// `encryption=per-key`.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "integrity/sealing/sealer.h"
#include "node/value_keys.h"
#include "partition/partition.h"
#include "port/sync.h"
#include "port/task.h"
#include "proofs/node/keyrings/keyring_store.h"

namespace dlog::node {
struct Core;
}

namespace dlog::keyrings {

class Keyrings final : public node::ValueKeys {
  public:
    explicit Keyrings(node::Core& core) : core_(core), store_(core) {}

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    [[nodiscard]] std::vector<node::Call> calls() override;

    [[nodiscard]] bool is_available() const override { return true; }
    [[nodiscard]] sealing::Sealer* find(const partition::Partition& partition) override;
    [[nodiscard]] port::Task<bool> prepare(partition::PartitionPtr partition,
                                           Instant deadline) override;
    void distrust(const partition::Partition& partition) override;
    [[nodiscard]] std::optional<std::uint64_t> erasure_count(TopicId topic) const override;

    /// Each core has a store, but only the one on the controller's core is used.
    [[nodiscard]] KeyringStore& store() { return store_; }
    /// Called by the store once a keyring is on stable storage.
    void install(TopicId topic, SharedKeyring keyring);

  private:
    /// A key lease renewal in progress.
    struct Renewal {
        bool is_over = false;
        port::Notifier over;
    };
    struct Topic {
        std::optional<std::uint64_t> erasure_count;
        std::optional<sealing::Sealer> sealer;
        /// The lease expiry. Until then, no other node destroys a key that this one may still
        /// encrypt with.
        Instant trusted_until;
        std::shared_ptr<Renewal> renewal;
        /// The leader epoch in which the nodes last agreed on the keys, by partition.
        std::map<PartitionId, LeaderEpoch> agreed;
    };

    /// Returns true if the nodes have agreed on the keys in the partition's current leader epoch.
    [[nodiscard]] static bool has_agreed(const Topic& topic, const partition::Partition& partition);
    /// Synchronizes the topic's keys with a majority of nodes, and extends the lease.
    [[nodiscard]] port::Task<bool> agree(TopicId topic, Instant deadline);
    /// Starts a lease renewal, unless one is in progress.
    std::shared_ptr<Renewal> renew_trust(TopicId id, Topic& topic);
    static port::Task<void> run(Keyrings* self, TopicId topic, std::shared_ptr<Renewal> renewal);

    node::Core& core_;
    std::map<TopicId, Topic> topics_;
    KeyringStore store_;
};

}  // namespace dlog::keyrings
