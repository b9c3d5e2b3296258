// hashing_cmph cmph-chd|cmph-bdz KEYS_FILE
//
// Measures a function of CMPH in its packed form, as our_function.cc measures ours.

#include <cmph.h>

#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "measure.h"

namespace {

/// Hands the keys to CMPH. Its own adapters would copy each key.
struct Source {
    const std::vector<std::string_view>& keys;
    std::size_t next = 0;

    static int read(void* data, char** key, cmph_uint32* size) {
        Source& source = *static_cast<Source*>(data);
        const std::string_view own = source.keys[source.next++];
        *key = const_cast<char*>(own.data());
        *size = static_cast<cmph_uint32>(own.size());
        return static_cast<int>(own.size());
    }
};

std::vector<char> build(const std::vector<std::string_view>& keys, CMPH_ALGO algorithm) {
    Source source{.keys = keys};
    cmph_io_adapter_t adapter{.data = &source,
                              .nkeys = static_cast<cmph_uint32>(keys.size()),
                              .read = Source::read,
                              .dispose = [](void*, char*, cmph_uint32) {},
                              .rewind = [](void* data) { static_cast<Source*>(data)->next = 0; }};
    cmph_config_t* config = cmph_config_new(&adapter);
    cmph_config_set_algo(config, algorithm);
    if (algorithm == CMPH_CHD) {
        cmph_config_set_b(config, 5);             // keys a bucket
        cmph_config_set_graphsize(config, 0.99);  // load
    }
    cmph_t* function = cmph_new(config);
    if (function == nullptr) bench::fail("CMPH has built no function");
    std::vector<char> packed(cmph_packed_size(function));
    cmph_pack(function, packed.data());
    cmph_destroy(function);
    cmph_config_destroy(config);
    return packed;
}

}  // namespace

int main(int argc, char** argv) {
    const std::string_view name = argc == 3 ? argv[1] : "";
    if (name != "cmph-chd" && name != "cmph-bdz") {
        bench::fail("usage: hashing_cmph cmph-chd|cmph-bdz KEYS_FILE");
    }
    const std::string text = bench::read_file(argv[2]);
    const std::vector<std::string_view> keys = bench::keys_in(text);

    std::vector<char> packed;
    const double build_ns = bench::ns_each(
        keys.size(), [&] { packed = build(keys, name == "cmph-chd" ? CMPH_CHD : CMPH_BDZ); });
    const double lookup_ns = bench::lookup_ns(keys, [&](std::string_view key) {
        return cmph_search_packed(packed.data(), key.data(), static_cast<cmph_uint32>(key.size()));
    });
    std::printf("{\"bits\": %f, \"build_ns\": %f, \"lookup_ns\": %f}\n",
                bench::bits_each(keys.size(), packed.size()), build_ns, lookup_ns);
    return 0;
}
