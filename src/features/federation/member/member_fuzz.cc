/// Fuzzes the messages that a faulty member sends to a correct one. Nothing may crash.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "federation/chain/election.h"
#include "federation/chain/receipt.h"
#include "federation/chain/testing_federation.h"
#include "federation/member/member.h"

namespace dlog::member {

namespace {

using chain::testing::key_of;

/// The fuzzer cannot forge signatures, but the faulty member has its key, and proposes first.
std::vector<Message> sign_as_faulty(Message message, const chain::State& state, int faulty) {
    const chain::PrivateKey key = key_of(faulty);
    if (auto* const run = std::get_if<chain::Run>(&message)) {
        run->head.charter = state.charter->hash;
        run->head.digest = merkle::blake3(run->batches.view());
        *run = chain::testing::sign_run(state, faulty, *run);
    } else if (auto* const transaction = std::get_if<chain::Transaction>(&message)) {
        transaction->chain_id = state.chain_id;
        transaction->account = chain::testing::member_name(faulty);
        if (transaction->action != "evidence") transaction->sign(key);
    } else if (auto* const votes = std::get_if<Votes>(&message)) {
        for (cometbft::Vote& vote : votes->votes)
            vote.signature = key.sign(as_bytes(vote.signed_bytes(state.chain_id)));
    } else if (auto* const block = std::get_if<chain::Block>(&message)) {
        block->header.height = 1;
        block->header.proposer = cometbft::address_of(key.public_key());
        block->header.data_hash = chain::hash_of(block->body);
        cometbft::Proposal proposal{1, 0, cometbft::kNoRound, block->header.hash()};
        proposal.signature = key.sign(as_bytes(proposal.signed_bytes(state.chain_id)));
        return {proposal, message};
    }
    return {message};
}

void fuzz(const Buffer& bytes) {
    static const auto genesis =
        chain::testing::make_genesis(4, {{"consensus", "stake"}, {"rule", "value != 1"}});
    static const auto state = std::make_shared<chain::State>(chain::genesis_state(genesis).value());
    if (const auto receipt = chain::decode<chain::Receipt>(bytes))
        static_cast<void>(verify_receipt(*receipt, *state));
    static_cast<void>(chain::Transaction::from_json(as_text(bytes.view())));
    const auto messages = chain::decode<std::vector<Message>>(bytes);
    if (!messages || messages->size() > 16) return;
    const PublicKey proposer = state->validators[chain::first_proposer(*state)].key;
    const int faulty = genesis->name_of(proposer).back() - '0';
    const Now now{Instant(), Timestamp{1}};
    Member correct(now, {key_of((faulty + 1) % 4), genesis}, state, {});
    static_cast<void>(correct.step(now, Connected{1, proposer}));
    static_cast<void>(
        correct.step(now, Received{1, encode_message(Hello{.chain_id = state->chain_id})}));
    for (const Message& message : *messages) {
        for (const Message& one : sign_as_faulty(message, *state, faulty)) {
            static_cast<void>(correct.step(now, Received{1, encode_message(one)}));
        }
    }
}

}  // namespace

}  // namespace dlog::member

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    dlog::member::fuzz(dlog::Buffer::copy_of({data, size}));
    return 0;
}
