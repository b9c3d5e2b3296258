/// Conditions on labels: `job="api"`, `status=~"5.."`.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "pattern/search.h"
#include "promql/labels.h"

namespace dlog::promql {

struct Matcher {
    enum class Kind : std::uint8_t { kEqual, kNotEqual, kMatches, kNotMatches };

    std::string name;
    Kind kind = Kind::kEqual;
    std::string value;

    [[nodiscard]] bool is_pattern() const {
        return kind == Kind::kMatches || kind == Kind::kNotMatches;
    }
};
using Matchers = std::vector<Matcher>;

/// Compiles a regular expression that must match a whole text, and whose dot matches line ends.
[[nodiscard]] std::expected<pattern::Search, std::string> compile_whole(std::string_view pattern);

/// A matcher that is ready for use. A compiled pattern can take megabytes, so the tree of an
/// expression has only the text, and this lives while one selector is read.
class LabelTest {
  public:
    [[nodiscard]] static std::expected<LabelTest, std::string> make(const Matcher& matcher);

    [[nodiscard]] const std::string& name() const { return name_; }
    [[nodiscard]] bool has_pattern() const { return pattern_.has_value(); }
    [[nodiscard]] std::size_t program_size() const {
        return pattern_ ? pattern_->program_size() : 0;
    }
    [[nodiscard]] bool passes(std::string_view value) const;
    /// All values that pass, sorted, if they are few and known: `="a"`, `=~"a|b"`. Otherwise null.
    [[nodiscard]] const std::vector<std::string>* values() const {
        return is_negated_ || pattern_ ? nullptr : &values_;
    }

  private:
    std::string name_;
    bool is_negated_ = false;
    std::vector<std::string> values_;
    std::optional<pattern::Search> pattern_;
};

/// All matchers of a selector.
class Filter {
  public:
    [[nodiscard]] static std::expected<Filter, std::string> make(const Matchers& matchers);

    [[nodiscard]] const std::vector<LabelTest>& tests() const { return tests_; }
    [[nodiscard]] bool passes(const Labels& labels) const;
    /// Looks only at the matchers of `__name__`.
    [[nodiscard]] bool passes_name(std::string_view name) const;
    /// Null unless a matcher lists the names that can pass.
    [[nodiscard]] const std::vector<std::string>* names() const;

  private:
    std::vector<LabelTest> tests_;
};

}  // namespace dlog::promql
