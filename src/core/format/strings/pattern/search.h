/// Regular expression search for SQL functions.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace re2 {
class RE2;
}

namespace dlog::pattern {

/// Matching takes time linear in the input size. Cheap to copy.
class Search {
  public:
    /// The pattern uses RE2 syntax. `prefers_longest` selects POSIX leftmost-longest matching.
    /// Returns an error message if the pattern is invalid, or too large for `memory_bytes_max`.
    [[nodiscard]] static std::expected<Search, std::string> make(
        std::string_view pattern, bool prefers_longest, std::size_t memory_bytes_max = 8 << 20);

    [[nodiscard]] std::size_t group_count() const;
    /// The instruction count of the compiled pattern. Compile time is proportional to it.
    [[nodiscard]] std::size_t program_size() const;
    /// Searches from byte `from`. Fills `found` with the match and then as many groups as fit. An
    /// unmatched group has a null data pointer.
    [[nodiscard]] bool find(std::string_view text, std::size_t from,
                            std::span<std::string_view> found) const;

    /// A part of a replacement: literal text, or a group of the match.
    struct Piece {
        std::string_view text = {};
        std::optional<std::size_t> group = {};
    };
    /// Parses a replacement as Go's Regexp.Expand does: `$1`, `${1}`, `$name`, `${name}` and `$$`.
    /// A group that does not exist is omitted, and any other `$` is literal. The pieces view
    /// `rest`.
    [[nodiscard]] std::vector<Piece> parse_replacement(std::string_view rest) const;

  private:
    std::shared_ptr<const re2::RE2> expression_;
};

}  // namespace dlog::pattern
