#include "telemetry/promql/types.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"
#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

constexpr Signature kSignatures[] = {
    {"abs", "v"},
    {"absent", "v"},
    {"absent_over_time", "m"},
    {"acos", "v"},
    {"acosh", "v"},
    {"asin", "v"},
    {"asinh", "v"},
    {"atan", "v"},
    {"atanh", "v"},
    {"avg_over_time", "m"},
    {"ceil", "v"},
    {"changes", "m"},
    {"clamp", "vss"},
    {"clamp_max", "vs"},
    {"clamp_min", "vs"},
    {"cos", "v"},
    {"cosh", "v"},
    {"count_over_time", "m"},
    {"day_of_month", "v?"},
    {"day_of_week", "v?"},
    {"day_of_year", "v?"},
    {"days_in_month", "v?"},
    {"deg", "v"},
    {"delta", "m"},
    {"deriv", "m"},
    {"exp", "v"},
    {"first_over_time", "m"},
    {"floor", "v"},
    {"histogram_avg", "v"},
    {"histogram_count", "v"},
    {"histogram_fraction", "ssv"},
    {"histogram_quantile", "sv"},
    {"histogram_stddev", "v"},
    {"histogram_stdvar", "v"},
    {"histogram_sum", "v"},
    {"hour", "v?"},
    {"idelta", "m"},
    {"increase", "m"},
    {"irate", "m"},
    {"label_join", "vttt*"},
    {"label_replace", "vtttt"},
    {"last_over_time", "m"},
    {"ln", "v"},
    {"log10", "v"},
    {"log2", "v"},
    {"max_over_time", "m"},
    {"min_over_time", "m"},
    {"minute", "v?"},
    {"month", "v?"},
    {"pi", "", Type::kScalar},
    {"predict_linear", "ms"},
    {"present_over_time", "m"},
    {"quantile_over_time", "sm"},
    {"rad", "v"},
    {"rate", "m"},
    {"resets", "m"},
    {"round", "vs?"},
    {"scalar", "v", Type::kScalar},
    {"sgn", "v"},
    {"sin", "v"},
    {"sinh", "v"},
    {"sort", "v"},
    {"sort_desc", "v"},
    {"sqrt", "v"},
    {"stddev_over_time", "m"},
    {"stdvar_over_time", "m"},
    {"sum_over_time", "m"},
    {"tan", "v"},
    {"tanh", "v"},
    {"time", "", Type::kScalar},
    {"timestamp", "v"},
    {"vector", "s"},
    {"year", "v?"},
};

constexpr std::string_view kExperimental[] = {"double_exponential_smoothing",
                                              "end",
                                              "histogram_quantiles",
                                              "info",
                                              "integral",
                                              "limit_ratio",
                                              "limitk",
                                              "mad_over_time",
                                              "max_of",
                                              "min_of",
                                              "range",
                                              "sort_by_label",
                                              "sort_by_label_desc",
                                              "start",
                                              "start_timestamp",
                                              "step",
                                              "ts_of_first_over_time",
                                              "ts_of_last_over_time",
                                              "ts_of_max_over_time",
                                              "ts_of_min_over_time"};

using Checked = std::expected<void, SyntaxError>;

std::unexpected<SyntaxError> wrong(std::size_t position, std::string message) {
    return std::unexpected(SyntaxError{position, std::move(message)});
}

bool is_scalar_or_vector(const Expr& expr) {
    return expr.type == Type::kScalar || expr.type == Type::kVector;
}

Checked expect_type(const Expr& expr, Type wanted, const std::string& place) {
    if (expr.type == wanted) return {};
    return wrong(expr.outer_position, "expected type " + type_text(wanted) + " in " + place +
                                          ", got " + type_text(expr.type));
}

Type type_of_letter(char letter) {
    if (letter == 's') return Type::kScalar;
    if (letter == 'v') return Type::kVector;
    return letter == 'm' ? Type::kMatrix : Type::kString;
}

Checked check_call(const Expr& call) {
    const Signature* signature = find_signature(call.text);
    DLOG_ASSERT(signature != nullptr, call.text);
    std::string_view letters = signature->arguments;
    const bool repeats = letters.ends_with('*');
    const bool is_open = repeats || letters.ends_with('?');
    if (is_open) letters.remove_suffix(1);
    const std::size_t given = call.operands.size();
    const auto wrong_count = [&](const std::string& bound, std::size_t count) {
        return wrong(call.position, "expected " + bound + std::to_string(count) +
                                        " argument(s) in call to " + quote(call.text) + ", got " +
                                        std::to_string(given));
    };
    if (!is_open && given != letters.size()) return wrong_count("", letters.size());
    if (given + 1 < letters.size()) return wrong_count("at least ", letters.size() - 1);
    if (!repeats && given > letters.size()) return wrong_count("at most ", letters.size());
    for (std::size_t i = 0; i < given; ++i) {
        const Type wanted = type_of_letter(letters[std::min(i, letters.size() - 1)]);
        DLOG_TRY(expect_type(call.operands[i], wanted, "call to function " + quote(call.text)));
    }
    return {};
}

Checked check_aggregation(const Expr& expr) {
    DLOG_TRY(expect_type(expr.operands.back(), Type::kVector, "aggregation expression"));
    if (expr.operands.size() == 1) return {};
    const Type wanted = expr.text == "count_values" ? Type::kString : Type::kScalar;
    return expect_type(expr.operands[0], wanted, "aggregation parameter");
}

Checked check_binary(const Expr& expr) {
    const Expr& left = expr.operands[0];
    const Expr& right = expr.operands[1];
    const std::size_t at = expr.operator_position;
    if (expr.returns_bool && !is_comparison(expr.op))
        return wrong(at, "bool modifier can only be used on comparison operators");
    if (is_comparison(expr.op) && !expr.returns_bool && expr.type == Type::kScalar)
        return wrong(at, "comparisons between scalars must use BOOL modifier");
    if (is_trim(expr.op) && expr.type == Type::kScalar)
        return wrong(at, "operator " + quote(expr.text) + " not allowed between scalars");
    for (const std::string& label : expr.included) {
        if (expr.grouping.keeps && std::ranges::binary_search(expr.grouping.labels, label)) {
            return wrong(
                at, "label " + quote(label) + " must not occur in ON and GROUP clause at once");
        }
    }
    for (const Expr& operand : expr.operands) {
        if (is_scalar_or_vector(operand)) continue;
        return wrong(operand.outer_position,
                     "binary expression must contain only scalar and instant vector types");
    }
    const bool has_scalar = left.type == Type::kScalar || right.type == Type::kScalar;
    if (has_scalar && !expr.grouping.labels.empty())
        return wrong(expr.position, "vector matching only allowed between instant vectors");
    if (!is_set_operator(expr.op)) return {};
    if (has_scalar) {
        return wrong(expr.position, "set operator " + quote(expr.text) +
                                        " not allowed in binary scalar expression");
    }
    if (expr.many != ManySide::kNone)
        return wrong(expr.position, "no grouping allowed for " + quote(expr.text) + " operation");
    return {};
}

Checked check_node(const Expr& expr) {
    switch (expr.kind) {
        case Expr::Kind::kCall:
            return check_call(expr);
        case Expr::Kind::kAggregation:
            return check_aggregation(expr);
        case Expr::Kind::kBinary:
            return check_binary(expr);
        case Expr::Kind::kNegation:
        case Expr::Kind::kPlus:
            if (is_scalar_or_vector(expr)) return {};
            return wrong(expr.position,
                         "unary expression only allowed on expressions of type scalar or instant "
                         "vector, got " +
                             quote(type_text(expr.type)));
        case Expr::Kind::kSubquery: {
            const Type type = expr.operands[0].type;
            if (type == Type::kVector) return {};
            return wrong(expr.position, "subquery is only allowed on instant vector, got " +
                                            (type == Type::kMatrix ? "matrix" : type_text(type)) +
                                            " instead");
        }
        default:
            return {};
    }
}

}  // namespace

std::span<const Signature> signatures() {
    return kSignatures;
}

const Signature* find_signature(std::string_view name) {
    const Signature* found = std::ranges::find(kSignatures, name, &Signature::name);
    return found == std::end(kSignatures) ? nullptr : found;
}

bool is_experimental_function(std::string_view name) {
    return std::ranges::find(kExperimental, name) != std::end(kExperimental);
}

std::string type_text(Type type) {
    switch (type) {
        case Type::kScalar:
            return "scalar";
        case Type::kVector:
            return "instant vector";
        case Type::kMatrix:
            return "range vector";
        case Type::kString:
            return "string";
    }
    DLOG_UNREACHABLE();
}

std::expected<void, SyntaxError> check_types(const Expr& expr) {
    for (const Expr& operand : expr.operands) DLOG_TRY(check_types(operand));
    return check_node(expr);
}

}  // namespace dlog::promql
