/// Maps transaction errors to the codes that older clients understand.
#pragma once

#include "protocol/error_code.h"

namespace dlog::kafka {

/// PRODUCER_FENCED was introduced by KIP-588.
[[nodiscard]] constexpr protocol::ErrorCode compatible_error(protocol::ErrorCode code,
                                                             bool knows_fenced) {
    const bool is_new = code == protocol::ErrorCode::kProducerFenced && !knows_fenced;
    return is_new ? protocol::ErrorCode::kInvalidProducerEpoch : code;
}

}  // namespace dlog::kafka
