/// The node's copy of the topic `_schemas`.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "port/net.h"
#include "port/sync.h"
#include "port/task.h"
#include "registry/confluent/records.h"
#include "registry/confluent/state.h"

namespace dlog::client {
class Fetcher;
struct Fetched;
}  // namespace dlog::client

namespace dlog::node {
struct Core;
}

namespace dlog::registry {

/// How the registry reaches the node's Kafka server, with all privileges.
struct KafkaAccess {
    std::function<std::unique_ptr<port::Net>()> make_net;
    port::Endpoint address;
};

/// Belongs to core 0, except for `inspect` and the atomics. While the topic exists, a background
/// task follows it. The copy is replaced only by a complete one, so it never shows a partial load.
class SchemaLog {
  public:
    /// `announce` is awaited after each change of the copy.
    SchemaLog(node::Core& core, KafkaAccess access, std::function<port::Task<void>()> announce);
    ~SchemaLog();

    /// Call it at startup and after each change of the metadata.
    void find_topic();
    [[nodiscard]] port::Task<void> stop();

    /// Valid until the next suspension.
    [[nodiscard]] const confluent::State& state() const { return state_; }
    /// Returns `read(state)`. Any thread may call it.
    auto inspect(auto read) const {
        const std::lock_guard lock(mutex_);
        return read(state_);
    }
    [[nodiscard]] std::uint64_t generation() const { return generation_; }
    /// The copy has every change that preceded this version of the topic's definition. It is -1
    /// until the first load.
    [[nodiscard]] std::int64_t loaded_version() const { return loaded_version_; }
    [[nodiscard]] std::uint64_t skipped_count() const { return skipped_count_; }

    /// Waits until the copy has every record that was acknowledged before the call.
    [[nodiscard]] port::Task<confluent::Result<void>> catch_up(Instant deadline);
    /// Appends the records atomically, if the log ends where the copy ends. Returns false if
    /// nothing was written, and the caller must decide again. Creates the topic if necessary.
    [[nodiscard]] port::Task<confluent::Result<bool>> append(std::vector<confluent::Record> records,
                                                             Instant deadline);
    /// Waits until no node can use the subject's topic with less than this copy has. SQL and
    /// validation can then rely on their node's copy, and need no request to `_schemas`.
    ///
    /// 1. Every live node catches up. That is enough if all nodes have the subject's last change.
    /// 2. Otherwise a missing node may be running, and is *fenced*. The definition of `_schemas`
    ///    gets a new version, and a node that learns of it catches up before it uses its copy.
    /// 3. The subject's topic then gets a new version too. Its leaders reject the statements of a
    ///    node that lacks that version, and a node that has it also knows step 2.
    [[nodiscard]] port::Task<confluent::Result<void>> propagate(std::string subject,
                                                                Instant deadline);

  private:
    struct Client;
    /// The progress of one replay from the start of the log.
    struct Replay;

    [[nodiscard]] Client& client();
    port::Task<void> follow(port::Gate::Hold hold);
    port::Task<confluent::Result<void>> replay(client::Fetcher* fetcher);
    port::Task<confluent::Result<void>> apply(Replay* replay, const client::Fetched* fetched);
    port::Task<void> publish(port::Gate::Hold hold);
    port::Task<void> pass_fence(port::Gate::Hold hold);
    /// Records that the topic of the record's subject has changed.
    void note_change(const confluent::Record& record);
    [[nodiscard]] std::uint64_t progress() const { return generation_ + append_count_; }
    /// Learns in the background that all nodes have the copy's changes, so that a later outage of
    /// a node needs no fence for them.
    port::Task<void> confirm_propagation(port::Gate::Hold hold);
    /// Makes the live nodes catch up. Returns the reason for a failure, or an empty string.
    port::Task<std::string> reach_live_nodes(Instant deadline);
    /// Makes one attempt at `propagate`. Returns the reason for a failure, or an empty string.
    port::Task<std::string> try_propagate(std::string subject, Instant deadline);
    [[nodiscard]] confluent::Result<void> check_writable() const;
    port::Task<confluent::Result<void>> create_topic();

    node::Core& core_;
    const KafkaAccess access_;
    const std::function<port::Task<void>()> announce_;
    std::unique_ptr<Client> client_;  ///< Null until the topic exists.
    /// For `propagate`. Its requests cause others, which must not queue behind them.
    std::unique_ptr<Client> peers_;
    std::optional<TopicId> topic_;
    /// The id of the topic's last unclean recovery, or 0, and the end of the log that survived.
    std::int64_t recovery_id_ = 0;
    Offset recovered_end_;
    /// Counts the changes of `topic_` and `recovery_id_`. A rename can bring the same topic back.
    std::uint64_t epoch_ = 0;
    /// Core 0 holds it to change `state_`, and other threads to read it.
    mutable std::mutex mutex_;
    confluent::State state_;
    /// The offset after the last record in `state_`. Unset until the topic is loaded.
    std::optional<Offset> end_;
    /// Whether `state_` has a record that was written after the last unclean recovery.
    bool has_record_after_recovery_ = false;
    /// The version of the topic's definition in this core's metadata.
    std::int64_t version_ = -1;
    /// The sum of this and `generation_` is the *progress*, which grows with every known change.
    std::uint64_t append_count_ = 0;
    /// The progress that all nodes are known to have.
    std::optional<std::uint64_t> propagated_;
    /// The progress of each topic's last change. Other topics have none after `all_changed_at_`.
    std::map<std::string, std::uint64_t> changed_at_;
    std::uint64_t all_changed_at_ = 0;
    /// The progress up to which each topic is fenced.
    std::map<std::string, std::uint64_t> fenced_;
    std::atomic<std::uint64_t> generation_ = 0;
    std::atomic<std::int64_t> loaded_version_ = -1;
    std::uint64_t skipped_count_ = 0;
    port::Notifier advanced_;
    /// Held by background tasks. Calls hold `Core::work` instead, because a request to the
    /// controller ends only when the core stops.
    port::Gate work_;
    bool is_following_ = false;
    bool is_confirming_ = false;
};

}  // namespace dlog::registry
