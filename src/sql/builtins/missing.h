/// Hints for the functions of PostgreSQL that DLog lacks.
#pragma once

#include <string_view>

namespace dlog::builtins {

/// Returns an empty text if the name is of no family that is known to be missing. The name is in
/// small letters.
[[nodiscard]] std::string_view hint_for_missing(std::string_view function);

}  // namespace dlog::builtins
