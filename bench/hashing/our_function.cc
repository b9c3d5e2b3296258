// hashing_ours BUILDER KEYS_FILE
//
// Measures one of our minimal perfect hash functions. Prints its figures as one line of JSON.

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "measure.h"
#include "tablefiles/hashing/perfect_hash.h"

namespace {

using namespace dlog::hashing;

void on_all_cores(std::size_t count, const std::function<void(std::size_t)>& work) {
    std::atomic<std::size_t> next = 0;
    std::vector<std::jthread> threads;
    for (unsigned core = 0; core < std::thread::hardware_concurrency(); ++core) {
        threads.emplace_back([&] {
            for (std::size_t i = next++; i < count; i = next++) work(i);
        });
    }
}

}  // namespace

int main(int argc, char** argv) {
    const std::optional<Builder> builder = argc == 3 ? builder_named(argv[1]) : std::nullopt;
    if (!builder) bench::fail("usage: hashing_ours BUILDER KEYS_FILE");
    const std::string text = bench::read_file(argv[2]);
    const std::vector<std::string_view> keys = bench::keys_in(text);
    const std::size_t count = keys.size();
    // It is no constant, since a file's secret is none either.
    const Secret secret{.low = count, .high = text.size()};
    const auto hash_of = [&](std::string_view key) { return hash_key(key, secret); };

    std::vector<std::uint64_t> hashes(count);
    const double sort_ns = bench::ns_each(count, [&] {
        std::ranges::transform(keys, hashes.begin(), hash_of);
        std::ranges::sort(hashes);
    });
    std::optional<std::vector<std::uint8_t>> bytes, shared_bytes;
    const double builder_ns =
        bench::ns_each(count, [&] { bytes = build_function(hashes, *builder, one_by_one); });
    const double all_cores_ns = bench::ns_each(
        count, [&] { shared_bytes = build_function(hashes, *builder, on_all_cores); });
    if (!bytes) bench::fail("the builder has failed");
    if (bytes != shared_bytes) bench::fail("several threads have built other bytes than one");
    const auto function = PerfectHash::view(*bytes, *builder, static_cast<std::uint32_t>(count));
    if (!function) bench::fail("the bytes are no function");

    // Back into the keys' order: sorted hashes would walk through the function from front to back.
    std::ranges::transform(keys, hashes.begin(), hash_of);
    const double lookup_ns =
        bench::lookup_ns(keys, [&](auto key) { return function->index_of(hash_of(key)); });
    const double hashed_ns =
        bench::lookup_ns(hashes, [&](auto hash) { return function->index_of(hash); });
    std::printf(R"({"bits": %f, "build_ns": %f, "builder_ns": %f, "all_cores_ns": %f, )",
                bench::bits_each(count, bytes->size()), sort_ns + builder_ns, builder_ns,
                all_cores_ns);
    std::printf("\"lookup_ns\": %f, \"hashed_ns\": %f}\n", lookup_ns, hashed_ns);
    return 0;
}
