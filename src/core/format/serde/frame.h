/// Confluent's wire format: the byte 0, a big-endian schema id, and the payload. A Protobuf payload
/// starts with the indexes of its message, which `Codec` reads and writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace dlog::serde {

inline constexpr std::size_t kFrameHeaderBytes = 5;

struct Frame {
    std::int32_t schema_id = 0;
    std::string_view payload;
};

/// Returns nothing unless `bytes` starts with a frame header. No JSON text does.
[[nodiscard]] inline std::optional<Frame> read_frame(std::string_view bytes) {
    if (bytes.size() < kFrameHeaderBytes || bytes[0] != '\0') return std::nullopt;
    return Frame{.schema_id = load_big_endian<std::int32_t>(as_bytes(bytes).data() + 1),
                 .payload = bytes.substr(kFrameHeaderBytes)};
}

inline void append_frame_header(std::string& to, std::int32_t schema_id) {
    std::uint8_t header[kFrameHeaderBytes] = {};
    store_big_endian(header + 1, schema_id);
    to += as_text(header);
}

}  // namespace dlog::serde
