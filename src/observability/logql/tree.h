/// A query of LogQL (https://grafana.com/docs/loki/latest/query/).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/time.h"
#include "pattern/search.h"

namespace dlog::logql {

enum class Operator : std::uint8_t {
    kOr,
    kAnd,
    kUnless,
    kEqual,
    kNotEqual,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kAdd,
    kSubtract,
    kMultiply,
    kDivide,
    kModulo,
    kPower,
};

[[nodiscard]] constexpr bool is_set_operator(Operator sign) {
    return sign <= Operator::kUnless;
}
[[nodiscard]] constexpr bool is_comparison(Operator sign) {
    return sign >= Operator::kEqual && sign <= Operator::kGreaterOrEqual;
}

/// `name="text"`, or with `!=`, `=~` or `!~`. A label that is missing counts as empty.
struct Matcher {
    std::string name = {};
    bool is_negated = false;
    std::string text = {};
    std::optional<pattern::Search> pattern = {};  ///< of the whole value

    [[nodiscard]] bool matches(std::string_view value) const {
        return (pattern ? pattern->find(value, 0, {}) : value == text) != is_negated;
    }
};

/// `|= "a" or "b"`: the line has one of them. If it is negated, the line has none.
struct LineFilter {
    bool is_negated = false;
    std::vector<std::string> texts = {};
    std::vector<pattern::Search> patterns = {};
};

enum class Unit : std::uint8_t { kNumber, kSeconds, kBytes };

/// `status >= 500`, `took > 1.5s` or `size < 2KB`.
struct Comparison {
    std::string name;
    Operator sign = Operator::kEqual;
    Unit unit = Unit::kNumber;
    double number = 0;
};

struct LabelFilter;
/// Filters with `and` or `or` between them.
struct Junction {
    bool needs_all = false;
    std::vector<LabelFilter> filters;
};
struct LabelFilter {
    std::variant<Matcher, Comparison, Junction> test;
};

/// `json` or `logfmt`. Without fields it extracts all.
struct Extractor {
    struct Field {
        std::string label;
        /// Keys and indexes of JSON, or the one key of logfmt.
        std::vector<std::optional<std::string>> path;
    };
    bool is_json = false;
    std::vector<Field> fields = {};
};

/// `drop` or `keep`.
struct LabelChoice {
    bool keeps = false;
    std::vector<std::string> names = {};
    std::vector<Matcher> matchers = {};
};

/// A piece of a template such as `{{.method}} {{ __line__ }}`.
struct Piece {
    enum class Kind : std::uint8_t { kText, kLabel, kLine };
    Kind kind = Kind::kText;
    std::string text = {};
};

struct LineFormat {
    std::vector<Piece> pieces;
};

/// One assignment of `label_format`.
struct LabelFormat {
    std::string name;
    std::vector<Piece> pieces = {};
    /// `pieces` is one label, which goes.
    bool is_rename = false;
};

using Stage =
    std::variant<LineFilter, LabelFilter, Extractor, LabelChoice, LineFormat, LabelFormat>;

struct LogQuery {
    std::vector<Matcher> selector = {};
    std::vector<Stage> stages = {};
};

/// The labels that count: `by` and `on` name them, `without` and `ignoring` name the others.
struct Grouping {
    bool is_without = false;
    std::vector<std::string> names = {};
};

struct Expression;

struct Number {
    double value = 0;
    bool is_vector = false;  ///< `vector(1)`
};

/// `count_over_time`, `rate`, `bytes_over_time` or `bytes_rate`.
struct RangeAggregation {
    bool counts_bytes = false;
    bool is_per_second = false;
    LogQuery query = {};
    Duration range = {};
    Duration offset = {};
};

struct Aggregation {
    enum class Kind : std::uint8_t { kSum, kAvg, kMin, kMax, kCount, kTopK, kBottomK };
    Kind kind = Kind::kSum;
    std::int64_t k = 0;
    Grouping grouping = {};
    std::vector<Expression> operands;  ///< one
};

struct Binary {
    Operator sign = Operator::kAdd;
    bool returns_bool = false;
    Grouping matching = {.is_without = true};
    std::vector<Expression> operands;  ///< two
};

struct Expression {
    std::variant<Number, RangeAggregation, Aggregation, Binary> node;
};

using Query = std::variant<LogQuery, Expression>;

}  // namespace dlog::logql
