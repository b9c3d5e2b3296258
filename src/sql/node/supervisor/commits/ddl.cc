#include "supervisor/commits/ddl.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sqlstate.h"
#include "client/partition_text.h"
#include "contract/log.h"
#include "control/catalog_calls.h"
#include "control/metadata_leases.h"
#include "partition/hybrid_clock.h"
#include "snapshots/definitions/barrier.h"
#include "snapshots/definitions/recovery.h"
#include "supervisor/commits/unchanged_topics.h"
#include "supervisor/detached.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

using coordinators::LogPlace;
using protocol::ErrorCode;

namespace {

/// Covers an election. Meanwhile, the statements on the changed tables wait.
constexpr Duration kDdlBarrierTimeout = seconds(10);

/// Retries until the change is finished or the node stops. Without `request`, the transaction's
/// coordinator has the outcome.
port::Task<std::optional<metadata::FinishedChange>> finish_ddl(
    node::Core* core, metadata::ChangeId id, metadata::Committer committer,
    std::optional<metadata::Finish> request) {
    port::Clock& clock = core->ports.clock;
    do {
        if (!request) request = co_await definitions::resolve(core, id, committer);
        if (!request) continue;
        const metadata::FinishReply finished =
            co_await control::finish_change(core, *request, clock.now() + kCommitStepTimeout);
        if (finished) co_return *finished;
        if (finished.error().code == ErrorCode::kInvalidTxnState) break;
    } while (co_await core->stopping.pause_for(clock, kQuickRetryPause));
    co_return std::nullopt;
}

contract::Error discarded_ddl() {
    return {.sqlstate = sqlstate::kSerializationFailure,
            .message = "the transaction was aborted, because this node was considered down",
            .hint = "Run the transaction again."};
}

class DdlCommit {
  public:
    DdlCommit(CommitContext& context, ObservedTimes& observed, KafkaTransaction& transaction,
              metadata::Prepare change, AccessPlanner plan_access)
        : context_(context),
          core_(context.core()),
          observed_(observed),
          transaction_(transaction),
          change_(std::move(change)),
          plan_access_(std::move(plan_access)) {
        change_.id = control::random_id(core_);
        change_.committer = transaction.join(change_.id);
    }

    port::Task<contract::Result<void>> run(const ipc::WriteRecords* message) {
        for (const auto& read : message->unchanged) validated_.insert(read.name);
        DLOG_CO_TRY(co_await await_barrier_leaders());
        contract::Result<void> done = co_await prepare();
        if (done) done = co_await pass_barrier();
        if (done) done = co_await write_rows(message);
        if (done) co_return co_await commit();
        if (may_be_prepared_) co_await discard();
        co_return done;
    }

  private:
    [[nodiscard]] bool is_cancelled() { return context_.is_interrupted() || context_.is_over(); }
    [[nodiscard]] bool has_rows() const { return !change_.committer.transactional_id.empty(); }

    /// Only this transaction uses a hidden topic. DROP needs no leaders, unless the validation of
    /// the reads must find the appends that are in progress.
    [[nodiscard]] std::vector<LogPlace> barrier_partitions() const {
        std::vector<LogPlace> places;
        for (const metadata::TopicChange& change : change_.topics) {
            const node::TopicView* const topic = core_.view->find(change.id);
            if (topic == nullptr || topic->is_hidden()) continue;
            const bool is_dropped = change.visibility != metadata::Visibility::kVisible;
            if (is_dropped && !validated_.contains(topic->topic->name)) continue;
            for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
                places.push_back({change.id, PartitionId(i)});
            }
        }
        // A coordinator that knows the change keeps its transactional id.
        if (const auto place = definitions::coordinator_of(core_, change_.committer)) {
            places.push_back(*place);
        }
        return places;
    }

    [[nodiscard]] contract::Error lacks_leader(LogPlace place) const {
        const node::TopicView* const topic = core_.view->find(place.topic);
        const std::string name = topic == nullptr ? "a topic" : topic->topic->name;
        return context_.error_of(
            client::broker_error(ErrorCode::kLeaderNotAvailable,
                                 client::partition_text(name, place.partition.value)),
            false);
    }

    /// A change that waited for a leader after its prepare would block the other partitions.
    port::Task<contract::Result<void>> await_barrier_leaders() {
        const Instant deadline = context_.now() + kCommitStepTimeout;
        for (Backoff backoff;;) {
            const std::vector<LogPlace> places = barrier_partitions();
            const auto leaders = co_await coordinators::find_leaders(&core_, places);
            const auto missing = std::ranges::find(leaders, std::optional<NodeId>());
            if (missing == leaders.end()) co_return {};
            if (context_.now() >= deadline || !co_await context_.pause(&backoff, false)) {
                co_return std::unexpected(
                    lacks_leader(places[static_cast<std::size_t>(missing - leaders.begin())]));
            }
        }
    }

    [[nodiscard]] contract::Result<void> check_versions() const {
        for (const metadata::TopicChange& change : change_.topics) {
            const metadata::TopicPtr topic = core_.view->state().topic(change.id);
            if (topic == nullptr) return std::unexpected(contract::outdated_definition("a table"));
            const metadata::CatalogEntry& entry = topic->catalog;
            if (!entry.is_pending() && entry.current.version == change.expected_version) continue;
            return std::unexpected(contract::outdated_definition(entry.current.name));
        }
        return {};
    }

    /// Waits while another pending change has reserved one of the names, or changes privileges.
    port::Task<contract::Result<void>> prepare() {
        const Instant deadline = context_.now() + kCommitStepTimeout;
        for (Backoff backoff;;) {
            if (plan_access_) DLOG_CO_TRY(co_await plan_access_(&change_));
            DLOG_CO_TRY(check_versions());
            if (is_cancelled()) co_return std::unexpected(context_.error_before_start());
            const std::optional<metadata::PrepareReply> reply =
                co_await await_detached(&core_, control::prepare_change(&core_, change_, deadline),
                                        [this] { return is_cancelled(); });
            may_be_prepared_ =
                !reply || *reply || reply->error().code == ErrorCode::kRequestTimedOut;
            if (!reply) co_return std::unexpected(context_.error_before_start());
            if (*reply) {
                observed_.observe(core_.id(), **reply);
                co_return {};
            }
            if (reply->error().code != metadata::kCatalogConflict || context_.now() >= deadline) {
                co_return std::unexpected(catalog_error(reply->error()));
            }
            (void)co_await context_.pause(&backoff, false);
        }
    }

    port::Task<contract::Result<void>> pass_barrier() {
        const Instant deadline = context_.now() + kDdlBarrierTimeout;
        const auto passed = co_await definitions::await_prepared(
            &core_, change_.id, barrier_partitions(),
            [this, deadline] { return is_cancelled() || context_.now() >= deadline; });
        if (!passed) co_return std::unexpected(lacks_leader(passed.error()));
        observed_.observe(core_.id(), *passed);
        co_return {};
    }

    port::Task<contract::Result<void>> write_rows(const ipc::WriteRecords* message) {
        if (is_cancelled()) co_return std::unexpected(context_.error_before_start());
        const CommitAttempt written =
            co_await transaction_.write(&context_, {}, kCommitStepTimeout);
        if (!written) co_return std::unexpected(written.error().error);
        if (has_rows()) {
            const CommitAttempt validated = co_await transaction_.validate(&context_, message);
            if (!validated) co_return std::unexpected(validated.error().error);
        } else {
            commit_time_ = core_.shard.hybrid_clock().stamp(observed_.latest());
            DLOG_CO_TRY(co_await check_unchanged_until(&context_, message, &transaction_.written(),
                                                       commit_time_));
            DLOG_CO_TRY(co_await context_.check_locks());
        }
        if (is_cancelled()) co_return std::unexpected(context_.error_before_start());
        co_return {};
    }

    [[nodiscard]] bool drops_table() const {
        return std::ranges::any_of(change_.topics, [this](const metadata::TopicChange& change) {
            const node::TopicView* const topic = core_.view->find(change.id);
            return topic != nullptr && !topic->is_hidden() &&
                   change.visibility != metadata::Visibility::kVisible;
        });
    }

    port::Task<contract::Result<void>> commit() {
        const bool needs_enforcement = drops_table() || !change_.access.empty();
        std::optional<metadata::Finish> request;
        CommitAttempt decided;
        if (has_rows()) {
            decided = co_await transaction_.decide(&context_);
        } else {
            request = {.id = change_.id, .commits = true, .time = commit_time_};
        }
        if (!decided && decided.error().error.sqlstate != sqlstate::kTransactionResolutionUnknown) {
            co_await discard();
            co_return std::unexpected(decided.error().error);
        }
        const auto finished =
            (co_await await_detached(&core_,
                                     finish_ddl(&core_, change_.id, change_.committer, request),
                                     [this] { return context_.is_over(); }))
                .value_or(std::nullopt);
        if (!finished) {
            transaction_.abandon();
            co_return std::unexpected(unknown_ddl_outcome());
        }
        if (!finished->is_committed) co_return std::unexpected(discarded_ddl());
        observed_.observe(core_.id(), finished->time);
        co_await definitions::await_finished(&core_, change_.id);
        // The rows are visible even without markers.
        if (has_rows() && decided) co_await transaction_.complete(&context_);
        if (needs_enforcement && !co_await control::enforce_metadata(&core_))
            co_return std::unexpected(unknown_ddl_outcome());
        co_return {};
    }

    /// The outcome is certain, so this waits only briefly.
    port::Task<void> discard() {
        transaction_.abort();
        const Instant deadline = context_.now() + kCommitGrace;
        (void)co_await await_detached(
            &core_, finish_ddl(&core_, change_.id, {}, metadata::Finish{.id = change_.id}),
            [this, deadline] { return context_.now() >= deadline; });
    }

    CommitContext& context_;
    node::Core& core_;
    ObservedTimes& observed_;
    KafkaTransaction& transaction_;
    metadata::Prepare change_;
    const AccessPlanner plan_access_;
    /// The names of the topics that must have no concurrent writes.
    std::set<std::string> validated_;
    /// Unused if the commit has rows, because their coordinator assigns the timestamp.
    HybridTime commit_time_;
    bool may_be_prepared_ = false;
};

}  // namespace

contract::Error unknown_ddl_outcome() {
    return {.sqlstate = sqlstate::kTransactionResolutionUnknown,
            .message = "the commit has not finished, and may still take effect",
            .detail = "Either all of its changes and rows take effect, or none.",
            .hint = "The controller or a coordinator is unavailable: see dlog cluster status."};
}

port::Task<contract::Result<void>> commit_ddl(CommitContext* context, ObservedTimes* observed,
                                              KafkaTransaction* transaction,
                                              const ipc::WriteRecords* message,
                                              metadata::Prepare change, AccessPlanner plan_access) {
    DdlCommit commit(*context, *observed, *transaction, std::move(change), std::move(plan_access));
    co_return co_await commit.run(message);
}

}  // namespace dlog::supervisor
