/// Helpers for the line-based formats of notes, checkpoints and receipts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/parse_number.h"
#include "merkle/blake3.h"
#include "merkle/error.h"

namespace dlog::merkle {

inline constexpr std::string_view kTimeField = "time";

/// Parses a decimal number without leading zeros.
[[nodiscard]] inline std::optional<std::uint64_t> number_in(std::string_view text) {
    if (text.starts_with('0') && text.size() > 1) return std::nullopt;
    return parse_as<std::uint64_t>(text);
}

/// Consumes the first line, and returns it without its newline. Returns nothing if no newline
/// remains.
[[nodiscard]] inline std::optional<std::string_view> take_line(std::string_view& rest) {
    const std::size_t end = rest.find('\n');
    if (end == std::string_view::npos) return std::nullopt;
    const std::string_view line = rest.substr(0, end);
    rest.remove_prefix(end + 1);
    return line;
}

/// Returns the text after `name` and a space, or nothing if the line does not start that way.
[[nodiscard]] inline std::optional<std::string_view> field_in(std::string_view line,
                                                              std::string_view name) {
    if (!line.starts_with(name) || line.size() == name.size() || line[name.size()] != ' ') {
        return std::nullopt;
    }
    return line.substr(name.size() + 1);
}

/// Encodes the hash in base64 with padding.
[[nodiscard]] std::string text_of(const Hash& hash);
[[nodiscard]] std::optional<Hash> hash_in(std::string_view text);

/// Consumes the lines of a proof, one hash each, and the empty line after them.
[[nodiscard]] Result<std::vector<Hash>> take_proof(std::string_view& rest);

}  // namespace dlog::merkle
