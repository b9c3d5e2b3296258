/// Conditions on labels: `job="api"`, `status=~"5.."`.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "strings/pattern/search.h"
#include "telemetry/promql/labels.h"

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

/// Compiles a fully anchored regular expression in which the dot also matches newlines.
[[nodiscard]] std::expected<pattern::Search, std::string> compile_whole(std::string_view pattern);

/// A compiled matcher. A compiled pattern can take megabytes, so the syntax tree holds only its
/// source, and this object exists only while one selector is read.
class LabelTest {
  public:
    [[nodiscard]] static std::expected<LabelTest, std::string> make(const Matcher& matcher);

    [[nodiscard]] const std::string& name() const { return name_; }
    [[nodiscard]] bool has_pattern() const { return pattern_.has_value(); }
    [[nodiscard]] std::size_t program_size() const {
        return pattern_ ? pattern_->program_size() : 0;
    }
    [[nodiscard]] bool passes(std::string_view value) const;
    /// Returns the sorted matching values if the matcher lists them (`="a"`, `=~"a|b"`); otherwise
    /// null.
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
    /// Evaluates only the matchers on `__name__`.
    [[nodiscard]] bool passes_name(std::string_view name) const;
    /// Returns the matching metric names if a matcher lists them; otherwise null.
    [[nodiscard]] const std::vector<std::string>* names() const;

  private:
    std::vector<LabelTest> tests_;
};

}  // namespace dlog::promql
