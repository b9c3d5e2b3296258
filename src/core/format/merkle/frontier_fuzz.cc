// Fuzzes the frontier decoder. A frontier that parses must round-trip, and accept appends.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "merkle/frontier.h"
#include "merkle/testing_expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::merkle;
    using testing::expect;
    auto frontier = Frontier::of_bytes({data, size});
    if (!frontier) {
        expect(!frontier.error().reason.empty());
        return 0;
    }
    const std::vector<std::uint8_t> bytes = frontier->to_bytes();
    expect(std::ranges::equal(bytes, dlog::ByteView(data, size)));
    const std::vector<Hash> leaves(std::min<std::uint64_t>(5, kLeavesMax - frontier->size()));
    Frontier other = *frontier;
    frontier->append(leaves);
    for (const Hash& leaf : leaves) other.append({&leaf, 1});
    expect(other == *frontier && other.root() == frontier->root());
    return 0;
}
