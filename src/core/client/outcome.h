/// Converts the error code and message of a response to a `Result`.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "client/error.h"
#include "protocol/error_code.h"

namespace dlog::client {

/// The error has the broker's message, or `subject` if there is none.
[[nodiscard]] inline Result<void> outcome(protocol::ErrorCode code,
                                          const std::optional<std::string>& message,
                                          std::string subject = {}) {
    if (code == protocol::ErrorCode::kNone) return {};
    return std::unexpected(broker_error(code, message.value_or(std::move(subject))));
}

}  // namespace dlog::client
