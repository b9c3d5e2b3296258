// Fuzzes the key chain parser. A chain that parses must round-trip, and never extend trust to a key
// that the trusted one has not signed.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "merkle/key_chain.h"
#include "merkle/testing_expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::merkle;
    using testing::expect;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    if (const auto rotation = parse_key_rotation(text)) {
        expect(rotation->note == text && rotation->before != rotation->after);
    } else {
        expect(!rotation.error().reason.empty());
    }
    const auto chain = KeyChain::parse(text);
    if (!chain) {
        expect(!chain.error().reason.empty());
        return 0;
    }
    expect(chain->text() == text);
    const Trust trust = trust_in(*chain);
    expect(trust.logs.size() == 1 && trust.logs.front() == chain->newest());
    expect(trust.retired.size() == chain->rotations().size());
    return 0;
}
