/// Tests an external witness across crashes, elections and rotation of the log's key.
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "broker/testing_nodes.h"
#include "merkle/key_chain.h"
#include "merkle/receipt.h"
#include "merkle/testing_log.h"
#include "merkle/witness.h"
#include "node/core.h"
#include "port/spawn.h"
#include "proofs/node/ledger/signing_keys.h"
#include "protocol/messages/prove_record.h"
#include "protocol/messages/rotate_log_key.h"

namespace dlog::broker::testing {
namespace {

/// Responds as `dlog witness` does, without a network.
class Witness final : public node::HttpPoster {
  public:
    using PostResponse = node::HttpPoster::PostResponse;

    Task<std::expected<PostResponse, std::string>> post(const port::Ports* ports, std::string url,
                                                        std::string body,
                                                        Duration /*timeout*/) override {
        co_await port::yield(ports->spawn);
        if (is_away) co_return std::unexpected("does not answer");
        if (url.ends_with("/add-keys")) {
            const auto chain = merkle::KeyChain::parse(body);
            REQUIRE(chain);
            merkle::trust_successors(logs, *chain);
            co_return PostResponse{.status = 200};
        }
        const auto origin = merkle::find_origin(body);
        REQUIRE(origin);
        std::string& latest = signed_[*origin];
        merkle::WitnessResponse answer =
            merkle::answer_add_checkpoint(body, latest, logs, key, {1'000});
        // Status 422 would mean that the cluster signed a conflicting history.
        CHECK_MESSAGE(answer.status != 422, answer.body);
        if (answer.status == 200) latest = answer.signed_checkpoint;
        co_return PostResponse{.status = answer.status, .body = std::move(answer.body)};
    }

    merkle::SignerKey key = merkle::testing::signer(merkle::KeyKind::kWitness, "witness", 9);
    merkle::Trust logs;
    bool is_away = false;

  private:
    std::map<std::string, std::string> signed_;
};

struct Proven {
    ErrorCode error = ErrorCode::kNone;
    std::string reason;
    std::string receipt;
};

/// Appends a record on the topic's leader, and requests its receipt.
Proven write_and_prove(Nodes& nodes, std::int32_t asked) {
    Proven proven;
    at_leader(nodes, asked, [&](Wire& wire) -> Task<bool> {
        const auto written = co_await produce(wire, "t", 0, batch_of({"a"}));
        if (written.error_code != ErrorCode::kNone) co_return false;
        const auto reply = co_await call(
            wire, 0,
            protocol::ProveRecordRequest{
                .topic = "t", .partition = 0, .offset = written.base_offset, .timeout_ms = 20'000});
        proven = {.error = reply.message.error_code,
                  .reason = reply.message.error_message.value_or(""),
                  .receipt = std::string(as_text(reply.message.receipt))};
        co_return proven.error != ErrorCode::kNotLeaderOrFollower;
    });
    return proven;
}

Task<void> rotate_witnessed_key(Wire& wire) {
    const auto reply = co_await call(wire, 0, protocol::RotateLogKeyRequest());
    CHECK(reply.message.error_code == ErrorCode::kNone);
}

TEST_CASE(
    "a witness outside signs one history, whoever leads, and without it there is no receipt") {
    const auto witness = std::make_shared<Witness>();
    const node::ProofConfig config{
        .witnesses = {.places = {{.key = witness->key.verifier().text(), .url = "http://witness"}},
                      .required = 1},
        .checkpoints_interval = Duration{0},
        .poster = witness};
    Nodes nodes(3, 1, {}, config);
    nodes.wait_for_all();
    nodes.run(1, create_verified);
    const node::Core& core = *nodes.program(1).node->cores()[0];
    const merkle::VerifierKey log_key =
        ledger::signer_for(core, core.shared.dir.meta.cluster_id)->verifier();
    witness->logs = {.logs = {log_key}};
    const merkle::Trust trust{
        .logs = {log_key}, .witnesses = {witness->key.verifier()}, .witnesses_min = 1};

    for (std::int32_t round = 0; round < 4; ++round) {
        const Proven proven = write_and_prove(nodes, 1);
        REQUIRE_MESSAGE(proven.error == ErrorCode::kNone, proven.reason);
        const auto receipt = merkle::parse_receipt(proven.receipt);
        REQUIRE(receipt);
        const auto verified = merkle::verify_receipt(*receipt, trust);
        REQUIRE_MESSAGE(verified.has_value(), verified.error().reason);
        if (round == 2) nodes.run(1, rotate_witnessed_key);
        const std::int32_t leader = leader_of(nodes, 1, "t");
        REQUIRE(leader > 0);
        nodes.kill_and_restart(leader);
    }
    witness->is_away = true;
    const Proven refused = write_and_prove(nodes, 1);
    CHECK(refused.error == ErrorCode::kInvalidRequest);
    CHECK(refused.reason.contains("only 0 of the 1 required"));
    CHECK(refused.reason.contains("http://witness does not answer"));
    witness->is_away = false;
    CHECK(write_and_prove(nodes, 1).error == ErrorCode::kNone);
}

}  // namespace
}  // namespace dlog::broker::testing
