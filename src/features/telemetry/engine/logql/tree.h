/// The syntax tree of a LogQL query (https://grafana.com/docs/loki/latest/query/).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/time.h"
#include "strings/pattern/search.h"
#include "telemetry/promql/template/template.h"
#include "telemetry/promql/tree.h"

namespace dlog::logql {

/// LogQL has PromQL's binary operators, except `atan2` and those that trim histograms.
using promql::Operator;

/// `name="text"`, or with `!=`, `=~` or `!~`. A label that is missing counts as empty.
struct Matcher {
    std::string name = {};
    bool is_negated = false;
    std::string text = {};
    std::optional<pattern::Search> pattern = {};  ///< must match the whole value

    [[nodiscard]] bool matches(std::string_view value) const {
        return (pattern ? pattern->find(value, 0, {}) : value == text) != is_negated;
    }
};

/// `|= "a" or "b"`: the line must contain one of the terms, or none if the filter is negated.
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
/// Label filters joined by `and` or `or`.
struct Junction {
    bool needs_all = false;
    std::vector<LabelFilter> filters;
};
struct LabelFilter {
    std::variant<Matcher, Comparison, Junction> test;
};

/// A `json` or `logfmt` stage. If no fields are listed, it extracts all of them.
struct Extractor {
    struct Field {
        std::string label;
        /// The keys and array indexes of a JSON path, or a single logfmt key.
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

struct LineFormat {
    gotemplate::Template text;
};

/// One assignment of `label_format`.
struct LabelFormat {
    std::string name;
    gotemplate::Template value = {};
    /// If not empty, this label is renamed and `value` is unused.
    std::string old_name = {};
};

using Stage =
    std::variant<LineFilter, LabelFilter, Extractor, LabelChoice, LineFormat, LabelFormat>;

struct LogQuery {
    std::vector<Matcher> selector = {};
    std::vector<Stage> stages = {};
};

/// The labels used for grouping or matching: `by` and `on` list the included labels, `without` and
/// `ignoring` the excluded ones.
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
    std::vector<Expression> operands;  ///< exactly one
};

struct Binary {
    Operator sign = Operator::kAdd;
    bool returns_bool = false;
    Grouping matching = {.is_without = true};
    std::vector<Expression> operands;  ///< exactly two
};

struct Expression {
    std::variant<Number, RangeAggregation, Aggregation, Binary> node;
};

using Query = std::variant<LogQuery, Expression>;

}  // namespace dlog::logql
