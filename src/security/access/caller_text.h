/// A caller as text, for work that goes on in a user's name after the user has gone.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "access/principal.h"

namespace dlog::access {

/// `User:ann host=10.0.0.7 group=sales`. Spaces, newlines and percent signs are escaped as in URLs.
[[nodiscard]] std::string caller_text(const Caller& caller);
/// Returns nothing for a text that `caller_text` does not write.
[[nodiscard]] std::optional<Caller> parse_caller(std::string_view text);

}  // namespace dlog::access
