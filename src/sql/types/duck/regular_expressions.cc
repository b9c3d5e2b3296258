#include "duck/regular_expressions.h"

namespace dlog::duck {

const duckdb_re2::Regex* RegularExpressions::find(const std::string& pattern) {
    constexpr std::size_t kKnownMax = 100;
    const auto known = known_.find(pattern);
    if (known != known_.end()) return known->second.get();
    if (known_.size() == kKnownMax) known_.clear();
    auto& made = known_[pattern];
    // DuckDB's wrapper does not report an invalid pattern, which just matches nothing. With an
    // empty alternative added, every valid pattern matches the empty string.
    if (duckdb_re2::RegexMatch("", duckdb_re2::Regex('|' + pattern)))
        made = std::make_unique<duckdb_re2::Regex>(pattern);
    return made.get();
}

}  // namespace dlog::duck
