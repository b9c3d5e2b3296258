/// The I/O driver of the controller: appends decided records to the metadata log, replays committed
/// records, and publishes the result to every core. In a cluster the log is replicated: its leader
/// decides, and all nodes replay.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "control/orphan_files.h"
#include "metadata/alter_configs.h"
#include "metadata/catalog/changes.h"
#include "metadata/catalog/sweep.h"
#include "metadata/client_quotas.h"
#include "metadata/controller.h"
#include "metadata/delegation_tokens.h"
#include "metadata/log_replayer.h"
#include "metadata/nodes.h"
#include "metadata/reassignment.h"
#include "metadata/state.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metadata_snapshot.h"
#include "partition/partition.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::control {

/// Owned by kControllerCore; all methods must be called there. Changes are serialized, so each sees
/// the state left by all earlier ones. A change completes once every core of this node uses the new
/// metadata. A node that is not the leader rejects changes with kNotController.
class Controller {
  public:
    explicit Controller(node::Core& core) : core_(core) {}
    Controller(const Controller&) = delete;
    Controller& operator=(const Controller&) = delete;

    /// Opens the metadata log, publishes the known state to all cores, and then keeps replaying new
    /// records. Returns an error message on failure. In a cluster, publishing waits for
    /// `publish_from`, because the local state may be stale.
    [[nodiscard]] port::Task<std::expected<void, std::string>> open();
    /// Starts publishing metadata to the cores once the log is replayed up to `end`, a recent
    /// commit offset. Returns when all cores have the metadata up to that offset.
    [[nodiscard]] port::Task<void> publish_from(Offset end);
    /// Releases the metadata log. Must be called before its shard stops.
    [[nodiscard]] port::Task<void> close();

    /// Sets a callback that is awaited before the records replaced by a snapshot are deleted.
    void wait_before_deletion(std::function<port::Task<void>(Offset end)> wait) {
        wait_before_deletion_ = std::move(wait);
    }

    /// Returns the active controller, or nullopt if there is none.
    [[nodiscard]] std::optional<NodeId> leader() const;
    /// Like `leader`, but waits for one until the deadline.
    [[nodiscard]] port::Task<std::optional<NodeId>> find_leader(Instant deadline);
    /// The offset up to which the metadata log has been replayed.
    [[nodiscard]] Offset folded() const { return folded_; }
    /// The offset up to which all cores use the metadata. It precedes the removal of files, for
    /// which `folded` waits up to a second.
    [[nodiscard]] Offset installed() const { return installed_; }
    /// Waits until the log has been replayed up to `end`, and the cores of a serving node have the
    /// result. Returns false at the deadline.
    [[nodiscard]] port::Task<bool> await_replay(Offset end, Instant deadline);

    /// The reply type of `metadata::decide` for a request type.
    template <class Request>
    using ReplyTo =
        decltype(decide(std::declval<const metadata::State&>(), std::declval<const Request&>())
                     .reply);
    /// Commits the change and returns the reply. If the change could not be written, every item in
    /// the reply is an error. Each request type is instantiated at the end of the .cc file.
    template <class Request>
    [[nodiscard]] port::Task<ReplyTo<Request>> change(Request request);
    [[nodiscard]] port::Task<metadata::CreateTopicsReply> change(metadata::CreateTopics request);
    [[nodiscard]] port::Task<metadata::CreatePartitionsReply> change(
        metadata::CreatePartitions request);
    [[nodiscard]] port::Task<metadata::AlterConfigsReply> change(metadata::AlterConfigs request);
    [[nodiscard]] port::Task<metadata::Rejection> change(metadata::CreateHidden request);
    [[nodiscard]] port::Task<metadata::PrepareReply> change(metadata::Prepare request);
    [[nodiscard]] port::Task<metadata::FinishReply> change(metadata::Finish request);
    [[nodiscard]] port::Task<metadata::SweepReply> change(metadata::Sweep request);
    /// Returns an offset above every change that was committed before the call. Fails unless this
    /// node is still the leader.
    [[nodiscard]] std::expected<Offset, metadata::Rejection> read_index() const;
    [[nodiscard]] port::Task<std::expected<metadata::ProducerIdBlock, protocol::ErrorCode>>
    allocate_producer_ids(metadata::AllocateProducerIds request);

    /// Never exposes a partially applied change. The reference is valid until the caller suspends.
    [[nodiscard]] const metadata::State& state() const {
        return before_fold_ != nullptr ? *before_fold_ : replayer_.state();
    }
    [[nodiscard]] metadata::Defaults defaults() const;

  private:
    using Outcome = std::expected<void, metadata::Rejection>;

    [[nodiscard]] port::Task<std::expected<void, std::string>> open_log();
    static port::Task<void> follow(Controller* self);
    /// Replays the committed records and publishes the result.
    [[nodiscard]] port::Task<std::expected<void, std::string>> catch_up();
    [[nodiscard]] std::expected<void, std::string> fold(const record::Record& one);
    void note_deleted(const metadata::TopicState& topic);
    [[nodiscard]] bool is_snapshot_due() const;
    static port::Task<void> take_snapshot(Controller* self);
    [[nodiscard]] port::Task<void> publish(Offset end);
    [[nodiscard]] bool may_publish(Offset end) const;

    /// Returns true if every record in the log is committed and applied to the state.
    [[nodiscard]] bool knows_all() const;
    [[nodiscard]] metadata::BrokerRules broker_rules() const;
    [[nodiscard]] bool may_wait(Instant deadline) const;
    /// Serializes changes: waits for the previous change to end, and for this leader to apply its
    /// whole log.
    [[nodiscard]] port::Task<void> begin_change(Instant deadline);
    void end_change();
    /// Fails unless this node is the leader and has applied its whole log.
    [[nodiscard]] Outcome check_leadership() const;
    using Decider = std::function<std::vector<metadata::Record>(const metadata::State&)>;
    /// Commits the records returned by `decide` and waits until they are applied and published to
    /// every core. Returns kRequestTimedOut if the deadline passes first; the change may still
    /// commit later. For a large change, `decide` runs in the compute pool. An exempt change may
    /// exceed the limits of tenants.
    [[nodiscard]] port::Task<Outcome> commit(Decider decide, bool is_large, bool is_exempt,
                                             Instant deadline);
    [[nodiscard]] port::Task<partition::Result<void>> await_commit(partition::Admitted change,
                                                                   Instant deadline);
    /// Calls `decide(state, defaults)` after all earlier changes have ended, possibly on another
    /// thread. Before that, sets `*now` to a timestamp above those of all earlier changes.
    template <class Decide>
    [[nodiscard]] auto decide_and_commit(Decide decide, bool is_large = false,
                                         HybridTime* now = nullptr, bool is_exempt = false)
        -> port::Task<std::pair<decltype(decide(state(), defaults()).reply), Outcome>>;

    node::Core& core_;
    metadata::LogReplayer replayer_;
    /// The state before the current replay. Set only during a replay, which can span many event
    /// loop iterations.
    metadata::Image before_fold_;
    /// Topics deleted since metadata was last published to the cores. The cores may never have seen
    /// them.
    std::vector<DeletedTopicFiles> deleted_;
    node::MetadataPtr view_;
    partition::PartitionPtr log_;
    Offset folded_;
    Offset installed_;
    /// Metadata is published to the cores only once the log is replayed up to this offset.
    Offset publishes_from_;
    /// The number of replayed records that affect all cores and are not yet in a metadata snapshot.
    std::size_t unpublished_records_ = 0;
    bool has_published_ = false;
    port::Notifier has_folded_;
    port::Gate following_;
    bool is_closing_ = false;
    bool is_changing_ = false;
    port::Notifier change_ended_;
    std::function<port::Task<void>(Offset end)> wait_before_deletion_;
    bool is_taking_snapshot_ = false;
    Instant next_snapshot_;
};

/// Calls `Controller::change` from any core: hops to the controller core and back.
template <class Request>
auto change(node::Core& core, Request request)
    -> decltype(std::declval<Controller&>().change(std::declval<Request>())) {
    return node::on(&core, &core.other(node::kControllerCore),
                    [request = std::move(request)](node::Core& there) mutable {
                        return there.shared.controller->change(std::move(request));
                    });
}

}  // namespace dlog::control
