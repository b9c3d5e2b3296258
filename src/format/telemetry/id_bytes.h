/// Ids of spans and traces that are kept as numbers.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace dlog::telemetry {

/// The id of a span, or one half of a trace's, as a row has it.
[[nodiscard]] inline std::string id_bytes(std::uint64_t id) {
    std::uint8_t bytes[sizeof(id)];
    store_big_endian(bytes, id);
    return std::string(as_text(ByteView(bytes)));
}

}  // namespace dlog::telemetry
