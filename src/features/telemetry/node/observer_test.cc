// Tests self-monitoring of complete nodes on the simulator.
#include "telemetry/node/observe/observer.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "broker/testing_nodes.h"
#include "kafka/tracer.h"
#include "node/core.h"
#include "protocol/trace_context.h"
#include "sim/run_task.h"
#include "telemetry/node/observe/testing_rows.h"

namespace dlog::daemon {
namespace {

using broker::testing::batch_of;
using broker::testing::call;
using broker::testing::Cluster;
using broker::testing::create_replicated;
using broker::testing::create_topic;
using broker::testing::leader_of;
using broker::testing::NodeProgram;
using broker::testing::Nodes;
using broker::testing::produce_request;
using broker::testing::receive;
using broker::testing::send;
using broker::testing::Wire;
using nlohmann::json;
using port::Task;
using telemetry::Table;

constexpr std::size_t kKept = 2;

/// An observer of a running node that collects its rows in memory.
struct Observed {
    Observed(sim::World& in, sim::Host& on)
        : world(in),
          host(on),
          node(*static_cast<NodeProgram*>(on.program())->node),
          observer(*node.cores()[0],
                   {.metrics_interval = seconds(15),
                    .traces_max = kKept,
                    .log = std::make_shared<observe::LogTap>([] { return 0; }),
                    .wall_clock = [&on] { return on.ports().clock.now().ns + seconds(1).ns; }},
                   {.metrics = [this] { return node.metrics_text(); },
                    .write = std::bind_front(&Observed::write, this)}) {
        observer.start();
    }
    ~Observed() { CHECK(sim::run_task(world, host.ports(), observer.finish())); }

    Task<client::Result<void>> write(Table table, std::vector<Buffer> batches) {
        if (is_failing) co_return unexpected(client::Error{.kind = client::ErrorKind::kTimedOut});
        for (const std::string& row : observe::testing::rows_in(batches)) {
            rows[table].push_back(json::parse(row));
        }
        co_return client::Result<void>();
    }

    /// The spans of the trace that `traced_batch(number)` began, by name.
    std::map<std::string, json> trace(std::uint64_t number) {
        world.run_for(seconds(2));
        const std::string id = protocol::traceparent_text({1, number, 7}).substr(3, 32);
        std::map<std::string, json> spans;
        for (const json& span : rows[Table::kTraces]) {
            if (span["trace_id"] == id) CHECK(spans.emplace(span["span_name"], span).second);
        }
        return spans;
    }
    std::size_t count_sampled(const std::string& why) {
        return static_cast<std::size_t>(
            std::ranges::count_if(rows[Table::kTraces], [&](const json& span) {
                return span["span_name"] == "Produce" && span["attributes"]["dlog.sampling"] == why;
            }));
    }

    sim::World& world;
    sim::Host& host;
    broker::Broker& node;
    bool is_failing = false;
    std::map<Table, std::vector<json>> rows;
    observe::Observer observer;
};

Buffer traced_batch(std::uint64_t number) {
    const std::string context = protocol::traceparent_text({1, number, 7});
    const record::RecordHeader headers[] = {{as_bytes(protocol::kTraceparent), as_bytes(context)}};
    record::BatchBuilder builder({});
    builder.append(Timestamp{1}, std::nullopt, as_bytes("a"), headers);
    return *builder.build();
}

Task<void> produce_traced(Wire& wire, std::uint64_t number, std::int16_t acks) {
    const Buffer batch = traced_batch(number);
    (void)co_await call(wire, 9, produce_request("t", 0, batch, acks));
}

double ms_of(const json& span) {
    return span["duration_ms"];
}

TEST_CASE("a produce is followed from the client's span to the other replicas") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    Observed observed(nodes.world, nodes.host(leader));

    nodes.run(leader, [](Wire& wire) { return produce_traced(wire, 1, -1); });
    auto spans = observed.trace(1);
    REQUIRE(spans.size() == 6);
    const json request = spans.at("Produce");
    CHECK(request["parent_span_id"] == "0000000000000007");
    CHECK(request["attributes"]["messaging.destination.name"] == "t");
    for (const char* const step : {"socket", "append", "sync", "replication", "answer"}) {
        CHECK(spans.at(step)["parent_span_id"] == request["span_id"]);
        CHECK(spans.at(step)["status"] == "unset");
        CHECK(ms_of(spans.at(step)) <= ms_of(request));
    }
    CHECK(spans.at("append")["attributes"]["messaging.batch.message_count"] == 1);
    CHECK(ms_of(spans.at("sync")) > 0);
    CHECK(ms_of(spans.at("replication")) > 0);
    CHECK(spans.at("replication")["attributes"]["dlog.replicas"] == 3);

    nodes.run(leader, [](Wire& wire) { return produce_traced(wire, 2, 1); });
    spans = observed.trace(2);
    CHECK(spans.contains("sync"));
    CHECK_MESSAGE(!spans.contains("replication"), "acks=1 waits for no other replica");

    // The leader's disk stays fast, and the trace must show that it is not the cause.
    for (std::int32_t other = 1; other <= 3; ++other) {
        if (other != leader) nodes.world.crash(nodes.host(other));
    }
    nodes.run(leader, [](Wire& wire) { return produce_traced(wire, 3, -1); });
    spans = observed.trace(3);
    CHECK(spans.at("Produce")["status"] == "error");
    CHECK(spans.at("sync")["status"] == "unset");
    CHECK(spans.at("replication")["status"] == "error");
    CHECK(spans.at("replication")["attributes"]["dlog.unfinished"] == true);
    CHECK(ms_of(spans.at("replication")) > 2 * ms_of(spans.at("sync")));
}

/// Every request asks to be traced, except one that fails.
Task<void> flood(Wire& wire) {
    constexpr std::int32_t kCount = 300;
    co_await create_topic(wire, "t", 1);
    const std::int32_t before = wire.correlation_id;
    for (std::int32_t i = 1; i <= kCount; ++i) {
        const Buffer batch =
            i == 250 ? batch_of({"a"}) : traced_batch(static_cast<std::uint64_t>(i));
        co_await send(wire, 9, produce_request("t", i == 250 ? 99 : 0, batch));
    }
    for (std::int32_t i = 1; i <= kCount; ++i) {
        CHECK(co_await receive<protocol::ProduceResponse>(wire, 9, before + i));
    }
}

TEST_CASE("a flood of requests leaves few traces, and the one that has failed is among them") {
    Cluster cluster(1, {}, 1);
    Observed observed(cluster.world, cluster.host);
    cluster.run(flood);
    REQUIRE(observed.rows[Table::kTraces].empty());  // All arrived within one second.
    cluster.world.run_for(seconds(2));
    CHECK(observed.count_sampled("followed") == kKept * kafka::Tracer::kFollowedTimes);
    CHECK(observed.count_sampled("slowest") <= kKept);
    CHECK(observed.count_sampled("random") <= kKept);
    CHECK(observed.count_sampled("failed") == 1);
    const auto& spans = observed.rows[Table::kTraces];
    const auto failed =
        std::ranges::find_if(spans, [](const json& span) { return span["status"] == "error"; });
    REQUIRE(failed != spans.end());
    CHECK((*failed)["status_message"] == "UNKNOWN_TOPIC_OR_PARTITION");
    CHECK((*failed)["attributes"]["messaging.destination.partition.id"] == "99");
}

TEST_CASE("rows that could not be written come later, once") {
    Cluster cluster;
    Observed observed(cluster.world, cluster.host);
    observed.is_failing = true;
    cluster.run([](Wire& wire) { return create_topic(wire, "t", 1); });
    cluster.run([](Wire& wire) { return produce_traced(wire, 1, -1); });
    CHECK(observed.trace(1).empty());
    observed.is_failing = false;
    CHECK(observed.trace(1).size() == 5);
    cluster.world.run_for(seconds(15));
    CHECK(std::ranges::count_if(observed.rows[Table::kMetrics],
                                [](const json& row) { return row["name"] == "up"; }) == 2);
}

}  // namespace
}  // namespace dlog::daemon
