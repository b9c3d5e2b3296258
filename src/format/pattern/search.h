/// Finds a regular expression in texts, for SQL's functions.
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

/// A search takes time in proportion to the text. Cheap to copy.
class Search {
  public:
    /// The pattern is in RE2's syntax. With `prefers_longest`, the longest of the matches that
    /// begin first is found, as in POSIX. The error is the reason in words if the pattern cannot be
    /// used.
    [[nodiscard]] static std::expected<Search, std::string> make(std::string_view pattern,
                                                                 bool prefers_longest);

    [[nodiscard]] std::size_t group_count() const;
    /// The instructions of the compiled pattern, which took time to make in proportion.
    [[nodiscard]] std::size_t program_size() const;
    /// Looks from the byte `from` on. `found` gets the match and then its groups, as far as it has
    /// room. The data of a group that took no part is null.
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
