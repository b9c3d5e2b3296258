// Fuzzes witness requests. Each gets a response, and nothing is cosigned without a log key's
// signature.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "merkle/testing_expect.h"
#include "merkle/witness.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::merkle;
    using testing::expect;
    static const SignerKey kWitness =
        *SignerKey::make(KeyKind::kWitness, "w", std::vector<std::uint8_t>(32, 1));
    // The origins of the seeds, with keys that have signed none of them.
    static const VerifierKey kLog =
        SignerKey::make(KeyKind::kLog, "example.com", std::vector<std::uint8_t>(32, 2))->verifier();
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    const WitnessResponse answer =
        answer_add_checkpoint(text, {}, {.logs = {kLog}}, kWitness, {1'000});
    expect(answer.status >= 400 && answer.signed_checkpoint.empty() && !answer.body.empty());
    expect(find_origin(text).has_value() == (answer.status != 400));
    return 0;
}
