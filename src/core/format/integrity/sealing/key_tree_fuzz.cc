// Fuzzes the key tree decoder. A tree that parses must round-trip, and be able to destroy keys.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <vector>

#include "integrity/sealing/key_tree.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    dlog::ByteView rest(data, size);
    auto tree = dlog::sealing::KeyTree::decode(rest);
    if (!tree) {
        if (tree.error().empty()) std::abort();
        return 0;
    }
    std::vector<std::uint8_t> bytes;
    tree->encode(bytes);
    bytes.insert(bytes.end(), rest.begin(), rest.end());
    if (!std::ranges::equal(bytes, dlog::ByteView(data, size))) std::abort();
    const std::uint64_t leaf = tree->leaf_of(dlog::as_bytes("ann"), 0);
    const bool was_there = tree->find(dlog::as_bytes("ann"), 0).has_value();
    if (tree->destroy(leaf) != was_there) std::abort();
    if (tree->find(dlog::as_bytes("ann"), 0)) std::abort();
    return 0;
}
