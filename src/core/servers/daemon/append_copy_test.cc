/// Tests which `client::append_copy` requests a mirror topic accepts and rejects, on complete
/// nodes.
#include <doctest/doctest.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/testing_nodes.h"
#include "client/admin/admin.h"
#include "client/copies.h"
#include "node/core.h"
#include "partition/commit_times.h"
#include "record/end_marker.h"

namespace dlog::broker::testing {
namespace {

using client::CopyAppend;
using ClientScript = std::function<Task<void>(Wire&, client::Cluster&)>;

Task<void> with_client(Wire& wire, std::string host, const ClientScript* script) {
    client::Cluster cluster(wire.ports, {.bootstrap = {{std::move(host), 9092}}});
    co_await (*script)(wire, cluster);
    cluster.close();
}

void run(Cluster& node, const ClientScript& script) {
    node.run([&](Wire& wire) { return with_client(wire, "node", &script); });
}

CopyAppend copy_of(Buffer batch, std::int64_t from, std::int64_t at) {
    record::set_base_offset(batch.mutable_view(), Offset(at));
    const Offset to = record::read_batch_header(batch.view())->next_offset();
    return {.topic = "t", .source = "a", .from = Offset(from), .to = to, .batches = batch};
}

/// Returns the mirror topic's resulting offsets as "start-end", or the name of the error.
Task<std::string> append(client::Cluster& cluster, CopyAppend wanted) {
    // A request to a node that has crashed takes a whole timeout, so a second one needs more.
    const Instant deadline = cluster.default_deadline() + seconds(60);
    const auto range = co_await append_copy(cluster, std::move(wanted), deadline);
    if (!range) co_return std::string(protocol::error_code_name(range.error().code));
    co_return std::to_string(range->start.value) + "-" + std::to_string(range->end.value);
}

Task<void> set_source(client::Cluster& cluster, std::optional<std::string> source) {
    std::vector<client::SettingChange> changes = {{"mirror.source", std::move(source)}};
    const auto changed = co_await alter_settings(cluster, {.name = "t"}, std::move(changes), false,
                                                 cluster.default_deadline());
    CHECK(changed.has_value());
}

Task<std::vector<std::string>> read_from(Wire& wire, std::int64_t offset) {
    const auto reply = co_await call(wire, 12, fetch_request("t", 0, offset));
    co_return values_in(reply.message.responses.at(0).partitions.at(0).records.view());
}

using Values = std::vector<std::string>;
const std::vector<std::pair<std::string, std::string>> kCopy = {{"mirror.source", "a"},
                                                                {"retention.ms", "-1"}};

TEST_CASE("a copy keeps offsets however high they begin, and takes each batch once") {
    constexpr std::int64_t kHigh = 600'000'000'000;
    Cluster node;
    run(node, [](Wire& wire, client::Cluster& cluster) -> Task<void> {
        co_await create_topic(wire, "t", 1, kCopy);
        CopyAppend first = copy_of(batch_of({"x", "y"}), 0, kHigh);
        first.start = Offset(kHigh);
        CHECK(co_await append(cluster, first) == "600000000000-600000000002");
        CHECK(co_await append(cluster, first) == "600000000000-600000000002");
        CHECK(co_await append(cluster, copy_of(batch_of({"z"}), kHigh + 2, kHigh + 9)) ==
              "600000000000-600000000010");
    });
    node.restart(Ending::kPowerLoss);
    run(node, [](Wire& wire, client::Cluster& cluster) -> Task<void> {
        CHECK(co_await read_from(wire, kHigh) == Values{"x", "y", "z"});
        co_await set_source(cluster, std::nullopt);
        CHECK((co_await produce(wire, "t", 0, batch_of({"own"}))).base_offset == kHigh + 10);
    });
}

TEST_CASE("a copy refuses producers and other sources, and other topics refuse copies") {
    Cluster node;
    run(node, [](Wire& wire, client::Cluster& cluster) -> Task<void> {
        co_await create_topic(wire, "t", 1);
        CHECK(co_await append(cluster, copy_of(batch_of({"x"}), 0, 0)) == "POLICY_VIOLATION");
        record::BatchSpec numbered{
            .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = 0};
        CHECK((co_await produce(wire, "t", 0, batch_of({"x"}, numbered))).base_offset == 0);

        co_await set_source(cluster, "b");
        CHECK(co_await append(cluster, copy_of(batch_of({"y"}), 1, 1)) == "POLICY_VIOLATION");
        // The producer missed the response, and its retry must not be rejected.
        const auto again = co_await produce(wire, "t", 0, batch_of({"x"}, numbered));
        CHECK(again.error_code == ErrorCode::kNone);
        numbered.base_sequence = 1;
        const auto next = co_await produce(wire, "t", 0, batch_of({"y"}, numbered));
        CHECK(next.error_code == ErrorCode::kPolicyViolation);
        CHECK(co_await read_from(wire, 0) == Values{"x"});
    });
}

TEST_CASE("readers of a copy learn which of its transactions are open or aborted") {
    Cluster node;
    run(node, [](Wire& wire, client::Cluster& cluster) -> Task<void> {
        co_await create_topic(wire, "t", 1, kCopy);
        const record::BatchSpec in_transaction{.producer_id = ProducerId(7),
                                               .producer_epoch = ProducerEpoch(3),
                                               .base_sequence = 40,
                                               .is_transactional = true};
        CHECK(co_await append(cluster, copy_of(batch_of({"x"}, in_transaction), 0, 0)) == "0-1");
        auto request = fetch_request("t", 0, 0);
        request.isolation_level = 1;
        const auto open = co_await call(wire, 12, request);
        CHECK(open.message.responses.at(0).partitions.at(0).last_stable_offset == 0);

        const Buffer marker = record::build_end_marker({ProducerId(7), ProducerEpoch(3)}, {});
        CHECK(co_await append(cluster, copy_of(marker, 1, 1)) == "0-2");
        const auto ended = co_await call(wire, 12, request);
        const auto& answer = ended.message.responses.at(0).partitions.at(0);
        CHECK(answer.last_stable_offset == 2);
        CHECK(answer.aborted_transactions.value().size() == 1);
    });
}

TEST_CASE("a copy goes on at another leader, and loses nothing that was answered") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1, kCopy); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    const std::int32_t other = leader % 3 + 1;
    const ClientScript script = [&](Wire& /*wire*/, client::Cluster& cluster) -> Task<void> {
        for (std::int64_t i = 0; i < 6; ++i) {
            if (i == 3) nodes.world.crash(nodes.host(leader));
            CHECK(co_await append(cluster, copy_of(batch_of({"v"}), 2 * i, 2 * i + 1)) ==
                  "0-" + std::to_string(2 * i + 2));
        }
    };
    nodes.run(other, [&](Wire& wire) { return with_client(wire, host_name(other), &script); });
    at_leader(nodes, other, [](Wire& wire) -> Task<bool> {
        co_return (co_await read_from(wire, 0)).size() == 6;
    });
}

TEST_CASE("every replica of a copy takes the source's GC threshold once a record is missing") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1, kCopy); });
    const auto copy_and_expect = [&](CopyAppend wanted, Offset of_source, Offset expected) {
        wanted.compacted_end = of_source;
        const ClientScript script = [&](Wire& /*wire*/, client::Cluster& cluster) -> Task<void> {
            CHECK(co_await append(cluster, wanted) == "0-" + std::to_string(wanted.to.value));
        };
        nodes.run(1, [&](Wire& wire) { return with_client(wire, host_name(1), &script); });
        nodes.world.run_for(milliseconds(100));
        std::vector<Offset> found;
        for (const std::int32_t id : {1, 2, 3}) {
            for (node::Core* const core : nodes.program(id).node->cores()) {
                for (const partition::PartitionPtr& log : core->shard.partitions()) {
                    if (log->key().topic != "t") continue;
                    found.push_back(log->commit_times().index().compacted_end());
                }
            }
        }
        CHECK(found == std::vector<Offset>(3, expected));
    };
    copy_and_expect(copy_of(batch_of({"v"}), 0, 0), Offset(50), Offset(0));
    copy_and_expect(copy_of(batch_of({"v"}), 1, 5), Offset(0), Offset(5));
    copy_and_expect(copy_of(batch_of({"v"}), 6, 9), Offset(50), Offset(50));
}

}  // namespace
}  // namespace dlog::broker::testing
