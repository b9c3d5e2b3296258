/// The lines that notes, checkpoints and receipts are made of.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "proof/blake3.h"
#include "proof/error.h"

namespace dlog::proof {

inline constexpr std::string_view kTimeField = "time";

/// A number in decimal digits without leading zeros.
[[nodiscard]] inline std::optional<std::uint64_t> number_in(std::string_view text) {
    std::uint64_t number = 0;
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    if (text.empty() || error != std::errc() || stop != end) return std::nullopt;
    if (text.front() == '0' && text.size() > 1) return std::nullopt;
    return number;
}

/// Takes the first line off the front, without its end. Nothing if no end of a line is left.
[[nodiscard]] inline std::optional<std::string_view> take_line(std::string_view& rest) {
    const std::size_t end = rest.find('\n');
    if (end == std::string_view::npos) return std::nullopt;
    const std::string_view line = rest.substr(0, end);
    rest.remove_prefix(end + 1);
    return line;
}

/// Returns the text behind `name` and a blank; nothing for a line that begins otherwise.
[[nodiscard]] inline std::optional<std::string_view> field_in(std::string_view line,
                                                              std::string_view name) {
    if (!line.starts_with(name) || line.size() == name.size() || line[name.size()] != ' ') {
        return std::nullopt;
    }
    return line.substr(name.size() + 1);
}

/// In base64 with padding.
[[nodiscard]] std::string text_of(const Hash& hash);
[[nodiscard]] std::optional<Hash> hash_in(std::string_view text);

/// Takes the lines of a proof, a hash each, and the empty line after them.
[[nodiscard]] Result<std::vector<Hash>> take_proof(std::string_view& rest);

}  // namespace dlog::proof
