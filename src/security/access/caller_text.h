/// Serializes a caller, for background work that runs on behalf of a user who has disconnected.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "access/rules.h"

namespace dlog::access {

/// `User:ann host=10.0.0.7 group=sales all-groups claim="team":"pay"`. Spaces, newlines and percent
/// signs are escaped as in URLs. It has only the claims that the conditions of `rules` read.
///
/// Without `all-groups`, a user may have further groups, as after authentication with a delegation
/// token. Nodes below feature level 17 cannot parse that word, and need `marks_groups` off.
[[nodiscard]] std::string caller_text(const Caller& caller, const Rules& rules = {},
                                      bool marks_groups = true);
/// Returns nullopt if `text` is not in the format of `caller_text`.
[[nodiscard]] std::optional<Caller> parse_caller(std::string_view text);

}  // namespace dlog::access
