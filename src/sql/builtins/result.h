/// How the functions of this room fail.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "base/utf8.h"
#include "contract/error.h"

namespace dlog::builtins {

using contract::Result;

using Done = Result<void>;

[[nodiscard]] inline std::unexpected<contract::Error> fail(const char* sqlstate, std::string message,
                                                         std::string hint = {}) {
    return unexpected(contract::Error{
        .sqlstate = sqlstate, .message = std::move(message), .hint = std::move(hint)});
}

/// The beginning of a text in double quotes, for a message.
[[nodiscard]] inline std::string cited(std::string_view text) {
    constexpr std::size_t kCharactersMost = 100;
    return '"' + std::string(text.substr(0, place_of_character(text, kCharactersMost))) + '"';
}

/// Returns whether a result may have so many bytes.
using HasRoom = bool (*)(std::size_t bytes);

[[nodiscard]] inline std::unexpected<contract::Error> too_long() {
    return fail("53200", "the result of a function is too long",
                "Make smaller lists and texts, or raise sql.memory.bytes.");
}

}  // namespace dlog::builtins
