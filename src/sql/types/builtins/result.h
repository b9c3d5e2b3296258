/// Result types and error helpers for the built-in functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "contract/error.h"

namespace dlog::builtins {

using contract::fail;
using contract::Result;

using Done = Result<void>;

/// Truncates and double-quotes a string for an error message.
[[nodiscard]] inline std::string cited(std::string_view text) {
    constexpr std::size_t kCharactersMax = 100;
    return '"' + std::string(text.substr(0, character_position(text, kCharactersMax))) + '"';
}

/// Callback that returns whether a result of this size fits the memory limit.
using FitsMemory = bool (*)(std::size_t bytes);

[[nodiscard]] inline std::unexpected<contract::Error> too_long() {
    return fail(sqlstate::kOutOfMemory, "the result of a function is too long",
                "Use shorter lists and strings, or raise sql.memory.bytes.");
}

}  // namespace dlog::builtins
