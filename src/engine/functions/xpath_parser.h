/// Reads XPath 1.0 expressions.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "functions/xpath_tree.h"

namespace dlog::duck::xpath {

/// Expressions within each other.
inline constexpr int kDepthMost = 200;

struct Error {
    std::size_t at = 0;  ///< the byte of the text that cannot stand where it stands
    std::string message;
};
template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] Result<Expression> parse(std::string_view text);

}  // namespace dlog::duck::xpath
