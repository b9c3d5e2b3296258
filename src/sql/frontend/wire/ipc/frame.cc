#include "wire/ipc/frame.h"

#include "base/assert.h"

namespace dlog::ipc {

std::optional<Head> parse_head(ByteView bytes) {
    DLOG_ASSERT(bytes.size() == kHeadBytes, bytes.size());
    const Head head{.message_bytes = load_big_endian<std::uint32_t>(bytes.data()),
                    .payload_bytes = load_big_endian<std::uint32_t>(bytes.data() + 4),
                    .address = {.session = load_big_endian<std::int64_t>(bytes.data() + 8),
                                .call = load_big_endian<std::int64_t>(bytes.data() + 16)}};
    // Every message starts with its type and version.
    const bool is_one = head.message_bytes >= 2 && head.message_bytes <= kMessageBytesMax &&
                        head.payload_bytes <= kPayloadBytesMax;
    return is_one ? std::optional(head) : std::nullopt;
}

void write_head(MutableBytes frame, const Head& head) {
    DLOG_ASSERT(frame.size() >= kHeadBytes, frame.size());
    store_big_endian(frame.data(), head.message_bytes);
    store_big_endian(frame.data() + 4, head.payload_bytes);
    store_big_endian(frame.data() + 8, head.address.session);
    store_big_endian(frame.data() + 16, head.address.call);
}

}  // namespace dlog::ipc
