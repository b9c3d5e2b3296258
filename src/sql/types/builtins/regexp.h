/// PostgreSQL's regular expressions (PostgreSQL 15 §9.7.2, §9.7.3), executed by RE2. RE2 has no
/// back references or lookaround, so these are rejected with 0A000.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "builtins/result.h"
#include "strings/pattern/search.h"

namespace dlog::builtins {

[[nodiscard]] bool has_letter_outside_ascii(std::string_view text);

class Regexp {
  public:
    /// The whole match, then each capture group. An unmatched group has null data.
    using Match = std::vector<std::string_view>;

    /// `flags` accepts the letters of PostgreSQL's table 9.24, and `g`. A text that
    /// `has_letter_outside_ascii` needs `is_unicode`, which makes classes such as `\w` far larger.
    [[nodiscard]] static Result<Regexp> make(std::string_view pattern, std::string_view flags,
                                             bool is_unicode = false);

    [[nodiscard]] bool is_global() const { return is_global_; }
    [[nodiscard]] bool is_in(std::string_view text) const { return search_.find(text, 0, {}); }
    /// Finds the first match at or after byte `from`, and advances `from` for the next search.
    [[nodiscard]] std::optional<Match> next(std::string_view text, std::size_t& from) const;

    /// Replaces the `number`th match at or after byte `from`, or all matches if `number` is 0.
    [[nodiscard]] Result<std::string> replace(std::string_view text, std::string_view replacement,
                                              std::size_t from, std::int64_t number,
                                              FitsMemory has_room) const;
    [[nodiscard]] Result<std::vector<std::string_view>> split(std::string_view text,
                                                              FitsMemory has_room) const;

  private:
    Regexp(pattern::Search search, bool is_global)
        : search_(std::move(search)), is_global_(is_global) {}

    pattern::Search search_;
    bool is_global_;
};

/// Converts a SIMILAR TO pattern to a regular expression. The part between two escaped double
/// quotes becomes the capture group.
[[nodiscard]] Result<std::string> similar_to_regexp(std::string_view pattern,
                                                    std::string_view escape);

}  // namespace dlog::builtins
