/// Parses XPath 1.0 expressions.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "builtins/engine/xpath_tree.h"

namespace dlog::duck::xpath {

/// The maximum nesting depth of expressions.
inline constexpr int kDepthMax = 200;

struct Error {
    std::size_t at = 0;  ///< byte offset of the error in the expression
    std::string message;
};
template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] Result<Expression> parse(std::string_view text);

}  // namespace dlog::duck::xpath
