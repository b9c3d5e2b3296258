// Tests against a broker that signs its log and then serves different data.
#include "sdk/log_check.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/fake_broker.h"
#include "integrity/leaves/batch_leaves.h"
#include "merkle/consistency_proof.h"
#include "merkle/key_chain.h"
#include "merkle/testing_log.h"
#include "protocol/messages/prove_leaves.h"
#include "record/builder.h"
#include "sim/world.h"

namespace dlog::sdk {
namespace {

using client::test::FakeBroker;
using client::test::FakePartition;
using client::test::Frame;

constexpr std::uint64_t kRecords = 5;
constexpr std::uint64_t kLeavesPerAnswer = 2;

/// Responds to ProveLeaves as the partition leader does.
struct FakeTree {
    std::string origin = "cluster/orders/0/00000000";
    std::vector<merkle::Hash> leaves;  ///< The signed hashes.
    std::vector<merkle::Hash> sent;    ///< The hashes sent in responses.
    std::vector<merkle::Hash> later;   ///< If set, the signed hashes from the second response on.
    bool is_encrypted = false;

    [[nodiscard]] std::string signed_head() const {
        const merkle::Checkpoint checkpoint{
            .origin = origin,
            .tree = {leaves.size(), merkle::testing::naive_root(merkle::Hashing::kBlake3, leaves)},
            .time = Timestamp{1'766'308'700'000}};
        merkle::Note note{.text = checkpoint.text(), .signatures = {}};
        note.sign(merkle::testing::signer(merkle::KeyKind::kLog, origin, 1), kNoTimestamp);
        return note.to_text();
    }
    [[nodiscard]] std::vector<merkle::Hash> prove(merkle::LeafRange part) const {
        const merkle::testing::LeafNodes nodes(merkle::Hashing::kBlake3, leaves);
        return merkle::make_proof(merkle::Hashing::kBlake3, nodes, part, leaves.size()).value();
    }

    std::optional<Frame> answer(const protocol::RequestStart& start, protocol::Reader& reader) {
        const auto request = protocol::ProveLeavesRequest::decode(reader, start.api_version);
        if (!request) return std::nullopt;
        const auto known = static_cast<std::uint64_t>(request->known_size);
        if (known > 0 && !later.empty()) leaves = later;
        merkle::Growth growth{.old_size = known, .proof = {}, .checkpoint = signed_head()};
        if (known > 0) growth.proof = prove({0, known});
        const auto index = static_cast<std::uint64_t>(request->offset);
        const std::uint64_t first = index - index % kLeavesPerAnswer;
        const std::uint64_t end = std::min<std::uint64_t>(first + kLeavesPerAnswer, leaves.size());

        const std::string keys =
            merkle::KeyChain(
                merkle::testing::signer(merkle::KeyKind::kLog, "cluster", 1).verifier())
                .text();
        const std::string grown = growth.to_text();
        const std::vector<merkle::Hash> proven = prove({first, end});
        protocol::ProveLeavesResponse response;
        response.is_encrypted = is_encrypted;
        response.keys = as_bytes(keys);
        response.growth = as_bytes(grown);
        response.first_offset = static_cast<std::int64_t>(first);
        response.hashes = merkle::bytes_of(std::span(sent).subspan(first, end - first));
        response.proof = merkle::bytes_of(proven);
        return client::test::frame_of(start, response, start.api_version);
    }
};

Buffer batch_at(std::int64_t offset, const std::string& value) {
    record::BatchBuilder builder(record::BatchSpec{.base_offset = Offset{offset}});
    builder.append(Timestamp{1'000}, std::nullopt, as_bytes(value));
    return builder.build().value();
}

using CheckResult = client::Result<CheckedLog>;

port::Task<void> run_check(port::Ports& ports, LogPart part, std::optional<CheckResult>& outcome) {
    client::ClusterConfig config{.bootstrap = {{"broker", 9092}}, .request_timeout = seconds(1)};
    client::Cluster cluster(ports, std::move(config));
    CheckResult checked = co_await check_log(cluster, std::move(part), merkle::Trust());
    cluster.close();
    outcome = std::move(checked);
}

/// The topic "orders" with five records, each in a batch of its own.
struct LogCheckSetup {
    LogCheckSetup()
        : world(1),
          client_host(world.add_host("client")),
          broker(world.add_host("broker").ports()),
          partition(broker.topics["orders"].emplace_back()) {
        merkle::LeafHasher hasher;
        record::ReaderScratch scratch;
        for (std::uint64_t i = 0; i < kRecords; ++i) {
            const auto offset = static_cast<std::int64_t>(i);
            partition.batches.push_back(batch_at(offset, "value " + std::to_string(i)));
            const auto hashed =
                leaves::hash_batch(partition.batches.back().view(), hasher, scratch);
            REQUIRE(hashed.has_value());
            tree.leaves.push_back(hashed->at(0).leaf);
        }
        partition.next_offset = static_cast<std::int64_t>(kRecords);
        tree.sent = tree.leaves;
        broker.more_apis[protocol::ApiKey::kProveLeaves] =
            [this](const protocol::RequestStart& start, protocol::Reader& reader) {
                return tree.answer(start, reader);
            };
        broker.start();
    }

    std::string first_name;

    CheckResult check(Offset first = Offset{0}, Offset end = kNoOffset) {
        const LogPart part{.topic = "orders",
                           .partition = 0,
                           .first = first,
                           .end = end,
                           .first_name = first_name};
        std::optional<CheckResult> outcome;
        port::Ports& ports = client_host.ports();
        ports.spawn.spawn(run_check(ports, part, outcome));
        REQUIRE(world.run_until([&] { return outcome.has_value(); }, seconds(60)));
        return *std::move(outcome);
    }
    /// Returns the verification error, or an empty string if the log passes.
    std::string reason(Offset first = Offset{0}, Offset end = kNoOffset) {
        const CheckResult checked = check(first, end);
        return checked ? std::string() : checked.error().detail;
    }

    FakeTree tree;
    sim::World world;
    sim::Host& client_host;
    FakeBroker broker;
    FakePartition& partition;
};

TEST_CASE("a log passes if its records are those that were signed") {
    LogCheckSetup setup;
    const CheckResult whole = setup.check();
    REQUIRE_MESSAGE(whole.has_value(), whole.error().text());
    CHECK(whole->records == 5);
    CHECK(whole->missing == 0);
    CHECK(whole->log.checkpoint.tree.size == 5);
    const CheckResult part = setup.check(Offset{1}, Offset{4});
    REQUIRE_MESSAGE(part.has_value(), part.error().text());
    CHECK(part->records == 3);
    CHECK(part->missing == 0);
}

TEST_CASE("a record that was swapped is found") {
    LogCheckSetup setup;
    setup.partition.batches[3] = batch_at(3, "another value");
    CHECK(setup.reason().contains("the record at offset 3 is not the one that was signed"));
    CHECK(setup.reason(Offset{0}, Offset{3}).empty());
}

TEST_CASE("a record that is kept back is missing, though another one comes twice") {
    LogCheckSetup setup;
    setup.partition.batches[1] = setup.partition.batches[0];
    const CheckResult checked = setup.check();
    REQUIRE_MESSAGE(checked.has_value(), checked.error().text());
    CHECK(checked->records == 4);
    CHECK(checked->missing == 1);
}

TEST_CASE("a broker that sends no more records is given up") {
    LogCheckSetup setup;
    setup.partition.batches.resize(2);
    const CheckResult checked = setup.check();
    REQUIRE_FALSE(checked.has_value());
    CHECK(checked.error().kind == client::ErrorKind::kTimedOut);
    CHECK(checked.error().detail == "no records received from offset 2 on");
}

TEST_CASE("hashes that the signed tree does not have are refused") {
    LogCheckSetup setup;
    setup.tree.sent[3] = merkle::Hash{};
    CHECK(setup.reason().contains("does not lead to the tree's root"));
}

TEST_CASE("a log that has another past in a later answer is refused") {
    LogCheckSetup setup;
    setup.tree.later = setup.tree.leaves;
    setup.tree.later[0] = merkle::Hash{};
    CHECK(setup.reason().contains("does not lead to"));
}

TEST_CASE("another log of the cluster does not pass for the one that was asked for") {
    LogCheckSetup setup;
    setup.tree.origin = "cluster/others/0/00000000";
    CHECK(setup.reason() == "the response is for another log, cluster/others/0/00000000");
    // The caller knows that the topic was renamed.
    setup.first_name = "others";
    CHECK(setup.check().has_value());
}

TEST_CASE("what cannot be compared is refused") {
    LogCheckSetup setup;
    CHECK(setup.reason(Offset{0}, Offset{6}).contains("the log has 5 records so far"));
    CHECK(setup.reason(Offset{2}, Offset{2}).contains("range is empty"));
    setup.tree.is_encrypted = true;
    CHECK(setup.reason().contains("topic is encrypted"));
}

}  // namespace
}  // namespace dlog::sdk
