/// Converts numeric span and trace ids to bytes.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace dlog::telemetry {

/// Returns a span id, or one half of a trace id, as the big-endian bytes used in rows.
[[nodiscard]] inline std::string id_bytes(std::uint64_t id) {
    std::uint8_t bytes[sizeof(id)];
    store_big_endian(bytes, id);
    return std::string(as_text(ByteView(bytes)));
}

}  // namespace dlog::telemetry
