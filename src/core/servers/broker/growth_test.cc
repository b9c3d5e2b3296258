/// A standalone node grows into a cluster with its data directory. DLOG_GROWTH_SEEDS runs more
/// seeds.
#include "base/testing_environment.h"
#include "broker/testing_disaster.h"
#include "node/core.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/describe_quorum.h"

namespace dlog::broker::testing {
namespace {

/// Three stopped nodes. The founder is configured to run standalone, and the others are empty.
struct Growth : Disaster {
    explicit Growth(std::uint64_t seed)
        : Disaster(0, seed), founder(static_cast<std::int32_t>(seed % 3 + 1)) {
        all = {1, 2, 3};
        for (const std::int32_t node : all) {
            nodes.add(node, all);
            lose(node);
        }
        nodes.configure(founder, {});
    }

    void start(std::int32_t node) {
        bring_back(node);
        REQUIRE_MESSAGE(run_until([&] { return is_ready(node); }, seconds(60)), lines());
    }
    void create(const std::string& topic) {
        protocol::CreateTopicsRequest request;
        request.topics.push_back({.name = topic, .num_partitions = 1, .replication_factor = -1});
        insist("the creation of " + topic, [&] {
            const auto reply = ask(founder, 7, request);
            return reply &&
                   reply->message.topics.at(0).error_code == ErrorCode::kTopicAlreadyExists;
        });
    }
    /// Waits until `node` reports a leader.
    MetadataResponse::MetadataResponsePartition describe(std::int32_t node,
                                                         const std::string& topic) {
        MetadataResponse::MetadataResponsePartition partition;
        insist("a leader of " + topic, [&] {
            const auto reply = ask(node, 12, about(topic));
            if (!reply || reply->message.topics.at(0).partitions.empty()) return false;
            partition = reply->message.topics[0].partitions[0];
            return partition.leader_id > 0;
        });
        return partition;
    }
    void write(std::int32_t node, const std::string& topic) {
        const std::string value = std::to_string(draw(1'000'000));
        const Buffer batch = batch_of({value}, {}, nodes.client.ports().clock.wall_now().ms);
        insist("a write to " + topic, [&] {
            const auto reply =
                ask(describe(node, topic).leader_id, 9, produce_request(topic, 0, batch));
            if (!reply) return false;
            const auto& result = reply->message.responses.at(0).partition_responses.at(0);
            if (result.error_code != ErrorCode::kNone) return false;
            CHECK(acknowledged[topic].emplace(result.base_offset, value).second);
            return true;
        });
    }
    void delete_before(const std::string& topic, std::int64_t offset) {
        protocol::DeleteRecordsRequest request;
        request.topics.push_back(
            {.name = topic, .partitions = {{.partition_index = 0, .offset = offset}}});
        request.timeout_ms = 1000;
        REQUIRE(
            ask(founder, 2, request).value().message.topics.at(0).partitions.at(0).low_watermark ==
            offset);
        std::erase_if(acknowledged[topic], [&](const auto& one) { return one.first < offset; });
    }

    /// Leaves logs with several epochs, with and without deleted records, and an empty one.
    void run_standalone() {
        if (draw(2) == 0) nodes.configs.at(founder).metadata_snapshot_bytes = 100;
        for (int life = 0; life < 4; ++life) {
            lose(founder);
            start(founder);
            for (const char* topic : {"whole", "trimmed", "emptied"}) {
                create(topic);
                write(founder, topic);
            }
        }
        delete_before("trimmed", 3);
        delete_before("emptied", 4);
        create("idle");
        standalone_epoch = describe(founder, "idle").leader_epoch;
        lose(founder);
        nodes.configure(founder, all);
    }
    void replicate(const std::string& topic) {
        protocol::AlterPartitionReassignmentsRequest request;
        request.topics.push_back(
            {.name = topic, .partitions = {{.partition_index = 0, .replicas = all}}});
        insist("three replicas of " + topic, [&] {
            (void)ask(founder, 0, request);
            if (!is_ready(founder)) return false;
            const node::MetadataPtr view = nodes.program(founder).node->cores().front()->view;
            return view->state().topic(topic)->partitions.at(0).replicas.size() == 3;
        });
    }
    bool has_three_controllers() {
        protocol::DescribeQuorumRequest request;
        request.topics.push_back(
            {.topic_name = "__cluster_metadata", .partitions = {{.partition_index = 0}}});
        const auto reply = ask(founder, 1, request);
        return reply && !reply->message.topics.empty() &&
               reply->message.topics[0].partitions.at(0).current_voters.size() == 3;
    }
    void check_records(std::int32_t node, const std::string& topic) {
        for (const auto& [offset, value] : acknowledged.at(topic)) {
            insist("a record of " + topic, [&] {
                const auto reply =
                    ask(describe(node, topic).leader_id, 12, fetch_request(topic, 0, offset));
                if (!reply) return false;
                const auto values =
                    values_in(reply->message.responses.at(0).partitions.at(0).records.view());
                return !values.empty() && values.front() == value;
            });
        }
    }

    std::int32_t founder;
    std::int32_t standalone_epoch = 0;
    std::map<std::string, std::map<std::int64_t, std::string>> acknowledged;
};

void check_growth_with_faults(std::uint64_t seed) {
    CAPTURE(seed);
    Growth growth(seed);
    growth.run_standalone();
    for (NodeSet stopped = growth.all; !stopped.empty();) {
        growth.run_for(milliseconds(static_cast<std::int64_t>(growth.draw(1500))));
        CHECK(!growth.is_ready(growth.founder));
        const std::int32_t node = stopped[growth.draw(stopped.size())];
        std::erase(stopped, node);
        growth.bring_back(node);
        growth.schedule_fault(growth.all);
    }
    growth.start(growth.founder);
    growth.schedule_fault(growth.all);
    growth.create("new");
    // Both new nodes lose power right after their registration.
    for (const std::int32_t node : growth.all_but({growth.founder})) {
        if (seed % 2 == 0) growth.lose(node);
        growth.bring_back(node);
    }
    CHECK(growth.describe(growth.founder, "idle").leader_epoch > growth.standalone_epoch);
    const std::vector<std::string> topics{"new", "whole", "trimmed", "emptied", "idle"};
    for (const std::string& topic : topics) {
        growth.schedule_fault(growth.all);
        if (growth.draw(2) == 0) growth.write(growth.founder, topic);
        growth.replicate(topic);
    }
    growth.await_calm();
    growth.insist("three controllers", [&] { return growth.has_three_controllers(); });

    growth.lose(growth.founder);
    const std::int32_t survivor = growth.founder % 3 + 1;
    // Startup needs a controller.
    growth.lose(survivor);
    growth.start(survivor);
    for (const std::string& topic : topics) {
        growth.write(survivor, topic);
        growth.check_records(survivor, topic);
    }
}

TEST_CASE(
    "a standalone node grows into a cluster that outlives it, in any order and with crashes") {
    const std::uint64_t count = number_from_environment("DLOG_GROWTH_SEEDS", 6);
    for (std::uint64_t seed = 1; seed <= count; ++seed) check_growth_with_faults(seed);
}

TEST_CASE("changes of the metadata succeed while the new nodes become controllers") {
    Growth growth(3);
    growth.run_standalone();
    for (const std::int32_t node : growth.all) growth.bring_back(node);
    growth.start(1);
    int count = 0;
    const auto create_some = [&](Wire& wire) -> Task<void> {
        do {
            protocol::CreateTopicsRequest request;
            const std::string name = "t" + std::to_string(++count);
            request.topics.push_back({.name = name, .num_partitions = 1, .replication_factor = 1});
            const auto reply = co_await call(wire, 7, request);
            CHECK(reply.message.topics.at(0).error_code == ErrorCode::kNone);
        } while (count % 50 != 0);
    };
    while (count < 3000 && !growth.has_three_controllers()) growth.nodes.run(1, create_some);
    CHECK((count > 0 && count < 3000));
}

TEST_CASE("empty nodes do not form a cluster with a data directory that has been replaced") {
    Growth growth(3);
    growth.run_standalone();
    sim::HostDisk& disk = growth.nodes.host(1).disk();
    const sim::Image standalone = disk.image;
    disk.replace();
    growth.bring_back(1);
    growth.bring_back(2);
    growth.run_for(seconds(3));
    growth.lose(1);
    growth.run_for(seconds(3));
    growth.bring_back(3);
    growth.run_for(seconds(5));
    CHECK(!growth.is_ready(2));

    disk.image = standalone;
    // Node 2 would reject the lower start count.
    growth.lose(2);
    growth.bring_back(2);
    growth.start(1);
    growth.start(2);
    growth.check_records(2, "whole");
}

}  // namespace
}  // namespace dlog::broker::testing
