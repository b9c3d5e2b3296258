// Simulation tests of one replica. The test plays the other nodes of its group.

#include "replicas/replica.h"

#include <doctest/doctest.h>

#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "consensus/quorum/configuration.h"
#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "partition/shard.h"
#include "port/spawn.h"
#include "record/builder.h"
#include "replicas/group_journal.h"
#include "replicas/replicas.h"
#include "sim/run_task.h"
#include "sim/world.h"

namespace dlog::replicas {
namespace {

namespace raft = consensus::raft;
using partition::LeadershipListener;
using partition::Partition;
using partition::PartitionKey;
using partition::PartitionPtr;
using partition::Shard;
using port::Task;

constexpr NodeId kSelf{1};
const PartitionKey kKey{"orders", {7, 42}, PartitionId(0)};
const raft::GroupId kGroup{.topic = kKey.topic_id, .partition = kKey.partition};
const consensus::Configuration kVoters =
    consensus::make_configuration(std::vector{kSelf, NodeId(2), NodeId(3)});

struct Sent {
    NodeId to;
    raft::Message message;
};

/// A node's services for its replicas. Records the messages that they send.
struct ReplicaProgram final : sim::Program, Outbox, LeadershipListener {
    explicit ReplicaProgram(sim::Host& host)
        : ports(host.ports()), shard(ports, {.data_dir = "data", .cleaner = {}}) {}
    void send(NodeId to, const raft::GroupId& /*group*/, raft::Message message,
              std::vector<Buffer> /*records*/) override {
        sent.push_back({to, std::move(message)});
    }
    void leadership_changed(const PartitionPtr& /*partition*/) override {}

    port::Ports& ports;
    Shard shard;
    raft::Peers peers;
    std::vector<Sent> sent;
    std::unique_ptr<GroupJournal> journal;
    std::unique_ptr<GroupServices> services;
    std::unique_ptr<Replicas> replicas;
};

Task<void> start(ReplicaProgram* program) {
    port::Ports& ports = program->ports;
    REQUIRE(co_await ports.disk.make_directories("data"));
    auto parts = co_await open_group_journals(ports, "data", 1,
                                              [](const raft::GroupId&) { return CoreId(0); });
    REQUIRE(parts.has_value());
    program->journal =
        std::make_unique<GroupJournal>(ports, program->shard.flusher(), std::move(parts->front()));
    program->services = std::make_unique<GroupServices>(GroupServices{.ports = ports,
                                                                      .self = kSelf,
                                                                      .options = {},
                                                                      .silent_until = {},
                                                                      .outbox = *program,
                                                                      .peers = program->peers,
                                                                      .journal = *program->journal,
                                                                      .listener = *program});
    program->replicas = std::make_unique<Replicas>(program->shard, *program->services);
}

Task<void> open_replica(ReplicaProgram* program, storage::LogConfig config = {}) {
    const auto opened = co_await program->replicas->open(kKey, config, {.voters = kVoters});
    REQUIRE(opened.has_value());
}

class ReplicaHarness {
  public:
    ReplicaHarness() : world(1), host_(world.add_host("node")) {
        host_.boot([](sim::Host& host) { return std::make_unique<ReplicaProgram>(host); });
        run(start(&program()));
    }
    ReplicaProgram& program() { return static_cast<ReplicaProgram&>(*host_.program()); }
    Replica& replica() { return *program().replicas->find(kGroup); }
    Partition& partition() { return *replica().partition(); }
    void run(Task<void> task) {
        REQUIRE(sim::run_task(world, host_.ports(), std::move(task), seconds(60)));
    }
    void hear(NodeId from, raft::Message message, Buffer records = {}) {
        program().replicas->received(from, kGroup, std::move(message), std::move(records));
        world.run_for(milliseconds(50));
    }

    sim::World world;

  private:
    sim::Host& host_;
};

/// The first Append from the leader of `term` to a replica whose log ends at `previous`.
raft::Append first_words(std::int32_t term, raft::LogPosition previous) {
    const LeaderEpoch epoch(term);
    return {.term = epoch,
            .previous = previous,
            .end = {epoch, previous.end},
            .epochs = {{.term = epoch, .start = previous.end, .configuration = kVoters}}};
}

/// One batch that the leader of `term` wrote at `from`.
Buffer records_of(std::int32_t term, Offset from, int count) {
    record::BatchBuilder builder({.base_offset = from, .leader_epoch = LeaderEpoch(term)});
    for (int i = 0; i < count; ++i) builder.append(Timestamp{1000}, as_bytes("k"), as_bytes("v"));
    return builder.build().value();
}

TEST_CASE("who follows a replica that is not here any more is told to look for another leader") {
    ReplicaHarness harness;
    harness.hear(NodeId(2), raft::AppendReply{.term = LeaderEpoch(3), .is_accepted = true});
    REQUIRE(harness.program().sent.size() == 1);
    CHECK(harness.program().sent[0].to == NodeId(2));
    CHECK(harness.program().sent[0].message ==
          raft::Message(raft::Resigned{.term = LeaderEpoch(3)}));
}

TEST_CASE("what an earlier leader said of the log's bounds does not count for a later one's log") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program()));
    raft::Append first = first_words(1, {});
    first.log_start = Offset(100);
    first.held_by_all = Offset(100);
    harness.hear(NodeId(2), first);
    CHECK(harness.replica().held_by_all() == Offset(100));

    // The new leader has lost those records and writes others at their offsets.
    raft::Append second = first_words(2, first.end);
    second.end.end = Offset(10);
    second.commit = second.end;
    harness.hear(NodeId(3), second, records_of(2, Offset(0), 10));
    CHECK(harness.partition().high_watermark() == Offset(10));
    CHECK(harness.partition().log_start_offset() == Offset(0));
    CHECK(harness.replica().held_by_all() == Offset(0));

    raft::Append third{.term = second.term,
                       .previous = second.end,
                       .end = second.end,
                       .commit = second.end,
                       .log_start = Offset(4)};
    harness.hear(NodeId(2), third);
    CHECK(harness.partition().log_start_offset() == Offset(0));
    harness.hear(NodeId(3), third);
    CHECK(harness.partition().log_start_offset() == Offset(4));
}

/// Each batch has a segment of its own.
storage::LogConfig cached_and_compacted() {
    return {.segment_bytes = 200, .deletes_old = false, .compacts = true, .write_caching = true};
}

Task<void> compact(Partition* partition) {
    (void)co_await partition->compact();
}

/// Compacts the log and returns the total number of records that compaction has removed.
std::uint64_t removed_after_compaction(ReplicaHarness& harness) {
    harness.run(compact(&harness.partition()));
    return harness.program().shard.metrics().cleaner_removed_records;
}

/// Node 2 leads in term 1, and commits three batches with ten records of one key each.
raft::LogPosition hear_thirty_records(ReplicaHarness& harness) {
    const raft::Append first = first_words(1, {});
    harness.hear(NodeId(2), first);
    raft::LogPosition end = first.end;
    for (int batch = 0; batch < 3; ++batch) {
        const raft::LogPosition previous = std::exchange(end, {end.term, end.end + 10});
        harness.hear(
            NodeId(2),
            raft::Append{.term = end.term, .previous = previous, .end = end, .commit = end},
            records_of(1, previous.end, 10));
    }
    REQUIRE(harness.partition().high_watermark() == Offset(30));
    return end;
}

TEST_CASE("under write.caching a record replaces older ones only when a quorum has synced it") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program(), cached_and_compacted()));
    const raft::LogPosition end = hear_thirty_records(harness);
    CHECK(std::get<raft::AppendReply>(harness.program().sent.back().message).synced >= Offset(20));
    CHECK(removed_after_compaction(harness) == 0);

    raft::Append news{.term = end.term, .previous = end, .end = end, .commit = end};
    news.synced_by_quorum = Offset(10);
    harness.hear(NodeId(2), news);
    CHECK(removed_after_compaction(harness) == 9);

    // A new leader has lost the last twenty records, and has synced others in their place.
    const raft::LogPosition other{LeaderEpoch(2), Offset(40)};
    harness.hear(NodeId(3), raft::Append{.term = other.term,
                                         .previous = other,
                                         .end = other,
                                         .commit = other,
                                         .synced_by_quorum = other.end});
    CHECK(harness.replica().synced_by_quorum() == Offset(10));
    CHECK(removed_after_compaction(harness) == 9);
}

/// The voters vote for this replica, and then follow it. Returns the term.
LeaderEpoch elect(ReplicaHarness& harness, const std::set<NodeId>& voters = {NodeId(2)}) {
    const raft::Group& group = harness.replica().group();
    for (int step = 0; step < 1000 && group.role() != raft::Role::kLeader; ++step) {
        harness.world.run_for(milliseconds(10));
        for (const Sent& sent : std::exchange(harness.program().sent, {})) {
            const auto* request = std::get_if<raft::VoteRequest>(&sent.message);
            if (request == nullptr || !voters.contains(sent.to)) continue;
            harness.hear(sent.to, raft::VoteReply{.term = request->term,
                                                  .is_pre_vote = request->is_pre_vote,
                                                  .is_granted = true});
        }
    }
    REQUIRE(group.role() == raft::Role::kLeader);
    return group.term();
}

TEST_CASE("a leader counts syncs only where a quorum has synced a position of its own term") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program(), cached_and_compacted()));
    const raft::LogPosition inherited = hear_thirty_records(harness);
    harness.partition().housekeep();
    const raft::LogPosition own{elect(harness), inherited.end};
    REQUIRE(harness.partition().synced_offset() == Offset(30));
    const auto answer = [&](raft::LogPosition stored, Offset synced) {
        harness.hear(NodeId(2), raft::AppendReply{.term = own.term,
                                                  .is_accepted = true,
                                                  .received = stored,
                                                  .persisted = stored,
                                                  .synced = synced});
        return harness.replica().synced_by_quorum();
    };
    CHECK(harness.replica().synced_by_quorum() == Offset(0));
    CHECK(answer(inherited, Offset(30)) == Offset(0));
    CHECK(answer(own, Offset(20)) == Offset(0));
    CHECK(answer(own, Offset(30)) == Offset(30));
    // Node 3 has never responded.
    CHECK(harness.replica().held_by_all() == Offset(0));
}

Buffer idempotent_batch(ProducerId producer, std::int32_t sequence) {
    record::BatchBuilder builder(
        {.producer_id = producer, .producer_epoch = ProducerEpoch(0), .base_sequence = sequence});
    builder.append(Timestamp{1000}, as_bytes("k"), as_bytes(std::string(100, 'v')));
    return builder.build().value();
}

Task<void> delete_before(Partition* partition, Offset start) {
    REQUIRE((co_await partition->delete_records(start)).has_value());
}

/// Returns the Install of a leader whose log has lost the only batch of producer 7 to
/// DeleteRecords.
raft::Install install_after_deletion() {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program(), {.segment_bytes = 200}));
    const LeaderEpoch term = elect(harness);
    for (const ProducerId producer : {ProducerId(7), ProducerId(8)}) {
        REQUIRE(harness.partition().append(idempotent_batch(producer, 0), Timestamp{1000}));
    }
    harness.world.run_for(milliseconds(50));
    const raft::LogPosition end{term, Offset(2)};
    harness.hear(
        NodeId(2),
        raft::AppendReply{.term = term, .is_accepted = true, .received = end, .persisted = end});
    harness.run(delete_before(&harness.partition(), Offset(1)));
    harness.program().sent.clear();
    harness.replica().link_reset(NodeId(3));
    for (const Sent& sent : std::exchange(harness.program().sent, {})) {
        const auto* probe = std::get_if<raft::Append>(&sent.message);
        if (probe == nullptr || sent.to != NodeId(3)) continue;
        harness.hear(sent.to,
                     raft::AppendReply{
                         .term = term, .question = probe->question, .refused = probe->previous});
    }
    REQUIRE_FALSE(harness.program().sent.empty());
    return std::get<raft::Install>(harness.program().sent.back().message);
}

TEST_CASE("a replica that began with an Install detects duplicates when it leads") {
    const raft::Install install = install_after_deletion();
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program()));
    raft::Install corrupt = install;
    corrupt.state.back() ^= 1;
    harness.hear(NodeId(2), corrupt);
    CHECK(harness.partition().log_end_offset() == Offset(0));

    harness.hear(NodeId(2), install);
    REQUIRE(harness.partition().log_start_offset() == Offset(1));
    harness.hear(NodeId(2), raft::Resigned{.term = install.term});
    elect(harness);
    const auto again = harness.partition().append(idempotent_batch(ProducerId(7), 0), Timestamp{1});
    REQUIRE(again.has_value());
    CHECK(again->base_offset == Offset(0));
    CHECK(harness.partition().log_end_offset() == Offset(1));
}

std::string times_of(std::int64_t start, std::int64_t end, HybridTime earliest, HybridTime latest) {
    std::string bytes;
    storage::put_page(bytes,
                      {.start = Offset(start),
                       .entries = {{.end = Offset(end), .earliest = earliest, .latest = latest}}});
    return bytes;
}

template <class Reply>
const Reply& last_sent(ReplicaHarness& harness) {
    return std::get<Reply>(harness.program().sent.back().message);
}

TEST_CASE("a follower stores its clock before it acknowledges, and requests the entries of a gap") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program()));
    const HybridTime time(4'000'000'000'000'000'000);
    raft::Append first = first_words(1, {});
    first.end.end = Offset(10);
    first.times = times_of(0, 10, time - 5, time);
    harness.hear(NodeId(2), first, records_of(1, Offset(0), 10));
    harness.world.run_for(milliseconds(100));
    CHECK(last_sent<raft::AppendReply>(harness).persisted == first.end);
    CHECK(harness.program().shard.hybrid_clock().stored().ceiling >= time);
    CHECK(last_sent<raft::AppendReply>(harness).refill_start == Offset(0));
    harness.hear(NodeId(2), raft::Append{.term = first.term,
                                         .previous = first.end,
                                         .end = first.end,
                                         .refill = times_of(0, 10, time - 1, time - 1)});
    CHECK(last_sent<raft::AppendReply>(harness).refill_start == kNoOffset);
    CHECK(harness.partition().commit_times().index().latest() == time - 1);
}

TEST_CASE("a follower grants a lease ceiling once it is stored, and its vote carries it") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program()));
    raft::Append first = first_words(1, {});
    first.lease_ceiling = HybridTime(4'000'000'000'000'000'000);
    harness.hear(NodeId(2), first);
    harness.world.run_for(milliseconds(100));
    CHECK(last_sent<raft::AppendReply>(harness).lease_ceiling == first.lease_ceiling);
    CHECK(harness.program().shard.hybrid_clock().stored().ceiling >= first.lease_ceiling);
    harness.hear(NodeId(3), raft::VoteRequest{
                                .term = LeaderEpoch(9), .log_end = first.end, .is_handover = true});
    CHECK(last_sent<raft::VoteReply>(harness).clock >= first.lease_ceiling);
}

TEST_CASE("an election ignores the lease ceilings of other partitions") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program()));
    partition::HybridClock& clock = harness.program().shard.hybrid_clock();
    partition::PartitionKey other = harness.partition().key();
    ++other.partition.value;
    const HybridTime ceiling(4'000'000'000'000'000'000);
    clock.promise(other, ceiling);
    const raft::Append first = first_words(1, {});
    harness.hear(NodeId(2), first);
    harness.hear(NodeId(3), raft::VoteRequest{
                                .term = LeaderEpoch(9), .log_end = first.end, .is_handover = true});
    CHECK(last_sent<raft::VoteReply>(harness).is_granted);
    CHECK(last_sent<raft::VoteReply>(harness).clock < ceiling);
    (void)elect(harness);
    CHECK(clock.last() < ceiling);
}

TEST_CASE("a read that must wait repeats the request for a lease ceiling") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program()));
    harness.hear(NodeId(2), first_words(1, {}));
    const raft::LogPosition own{elect(harness), Offset(0)};
    harness.hear(NodeId(2),
                 raft::AppendReply{
                     .term = own.term, .is_accepted = true, .received = own, .persisted = own});
    harness.world.run_for(milliseconds(10));
    const HybridTime time(1'000'000);
    for (int read = 0; read < 2; ++read) {
        harness.program().sent.clear();
        harness.replica().extend_lease_ceiling(time);
        REQUIRE(!harness.program().sent.empty());
        CHECK(last_sent<raft::Append>(harness).lease_ceiling >= time);
    }
}

const std::vector kOtherVoters{kSelf, NodeId(4), NodeId(5)};

TEST_CASE("a follower stores its leader's clock before it acknowledges a change of voters") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program()));
    const raft::Append first = first_words(1, {});
    harness.hear(NodeId(2), first);
    raft::Append change = first_words(2, first.end);
    change.epochs.back().configuration = consensus::joint_configuration(kVoters, kOtherVoters);
    change.clock = HybridTime(4'000'000'000'000'000'000);
    harness.program().replicas->received(NodeId(2), kGroup, change, {});
    REQUIRE(harness.world.run_until(
        [&] { return last_sent<raft::AppendReply>(harness).persisted == change.end; }, seconds(5)));
    CHECK(harness.program().shard.hybrid_clock().stored().ceiling >= change.clock);
}

TEST_CASE("during a change of voters, a lease ceiling needs a quorum of both sets") {
    ReplicaHarness harness;
    harness.run(open_replica(&harness.program()));
    raft::Append change = first_words(1, {});
    change.epochs.back().configuration = consensus::joint_configuration(kVoters, kOtherVoters);
    harness.hear(NodeId(2), change);
    const raft::LogPosition own{elect(harness, {NodeId(2), NodeId(4)}), Offset(0)};
    const HybridTime time(4'000'000'000'000'000'000);
    const auto grant = [&](NodeId node) {
        harness.hear(
            node,
            raft::AppendReply{
                .term = own.term, .is_accepted = true, .received = own, .lease_ceiling = time});
        return harness.replica().lease_ceiling();
    };
    CHECK(grant(NodeId(2)) < time);
    CHECK(grant(NodeId(3)) < time);
    CHECK(grant(NodeId(4)) == time);
}

}  // namespace
}  // namespace dlog::replicas
