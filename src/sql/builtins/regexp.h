/// PostgreSQL's regular expressions (PostgreSQL 15 §9.7.2, §9.7.3), run by RE2. RE2 has no back
/// references and no lookaround, so these are refused with 0A000.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "builtins/result.h"
#include "pattern/search.h"

namespace dlog::builtins {

class Regexp {
  public:
    /// The whole match, then each group. The data of a group that took no part is null.
    using Match = std::vector<std::string_view>;

    /// `flags` are those of table 9.24, and g.
    [[nodiscard]] static Result<Regexp> make(std::string_view pattern, std::string_view flags);

    [[nodiscard]] bool is_global() const { return is_global_; }
    [[nodiscard]] bool is_in(std::string_view text) const { return search_.find(text, 0, {}); }
    /// Finds the first match from the byte `from` on, and moves `from` to where the next may begin.
    [[nodiscard]] std::optional<Match> next(std::string_view text, std::size_t& from) const;

    /// Replaces the match of this `number` from the byte `from` on, or all of them for 0.
    [[nodiscard]] Result<std::string> replace(std::string_view text, std::string_view replacement,
                                              std::size_t from, std::int64_t number,
                                              HasRoom has_room) const;
    [[nodiscard]] Result<std::vector<std::string_view>> split(std::string_view text,
                                                              HasRoom has_room) const;

  private:
    Regexp(pattern::Search search, bool is_global)
        : search_(std::move(search)), is_global_(is_global) {}

    pattern::Search search_;
    bool is_global_;
};

/// The regular expression for a pattern of SIMILAR TO. Its group is what stands between two
/// escaped double quotes.
[[nodiscard]] Result<std::string> similar_to_regexp(std::string_view pattern,
                                                    std::string_view escape);

}  // namespace dlog::builtins
