/// For tests: encoded batches and their validation.
#pragma once

#include <cstdint>
#include <vector>

#include "codec/compression.h"
#include "record/validate.h"

namespace dlog::record {

using Bytes = std::vector<std::uint8_t>;

[[nodiscard]] inline Result<CheckedBatch> validate(ByteView batch,
                                                   const ProduceLimits& limits = {}) {
    static codec::Decompressor decompressor;
    return validate_for_produce(batch, limits, decompressor);
}

}  // namespace dlog::record
