/// Serializes a caller, for background work that runs on behalf of a user who has disconnected.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "access/rules.h"

namespace dlog::access {

/// `User:ann host=10.0.0.7 group=sales claim="team":"pay"`. Spaces, newlines and percent
/// signs are escaped as in URLs. It has only the claims that the conditions of `rules` read.
[[nodiscard]] std::string caller_text(const Caller& caller, const Rules& rules = {});
/// Returns nullopt if `text` is not in the format of `caller_text`.
[[nodiscard]] std::optional<Caller> parse_caller(std::string_view text);

}  // namespace dlog::access
