/// Ids for idempotent and transactional producers.
#pragma once

#include <expected>

#include "base/ids.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Returns a producer id that has never been used.
[[nodiscard]] port::Task<std::expected<ProducerId, protocol::ErrorCode>> next_producer_id(
    node::Core& core);

}  // namespace dlog::control
