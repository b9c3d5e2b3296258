/// Tests unclean recovery of partitions and clusters that lost their quorum, and the return of the
/// lost nodes. DLOG_RESCUE_SEEDS runs more seeds, starting at DLOG_SEED.
#include <map>
#include <string>
#include <vector>

#include "base/testing_environment.h"
#include "broker/testing_disaster.h"
#include "control/controller_recovery.h"
#include "daemon/built_features.h"
#include "merkle/receipt.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/describe_quorum.h"
#include "protocol/messages/elect_leaders.h"
#include "protocol/messages/offset_for_leader_epoch.h"
#include "protocol/messages/prove_record.h"
#include "protocol/messages/rescue_partitions.h"
#include "protocol/messages/unregister_broker.h"
#include "sim/run_task.h"

namespace dlog::broker::testing {
namespace {

using Configs = std::vector<std::pair<std::string, std::string>>;
using Outcome = protocol::RescuePartitionsResponse::RescuedPartition;

constexpr std::string_view kUnclean = "unclean.leader.election.enable";

Task<void> make_survivor(port::Ports ports, control::DirectorySurvey* found) {
    const auto survey = co_await control::survey_dir(ports, "data");
    REQUIRE_MESSAGE(survey.has_value(), survey.error());
    *found = *survey;
    CHECK((co_await control::mark_survivor(ports, "data")).has_value());
}

Task<void> look_for(port::Ports ports, std::string path, bool* is_there) {
    *is_there = (co_await ports.disk.stat_path(std::move(path))).has_value();
}

/// A cluster with the single-partition topic "t", and the acknowledgements its clients received.
struct Drill : Disaster {
    Drill(std::int32_t count, std::uint64_t seed, Configs configs = {}) : Disaster(count, seed) {
        nodes.run(1, [&](Wire& wire) { return create_replicated(wire, "t", 1, configs); });
        nodes.run(1, [&](Wire& wire) { return replicas_of(wire, "t", replicas); });
        survivor = replicas[draw(replicas.size())];
        others = replicas;
        std::erase(others, survivor);
    }

    void create(std::int32_t node, const std::string& topic) {
        protocol::CreateTopicsRequest request;
        request.topics.push_back({.name = topic, .num_partitions = 1, .replication_factor = -1});
        insist("a new topic", [&] {
            const auto reply = ask(node, 7, request);
            return reply && reply->message.topics.at(0).error_code == ErrorCode::kNone;
        });
    }

    std::optional<MetadataResponse::MetadataResponsePartition> partition_at(std::int32_t node) {
        const auto reply = ask(node, 12, about("t"));
        if (!reply || reply->message.topics.at(0).partitions.empty()) return std::nullopt;
        return reply->message.topics[0].partitions[0];
    }

    /// Writes one record to the leader reported by `asked`. Returns false if it is not
    /// acknowledged.
    bool try_write(std::int32_t asked, const std::string& kind) {
        const auto partition = partition_at(asked);
        if (!partition || partition->leader_id < 0) return false;
        const std::string value = kind + std::to_string(written++);
        record::BatchBuilder builder(record::BatchSpec{});
        builder.append(Timestamp{1'000}, as_bytes(value), as_bytes(value));
        const Buffer batch = builder.build().value();
        const auto reply = ask(partition->leader_id, 9, produce_request("t", 0, batch));
        if (!reply) return false;
        const auto& answer = reply->message.responses.at(0).partition_responses.at(0);
        if (answer.error_code != ErrorCode::kNone) return false;
        if (kind == "kept" || kind == "new")
            CHECK(promised.emplace(answer.base_offset, value).second);
        return true;
    }
    void write(std::int32_t asked, const std::string& kind, std::uint64_t count) {
        for (std::uint64_t i = 0; i < count; ++i) {
            insist("a write of " + kind, [&] { return try_write(asked, kind); });
        }
    }

    /// The committed batches of the node's own replica. Returns nothing if it serves none.
    std::optional<std::string> batches_at(std::int32_t node) {
        auto request = fetch_request("t", 0, 0);
        request.rack_id = "r" + std::to_string(node);
        request.max_wait_ms = 0;
        const auto reply = ask(node, 12, request);
        if (!reply || reply->message.responses.empty()) return std::nullopt;
        const auto& partition = reply->message.responses[0].partitions.at(0);
        if (partition.error_code != ErrorCode::kNone) return std::nullopt;
        return std::string(as_text(partition.records.view()));
    }

    /// All replicas get three records. Then the others get `lost` more without the survivor.
    void diverge(std::uint64_t lost) {
        write(survivor, "kept", 3);
        await_replicas(replicas.size());
        run_for(milliseconds(200));
        lose(survivor);
        write(others[0], "lost", lost);
        run_for(milliseconds(200));
    }
    /// Afterwards only the survivor's replica is left.
    void lose_quorum(std::uint64_t lost) {
        diverge(lost);
        for (const std::int32_t node : others) lose(node);
        bring_back(survivor);
        REQUIRE_MESSAGE(run_until([&] { return is_ready(survivor); }, seconds(30)), lines());
        run_for(seconds(2));
    }

    /// Returns nothing if no controller responds.
    std::optional<Outcome> rescue(bool is_dry_run, std::int64_t end_least = 0) {
        protocol::RescuePartitionsRequest request;
        request.is_dry_run = is_dry_run;
        request.partitions.emplace().push_back(
            {.topic = "t", .partition_index = 0, .end_least = end_least});
        const auto reply = ask(survivor, 0, request);
        if (!reply || reply->message.error_code != ErrorCode::kNone) return std::nullopt;
        return reply->message.partitions.at(0);
    }
    ErrorCode elect_unclean() {
        protocol::ElectLeadersRequest request;
        request.election_type = 1;
        request.topic_partitions.emplace().push_back({.topic = "t", .partitions = {0}});
        const auto reply = ask(survivor, 2, request);
        if (!reply) return ErrorCode::kRequestTimedOut;
        if (reply->message.error_code != ErrorCode::kNone) return reply->message.error_code;
        return reply->message.replica_election_results.at(0).partition_result.at(0).error_code;
    }

    /// Stops the node and runs `dlog cluster recover --data-dir` on its disk.
    control::DirectorySurvey rescue_dir(std::int32_t node) {
        lose(node);
        sim::Host& tool = nodes.world.add_host("tool" + std::to_string(tools++));
        tool.disk().image = nodes.host(node).disk().image;
        control::DirectorySurvey survey;
        REQUIRE(sim::run_task(nodes.world, tool.ports(), make_survivor(tool.ports(), &survey)));
        nodes.world.crash(tool);
        nodes.host(node).disk().image = tool.disk().image;
        bring_back(node);
        return survey;
    }

    void await_replicas(std::size_t count) {
        insist("replicas in sync", [&] {
            const auto partition = partition_at(survivor);
            if (partition) replicas = partition->replica_nodes;
            return partition && partition->isr_nodes.size() == count && replicas.size() == count;
        });
    }
    void await_controllers(std::size_t count) {
        protocol::DescribeQuorumRequest request;
        request.topics.push_back(
            {.topic_name = "__cluster_metadata", .partitions = {{.partition_index = 0}}});
        insist("controllers", [&] {
            const auto reply = ask(survivor, 1, request);
            return reply && !reply->message.topics.empty() &&
                   reply->message.topics[0].partitions.at(0).current_voters.size() == count;
        });
    }

    /// Checks that all replicas serve the same bytes: every record that must survive, and no lost
    /// record.
    void check_replicas() {
        std::string batches;
        insist("equal replicas", [&] {
            batches = batches_at(replicas[0]).value_or("");
            return std::cmp_greater(values_in(as_bytes(batches)).size(),
                                    promised.rbegin()->first) &&
                   std::ranges::all_of(replicas,
                                       [&](auto node) { return batches_at(node) == batches; });
        });
        const std::vector<std::string> values = values_in(as_bytes(batches));
        for (const auto& [offset, value] : promised) {
            CHECK(values.at(static_cast<std::size_t>(offset)) == value);
        }
        CHECK(std::set(values.begin(), values.end()).size() == values.size());
        CHECK(!batches.contains("lost"));
        for (const std::int32_t node : all) {
            CHECK_MESSAGE(!nodes.host(node).log().has("tampered with"), lines());
        }
    }
    /// Checks that a new record gets a receipt signed by a majority of replicas.
    void check_receipt() {
        // Replicas sign once the metadata says that they have joined.
        run_for(seconds(2));
        write(survivor, "new", 1);
        std::string text;
        insist("a receipt", [&] {
            const auto partition = partition_at(survivor);
            if (!partition || partition->leader_id < 0) return false;
            const auto reply =
                ask(partition->leader_id, 0,
                    protocol::ProveRecordRequest{
                        .topic = "t", .offset = promised.rbegin()->first, .timeout_ms = 2'000});
            if (reply) text = as_text(reply->message.receipt);
            return reply && reply->message.error_code == ErrorCode::kNone;
        });
        const auto proven = merkle::verify_receipt(merkle::parse_receipt(text).value(), {});
        REQUIRE_MESSAGE(proven.has_value(), proven.error().reason);
        CHECK(proven->log.witnesses.size() >= 2);
    }

    bool has_path(std::int32_t node, std::string path) {
        bool is_there = false;
        port::Ports& ports = nodes.host(node).ports();
        REQUIRE(sim::run_task(nodes.world, ports, look_for(ports, std::move(path), &is_there)));
        return is_there;
    }
    std::string metrics_of(std::int32_t node) {
        std::string text;
        REQUIRE(sim::run_task(nodes.world, nodes.host(node).ports(),
                              read_metrics(*nodes.program(node).node, text)));
        return text;
    }

    NodeSet replicas;
    std::int32_t survivor = 0;
    NodeSet others;
    /// The acknowledged records that must survive any unclean recovery, by offset.
    std::map<std::int64_t, std::string> promised;
    int written = 0;
    int tools = 0;
};

TEST_CASE("a rescue says before what it may lose, and replicas that come back count it") {
    Drill drill(5, 1);
    drill.write(1, "kept", 1);
    CHECK(drill.rescue(false).value().error_code == ErrorCode::kElectionNotNeeded);
    drill.lose_quorum(5);
    // By default, no record is given up.
    drill.run_for(seconds(8));
    const Outcome plan = drill.rescue(true).value();
    CHECK(plan.error_code == ErrorCode::kNone);
    CHECK(plan.survivor == drill.survivor);
    CHECK(plan.silent == drill.others);
    CHECK(plan.end == 4);
    CHECK(plan.may_lose);
    CHECK(drill.rescue(false, 5).value().error_code == ErrorCode::kEligibleLeadersNotAvailable);
    CHECK(!drill.try_write(drill.survivor, "refused"));

    CHECK(drill.rescue(false, 4).value().error_code == ErrorCode::kNone);
    // A consumer that read records of a lost epoch learns where the log was truncated (KIP-320).
    protocol::OffsetForLeaderEpochRequest question;
    question.topics.push_back({.topic = "t", .partitions = {{.leader_epoch = 1'000}}});
    const auto cut = drill.ask(drill.survivor, 4, question).value().message;
    CHECK(cut.topics.at(0).partitions.at(0).end_offset == 4);
    drill.write(drill.survivor, "new", 7);
    CHECK(drill.promised.rbegin()->first == 10);
    CHECK(drill.rescue(false).value().error_code == ErrorCode::kElectionNotNeeded);
    for (const std::int32_t node : drill.others) drill.bring_back(node);
    drill.await_replicas(3);
    drill.check_replicas();
    for (const std::int32_t node : drill.others) {
        CHECK(drill.metrics_of(node).contains("\ndlog_rescue_lost_records_total 5\n"));
        CHECK(drill.nodes.host(node).log().has("records=5 from_offset=4 to_offset=9"));
        CHECK(drill.has_path(node, "data/lost"));
    }
    // The group has three voters again.
    drill.run_for(seconds(1));
    drill.lose(drill.survivor);
    drill.write(drill.others[0], "new", 1);
}

TEST_CASE("a replica that cannot be read is replaced after a rescue, and keeps its files") {
    Drill drill(5, 1);
    drill.lose_quorum(5);
    CHECK(drill.rescue(false).value().error_code == ErrorCode::kNone);
    drill.write(drill.survivor, "new", 2);
    sim::HostDisk& disk = drill.nodes.host(drill.others[0]).disk();
    for (const std::string& path : disk.image.files_under("data/topics/t")) {
        if (path.ends_with(".log")) REQUIRE(disk.corrupt_page(path, 0));
    }
    for (const std::int32_t node : drill.others) drill.bring_back(node);
    drill.await_replicas(3);
    drill.check_replicas();
    CHECK(drill.has_path(drill.others[0], "data/lost"));
}

TEST_CASE("only a person gives up the records of a verified topic" *
          doctest::skip(!daemon::built::proofs)) {
    Drill drill(5, 2, {{"verification", "true"}});
    drill.lose_quorum(2);
    CHECK(drill.elect_unclean() == ErrorCode::kPolicyViolation);
    CHECK(drill.rescue(false).value().is_verified);
    drill.write(drill.survivor, "new", 3);
    for (const std::int32_t node : drill.others) drill.bring_back(node);
    drill.await_replicas(3);
    drill.check_replicas();
    drill.check_receipt();
}

TEST_CASE("replicas come back after a rescue although the log has lost its start meanwhile" *
          doctest::skip(!daemon::built::proofs)) {
    Drill drill(5, 6, {{"verification", "true"}});
    drill.lose_quorum(2);
    CHECK(drill.rescue(false).value().error_code == ErrorCode::kNone);
    drill.write(drill.survivor, "new", 5);
    protocol::DeleteRecordsRequest request;
    request.topics.push_back({.name = "t", .partitions = {{.offset = 7}}});
    request.timeout_ms = 1'000;
    const auto deleted = drill.ask(drill.survivor, 2, request).value().message;
    CHECK(deleted.topics.at(0).partitions.at(0).low_watermark == 7);
    for (const std::int32_t node : drill.others) drill.bring_back(node);
    drill.await_replicas(3);
    drill.check_receipt();
}

TEST_CASE("other nodes take the place of lost nodes that are removed after a rescue") {
    Drill drill(5, 3);
    drill.lose_quorum(1);
    CHECK(drill.elect_unclean() == ErrorCode::kNone);
    drill.write(drill.survivor, "new", 1);
    for (const std::int32_t node : drill.others) {
        drill.insist("the removal", [&] {
            const auto reply =
                drill.ask(drill.survivor, 0, protocol::UnregisterBrokerRequest{.broker_id = node});
            return reply && reply->message.error_code == ErrorCode::kNone;
        });
    }
    drill.await_replicas(3);
    drill.check_replicas();
}

TEST_CASE("a rescue loses nothing if every replica had to hold each record") {
    Drill drill(3, 4, {{"write.quorum", "3"}});
    drill.write(1, "kept", 3);
    drill.lose(drill.others[0]);
    drill.run_for(seconds(2));
    const Outcome outcome = drill.rescue(false).value();
    CHECK(outcome.error_code == ErrorCode::kNone);
    CHECK(!outcome.may_lose);
    drill.write(drill.survivor, "new", 2);
    drill.bring_back(drill.others[0]);
    drill.await_replicas(3);
    drill.check_replicas();
    CHECK(!drill.has_path(drill.others[0], "data/lost"));
}

TEST_CASE("two nodes that were each made the survivor say so, and one more rescue unites them") {
    Drill drill(3, 5);
    drill.diverge(1);
    drill.lose(drill.others[1]);
    const std::int32_t rival = drill.others[0];
    drill.cut_off({rival});
    for (const std::int32_t node : {rival, drill.survivor}) (void)drill.rescue_dir(node);
    drill.insist("both starts",
                 [&] { return drill.is_ready(rival) && drill.is_ready(drill.survivor); });
    for (const std::int32_t node : {rival, drill.survivor}) {
        const std::int32_t chosen = std::exchange(drill.survivor, node);
        drill.insist("the rescue", [&] { return drill.elect_unclean() == ErrorCode::kNone; });
        drill.write(node, node == rival ? "lost" : "new", 2);
        drill.survivor = chosen;
    }
    drill.nodes.world.network().open_all_links();
    for (const std::int32_t node : {rival, drill.survivor}) {
        drill.insist("the alarm", [&] {
            return drill.metrics_of(node).contains("\ndlog_rescue_rival_clusters 1\n");
        });
        CHECK(drill.nodes.host(node).log().has("split brain"));
    }
    (void)drill.rescue_dir(drill.survivor);
    drill.bring_back(drill.others[1]);
    drill.await_replicas(3);
    drill.check_replicas();
}

// Randomized tests.

void with_seeds(const std::function<void(std::uint64_t)>& test) {
    const std::uint64_t first = number_from_environment("DLOG_SEED", 1);
    const std::uint64_t count = number_from_environment("DLOG_RESCUE_SEEDS", 3);
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
        CAPTURE(seed);
        test(seed);
    }
}

enum class Way : std::uint8_t { kCommand, kElectLeaders, kSetting };

Configs configs_of(Way way, std::uint64_t seed) {
    Configs configs;
    if (way == Way::kSetting) configs.emplace_back(kUnclean, "true");
    if (way == Way::kCommand && seed % 8 < 4) configs.emplace_back("verification", "true");
    if (seed % 5 == 0) configs.emplace_back("cleanup.policy", "compact");
    return configs;
}

/// The other nodes either fail, or continue in a network partition and acknowledge records that
/// will be lost. Returns true if they continue.
bool take_others_away(Drill& drill) {
    drill.diverge(drill.draw(6));
    drill.cut_off(drill.others);
    const bool do_go_on = drill.draw(2) == 0;
    if (!do_go_on) {
        for (const std::int32_t node : drill.others) drill.lose(node);
    }
    return do_go_on;
}

void rescue_partition(Drill& drill, Way way) {
    const NodeSet left = drill.all_but(drill.others);
    drill.schedule_fault(left);
    drill.schedule_fault({drill.survivor});
    if (way == Way::kSetting) drill.run_for(seconds(5));
    if (way == Way::kSetting) drill.schedule_fault(left);
    drill.insist("the rescue", [&] {
        if (way == Way::kCommand) (void)drill.rescue(false, 3);
        if (way == Way::kElectLeaders) (void)drill.elect_unclean();
        return drill.try_write(drill.survivor, "new");
    });
    drill.schedule_fault(left);
    drill.write(drill.survivor, "new", drill.draw(8));
}

/// The others come back one by one, some with an empty disk, while records are written.
void bring_others_back(Drill& drill, bool may_serve_lost) {
    drill.await_calm();
    drill.nodes.world.network().open_all_links();
    for (const std::int32_t node : drill.others) {
        if (!drill.nodes.host(node).is_up() && drill.draw(4) == 0) {
            drill.nodes.host(node).disk().replace();
        }
        drill.bring_back(node);
        for (std::uint64_t round = drill.draw(4); round > 0; --round) {
            drill.schedule_fault(drill.draw(2) == 0 ? drill.all : NodeSet{node});
            drill.write(drill.survivor, "new", 1);
            CHECK((may_serve_lost || !drill.batches_at(node).value_or("").contains("lost")));
            drill.run_for(milliseconds(static_cast<std::int64_t>(drill.draw(700))));
        }
    }
    drill.await_calm();
    drill.await_replicas(3);
    drill.write(drill.survivor, "new", 1);
    drill.check_replicas();
}

void lose_and_rescue_partition(std::uint64_t seed) {
    const auto way = static_cast<Way>(seed % 3);
    const Configs configs = configs_of(way, seed);
    Drill drill(5, seed, configs);
    const bool do_others_go_on = take_others_away(drill);
    drill.bring_back(drill.survivor);
    rescue_partition(drill, way);
    if (do_others_go_on) drill.write(drill.others[0], "lost", 2);
    bring_others_back(drill, do_others_go_on);
    if (!configs.empty() && configs[0].first == "verification") drill.check_receipt();
}

TEST_CASE("a partition is rescued under faults, and all its replicas end with the same log" *
          doctest::skip(!daemon::built::proofs)) {
    with_seeds(lose_and_rescue_partition);
}

TEST_CASE("a node that has just started sends no client to a leader that has missed a rescue") {
    lose_and_rescue_partition(1117);
}

TEST_CASE("a replica that has missed a rescue is not taken for one that somebody has changed" *
          doctest::skip(!daemon::built::proofs)) {
    lose_and_rescue_partition(2010);
}

TEST_CASE("a partition that is rescued again and again ends with one log") {
    with_seeds([](std::uint64_t seed) {
        Drill drill(5, seed, configs_of(Way::kSetting, seed));
        const NodeSet holders = drill.replicas;
        const std::int32_t bystander = drill.all_but(holders).at(0);
        for (int round = 0; round < 4; ++round) {
            NodeSet away = holders;
            std::erase(away, holders[drill.draw(3)]);
            drill.nodes.world.network().open_all_links();
            const bool is_cut = drill.draw(2) == 0;
            if (is_cut) drill.cut_off(away);
            for (const std::int32_t node : holders) {
                const bool is_lost = !is_cut && std::ranges::count(away, node) > 0;
                is_lost ? drill.lose(node) : drill.bring_back(node);
            }
            // Some rounds end in the middle of an unclean recovery.
            const Instant end = drill.nodes.world.now() +
                                milliseconds(static_cast<std::int64_t>(5'000 + drill.draw(4'000)));
            while (drill.nodes.world.now() < end) {
                if (drill.draw(8) == 0) drill.schedule_fault(holders);
                (void)drill.try_write(drill.draw(2) == 0 ? bystander : away[0], "any");
                drill.run_for(milliseconds(300));
            }
        }
        drill.nodes.world.network().open_all_links();
        for (const std::int32_t node : holders) drill.bring_back(node);
        drill.await_calm();
        drill.await_replicas(3);
        drill.write(bystander, "new", 2);
        drill.check_replicas();
    });
}

TEST_CASE("a cluster is rescued under faults, and its old nodes join it again" *
          doctest::skip(!daemon::built::proofs)) {
    with_seeds([](std::uint64_t seed) {
        const auto way = static_cast<Way>(seed % 3);
        const Configs configs = configs_of(way, seed);
        Drill drill(3, seed, configs);
        const bool do_others_go_on = take_others_away(drill);
        if (do_others_go_on) drill.create(drill.others[0], "unknown");
        const control::DirectorySurvey survey = drill.rescue_dir(drill.survivor);
        CHECK(survey.nodes.size() == 3);
        const auto line =
            std::ranges::find(survey.partitions, "t", &control::DirectorySurvey::Partition::topic);
        CHECK((line != survey.partitions.end() && line->end == Offset(3)));
        rescue_partition(drill, way);
        if (do_others_go_on) drill.write(drill.others[0], "lost", 2);
        // The old nodes form a separate cluster until they reach a recovered node.
        bring_others_back(drill, true);
        if (!configs.empty() && configs[0].first == "verification") drill.check_receipt();

        drill.await_controllers(3);
        drill.run_for(seconds(1));
        drill.lose(drill.survivor);
        drill.write(drill.others[0], "new", 1);
        // The topic of the old nodes is lost, so its name is free.
        drill.create(drill.others[1], "unknown");
    });
}

}  // namespace
}  // namespace dlog::broker::testing
