// Tests one group coordinator on a partition whose leadership and commits the test controls.
#include "base/system_topics.h"
#include "coordination/runtime/groups.h"

#include <doctest/doctest.h>

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "metadata/assignment.h"
#include "node/core.h"
#include "record/builder.h"
#include "sim/world.h"

namespace dlog::coordinators {
namespace {

using port::Task;
using protocol::ErrorCode;

const TopicId kOffsetsTopic{7, 1};
const TopicId kOrders{7, 2};

node::MetadataPtr view_of_topics() {
    metadata::State state;
    std::vector<metadata::Record> records;
    const metadata::PartitionState here{.replicas = {NodeId(1)}};
    metadata::record_topic(records, {.name = std::string(kOffsetsTopicName),
                                     .id = kOffsetsTopic,
                                     .partitions = {here},
                                     .configs = {}});
    metadata::record_topic(records,
                           {.name = "orders", .id = kOrders, .partitions = {here}, .configs = {}});
    for (const metadata::Record& record : records) state.apply(record);
    return std::make_shared<const node::MetadataSnapshot>(state.image(), metadata::BrokerConfigs{},
                                                          node::Viewer{}, nullptr);
}

/// Simulates the partition's other replicas, as its leader sees them.
class Others final : public partition::Consensus {
  public:
    explicit Others(partition::PartitionPtr& partition) : partition_(partition) {}
    void stored() override {
        if (are_there) partition_->set_committed(partition_->stored_offset());
    }
    void appended() override {}
    void lost() override {}
    void trimmed() override {}
    [[nodiscard]] Offset start_of_quorum() const override { return {}; }
    [[nodiscard]] Offset held_by_all() const override { return {}; }
    [[nodiscard]] Offset synced_by_quorum() const override { return {}; }
    [[nodiscard]] bool may_serve_reads() const override { return !may_have_elected; }
    [[nodiscard]] bool has_other_replicas() const override { return true; }
    [[nodiscard]] std::size_t live_replicas() const override { return 1; }
    bool are_there = true;
    bool may_have_elected = false;

  private:
    partition::PartitionPtr& partition_;
};

struct Program final : sim::Program {
    explicit Program(sim::Host& host) : core(host.ports(), config, shared) {
        shared.cores = {&core};
        core.view = view_of_topics();
        core.shard.start();
        core.ports.spawn.spawn(open(*this));
    }
    static Task<void> open(Program& self) {
        auto opened = co_await self.core.shard.open({.topic = std::string(kOffsetsTopicName),
                                                     .topic_id = kOffsetsTopic,
                                                     .partition = PartitionId(0)},
                                                    storage::LogConfig{}, kNoEpoch);
        REQUIRE(opened.has_value());
        self.partition = *std::move(opened);
        self.partition->join(self.others);
        self.lead(true);
        self.groups.view_changed({});
    }
    /// Takes leadership, always in the same epoch.
    void lead(bool accepts_appends) {
        partition->set_leadership({.epoch = LeaderEpoch(1),
                                   .leader = NodeId(1),
                                   .is_here = true,
                                   .accepts_appends = accepts_appends,
                                   .knows_committed = true});
        groups.leadership_changed(kOffsetsTopic);
    }

    node::NodeConfig config;
    node::NodeShared shared;
    node::Core core;
    partition::PartitionPtr partition;
    Others others{partition};
    Groups& groups{core.parts.add<Groups>(core)};
};

Task<void> commit_offset(Program& program, std::int64_t offset, std::optional<ErrorCode>& code) {
    protocol::OffsetCommitRequest request;
    request.group_id = "g";
    auto& topic = request.topics.emplace_back();
    topic.name = "orders";
    topic.partitions.push_back({.partition_index = 0, .committed_offset = offset});
    const GroupResult answer = co_await program.groups.ask(
        PartitionId(0), coordination::Commit{.request = request, .version = 9});
    if (answer) {
        const auto& response = std::get<protocol::OffsetCommitResponse>(answer->message);
        code = response.topics.at(0).partitions.at(0).error_code;
    } else {
        code = answer.error();
    }
}

Task<void> fetch_offset(Program& program,
                        std::optional<std::expected<std::int64_t, ErrorCode>>& offset) {
    protocol::OffsetFetchRequest::OffsetFetchRequestGroup request;
    request.group_id = "g";
    request.topics.emplace().push_back({.name = "orders", .partition_indexes = {0}});
    const GroupResult answer =
        co_await program.groups.ask(PartitionId(0), coordination::FetchOffsets{.request = request});
    if (!answer) {
        offset = std::unexpected(answer.error());
        co_return;
    }
    using Response = protocol::OffsetFetchResponse::OffsetFetchResponseGroup;
    const auto& response = std::get<Response>(answer->message);
    offset = response.topics.at(0).partitions.at(0).committed_offset;
}

Task<void> stop_groups(Program& program, bool& is_done) {
    co_await program.groups.stop();
    is_done = true;
}

struct Node {
    Node() : host(world.add_host("node")) {
        host.boot([](sim::Host& booted) { return std::make_unique<Program>(booted); });
        world.run_for(seconds(1));
    }
    Program& program() { return static_cast<Program&>(*host.program()); }
    ErrorCode commit(std::int64_t offset) {
        std::optional<ErrorCode> code;
        host.ports().spawn.spawn(commit_offset(program(), offset, code));
        REQUIRE(world.run_until([&] { return code.has_value(); }, seconds(60)));
        return *code;
    }

    std::expected<std::int64_t, ErrorCode> committed() {
        std::optional<std::expected<std::int64_t, ErrorCode>> offset;
        host.ports().spawn.spawn(fetch_offset(program(), offset));
        REQUIRE(world.run_until([&] { return offset.has_value(); }, seconds(60)));
        return *offset;
    }

    sim::World world{1};
    sim::Host& host;
};

TEST_CASE("a coordinator goes on when its leader found nobody to hand over to") {
    Node node;
    CHECK(node.commit(1) == ErrorCode::kNone);
    node.program().lead(false);
    CHECK(node.commit(2) == ErrorCode::kNotCoordinator);
    node.program().lead(true);
    node.world.run_for(seconds(1));
    CHECK(node.commit(3) == ErrorCode::kNone);
}

TEST_CASE("a write that others hold up is given up, and counts if it is committed after all") {
    Node node;
    Others& others = node.program().others;
    CHECK(node.commit(1) == ErrorCode::kNone);
    others.are_there = false;
    CHECK(node.commit(2) == ErrorCode::kCoordinatorNotAvailable);
    CHECK(node.commit(3) == ErrorCode::kCoordinatorLoadInProgress);
    others.are_there = true;
    others.stored();
    node.world.run_for(seconds(1));
    CHECK(node.committed() == 2);
    CHECK(node.commit(4) == ErrorCode::kNone);
}

TEST_CASE("a record that cannot be read costs nobody else the coordinator") {
    Node node;
    CHECK(node.commit(1) == ErrorCode::kNone);
    // A record that clients could write before such records were rejected.
    record::BatchBuilder builder(record::BatchSpec{});
    builder.append(Timestamp{1'000}, as_bytes("?"), as_bytes("x"));
    builder.append(Timestamp{1'000}, as_bytes("?"), std::nullopt);
    REQUIRE(node.program().partition->append(*builder.build(), Timestamp{1'000}).has_value());
    CHECK(node.commit(2) == ErrorCode::kNone);
    node.program().lead(false);
    CHECK(node.commit(3) == ErrorCode::kNotCoordinator);
    node.program().lead(true);
    node.world.run_for(seconds(1));
    CHECK(node.committed() == 2);
    CHECK(node.program().groups.unreadable_records() == 1);
    CHECK(node.world.last_lines(5).contains("offsets=1 "));
}

TEST_CASE("coordinators stop while others hold up a write") {
    Node node;
    node.program().others.are_there = false;
    std::optional<ErrorCode> code;
    node.host.ports().spawn.spawn(commit_offset(node.program(), 1, code));
    node.world.run_for(milliseconds(100));
    CHECK(!code);
    bool is_done = false;
    node.host.ports().spawn.spawn(stop_groups(node.program(), is_done));
    CHECK(node.world.run_until([&] { return is_done; }, seconds(1)));
    CHECK(code == ErrorCode::kNotCoordinator);
}

TEST_CASE("a coordinator that others may have replaced tells no offsets") {
    Node node;
    CHECK(node.commit(1) == ErrorCode::kNone);
    CHECK(node.committed() == 1);
    node.program().others.may_have_elected = true;
    CHECK(node.committed() == std::unexpected(ErrorCode::kNotCoordinator));
}

}  // namespace
}  // namespace dlog::coordinators
