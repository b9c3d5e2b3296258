// Tests that DescribeQuorum lists the voters of the metadata log.
#include "protocol/messages/describe_quorum.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>

#include "broker/testing_node.h"
#include "broker/testing_nodes.h"

namespace dlog::broker {
namespace {

using port::Task;
using protocol::DescribeQuorumResponse;
using protocol::ErrorCode;
using testing::call;
using testing::Wire;

Task<void> describe_quorum(Wire& wire, DescribeQuorumResponse& answer) {
    protocol::DescribeQuorumRequest request;
    auto& topic = request.topics.emplace_back();
    topic.topic_name = "__cluster_metadata";
    topic.partitions = {{.partition_index = 0}, {.partition_index = 1}};
    auto reply = co_await call(wire, 2, std::move(request));
    answer = std::move(reply.message);
}

TEST_CASE("a node that is alone leads its metadata") {
    testing::Cluster cluster;
    DescribeQuorumResponse answer;
    cluster.run([&](Wire& wire) { return describe_quorum(wire, answer); });
    CHECK(answer.error_code == ErrorCode::kNone);
    const auto& partitions = answer.topics.at(0).partitions;
    CHECK(partitions.at(0).leader_id == 1);
    CHECK(partitions.at(0).high_watermark > 0);
    REQUIRE(partitions.at(0).current_voters.size() == 1);
    CHECK(partitions.at(0).current_voters[0].log_end_offset == partitions.at(0).high_watermark);
    CHECK(partitions.at(1).error_code == ErrorCode::kUnknownTopicOrPartition);
}

TEST_CASE("any node of a cluster tells how far each voter has come") {
    testing::Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return testing::create_replicated(wire, "t", 1); });
    nodes.world.run_for(seconds(1));
    for (std::int32_t node = 1; node <= 3; ++node) {
        DescribeQuorumResponse answer;
        nodes.run(node, [&](Wire& wire) { return describe_quorum(wire, answer); });
        CHECK(answer.error_code == ErrorCode::kNone);
        const auto& quorum = answer.topics.at(0).partitions.at(0);
        CHECK(quorum.observers.empty());
        REQUIRE(quorum.current_voters.size() == 3);
        CHECK(std::ranges::find(quorum.current_voters, quorum.leader_id,
                                &DescribeQuorumResponse::ReplicaState::replica_id) !=
              quorum.current_voters.end());
        for (const auto& voter : quorum.current_voters) {
            CHECK(voter.log_end_offset == quorum.high_watermark);
            CHECK(voter.last_caught_up_timestamp > 0);
        }
        REQUIRE(answer.nodes.size() == 3);
        CHECK(answer.nodes[1].listeners.at(0).host == "n2");
        CHECK(answer.nodes[1].listeners.at(0).port == 9190);
    }
}

}  // namespace
}  // namespace dlog::broker
