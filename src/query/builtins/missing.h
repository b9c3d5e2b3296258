/// What to tell a user who calls one of PostgreSQL's functions that is not there.
#pragma once

#include <string_view>

namespace dlog::builtins {

/// Returns an empty text if the name is of no family that is known to be missing. The name is in
/// small letters.
[[nodiscard]] std::string_view hint_for_missing(std::string_view function);

}  // namespace dlog::builtins
