/// Fuzzes the messages that a faulty member sends to a correct one. Nothing may crash.
#include <cstddef>
#include <cstdint>
#include <memory>

#include "chain/receipt.h"
#include "chain/testing_federation.h"
#include "member/member.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog;
    using chain::testing::key_of;
    static const auto genesis =
        chain::testing::make_genesis(4, {{"consensus", "stake"}, {"rule", "value != 1"}});
    static const auto state = std::make_shared<chain::State>(chain::genesis_state(genesis).value());
    static const chain::PrivateKey faulty = key_of(1);
    const Buffer bytes = Buffer::copy_of({data, size});
    if (const auto receipt = chain::decode<chain::Receipt>(bytes))
        static_cast<void>(verify_receipt(*receipt, *state));
    static_cast<void>(chain::Transaction::from_json(as_text(bytes.view())));
    auto message = chain::decode<member::Message>(bytes);
    if (!message) return 0;
    // The fuzzer cannot forge signatures, but the faulty member has its key.
    if (auto* const run = std::get_if<chain::Run>(&*message)) {
        run->head.charter = genesis->hash;
        run->head.digest = proof::blake3(run->batches.view());
        *run = chain::testing::sign_run(*state, 1, *run);
    } else if (auto* const transaction = std::get_if<chain::Transaction>(&*message)) {
        *transaction = {state->chain_id,  "m1", 0, transaction->action, transaction->arguments,
                        transaction->data};
        if (transaction->action != "evidence") transaction->sign(faulty);
    } else if (auto* const votes = std::get_if<member::Votes>(&*message)) {
        for (cometbft::Vote& vote : votes->votes)
            vote.signature = faulty.sign(as_bytes(vote.signed_bytes(state->chain_id)));
    }
    const member::Now now{Instant(), Timestamp{1}};
    member::Member correct(now, {key_of(0), genesis}, state, {});
    static_cast<void>(correct.step(now, member::Connected{1, faulty.public_key()}));
    for (const member::Message& one :
         {member::Message(member::Hello{.chain_id = state->chain_id}), *message}) {
        static_cast<void>(correct.step(now, member::Received{1, member::encode_message(one)}));
    }
    return 0;
}
