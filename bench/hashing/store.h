/// The command line of the programs that measure a store. The key file has a key on each line.
///
///     load PLACE KEYS_FILE   writes each key with its value
///     get PATH KEY           prints the key's value
///     time PATH KEYS_FILE    prints the nanoseconds of a warm look-up
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "measure.h"

namespace bench {

inline constexpr std::size_t kValueBytes = 100;
/// So many values are far more than a processor's cache holds.
inline constexpr std::size_t kLookupsMax = 2'000'000;

/// The key, repeated. No store here compresses it.
inline std::string value_of(std::string_view key) {
    std::string value;
    while (value.size() < kValueBytes) value += key;
    value.resize(kValueBytes);
    return value;
}

/// Reads a byte from each cache line of the value.
inline long touch(std::string_view value) {
    return value.front() + value[value.size() / 2] + value.back();
}

/// Checks each value, which also warms the store. Then times a look-up of each key.
double get_ns(auto& store, const std::vector<std::string_view>& keys) {
    long sum = 0;
    for (const std::string_view key : keys) {
        const std::string_view value = store.get(key);
        if (value != value_of(key)) fail("a key has the wrong value");
        sum += touch(value);
    }
    const double ns = ns_each(keys.size(), [&] {
        for (const std::string_view key : keys) sum -= touch(store.get(key));
    });
    if (sum != 0) fail("the store has changed its answers");
    return ns;
}

/// A Store has a static `load`, a constructor that opens it, and `get`, whose result is valid until
/// the next call. They end the program if they fail or the key is missing.
template <class Store>
int run_store(int argc, char** argv) {
    const std::string_view command = argc == 4 ? argv[1] : "";
    if (command == "get") {
        Store store(argv[2]);
        std::puts(std::string(store.get(argv[3])).c_str());
        std::fflush(stdout);  // Closing the store does not count.
        return 0;
    }
    if (command != "load" && command != "time") fail("usage: see store.h");
    const std::string text = read_file(argv[3]);
    std::vector<std::string_view> keys = keys_in(text);
    if (command == "load") {
        // This fills the pages of a tree, and makes the order of look-ups random for every store.
        std::ranges::sort(keys);
        Store::load(argv[2], keys);
        return 0;
    }
    keys.resize(std::min(keys.size(), kLookupsMax));
    Store store(argv[2]);
    std::printf("%f\n", get_ns(store, keys));
    return 0;
}

}  // namespace bench
