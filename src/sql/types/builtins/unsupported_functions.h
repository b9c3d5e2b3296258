/// Error hints for PostgreSQL functions that DLog does not support.
#pragma once

#include <string_view>

namespace dlog::builtins {

/// Takes a lowercase name. Returns an empty string if it is in no known unsupported family.
[[nodiscard]] std::string_view hint_for_missing(std::string_view function);

}  // namespace dlog::builtins
