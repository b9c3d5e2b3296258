/// Tests topics with encryption=per-key: what clients read, what is stored on disk, and what
/// remains of both after a key is forgotten.
#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/testing_nodes.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/forget_keys.h"

namespace dlog::broker::testing {
namespace {

using Pair = std::pair<std::string, std::optional<std::string>>;

constexpr std::string_view kSecret = "the secret of ann";

Buffer keyed_batch(const std::vector<Pair>& pairs, record::BatchSpec spec = {}) {
    record::BatchBuilder builder(spec);
    for (const auto& [key, value] : pairs) {
        builder.append(Timestamp{1'000}, as_bytes(key),
                       value ? std::optional(as_bytes(*value)) : std::nullopt);
    }
    return builder.build().value();
}

Task<ErrorCode> put_pairs(Wire& wire, std::vector<Pair> pairs, record::BatchSpec spec = {}) {
    const auto answer = co_await produce(wire, "t", 0, keyed_batch(pairs, spec));
    co_return answer.error_code;
}

/// Appends the records of one response as "key=value ". Returns the next offset.
std::int64_t add_records(ByteView bytes, std::string& found) {
    record::BatchSplitter batches(bytes);
    record::ReaderScratch scratch;
    std::int64_t next = -1;
    while (true) {
        const auto batch = batches.next();
        if (!batch || !*batch) return next;
        next = (*batch)->header.next_offset().value;
        CHECK(record::verify_crc((*batch)->bytes).has_value());
        auto reader = record::BatchReader::open((*batch)->bytes, scratch);
        record::Record one;
        while (*reader->next(one)) {
            found += std::string(as_text(*one.key)) + "=" +
                     (one.value ? std::string(as_text(*one.value)) : "null") + " ";
        }
    }
}

/// Returns all records, or an empty string if the node does not serve them.
Task<std::string> read_all(Wire& wire) {
    std::string found;
    for (std::int64_t next = 0; next >= 0;) {
        const auto reply = co_await call(wire, 12, fetch_request("t", 0, next));
        next = add_records(reply.message.responses.at(0).partitions.at(0).records.view(), found);
    }
    co_return found;
}

Task<protocol::ForgetKeysResponse> forget_all(Wire& wire, std::vector<std::string> keys,
                                              ErrorCode expected = ErrorCode::kNone) {
    protocol::ForgetKeysRequest request{.topic = "t", .keys = {}, .timeout_ms = 20'000};
    for (const std::string& key : keys) request.keys.push_back({.key = as_bytes(key)});
    const auto reply = co_await call(wire, 0, std::move(request));
    CHECK_MESSAGE(reply.message.error_code == expected, reply.message.error_message.value_or(""));
    co_return reply.message;
}

Task<protocol::ForgetKeysResponse> forget(Wire& wire, std::string key,
                                          ErrorCode expected = ErrorCode::kNone) {
    std::vector<std::string> keys;
    keys.push_back(std::move(key));
    return forget_all(wire, std::move(keys), expected);
}

bool has_anywhere(sim::Host& host, std::string_view wanted) {
    const auto paths = host.disk().image.files_under("data");
    return std::ranges::any_of(paths, [&](const std::string& path) {
        return as_text(host.disk().contents(path)).contains(wanted);
    });
}

/// Returns the root secret from which all keys derive, for a topic with no forgotten keys
/// (docs/formats/keyring.md).
std::string root_secret(sim::Host& host) {
    constexpr std::size_t kAt = 12 + 48 + 1;
    const auto paths = host.disk().image.files_under("data/keyrings");
    REQUIRE(paths.size() == 1);
    return std::string(as_text(host.disk().contents(paths.front())).substr(kAt, 16));
}

const std::vector<std::pair<std::string, std::string>> kEncrypted = {{"encryption", "per-key"}};

TEST_CASE("clients know nothing of encryption, and the disk nothing of values") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1, kEncrypted);
        const record::BatchSpec numbered{.compression = codec::Compression::kLz4,
                                         .producer_id = ProducerId(7),
                                         .producer_epoch = ProducerEpoch(0),
                                         .base_sequence = 0};
        CHECK(co_await put_pairs(wire, {{"ann", std::string(kSecret)}, {"bob", "1"}}, numbered) ==
              ErrorCode::kNone);
        // A retried batch is still recognized as a duplicate, although its ciphertext differs.
        CHECK(co_await put_pairs(wire, {{"ann", std::string(kSecret)}, {"bob", "1"}}, numbered) ==
              ErrorCode::kNone);
        CHECK(co_await put_pairs(wire, {{"ann", std::nullopt}, {"bob", ""}}) == ErrorCode::kNone);
        CHECK(co_await read_all(wire) == "ann=" + std::string(kSecret) + " bob=1 ann=null bob= ");
        const auto refused = co_await produce(wire, "t", 0, batch_of({"no key"}));
        CHECK(refused.error_code == ErrorCode::kInvalidRecord);
        CHECK(refused.error_message.value_or("").contains("encryption=per-key"));
    });
    CHECK_FALSE(has_anywhere(cluster.host, kSecret));
    CHECK(has_anywhere(cluster.host, "ann"));
}

TEST_CASE("a forgotten key stays forgotten however the node ends") {
    for (const Ending ending : kEndings) {
        Cluster cluster;
        cluster.run([](Wire& wire) -> Task<void> {
            co_await create_topic(wire, "t", 1, kEncrypted);
            co_await put_pairs(wire, {{"ann", std::string(kSecret)}, {"bob", "1"}});
        });
        const std::string secret = root_secret(cluster.host);
        cluster.run([](Wire& wire) -> Task<void> {
            co_await forget(wire, "ann");
            co_await put_pairs(wire, {{"ann", "2"}});
        });
        CHECK_FALSE(has_anywhere(cluster.host, secret));
        cluster.restart(ending);
        CHECK_FALSE(has_anywhere(cluster.host, secret));
        cluster.run([](Wire& wire) -> Task<void> {
            CHECK(co_await read_all(wire) == "ann=null bob=1 ann=2 ");
            co_await forget(wire, "ann");
            CHECK(co_await read_all(wire) == "ann=null bob=1 ann=null ");
        });
    }
}

TEST_CASE("a compacted topic is told that the key is gone, and takes it anew") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1,
                              {{"encryption", "per-key"}, {"cleanup.policy", "compact"}});
        co_await put_pairs(wire, {{"ann", "1"}, {"bob", "1"}});
        co_await forget(wire, "ann");
        CHECK(co_await read_all(wire) == "ann=null bob=1 ann=null ");
    });
}

TEST_CASE("a topic says whether its values are encrypted when it is made") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1);
        protocol::ForgetKeysRequest request{.topic = "t", .keys = {}};
        request.keys.push_back({.key = as_bytes("ann")});
        const auto reply = co_await call(wire, 0, std::move(request));
        CHECK(reply.message.error_code == ErrorCode::kInvalidRequest);
        CHECK(reply.message.error_message.value_or("").contains("encryption=per-key"));
    });
}

TEST_CASE("the keys of a deleted topic go with it") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1, kEncrypted);
        co_await put_pairs(wire, {{"ann", "1"}});
    });
    const std::string secret = root_secret(cluster.host);
    CHECK(has_anywhere(cluster.host, secret));
    cluster.run([](Wire& wire) -> Task<void> {
        protocol::DeleteTopicsRequest request;
        request.topic_names.emplace_back("t");
        const auto reply = co_await call(wire, 1, std::move(request));
        CHECK(reply.message.responses.at(0).error_code == ErrorCode::kNone);
    });
    CHECK(cluster.world.run_until([&] { return !has_anywhere(cluster.host, secret); }, seconds(5)));
}

Task<void> create_encrypted(Wire& wire) {
    return create_replicated(wire, "t", 1, kEncrypted);
}

std::string values_at_leader(Nodes& nodes, std::int32_t asked) {
    std::string values;
    at_leader(nodes, asked, [&](Wire& wire) -> Task<bool> {
        values = co_await read_all(wire);
        co_return !values.empty();
    });
    return values;
}

void put_at_leader(Nodes& nodes, std::int32_t asked, std::vector<Pair> pairs) {
    at_leader(nodes, asked, [&](Wire& wire) -> Task<bool> {
        co_return co_await put_pairs(wire, pairs) == ErrorCode::kNone;
    });
}

TEST_CASE("every node of a cluster forgets, one that was away before it serves") {
    for (const std::uint64_t seed : {1, 2, 3}) {
        Nodes nodes(3, seed);
        nodes.wait_for_all();
        nodes.run(1, create_encrypted);
        put_at_leader(nodes, 1, {{"ann", std::string(kSecret)}, {"bob", "1"}});
        const std::string secret = root_secret(nodes.host(1));
        for (std::int32_t node = 1; node <= 3; ++node) {
            CHECK(has_anywhere(nodes.host(node), secret));
            CHECK_FALSE(has_anywhere(nodes.host(node), kSecret));
        }

        // The leader is down while the key is forgotten.
        const std::int32_t leader = leader_of(nodes, 1, "t");
        const std::int32_t other = leader == 1 ? 2 : 1;
        nodes.world.crash(nodes.host(leader));
        CHECK(next_leader_of(nodes, other, "t", leader) > 0);
        protocol::ForgetKeysResponse forgotten;
        nodes.run(other,
                  [&](Wire& wire) -> Task<void> { forgotten = co_await forget(wire, "ann"); });
        CHECK(forgotten.pending_nodes == std::vector<std::int32_t>{leader});
        put_at_leader(nodes, other, {{"ann", "2"}});
        const std::string expected = "ann=null bob=1 ann=2 ";
        CHECK(values_at_leader(nodes, other) == expected);

        nodes.world.restart(nodes.host(leader));
        nodes.wait_for_all();
        for (int tries = 0; tries < 40; ++tries) {
            CHECK(values_at_leader(nodes, other) == expected);
            // Any replica serves readers. A replica that still lacks records may return fewer.
            for (std::int32_t node = 1; node <= 3; ++node) {
                std::string values;
                nodes.run(node,
                          [&](Wire& wire) -> Task<void> { values = co_await read_all(wire); });
                CHECK(expected.starts_with(values));
            }
            nodes.world.run_for(milliseconds(100));
        }
        for (std::int32_t node = 1; node <= 3; ++node) {
            CHECK_FALSE(has_anywhere(nodes.host(node), secret));
        }
    }
}

TEST_CASE("a node with a lost or corrupt keyring forms no majority with one that missed a forget") {
    for (const bool is_lost : {true, false}) {
        CAPTURE(is_lost);
        Nodes nodes(3);
        nodes.wait_for_all();
        nodes.run(1, create_encrypted);
        put_at_leader(nodes, 1, {{"ann", std::string(kSecret)}, {"bob", "1"}});
        const std::string secret = root_secret(nodes.host(1));
        nodes.world.crash(nodes.host(3));
        CHECK(next_leader_of(nodes, 1, "t", 3) > 0);
        nodes.run(1, [](Wire& wire) -> Task<void> { co_await forget(wire, "ann"); });

        for (const std::int32_t node : {1, 2}) nodes.world.crash(nodes.host(node));
        sim::HostDisk& disk = nodes.host(1).disk();
        const std::string path = disk.image.files_under("data/keyrings").at(0);
        REQUIRE((is_lost ? disk.image.remove(path).has_value() : disk.flip_bit(path, 40, 0)));
        for (const std::int32_t node : {1, 3}) nodes.world.restart(nodes.host(node));
        nodes.world.run_for(seconds(20));
        for (const std::int32_t node : {1, 3}) {
            nodes.run(node, [](Wire& wire) -> Task<void> { CHECK(co_await read_all(wire) == ""); });
        }

        nodes.world.restart(nodes.host(2));
        nodes.wait_for_all();
        CHECK(values_at_leader(nodes, 1) == "ann=null bob=1 ");
        nodes.world.run_for(seconds(3));
        for (std::int32_t node = 1; node <= 3; ++node) {
            CHECK(nodes.host(node).disk().image.files_under("data/keyrings").size() == 1);
            CHECK_FALSE(has_anywhere(nodes.host(node), secret));
        }
    }
}

TEST_CASE("a node that has lost its keyring begins no new one with a node that never had it") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, create_encrypted);
    nodes.world.crash(nodes.host(3));
    CHECK(next_leader_of(nodes, 1, "t", 3) > 0);
    put_at_leader(nodes, 1, {{"ann", std::string(kSecret)}});
    for (const std::int32_t node : {1, 2}) nodes.world.crash(nodes.host(node));
    sim::Image& files = nodes.host(1).disk().image;
    REQUIRE(files.remove(files.files_under("data/keyrings").at(0)).has_value());
    for (const std::int32_t node : {1, 3}) nodes.world.restart(nodes.host(node));
    nodes.world.run_for(seconds(20));
    nodes.run(1, [](Wire& wire) -> Task<void> {
        co_await forget(wire, "ann", ErrorCode::kNotEnoughReplicas);
    });
    nodes.world.restart(nodes.host(2));
    nodes.wait_for_all();
    CHECK(values_at_leader(nodes, 1) == "ann=" + std::string(kSecret) + " ");
}

TEST_CASE("nodes tell each other which keys are gone, and not their whole keyrings") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, create_encrypted);
    put_at_leader(nodes, 1, {{"ann", "1"}, {"key 7", "1"}, {"bob", "1"}});
    // At this speed, transferring a keyring with so many forgotten keys would exceed the timeout.
    nodes.world.options().net.bytes_per_second = 200'000;
    std::vector<std::string> keys;
    for (int i = 0; i < 2'000; ++i) keys.push_back("key " + std::to_string(i));
    nodes.run(1, [&](Wire& wire) -> Task<void> {
        CHECK((co_await forget_all(wire, keys)).pending_nodes.empty());
        CHECK((co_await forget(wire, "ann")).pending_nodes.empty());
    });
    CHECK(values_at_leader(nodes, 1) == "ann=null key 7=null bob=1 ");
}

/// A request to a node that may crash before it responds.
struct Attempt {
    std::int32_t node = 0;
    std::string key;
    bool has_asked = false;
    bool is_forgotten = false;
    bool is_done = false;
};

Task<void> try_to_forget(Wire& wire, Attempt* attempt) {
    protocol::ForgetKeysRequest request{.topic = "t", .keys = {}, .timeout_ms = 20'000};
    request.keys.push_back({.key = as_bytes(attempt->key)});
    co_await send(wire, 0, std::move(request));
    attempt->has_asked = true;
    const auto reply = co_await receive<protocol::ForgetKeysResponse>(wire, 0, wire.correlation_id);
    attempt->is_forgotten = reply && reply->message.error_code == ErrorCode::kNone;
}

/// Kills the node at time `after` from the forget request.
void kill_while_it_forgets(Nodes& nodes, Attempt& attempt, Duration after) {
    port::Ports& ports = nodes.client.ports();
    ports.spawn.spawn(Nodes::run_script(
        ports, host_name(attempt.node),
        [&attempt](Wire& wire) { return try_to_forget(wire, &attempt); }, attempt.is_done));
    REQUIRE(nodes.world.run_until([&] { return attempt.has_asked; }, seconds(5)));
    nodes.world.run_for(after);
    nodes.world.kill(nodes.host(attempt.node));
    REQUIRE(nodes.world.run_until([&] { return attempt.is_done; }, seconds(5)));
}

TEST_CASE("wherever a node dies while it forgets, no later value is lost, and it can go on") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, create_encrypted);
    int forgotten = 0;
    constexpr int kMoments = 20;
    for (int moment = 0; moment < kMoments; ++moment) {
        CAPTURE(moment);
        Attempt attempt{.key = "ann" + std::to_string(moment)};
        put_at_leader(nodes, 1, {{attempt.key, "old"}});
        const std::int32_t leader = leader_of(nodes, 1, "t");
        attempt.node = leader % 3 + 1;
        kill_while_it_forgets(nodes, attempt, milliseconds(5 * moment));
        put_at_leader(nodes, leader, {{attempt.key, "new"}});
        const std::string wanted = attempt.key + "=new ";
        CHECK(values_at_leader(nodes, leader).contains(wanted));

        nodes.world.restart(nodes.host(attempt.node));
        nodes.wait_for_all();
        // By then the node has reported its forgotten keys to the other nodes.
        nodes.world.run_for(seconds(3));
        CHECK(values_at_leader(nodes, leader).contains(wanted));
        if (attempt.is_forgotten) {
            ++forgotten;
            CHECK(values_at_leader(nodes, leader).contains(attempt.key + "=null "));
        }
        nodes.run(attempt.node,
                  [&](Wire& wire) -> Task<void> { co_await forget(wire, attempt.key); });
        CHECK(values_at_leader(nodes, leader)
                  .ends_with(attempt.key + "=null " + attempt.key + "=null "));
    }
    // The kill times fall both before and after the operation completes.
    CHECK(forgotten > 0);
    CHECK(forgotten < kMoments / 2);
}

void block_links(Nodes& nodes, std::int32_t node) {
    for (std::int32_t other = 1; other <= 3; ++other) {
        if (other == node) continue;
        nodes.world.network().set_blocked(nodes.host(node).number(), nodes.host(other).number(),
                                          true);
        nodes.world.network().set_blocked(nodes.host(other).number(), nodes.host(node).number(),
                                          true);
    }
}

TEST_CASE("a leader that is cut off takes no value whose key the others have destroyed") {
    Nodes nodes(3);
    nodes.wait_for_all();
    // With a single replica, no other node can become leader.
    nodes.run(1, [](Wire& wire) { return create_topic(wire, "t", 1, kEncrypted); });
    put_at_leader(nodes, 1, {{"ann", "1"}});
    const std::int32_t leader = leader_of(nodes, 1, "t");
    block_links(nodes, leader);
    nodes.world.run_for(seconds(2));
    protocol::ForgetKeysResponse forgotten;
    nodes.run(leader % 3 + 1,
              [&](Wire& wire) -> Task<void> { forgotten = co_await forget(wire, "ann"); });
    CHECK(forgotten.pending_nodes == std::vector<std::int32_t>{leader});
    ErrorCode code = ErrorCode::kNone;
    nodes.run(leader,
              [&](Wire& wire) -> Task<void> { code = co_await put_pairs(wire, {{"ann", "2"}}); });
    CHECK(code != ErrorCode::kNone);

    nodes.world.network().open_all_links();
    put_at_leader(nodes, leader, {{"ann", "3"}});
    nodes.world.run_for(seconds(3));
    const std::string values = values_at_leader(nodes, leader);
    CHECK(values.starts_with("ann=null "));
    CHECK(values.contains("ann=3 "));
}

TEST_CASE("without most of the nodes nothing is forgotten, and the client is told") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, create_encrypted);
    put_at_leader(nodes, 1, {{"ann", "1"}});
    nodes.world.crash(nodes.host(2));
    nodes.world.crash(nodes.host(3));
    nodes.world.run_for(seconds(2));
    nodes.run(1, [](Wire& wire) -> Task<void> {
        protocol::ForgetKeysRequest request{.topic = "t", .keys = {}, .timeout_ms = 2'000};
        request.keys.push_back({.key = as_bytes("ann")});
        const auto reply = co_await call(wire, 0, std::move(request));
        CHECK(reply.message.error_code == ErrorCode::kNotEnoughReplicas);
    });
    nodes.world.restart(nodes.host(2));
    nodes.world.restart(nodes.host(3));
    nodes.wait_for_all();
    CHECK(values_at_leader(nodes, 1) == "ann=1 ");
}

}  // namespace
}  // namespace dlog::broker::testing
