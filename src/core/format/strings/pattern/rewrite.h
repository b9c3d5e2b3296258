/// Regex replacement with the semantics of Java's `String.replaceAll`, quirks included, so that
/// operators can reuse their existing rules.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace re2 {
class RE2;
}

namespace dlog::pattern {

/// The pattern uses RE2 syntax. The replacement uses Java syntax: `$1` or `${name}` refers to a
/// group, and a backslash escapes the next character.
class Rewrite {
  public:
    /// Returns an error message if the pattern or the replacement is invalid.
    [[nodiscard]] static std::expected<Rewrite, std::string> make(std::string_view pattern,
                                                                  std::string_view replacement);

    /// Returns nothing unless the pattern matches all of `text`. Otherwise replaces every match:
    /// `.*` matches twice, first the whole string and then the empty string at its end.
    [[nodiscard]] std::optional<std::string> apply(std::string_view text) const;

  private:
    struct Piece {
        std::string text;
        int group = -1;  ///< if not negative, this group is used instead of `text`
    };
    [[nodiscard]] std::expected<void, std::string> parse(std::string_view replacement);
    [[nodiscard]] std::expected<int, std::string> parse_group(std::string_view& rest) const;

    std::shared_ptr<const re2::RE2> expression_;
    std::vector<Piece> replacement_;
};

}  // namespace dlog::pattern
