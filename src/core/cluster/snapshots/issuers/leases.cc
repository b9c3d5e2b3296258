#include "snapshots/issuers/leases.h"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/key_partition.h"
#include "coordination/runtime/coordinator_shard_impl.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"
#include "partition/hybrid_clock.h"
#include "primitives/lease_machine.h"

namespace dlog::issuers {

using primitives::Lease;
using primitives::LeaseRequest;
using primitives::Operation;
using protocol::ErrorCode;

struct Leases::State {
    using Shard = coordinators::CoordinatorShard<Machine>;
    using Shards = std::map<PartitionId, std::shared_ptr<Shard>>;

    primitives::LeaseBudget budget;
    port::Gate work;
    std::map<TopicId, Shards> tables;
    /// The metadata that `tables` reflects.
    node::MetadataPtr view;
    bool is_stopping = false;
    std::uint64_t granted = 0;
    std::uint64_t expired = 0;
    std::uint64_t over_limit = 0;
};

/// Binds a `LeaseMachine` to a core's clocks, as `CoordinatorShard` requires.
class Leases::Machine {
  public:
    struct Call {
        coordination::Ticket ticket = 0;
        const LeaseRequest* request = nullptr;
    };
    using Input = std::variant<Call>;
    struct Reply {
        coordination::Ticket ticket = 0;
        primitives::Result<Lease> result;
    };
    struct Effects {
        primitives::LeaseMachine::Records records = {};
        std::vector<Reply> replies = {};
        Instant wake_at = kNever;
    };
    using Counts = std::size_t;
    static constexpr std::string_view kTopicName = "a lease table";
    /// A skipped row could be a lease that its holder still relies on.
    static constexpr bool kSkipsUnreadable = false;
    static constexpr ErrorCode kDiskFull = ErrorCode::kKafkaStorageError;

    Machine(node::Core& core, const partition::PartitionPtr& /*log*/,
            const coordinators::LedPartition& /*led*/)
        : core_(core), state_(*core.part<Leases>().state_), leases_(state_.budget) {}

    static ErrorCode error_of(partition::Error error) {
        return error == partition::Error::kStorageFull
                   ? kDiskFull
                   : coordinators::detail::coordinator_error_of(error);
    }

    std::expected<void, std::string> replay(const record::BatchHeader& batch,
                                            const record::Record& one) {
        if (batch.is_control() || !one.key) return {};
        std::optional<std::string_view> row;
        if (one.value) row = as_text(*one.value);
        if (leases_.replay(as_text(*one.key), row)) return {};
        return std::unexpected("it is not a lease, or there are too many; drop the table");
    }
    Effects begin() {
        leases_.begin(core_.ports.clock.exact_now());
        return {.wake_at = leases_.wake_at()};
    }
    Effects step(const Input& input) {
        const auto& [ticket, request] = std::get<Call>(input);
        const bool is_acquire = request->operation == Operation::kAcquire;
        partition::HybridClock& clock = core_.shard.hybrid_clock();
        const std::int64_t token = is_acquire ? clock.read().value + 1 : 0;
        Effects effects;
        // The start of this turn may precede the moment at which the holder sent its request.
        auto result = leases_.step(core_.ports.clock.exact_now(), *request, token, effects.records);
        if (result && is_acquire) {
            clock.observe(HybridTime(token));
            ++state_.granted;
        }
        if (!result && result.error().kind == primitives::ErrorKind::kLimitExceeded)
            ++state_.over_limit;
        effects.replies.push_back({ticket, std::move(result)});
        effects.wake_at = leases_.wake_at();
        return effects;
    }
    Effects tick() {
        Effects effects;
        leases_.expire(core_.ports.clock.now(), effects.records);
        state_.expired += effects.records.size();
        effects.wake_at = leases_.wake_at();
        return effects;
    }
    [[nodiscard]] Counts counts() const { return leases_.size(); }

  private:
    node::Core& core_;
    State& state_;
    primitives::LeaseMachine leases_;
};

Leases::Leases(node::Core& core) : core_(core), state_(std::make_unique<State>()) {}

Leases::~Leases() = default;

port::Task<Outcome<Lease>> Leases::serve(const node::TopicView* table, LeaseRequest request) {
    const auto reject = [table](const std::string& reason) -> primitives::Result<Lease> {
        return primitives::fail(primitives::ErrorKind::kInvalid,
                                "topic " + table->topic->name + reason);
    };
    if (!table->descriptor().holds_leases)
        co_return reject(" is not a lease table; `dlog lease create-table` creates one");
    if (table->config.is_copy) co_return reject(" is a mirror; use the leases of its source");
    // A broker's default may have changed since the table was created.
    if (table->config.write_caching || table->config.unclean_leader_election) {
        co_return reject(
            " could lose a lease; set write.caching=false and "
            "unclean.leader.election.enable=false on it");
    }
    if (auto valid = primitives::check_request(request); !valid)
        co_return primitives::Result<Lease>(std::unexpect, std::move(valid).error());
    const PartitionId number(partition_for_key(as_bytes(request.name), table->partition_count()));
    co_return co_await node::on(
        &core_, &core_.other(table->owner(number.value)), [&](node::Core& there) {
            return there.part<Leases>().serve_here(table->topic->id, number, &request);
        });
}

port::Task<Outcome<Lease>> Leases::serve_here(TopicId table, PartitionId partition,
                                              const LeaseRequest* request) {
    const auto find = [&]() -> std::shared_ptr<State::Shard> {
        const auto shards = state_->tables.find(table);
        if (shards == state_->tables.end() || !shards->second.contains(partition)) return nullptr;
        return shards->second.at(partition);
    };
    auto shard = find();
    if (shard == nullptr || shard->is_stopped()) {
        match_leaders(table);
        shard = find();
    }
    if (shard == nullptr) co_return std::unexpected(ErrorCode::kNotLeaderOrFollower);
    // Without physical time, a token could be lower than one of a table that was restored.
    if (request->operation == Operation::kAcquire &&
        core_.shard.hybrid_clock().physical() == HybridTime{})
        co_return std::unexpected(ErrorCode::kCoordinatorLoadInProgress);
    // The shard checks the read lease as of the start of this turn, but the process may have been
    // paused since then, and a renewal writes nothing that would reveal a new leader.
    if (request->operation == Operation::kRenew) {
        const partition::PartitionPtr log = core_.shard.find(table, partition);
        if (log == nullptr || log->promise_reads() <= core_.ports.clock.exact_now())
            co_return std::unexpected(ErrorCode::kNotLeaderOrFollower);
    }
    auto reply = co_await shard->ask(Machine::Call{.request = request});
    if (reply) co_return std::move(reply->result);
    if (reply.error() != Machine::kDiskFull) co_return std::unexpected(reply.error());
    co_return primitives::Result<Lease>(
        primitives::fail(primitives::ErrorKind::kDiskFull,
                         "node " + std::to_string(core_.config.node_id.value) +
                             " cannot write to the lease table: the disk is full"));
}

void Leases::match_leaders(TopicId id) {
    const node::TopicView* table = core_.view->find(id);
    if (table != nullptr &&
        (!table->descriptor().holds_leases || table->config.is_copy || table->is_hidden()))
        table = nullptr;
    const auto epoch_here = [&](PartitionId number) -> std::optional<LeaderEpoch> {
        const auto log = table && !state_->is_stopping ? core_.shard.find(id, number) : nullptr;
        if (log == nullptr || !log->leadership().is_here) return std::nullopt;
        return log->leader_epoch();
    };
    if (table == nullptr && !state_->tables.contains(id)) return;
    // Stopping a shard resumes its callers, so the map is complete before that.
    State::Shards deposed = std::exchange(state_->tables[id], {});
    std::vector<std::shared_ptr<State::Shard>> created;
    for (std::int32_t i = 0; table != nullptr && i < table->partition_count(); ++i) {
        const PartitionId number(i);
        const std::optional<LeaderEpoch> epoch = epoch_here(number);
        if (!epoch) continue;
        const auto old = deposed.find(number);
        if (old != deposed.end() && old->second->epoch() == *epoch && !old->second->is_stopped()) {
            state_->tables[id].insert(deposed.extract(old));
            continue;
        }
        created.push_back(std::make_shared<State::Shard>(
            core_, coordinators::LedPartition{id, number, *epoch}, state_->work));
        state_->tables[id][number] = created.back();
    }
    if (state_->tables[id].empty()) state_->tables.erase(id);
    for (const auto& shard : created) shard->start();
    for (const auto& [number, shard] : deposed) shard->stop();
}

port::Task<std::expected<void, std::string>> Leases::start() {
    view_changed({});
    co_return {};
}

port::Task<void> Leases::stop() {
    state_->is_stopping = true;
    while (!state_->tables.empty()) match_leaders(state_->tables.begin()->first);
    while (state_->work.held() > 0) co_await state_->work.left().wait();
}

void Leases::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    const node::MetadataPtr view = core_.view;
    if (view == nullptr) return;
    const node::MetadataPtr previous = std::exchange(state_->view, view);
    view->visit_changes(previous.get(),
                        [this](const node::TopicView* before, const node::TopicView* after) {
                            const node::TopicView& topic = after != nullptr ? *after : *before;
                            if (topic.descriptor().holds_leases) match_leaders(topic.topic->id);
                        });
}

void Leases::leadership_changed(TopicId topic) {
    if (core_.view != nullptr) match_leaders(topic);
}

void Leases::measure(node::MetricSums& sums) const {
    std::uint64_t count = 0;
    for (const auto& [id, shards] : state_->tables) {
        for (const auto& [number, shard] : shards) count += shard->counts();
    }
    sums.gauge("dlog_leases", "Leases in the partitions that this node leads.", count);
    sums.gauge("dlog_lease_bytes", "The memory of those leases.", state_->budget.used_bytes);
    sums.counter("dlog_lease_grants_total", "Leases granted.", state_->granted);
    sums.counter("dlog_lease_expirations_total", "Leases that their timer has ended.",
                 state_->expired);
    sums.counter("dlog_lease_limit_errors_total", "Leases rejected for lack of memory.",
                 state_->over_limit);
}

}  // namespace dlog::issuers
