/// The shell around the controller's decisions: it appends their records to the metadata log, folds
/// in what is committed there, and tells every core. In a cluster the nodes hold that log together:
/// its leader decides, all of them fold.
#pragma once

#include <cstdint>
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

/// Lives on kControllerCore, and everything here is called there. Changes are decided one after
/// another: each sees the state that all earlier ones left. A change is answered when every core of
/// this node works with it. Elsewhere than on the leader a change is refused with kNotController.
class Controller {
  public:
    explicit Controller(node::Core& core) : core_(core) {}
    Controller(const Controller&) = delete;
    Controller& operator=(const Controller&) = delete;

    /// Opens the metadata log, brings all cores to the state that is known, and follows the log
    /// from then on. The reason in words when that fails. In a cluster no core hears of anything
    /// yet: what this node knows may be long past.
    [[nodiscard]] port::Task<std::expected<void, std::string>> open();
    /// The log was committed up to `end` a moment ago: returns when all cores know what it says.
    [[nodiscard]] port::Task<void> publish_from(Offset end);
    /// Lets go of the metadata log, before its shard stops.
    [[nodiscard]] port::Task<void> close();

    /// Before a snapshot takes the place of older records, `wait` returns when they may go.
    void wait_before_deletion(std::function<port::Task<void>(Offset end)> wait) {
        wait_before_deletion_ = std::move(wait);
    }

    /// The node that decides; nothing while there is none.
    [[nodiscard]] std::optional<NodeId> leader() const;
    /// Like `leader`, but waits for one until the deadline.
    [[nodiscard]] port::Task<std::optional<NodeId>> find_leader(Instant deadline);
    /// The metadata log is folded up to here.
    [[nodiscard]] Offset folded() const { return folded_; }
    /// Returns when the log is folded up to `end`, or at the deadline.
    [[nodiscard]] port::Task<void> fold_up_to(Offset end, Instant deadline);

    /// The reply of `metadata::decide` to a request.
    template <class Request>
    using ReplyTo =
        decltype(decide(std::declval<const metadata::State&>(), std::declval<const Request&>())
                     .reply);
    /// Makes the change and returns what was decided; refused throughout when the change could not
    /// be written. Each request has a line at the end of the .cc file.
    template <class Request>
    [[nodiscard]] port::Task<ReplyTo<Request>> change(Request request);
    [[nodiscard]] port::Task<metadata::CreateTopicsReply> change(metadata::CreateTopics request);
    [[nodiscard]] port::Task<metadata::CreatePartitionsReply> change(
        metadata::CreatePartitions request);
    [[nodiscard]] port::Task<metadata::AlterConfigsReply> change(metadata::AlterConfigs request);
    [[nodiscard]] port::Task<std::expected<metadata::ProducerIdBlock, protocol::ErrorCode>>
    allocate_producer_ids(metadata::AllocateProducerIds request);

    /// Never shows a part of a change. The reference is valid until the caller suspends.
    [[nodiscard]] const metadata::State& state() const {
        return before_fold_ != nullptr ? *before_fold_ : log_fold_.state();
    }
    [[nodiscard]] metadata::Defaults defaults() const;

  private:
    using Outcome = std::expected<void, metadata::Refusal>;

    [[nodiscard]] port::Task<std::expected<void, std::string>> open_log();
    static port::Task<void> follow(Controller* self);
    /// Folds what is committed and publishes it.
    [[nodiscard]] port::Task<std::expected<void, std::string>> catch_up();
    [[nodiscard]] std::expected<void, std::string> fold(const record::Record& one);
    void note_deleted(const metadata::TopicState& topic);
    [[nodiscard]] bool is_snapshot_due() const;
    static port::Task<void> take_snapshot(Controller* self);
    [[nodiscard]] port::Task<void> publish();

    /// The state has all that the log holds, and nothing of that is open.
    [[nodiscard]] bool knows_all() const;
    [[nodiscard]] bool may_wait(Instant deadline) const;
    /// One change at a time: waits for its turn, and until this leader knows all.
    [[nodiscard]] port::Task<void> begin_change(Instant deadline);
    void end_change();
    /// Fails unless this node leads and knows all.
    [[nodiscard]] Outcome check_leadership() const;
    using Decider = std::function<std::vector<metadata::Record>(const metadata::State&)>;
    /// Makes the records of `decide` durable and waits until they are folded in and known to every
    /// core. kRequestTimedOut when the others do not let that happen by the deadline: then it may
    /// still. If the change is large, `decide` runs in the compute pool.
    [[nodiscard]] port::Task<Outcome> commit(Decider decide, bool is_large, Instant deadline);
    [[nodiscard]] port::Task<partition::Result<void>> await_commit(partition::Admitted change,
                                                                   Instant deadline);
    /// Calls `decide(state, defaults)` when its turn has come, on any thread.
    template <class Decide>
    [[nodiscard]] auto decide_and_commit(Decide decide, bool is_large = false)
        -> port::Task<std::pair<decltype(decide(state(), defaults()).reply), Outcome>>;

    node::Core& core_;
    metadata::LogFold log_fold_;
    /// Set while records are folded in, which can take many turns of the loop.
    metadata::Image before_fold_;
    /// Deleted since the last view, and so perhaps known to none.
    std::vector<DeletedTopicFiles> deleted_;
    node::ViewPtr view_;
    partition::PartitionPtr log_;
    Offset folded_;
    /// No state before this offset is published.
    Offset publishes_from_;
    /// The folded records that concern all cores and that no view has yet.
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

/// `Controller::change` from any core: goes to the controller's and comes back.
template <class Request>
auto change(node::Core& core, Request request)
    -> decltype(std::declval<Controller&>().change(std::declval<Request>())) {
    return node::on(&core, &core.other(node::kControllerCore),
                    [request = std::move(request)](node::Core& there) mutable {
                        return there.shared.controller->change(std::move(request));
                    });
}

}  // namespace dlog::control
