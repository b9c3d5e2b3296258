/// Fuzzes resume tokens. It appends the check digits, which the fuzzer could not find.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "base/hex.h"
#include "statements/live/cut_delta.h"
#include "statements/live/resume_token.h"

using namespace dlog;
using namespace dlog::live;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string body(reinterpret_cast<const char*>(data), size);
    const auto token = parse_token(body + hex(fingerprint_of(body), 16));
    if (!token) return 0;
    const contract::OffsetRange present{.first = 2, .end = 20, .excluded = {{10, 1}}};
    for (const TokenInput& input : token->inputs)
        for (const contract::OffsetRange& cut : input.cuts)
            if (find_loss(cut, present) == InputLoss::kNone)
                DLOG_ASSERT(!retained(cut, present).shows(10, 1));
    return 0;
}
