/// Tests receipts in a cluster across crashes, elections and deletions.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/testing_nodes.h"
#include "codec/crc32c.h"
#include "merkle/receipt.h"
#include "node/core.h"
#include "proofs/node/ledger/countersign.h"
#include "proofs/node/ledger/ledgers.h"
#include "proofs/node/ledger/messages/tree_calls.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/prove_record.h"
#include "protocol/messages/rotate_log_key.h"
#include "replicas/call_body.h"

namespace dlog::broker::testing {
namespace {

Task<bool> try_to_prove(Wire& wire, std::int64_t offset, std::string& receipt) {
    const auto reply =
        co_await call(wire, 0,
                      protocol::ProveRecordRequest{
                          .topic = "t", .partition = 0, .offset = offset, .timeout_ms = 20'000});
    const ErrorCode error = reply.message.error_code;
    CHECK_MESSAGE((error == ErrorCode::kNone || error == ErrorCode::kNotLeaderOrFollower),
                  reply.message.error_message.value_or(""));
    receipt = as_text(reply.message.receipt);
    co_return error == ErrorCode::kNone;
}

Task<bool> append(Wire& wire, std::vector<std::string> values) {
    const auto answer = co_await produce(wire, "t", 0, batch_of(values));
    CHECK((answer.error_code == ErrorCode::kNone ||
           answer.error_code == ErrorCode::kNotLeaderOrFollower));
    co_return answer.error_code == ErrorCode::kNone;
}

/// Verifies a checkpoint of a three-node cluster. Two nodes must have cosigned it.
merkle::Checkpoint checked(const std::string& text, std::int64_t offset) {
    const auto receipt = merkle::parse_receipt(text);
    REQUIRE_MESSAGE(receipt.has_value(), receipt.error().reason);
    const auto proven = merkle::verify_receipt(*receipt, {});
    REQUIRE_MESSAGE(proven.has_value(), proven.error().reason);
    CHECK(proven->content.record.offset == Offset{offset});
    CHECK(proven->log.witnesses.size() >= 2);
    return proven->log.checkpoint;
}

/// The roots that a node's tree had at these sizes.
Task<void> read_roots(NodeProgram& program, std::vector<std::uint64_t> sizes,
                      std::map<std::uint64_t, merkle::Hash>& roots, bool& is_done) {
    node::Core& home = *program.node->cores()[0];
    const node::TopicView* const topic = home.view->find("t");
    node::Core& owner = home.other(topic->owner(0));
    const TopicId id = topic->topic->id;
    co_await port::hop(home.ports.spawn, owner.id());
    const ledger::LedgerPtr ledger = owner.part<ledger::Ledgers>().find(id, PartitionId(0));
    REQUIRE(ledger != nullptr);
    const Instant deadline = owner.ports.clock.now() + seconds(20);
    for (const std::uint64_t size : sizes) {
        const auto reached =
            co_await ledger->reach(Offset(static_cast<std::int64_t>(size) - 1), deadline);
        CHECK_MESSAGE(reached.has_value(), reached.error());
        const auto head = co_await ledger->head_at(size);
        CHECK_MESSAGE(head.has_value(), head.error());
        if (head) roots[size] = head->root;
    }
    co_await port::hop(owner.ports.spawn, home.id());
    is_done = true;
}

std::map<std::uint64_t, merkle::Hash> roots_on(Nodes& nodes, std::int32_t node,
                                               const std::vector<std::uint64_t>& sizes) {
    std::map<std::uint64_t, merkle::Hash> roots;
    bool is_done = false;
    nodes.host(node).ports().spawn.spawn(read_roots(nodes.program(node), sizes, roots, is_done));
    REQUIRE(nodes.world.run_until([&] { return is_done; }, seconds(60)));
    return roots;
}

TEST_CASE("every receipt holds against every later tree, whoever leads") {
    for (const std::uint64_t seed : {1, 2, 3}) {
        Nodes nodes(3, seed);
        nodes.wait_for_all();
        nodes.run(1, create_verified);
        std::map<std::uint64_t, merkle::Hash> signed_roots;
        for (std::int64_t round = 0; round < 5; ++round) {
            std::string receipt;
            at_leader(nodes, 1, [](Wire& wire) { return append(wire, {"a", "b", "c"}); });
            at_leader(nodes, 1,
                      [&](Wire& wire) { return try_to_prove(wire, 3 * round + 1, receipt); });
            const merkle::Checkpoint checkpoint = checked(receipt, 3 * round + 1);
            signed_roots[checkpoint.tree.size] = checkpoint.tree.root;
            const std::int32_t leader = leader_of(nodes, 1, "t");
            REQUIRE(leader > 0);
            nodes.kill_and_restart(leader);
        }
        std::vector<std::uint64_t> sizes;
        for (const auto& [size, root] : signed_roots) sizes.push_back(size);
        for (std::int32_t node = 1; node <= 3; ++node) {
            CHECK(roots_on(nodes, node, sizes) == signed_roots);
        }
    }
}

/// Requests a cosignature from a node, as a peer would.
Task<void> ask_to_sign(NodeProgram& program, std::string checkpoint,
                       ledger::CountersignReply& answer, bool& is_done) {
    node::Core& home = *program.node->cores()[0];
    ledger::CountersignCall call;
    call.topic_id = home.view->find("t")->topic->id;
    call.checkpoint = std::move(checkpoint);
    const auto bytes =
        co_await ledger::answer_countersign_call(home, replicas::encode_body(std::move(call)));
    if (bytes) answer = replicas::decode_body<ledger::CountersignReply>(bytes->view()).value();
    is_done = true;
}

ledger::CountersignReply answer_of(Nodes& nodes, std::int32_t node, std::string checkpoint) {
    ledger::CountersignReply answer;
    bool is_done = false;
    nodes.host(node).ports().spawn.spawn(
        ask_to_sign(nodes.program(node), std::move(checkpoint), answer, is_done));
    REQUIRE(nodes.world.run_until([&] { return is_done; }, seconds(60)));
    return answer;
}

TEST_CASE("a node signs no smaller tree than before, and none that the log's key has not signed") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, create_verified);
    const std::int32_t leader = leader_of(nodes, 1, "t");
    std::string older;
    std::string newer;
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a", "b", "c"}); });
    at_leader(nodes, 1, [&](Wire& wire) { return try_to_prove(wire, 2, older); });
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"d", "e", "f"}); });
    at_leader(nodes, 1, [&](Wire& wire) { return try_to_prove(wire, 5, newer); });
    (void)checked(older, 2);
    (void)checked(newer, 5);
    older = merkle::parse_receipt(older)->checkpoint;
    newer = merkle::parse_receipt(newer)->checkpoint;
    for (int life = 0; life < 2; ++life) {
        CHECK_FALSE(answer_of(nodes, leader, newer).key.empty());
        const auto refused = answer_of(nodes, leader, older);
        CHECK(refused.key.empty());
        CHECK(refused.signed_size == 6);
        std::string forged = newer;
        forged.replace(forged.find("\n6\n"), 3, "\n7\n");
        CHECK(answer_of(nodes, leader, forged).key.empty());
        nodes.world.crash(nodes.host(leader));
        nodes.world.restart(nodes.host(leader));
        nodes.wait_for_all();
        nodes.world.run_for(seconds(5));
    }
}

Task<void> rotate_key(Wire& wire, std::string& key) {
    const auto reply = co_await call(wire, 0, protocol::RotateLogKeyRequest());
    CHECK_MESSAGE(reply.message.error_code == ErrorCode::kNone,
                  reply.message.error_message.value_or(""));
    key = reply.message.key;
}

/// Verifies the record starting from the log's first key, and returns the current key.
std::string key_of_log(const std::string& text, const merkle::VerifierKey& first) {
    const auto receipt = merkle::parse_receipt(text);
    REQUIRE(receipt.has_value());
    const auto proven = merkle::verify_receipt(*receipt, {.logs = {first}});
    REQUIRE_MESSAGE(proven.has_value(), proven.error().reason);
    const std::string cluster(first.name().substr(0, first.name().find('/')));
    return merkle::VerifierKey::make(merkle::KeyKind::kLog, cluster, proven->log.log_key.key())
        ->text();
}

TEST_CASE("a new key signs on all nodes, and a verifier that trusts the first one follows it") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, create_verified);
    at_leader(nodes, 1, [](Wire& wire) { return append(wire, {"a", "b"}); });
    std::string receipt;
    at_leader(nodes, 1, [&](Wire& wire) { return try_to_prove(wire, 1, receipt); });
    const merkle::VerifierKey first = merkle::parse_receipt(receipt)->keys.front();
    std::set<std::string> keys = {key_of_log(receipt, first)};
    for (std::int32_t node = 1; node <= 3; ++node) {
        std::string key;
        nodes.run(node, [&](Wire& wire) { return rotate_key(wire, key); });
        CHECK(keys.insert(key).second);
        // The other nodes get the key with their next metadata.
        nodes.world.run_for(milliseconds(500));
        at_leader(nodes, node, [&](Wire& wire) { return try_to_prove(wire, 1, receipt); });
        CHECK(key_of_log(receipt, first) == key);
        (void)checked(receipt, 1);
        // Restart the nodes one at a time.
        nodes.kill_and_restart(node);
        at_leader(nodes, node, [&](Wire& wire) { return try_to_prove(wire, 0, receipt); });
        CHECK(key_of_log(receipt, first) == key);
    }
}

void overwrite(sim::HostDisk& disk, const std::string& path, std::size_t at, ByteView bytes) {
    const std::vector<std::uint8_t> present = disk.contents(path);
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        for (unsigned bit = 0; bit < 8; ++bit) {
            const bool differs = ((present.at(at + i) ^ bytes[i]) >> bit & 1) != 0;
            if (differs) CHECK(disk.flip_bit(path, at + i, bit));
        }
    }
}

/// Tampers with the first batch of "t" and fixes its checksum. `spoils_tree` also corrupts the
/// saved tree.
void forge(sim::HostDisk& disk, bool spoils_tree) {
    int forged = 0;
    for (const std::string& path : disk.image.files_under("data/topics/t")) {
        std::vector<std::uint8_t> bytes = disk.contents(path);
        if (spoils_tree && path.ends_with("edge.tree")) {
            const std::uint8_t changed = bytes.back() ^ 1;
            overwrite(disk, path, bytes.size() - 1, {&changed, 1});
            ++forged;
        }
        if (!path.ends_with(".log") || bytes.size() < record::kBatchHeaderSize) continue;
        const std::size_t end = 12 + load_big_endian<std::uint32_t>(bytes.data() + 8);
        // The last record ends with its value and a count of headers.
        bytes[end - 2] = 'x';
        store_big_endian(bytes.data() + 17, codec::crc32c(ByteView(bytes).subspan(21, end - 21)));
        overwrite(disk, path, 0, ByteView(bytes).first(end));
        ++forged;
    }
    CHECK(forged == (spoils_tree ? 2 : 1));
}

/// Returns the values that a consumer reads from the replica on `node`; none if it serves no reads.
std::vector<std::string> values_on(Nodes& nodes, std::int32_t node) {
    RackAnswer answer;
    nodes.run(node, [&](Wire& wire) {
        return fetch_from_rack(wire, "r" + std::to_string(node), answer);
    });
    CHECK((answer.error == ErrorCode::kNone || answer.error == ErrorCode::kNotLeaderOrFollower));
    return answer.values;
}

void check_renewal(bool changes_leader, bool spoils_tree) {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, create_verified);
    at_leader(nodes, 1, [](Wire& wire) { return append(wire, {"a", "b", "c"}); });
    nodes.world.run_for(seconds(10));
    const std::int32_t leader = leader_of(nodes, 1, "t");
    const std::int32_t changed = changes_leader ? leader : leader % 3 + 1;
    nodes.world.crash(nodes.host(changed));
    sim::HostDisk& disk = nodes.host(changed).disk();
    forge(disk, spoils_tree);
    nodes.world.restart(nodes.host(changed));
    nodes.wait_for_all();
    // The replica's old files are kept for inspection.
    const auto is_set_aside = [&] {
        return !disk.image.files_under("data/set-aside/topics/t").empty();
    };
    REQUIRE_MESSAGE(nodes.world.run_until(is_set_aside, seconds(60)), nodes.world.last_lines(40));
    std::vector<std::string> values;
    for (int tries = 0; tries < 100 && values.size() < 3; ++tries) {
        nodes.world.run_for(milliseconds(100));
        values = values_on(nodes, changed);
        CHECK((values.empty() || values == std::vector<std::string>{"a", "b", "c"}));
    }
    CHECK_MESSAGE(values.size() == 3, nodes.world.last_lines(40));
    // From now on it behaves like any other replica.
    const std::int32_t another = changed % 3 + 1;
    at_leader(nodes, another, [](Wire& wire) { return append(wire, {"d"}); });
    std::string receipt;
    at_leader(nodes, another, [&](Wire& wire) { return try_to_prove(wire, 3, receipt); });
    (void)checked(receipt, 3);
    const std::string checkpoint = merkle::parse_receipt(receipt)->checkpoint;
    CHECK_FALSE(answer_of(nodes, changed, checkpoint).key.empty());
    nodes.world.crash(nodes.host(another));
    nodes.world.run_for(seconds(5));
    at_leader(nodes, changed, [](Wire& wire) { return append(wire, {"e"}); });
    values = values_on(nodes, changed);
    for (int tries = 0; tries < 100 && values.size() < 5; ++tries) {
        nodes.world.run_for(milliseconds(100));
        values = values_on(nodes, changed);
    }
    CHECK(values == std::vector<std::string>{"a", "b", "c", "d", "e"});
}

TEST_CASE("a replica whose tree is not that of most others begins anew from them") {
    check_renewal(false, true);
    check_renewal(true, true);
}

TEST_CASE("a replica with a changed record begins anew, though its tree is as it was") {
    check_renewal(false, false);
    check_renewal(true, false);
}

TEST_CASE("a node whose metadata log was changed stops, and does not start again") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) {
        return create_replicated(wire, "t", 1, {{"retention.ms", "777777777"}});
    });
    nodes.world.run_for(seconds(10));
    sim::Host& host = nodes.host(2);
    nodes.world.crash(host);
    for (const std::string& path :
         host.disk().image.files_under("data/topics/__cluster_metadata")) {
        if (!path.ends_with(".log")) continue;
        auto bytes = host.disk().contents(path);
        bytes.at(as_text(ByteView(bytes)).find("777777777")) = '8';
        for (std::size_t at = 0, size = 0; at < bytes.size(); at += size) {
            size = 12 + load_big_endian<std::uint32_t>(&bytes[at + 8]);
            store_big_endian(&bytes[at + 17],
                             codec::crc32c(ByteView(bytes).subspan(at + 21, size - 21)));
        }
        overwrite(host.disk(), path, 0, ByteView(bytes));
    }
    nodes.world.restart(host);
    REQUIRE(nodes.world.run_until([&] { return nodes.program(2).wants_restart; }, seconds(60)));
    nodes.world.crash(host);
    nodes.world.restart(host);
    nodes.world.run_for(seconds(1));
    CHECK(nodes.program(2).failure.contains("metadata in data was changed"));
}

Task<void> advance_log_start(Wire& wire, std::int64_t offset) {
    protocol::DeleteRecordsRequest request;
    request.topics.push_back(
        {.name = "t", .partitions = {{.partition_index = 0, .offset = offset}}});
    request.timeout_ms = 10'000;
    const auto reply = co_await call(wire, 2, std::move(request));
    CHECK(reply.message.topics.at(0).partitions.at(0).error_code == ErrorCode::kNone);
}

TEST_CASE("a replica that never had the deleted records takes their hashes from another") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, create_verified);
    const std::int32_t leader = leader_of(nodes, 1, "t");
    const std::int32_t late = leader % 3 + 1;
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a", "b"}); });
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"c", "d", "e"}); });
    nodes.world.run_for(seconds(3));
    // The node loses its disk, and the records it had are deleted before it returns.
    nodes.world.crash(nodes.host(late));
    nodes.host(late).disk().replace();
    nodes.run(leader, [](Wire& wire) { return advance_log_start(wire, 3); });
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"f"}); });
    nodes.world.restart(nodes.host(late));
    nodes.wait_for_all();
    nodes.world.run_for(seconds(10));
    CHECK(roots_on(nodes, late, {2, 5, 6}) == roots_on(nodes, leader, {2, 5, 6}));
    std::string receipt;
    at_leader(nodes, 1, [&](Wire& wire) { return try_to_prove(wire, 4, receipt); });
    (void)checked(receipt, 4);
}

Task<void> fill_verified_topic(Wire& wire) {
    co_await create_topic(wire, "t", 1, {{"verification", "true"}});
    for (std::int64_t offset = 0; offset < 2; ++offset) {
        std::string receipt;
        CHECK(co_await append(wire, {"a"}));
        CHECK(co_await try_to_prove(wire, offset, receipt));
    }
}

Task<void> delete_verified_topic(Wire& wire) {
    protocol::DeleteTopicsRequest request;
    request.topic_names.emplace_back("t");
    const auto reply = co_await call(wire, 1, std::move(request));
    CHECK(reply.message.responses.at(0).error_code == ErrorCode::kNone);
}

/// Counts the logs that a node tracks for the checkpoint log.
std::size_t remembered_logs(NodeProgram& program) {
    std::size_t logs = 0;
    for (const node::Core* const core : program.node->cores()) {
        logs += core->part<ledger::Ledgers>().checkpoints().log_count();
    }
    return logs;
}

TEST_CASE("the log of checkpoints forgets a deleted topic") {
    // Without a pause the second checkpoint is still pending; after the pause none is.
    for (const std::int64_t pause : {0, 30}) {
        CAPTURE(pause);
        Cluster cluster;
        cluster.run(fill_verified_topic);
        cluster.world.run_for(seconds(pause));
        CHECK(remembered_logs(cluster.program()) == 1);
        cluster.run(delete_verified_topic);
        const auto is_forgotten = [&] { return remembered_logs(cluster.program()) == 0; };
        CHECK(cluster.world.run_until(is_forgotten, seconds(30)));
    }
}

}  // namespace
}  // namespace dlog::broker::testing
