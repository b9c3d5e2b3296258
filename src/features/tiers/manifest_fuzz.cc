/// Fuzzes the decoders of manifests, pages and requests. It supplies valid checksums, because
/// anybody who can write to the store can compute them.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "base/format_version.h"
#include "tiers/list_machine.h"
#include "tiers/manifest.h"

using namespace dlog;
using namespace dlog::tiers;

namespace {

/// Adds the version, the time of writing and the checksum. The object's name is empty.
std::string with_checksum(const std::string& magic, ByteView body) {
    const std::string object =
        magic + char{kFormatVersion} + std::string(8, '\0') + std::string(as_text(body));
    return object + std::string(as_text(merkle::blake3(as_bytes(object))));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    ByteView in(data, size);
    (void)parse_manifest_name("", as_text(in));
    if (const auto topic = decode_topic_manifest("", as_bytes(with_checksum("DLTT", in)))) {
        DLOG_ASSERT(decode_topic_manifest("", as_bytes(encode_manifest("", *topic))) == topic);
    }
    if (const auto one = decode_partition_manifest("", as_bytes(with_checksum("DLTL", in)))) {
        DLOG_ASSERT(decode_partition_manifest("", as_bytes(encode_manifest("", *one))) == one);
    }
    const std::string contents = "DLTP\1" + std::string(as_text(in));
    (void)decode_page({.size_bytes = contents.size(),
                       .hash = merkle::blake3(as_bytes(contents)),
                       .extent = {.end = Offset(INT64_MAX)}},
                      as_bytes(contents));

    // The input may also be a list, followed by a request for it.
    const auto list = take_list(in);
    auto request = decode_request(in);
    if (!list || !request) return 0;
    request->key = list->key;
    if (const auto next = apply(*list, *request, {"own", Timestamp{1}, seconds(1)})) {
        std::string encoded;
        put_list(encoded, *next);
    }
    return 0;
}
