#include "telemetry/engine/logql/parser.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/parse_number.h"
#include "base/result.h"
#include "telemetry/engine/logql/scanner.h"
#include "telemetry/engine/logql/values.h"
#include "telemetry/promql/matcher.h"
#include "wire/api/failure.h"
#include "wire/api/times.h"

namespace dlog::logql {

namespace {

using contract::Result;

constexpr std::size_t kQueryBytesMax = 128 << 10;  // as in Loki
/// Limits the number of matchers, filters, names, operands and parentheses, and thus tree depth.
constexpr int kPartsMax = 300;
/// Each compiled regular expression can use up to 8 MB.
constexpr int kPatternsMax = 16;
constexpr std::size_t kPatternBytesMax = 16 << 10;
/// Limits the selectors per query, because each selector scans the table.
constexpr int kSelectorsMax = 16;

struct Sign {
    std::string_view text;
    Operator meaning;
    int precedence = 0;
};
constexpr int kPowerPrecedence = 6;
/// An operator is listed before any operator that is its prefix ("<=" before "<").
constexpr Sign kSigns[] = {{"or", Operator::kOr, 1},
                           {"and", Operator::kAnd, 2},
                           {"unless", Operator::kUnless, 2},
                           {"==", Operator::kEqual, 3},
                           {"!=", Operator::kNotEqual, 3},
                           {"<=", Operator::kLessOrEqual, 3},
                           {"<", Operator::kLess, 3},
                           {">=", Operator::kGreaterOrEqual, 3},
                           {">", Operator::kGreater, 3},
                           {"+", Operator::kAdd, 4},
                           {"-", Operator::kSubtract, 4},
                           {"*", Operator::kMultiply, 5},
                           {"/", Operator::kDivide, 5},
                           {"%", Operator::kModulo, 5},
                           {"^", Operator::kPower, kPowerPrecedence}};

/// In the order of `Aggregation::Kind`.
constexpr std::string_view kAggregations[] = {"sum",   "avg",  "min",    "max",
                                              "count", "topk", "bottomk"};
constexpr std::string_view kRangeAggregations[] = {"count_over_time", "rate", "bytes_over_time",
                                                   "bytes_rate"};
constexpr std::string_view kMissingStages[] = {"regexp", "pattern", "unpack", "unwrap",
                                               "decolorize"};
constexpr std::string_view kMissingFunctions[] = {
    "stddev", "stdvar", "sort", "sort_desc", "approx_topk", "rate_counter", "label_replace"};

bool is_among(std::span<const std::string_view> names, std::string_view name) {
    return std::ranges::find(names, name) != names.end();
}

bool is_scalar(const Expression& expression) {
    const auto* const number = std::get_if<Number>(&expression.node);
    return number != nullptr && !number->is_vector;
}

/// Parses a path such as `servers[0]` or `request.headers["User-Agent"]`. Returns nothing if the
/// path is invalid.
std::optional<std::vector<std::optional<std::string>>> parse_json_path(std::string_view text) {
    std::vector<std::optional<std::string>> path;
    while (!text.empty()) {
        std::string_view step = text.substr(0, text.find_first_of(".["));
        std::size_t size = step.size();
        if (text.starts_with('[')) {
            const bool is_key = text.starts_with("[\"");
            const std::size_t width = is_key ? 2 : 1;
            const std::size_t end = text.find(is_key ? "\"]" : "]", width);
            if (end == text.npos) return std::nullopt;
            step = text.substr(width, end - width);
            size = end + width;
        }
        if (step.empty() || std::ssize(path) == kPartsMax) return std::nullopt;
        path.emplace_back(step);
        text.remove_prefix(size);
        if (text.starts_with('.')) text.remove_prefix(1);
    }
    return path.empty() ? std::nullopt : std::optional(std::move(path));
}

class Parser {
  public:
    explicit Parser(std::string_view text) : in_(text) {}

    Result<Query> query() {
        Query query;
        if (in_.is_at("{")) {
            LogQuery& logs = query.emplace<LogQuery>();
            DLOG_TRY_ASSIGN(logs.selector, narrow_selector());
            DLOG_TRY(read_stages(logs.stages));
        } else {
            DLOG_TRY_ASSIGN(query, expression(0));
        }
        if (!in_.is_at_end()) return in_.fail_expecting("the end of the query");
        return query;
    }

    Result<std::vector<Matcher>> whole_selector() {
        DLOG_TRY_ASSIGN(std::vector<Matcher> matchers, selector());
        if (!in_.is_at_end()) return in_.fail("only label matchers are supported");
        return matchers;
    }

  private:
    Result<void> count_part() {
        if (++part_count_ > kPartsMax)
            return in_.fail("the query has more than 300 matchers, filters and other terms");
        return {};
    }

    Result<std::string> label_name() {
        DLOG_TRY(count_part());
        return in_.expect_name();
    }

    // ---- Selectors and filters

    Result<pattern::Search> compile(const std::string& text, bool is_anchored) {
        if (++pattern_count_ > kPatternsMax) {
            return in_.fail("the query has more than 16 regular expressions");
        }
        if (text.size() > kPatternBytesMax) {
            return in_.fail("error parsing regexp: expression too large");
        }
        auto search =
            is_anchored ? promql::compile_whole(text) : pattern::Search::make(text, false);
        if (!search) return in_.fail("error parsing regexp: " + search.error().substr(0, 200));
        return *std::move(search);
    }

    /// Parses the string after a matcher's operator.
    Result<Matcher> finish_matcher(std::string name, bool is_negated, bool is_pattern) {
        Matcher matcher{.name = std::move(name), .is_negated = is_negated};
        DLOG_TRY_ASSIGN(matcher.text, in_.expect_string());
        if (is_pattern) {
            DLOG_TRY_ASSIGN(matcher.pattern, compile(matcher.text, true));
        }
        return matcher;
    }

    Result<Matcher> matcher(std::string name) {
        const bool is_negated = in_.is_at("!");
        const bool is_pattern = in_.take("=~") || in_.take("!~");
        if (!is_pattern && !in_.take("=") && !in_.take("!=")) {
            return in_.fail_expecting("= or =~ or !~ or !=");
        }
        return finish_matcher(std::move(name), is_negated, is_pattern);
    }

    Result<std::vector<Matcher>> selector() {
        DLOG_TRY(in_.expect("{"));
        std::vector<Matcher> matchers;
        if (in_.take("}")) return matchers;
        do {
            DLOG_TRY_ASSIGN(std::string name, label_name());
            DLOG_TRY_ASSIGN(matchers.emplace_back(), matcher(std::move(name)));
        } while (in_.take(","));
        if (!in_.take("}")) return in_.fail_expecting("} or ,");
        return matchers;
    }

    Result<std::vector<Matcher>> narrow_selector() {
        if (++selector_count_ > kSelectorsMax) {
            return in_.fail("the query has more than 16 stream selectors");
        }
        DLOG_TRY_ASSIGN(std::vector<Matcher> matchers, selector());
        if (std::ranges::all_of(matchers, [](const Matcher& each) { return each.matches(""); })) {
            return in_.fail(
                "queries require at least one regexp or equality matcher that does not have an "
                "empty-compatible value. For instance, app=~\".*\" does not meet this "
                "requirement, but app=~\".+\" will");
        }
        return matchers;
    }

    Result<LineFilter> line_filter() {
        LineFilter filter{.is_negated = in_.is_at("!")};
        const bool is_pattern = in_.is_at("|~") || in_.is_at("!~");
        in_.advance(2);
        do {
            DLOG_TRY(count_part());
            if (in_.name() == "ip") return in_.reject("ip()");
            DLOG_TRY_ASSIGN(std::string text, in_.expect_string());
            if (is_pattern) {
                DLOG_TRY_ASSIGN(filter.patterns.emplace_back(), compile(text, false));
            } else {
                filter.texts.push_back(std::move(text));
            }
        } while (in_.take_word("or"));
        return filter;
    }

    /// Returns the operator at the current position; null if there is none.
    const Sign* sign() const {
        const Sign* const found = std::ranges::find_if(kSigns, [this](const Sign& each) {
            return is_set_operator(each.meaning) ? in_.name() == each.text : in_.is_at(each.text);
        });
        return found == std::end(kSigns) ? nullptr : found;
    }

    Result<LabelFilter> label_test() {
        if (in_.take("(")) {
            DLOG_TRY(count_part());
            DLOG_TRY_ASSIGN(LabelFilter inner, label_filter(false));
            DLOG_TRY(in_.expect(")"));
            return inner;
        }
        DLOG_TRY_ASSIGN(std::string name, label_name());
        if (in_.is_at("=~") || in_.is_at("!~")) {
            DLOG_TRY_ASSIGN(Matcher found, matcher(std::move(name)));
            return LabelFilter{std::move(found)};
        }
        const Sign* const given = sign();
        const bool is_sign = given != nullptr && is_comparison(given->meaning);
        if (!in_.take(is_sign ? given->text : "=")) return in_.fail_expecting("a comparison");
        const Operator meaning = is_sign ? given->meaning : Operator::kEqual;
        if (in_.name() == "ip") return in_.reject("ip()");
        if (in_.is_at_string() && (meaning == Operator::kEqual || meaning == Operator::kNotEqual)) {
            DLOG_TRY_ASSIGN(Matcher found,
                            finish_matcher(std::move(name), meaning != Operator::kEqual, false));
            return LabelFilter{std::move(found)};
        }
        for (const Unit unit : {Unit::kNumber, Unit::kSeconds, Unit::kBytes}) {
            const auto number = parse_quantity(in_.quantity(), unit);
            if (!number) continue;
            in_.advance(in_.quantity().size());
            return LabelFilter{Comparison{std::move(name), meaning, unit, *number}};
        }
        return in_.fail_expecting("NUMBER or DURATION or BYTES");
    }

    /// `and` binds more tightly than `or`. A comma or whitespace also means `and`.
    Result<LabelFilter> label_filter(bool needs_all) {
        const auto take_link = [this, needs_all] {
            if (!needs_all) return in_.take_word("or");
            if (in_.take_word("and") || in_.take(",")) return true;
            return in_.is_at("(") || (!in_.name().empty() && in_.name() != "or");
        };
        Junction junction{.needs_all = needs_all, .filters = {}};
        do {
            DLOG_TRY_ASSIGN(LabelFilter part, needs_all ? label_test() : label_filter(true));
            junction.filters.push_back(std::move(part));
        } while (take_link());
        if (junction.filters.size() == 1) return std::move(junction.filters[0]);
        return LabelFilter{std::move(junction)};
    }

    // ---- Other stages

    Result<Extractor> extractor(bool is_json) {
        Extractor extractor{.is_json = is_json};
        if (in_.is_at("--")) return in_.reject("a logfmt flag");
        if (in_.name().empty()) return extractor;
        do {
            DLOG_TRY_ASSIGN(const std::string label, label_name());
            DLOG_TRY_ASSIGN(const std::string source,
                            in_.take("=") ? in_.expect_string() : Result<std::string>(label));
            auto path = is_json ? parse_json_path(source) : std::vector{std::optional(source)};
            if (!path) return in_.fail("cannot parse the JSON expression of " + label);
            extractor.fields.push_back({label, *std::move(path)});
        } while (in_.take(","));
        return extractor;
    }

    Result<LabelChoice> label_choice(bool keeps) {
        LabelChoice choice{.keeps = keeps};
        do {
            DLOG_TRY_ASSIGN(std::string name, label_name());
            if (in_.is_at("=") || in_.is_at("!=") || in_.is_at("!~")) {
                DLOG_TRY_ASSIGN(choice.matchers.emplace_back(), matcher(std::move(name)));
            } else {
                choice.names.push_back(std::move(name));
            }
        } while (in_.take(","));
        return choice;
    }

    Result<gotemplate::Template> text_template() {
        DLOG_TRY_ASSIGN(const std::string text, in_.expect_string());
        for (std::size_t at = text.find("{{"); at != text.npos; at = text.find("{{", at + 2)) {
            DLOG_TRY(count_part());
        }
        auto parsed = gotemplate::Template::parse(text, gotemplate::Dialect::kLoki);
        if (parsed) return *std::move(parsed);
        return in_.reject("this template (" + parsed.error() + ')');
    }

    Result<void> read_label_formats(std::vector<Stage>& stages) {
        do {
            DLOG_TRY_ASSIGN(std::string name, label_name());
            DLOG_TRY(in_.expect("="));
            LabelFormat format{.name = std::move(name)};
            if (!in_.is_at_string()) {
                DLOG_TRY_ASSIGN(format.old_name, label_name());
            } else {
                DLOG_TRY_ASSIGN(format.value, text_template());
            }
            stages.emplace_back(std::move(format));
        } while (in_.take(","));
        return {};
    }

    /// Parses the pipeline stage after a `|`.
    Result<void> read_stage(std::vector<Stage>& stages) {
        DLOG_TRY(count_part());
        const std::string_view word = in_.name();
        if (is_among(kMissingStages, word)) return in_.reject("the stage " + std::string(word));
        if (in_.take_word("label_format")) return read_label_formats(stages);
        Stage& stage = stages.emplace_back();
        if (in_.take_word("json") || in_.take_word("logfmt")) {
            DLOG_TRY_ASSIGN(stage, extractor(word == "json"));
        } else if (in_.take_word("keep") || in_.take_word("drop")) {
            DLOG_TRY_ASSIGN(stage, label_choice(word == "keep"));
        } else if (in_.take_word("line_format")) {
            DLOG_TRY_ASSIGN(stage.emplace<LineFormat>().text, text_template());
        } else {
            DLOG_TRY_ASSIGN(stage, label_filter(false));
        }
        return {};
    }

    Result<void> read_stages(std::vector<Stage>& stages) {
        for (;;) {
            if (in_.is_at("|>") || in_.is_at("!>")) return in_.reject("a pattern filter");
            if (in_.is_at("|=") || in_.is_at("!=") || in_.is_at("|~") || in_.is_at("!~")) {
                DLOG_TRY_ASSIGN(stages.emplace_back(), line_filter());
            } else if (in_.take("|")) {
                DLOG_TRY(read_stage(stages));
            } else {
                return {};
            }
        }
    }

    // ---- Metric queries

    Result<Duration> duration() {
        const auto found = api::parse_duration(in_.quantity());
        if (!found) return in_.fail_expecting("DURATION");
        in_.advance(in_.quantity().size());
        return *found;
    }

    Result<double> number() {
        const auto found = api::parse_number(in_.quantity());
        if (!found) return in_.fail_expecting("NUMBER");
        in_.advance(in_.quantity().size());
        return *found;
    }

    /// Pipeline stages may appear before or after the range.
    Result<Expression> range_aggregation(std::string_view name) {
        RangeAggregation node{.counts_bytes = name.starts_with("bytes"),
                              .is_per_second = name.ends_with("rate")};
        DLOG_TRY(in_.expect("("));
        const bool is_enclosed = in_.take("(");
        DLOG_TRY_ASSIGN(node.query.selector, narrow_selector());
        DLOG_TRY(read_stages(node.query.stages));
        if (is_enclosed) DLOG_TRY(in_.expect(")"));
        DLOG_TRY(in_.expect("["));
        DLOG_TRY_ASSIGN(node.range, duration());
        if (node.range.ns == 0) return in_.fail("a range must be greater than 0");
        DLOG_TRY(in_.expect("]"));
        if (in_.take_word("offset")) {
            DLOG_TRY_ASSIGN(node.offset, duration());
        }
        DLOG_TRY(read_stages(node.query.stages));
        DLOG_TRY(in_.expect(")"));
        return Expression{std::move(node)};
    }

    /// Parses a label list, if the next token is the keyword passed as `by` or `without`.
    Result<bool> read_grouping(std::string_view by, std::string_view without, Grouping& grouping) {
        const bool is_without = in_.take_word(without);
        if (!is_without && !in_.take_word(by)) return false;
        grouping = {.is_without = is_without};
        DLOG_TRY(in_.expect("("));
        if (in_.take(")")) return true;
        do {
            DLOG_TRY_ASSIGN(grouping.names.emplace_back(), label_name());
        } while (in_.take(","));
        DLOG_TRY(in_.expect(")"));
        return true;
    }

    Result<Expression> aggregation(Aggregation::Kind kind) {
        Aggregation node{.kind = kind, .operands = {}};
        DLOG_TRY_ASSIGN(const bool is_grouped, read_grouping("by", "without", node.grouping));
        DLOG_TRY(in_.expect("("));
        if (kind >= Aggregation::Kind::kTopK) {
            node.k = parse_as<std::int64_t>(in_.quantity()).value_or(0);
            if (node.k <= 0) return in_.fail("invalid parameter (must be greater than 0)");
            in_.advance(in_.quantity().size());
            DLOG_TRY(in_.expect(","));
        }
        DLOG_TRY_ASSIGN(node.operands.emplace_back(), expression(0));
        if (is_scalar(node.operands[0])) return in_.fail("a number cannot be aggregated");
        DLOG_TRY(in_.expect(")"));
        if (!is_grouped) DLOG_TRY(read_grouping("by", "without", node.grouping));
        return Expression{std::move(node)};
    }

    Result<Expression> operand() {
        DLOG_TRY(count_part());
        if (in_.take("(")) {
            DLOG_TRY_ASSIGN(Expression inner, expression(0));
            DLOG_TRY(in_.expect(")"));
            return inner;
        }
        if (in_.take("+") || !in_.quantity().empty()) {
            DLOG_TRY_ASSIGN(const double value, number());
            return Expression{Number{.value = value}};
        }
        if (in_.take_word("vector")) {
            DLOG_TRY(in_.expect("("));
            DLOG_TRY_ASSIGN(const double value, number());
            DLOG_TRY(in_.expect(")"));
            return Expression{Number{.value = value, .is_vector = true}};
        }
        const std::string_view name = in_.name();
        if (is_among(kRangeAggregations, name) && in_.take(name)) return range_aggregation(name);
        if (is_among(kAggregations, name) && in_.take(name)) {
            const auto place = std::ranges::find(kAggregations, name) - std::begin(kAggregations);
            return aggregation(static_cast<Aggregation::Kind>(place));
        }
        if (name.ends_with("_over_time") || is_among(kMissingFunctions, name)) {
            return in_.reject("the function " + std::string(name.substr(0, 40)));
        }
        return in_.fail_expecting("a number or a function");
    }

    /// Parses the modifiers and the right operand. An operation on two scalars is constant-folded.
    Result<Expression> binary(Expression left, const Sign& sign) {
        Binary node{.sign = sign.meaning, .operands = {}};
        node.returns_bool = is_comparison(sign.meaning) && in_.take_word("bool");
        DLOG_TRY(read_grouping("on", "ignoring", node.matching));
        if (in_.name().starts_with("group_")) return in_.reject("group_left or group_right");
        // Only ^ is right-associative.
        const int least = sign.precedence + (sign.precedence == kPowerPrecedence ? 0 : 1);
        DLOG_TRY_ASSIGN(Expression right, expression(least));
        if (is_set_operator(sign.meaning) && (is_scalar(left) || is_scalar(right))) {
            return in_.fail("unexpected literal for a leg of a logical/set binary operation");
        }
        if (is_scalar(left) && is_scalar(right)) {
            return Expression{Number{compute(sign.meaning, std::get<Number>(left.node).value,
                                             std::get<Number>(right.node).value)}};
        }
        node.operands.push_back(std::move(left));
        node.operands.push_back(std::move(right));
        return Expression{std::move(node)};
    }

    Result<Expression> expression(int least_precedence) {
        DLOG_TRY_ASSIGN(Expression left, operand());
        for (const Sign* next = sign(); next != nullptr && next->precedence >= least_precedence;
             next = sign()) {
            in_.advance(next->text.size());
            DLOG_TRY_ASSIGN(left, binary(std::move(left), *next));
        }
        return left;
    }

    Scanner in_;
    int part_count_ = 0;
    int pattern_count_ = 0;
    int selector_count_ = 0;
};

Result<void> check_size(std::string_view text) {
    if (text.size() <= kQueryBytesMax) return {};
    return unexpected(api::bad_request("parse error : input size too long (" +
                                       std::to_string(text.size()) + " > " +
                                       std::to_string(kQueryBytesMax) + ')'));
}

}  // namespace

Result<Query> parse_query(std::string_view text) {
    DLOG_TRY(check_size(text));
    return Parser(text).query();
}

Result<std::vector<Matcher>> parse_selector(std::string_view text) {
    DLOG_TRY(check_size(text));
    return Parser(text).whole_selector();
}

}  // namespace dlog::logql
