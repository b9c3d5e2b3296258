/// Reads the keys and times a function, for all programs of this benchmark.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

namespace bench {

[[noreturn]] inline void fail(std::string_view text) {
    std::fprintf(stderr, "%s\n", std::string(text).c_str());
    std::exit(1);
}

inline std::string read_file(const char* path) {
    std::string text;
    std::getline(std::ifstream(path), text, '\0');
    return text;
}

/// Views the lines of the text, so reading the keys in their order is sequential.
inline std::vector<std::string_view> keys_in(const std::string& text) {
    std::vector<std::string_view> keys;
    for (std::size_t at = 0, end = 0; (end = text.find('\n', at)) != text.npos; at = end + 1) {
        keys.emplace_back(text.data() + at, end - at);
    }
    if (keys.empty()) fail("the file has no keys");
    return keys;
}

/// The time of `work`, divided by `count`.
double ns_each(std::size_t count, const auto& work) {
    const auto begin = std::chrono::steady_clock::now();
    work();
    const std::chrono::duration<double, std::nano> took = std::chrono::steady_clock::now() - begin;
    return took.count() / static_cast<double>(count);
}

/// Checks that the function is a bijection, which also warms it. Then times a look-up of each key.
double lookup_ns(const auto& keys, const auto& index_of) {
    const std::size_t count = keys.size();
    std::vector<bool> taken(count);
    for (const auto& key : keys) {
        const std::size_t index = index_of(key);
        if (index >= count || taken[index]) fail("the function is no bijection");
        taken[index] = true;
    }
    std::uint64_t sum = 0;
    const double ns = ns_each(count, [&] {
        for (const auto& key : keys) sum += index_of(key);
    });
    if (sum != count * (count - 1) / 2) fail("the function has changed its answers");
    return ns;
}

inline double bits_each(std::size_t count, std::size_t bytes) {
    return 8.0 * static_cast<double>(bytes) / static_cast<double>(count);
}

}  // namespace bench
