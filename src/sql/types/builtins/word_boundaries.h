/// RE2 has only `\b`, which matches both ends of a word. It can replace PostgreSQL's `\m` if a word
/// character must follow, and `\M` if one must precede.
#pragma once

#include <span>
#include <string>

namespace dlog::builtins {

/// The tokens are those of a valid pattern in RE2's syntax, with `\m` and `\M`. Each is an escape,
/// a bracket expression or a single byte.
[[nodiscard]] bool are_word_edges_unambiguous(std::span<const std::string> tokens);

}  // namespace dlog::builtins
