/// The parameter `options` of a client's first message: what a command line could have set
/// (PostgreSQL's documentation, chapter 20.1.4; libpq's `options`).
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/error.h"

namespace dlog::wire {

/// Reads `-c name=value`, `-cname=value` and `--name=value` between blanks. A backslash takes the
/// next character as it is, also a blank.
[[nodiscard]] contract::Result<std::vector<std::pair<std::string, std::string>>> parse_options(
    std::string_view text);

}  // namespace dlog::wire
