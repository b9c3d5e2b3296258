/// Parses the `options` startup parameter, which holds command-line settings (PostgreSQL
/// documentation, chapter 20.1.4; libpq's `options`).
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/error.h"

namespace dlog::wire {

/// Parses whitespace-separated `-c name=value`, `-cname=value` and `--name=value`. A backslash
/// escapes the next character, including whitespace.
[[nodiscard]] contract::Result<std::vector<std::pair<std::string, std::string>>> parse_options(
    std::string_view text);

}  // namespace dlog::wire
