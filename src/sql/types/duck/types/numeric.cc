#include "duck/types/numeric.h"

#include <algorithm>
#include <utility>

#include <duckdb/catalog/catalog_entry/type_catalog_entry.hpp>
#include <duckdb/common/type_visitor.hpp>
#include <duckdb/planner/expression/bound_comparison_expression.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/interposition.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;

constexpr std::uint8_t kWidth = 38;

LogicalType bind_type(duckdb::BindLogicalTypeInput& input) {
    if (input.modifiers.empty()) return numeric_type();
    duckdb::vector<std::pair<std::string, duckdb::Value>> digits;
    for (const auto& count : input.modifiers)
        digits.emplace_back(count.GetName(), count.GetValue());
    return duckdb::DefaultTypeGenerator::TryDefaultBind("decimal", digits);
}

}  // namespace

LogicalType numeric_type() {
    return LogicalType::DECIMAL(kWidth, kNumericScale);
}

bool is_numeric(const LogicalType& type) {
    return type.id() == duckdb::LogicalTypeId::DECIMAL &&
           duckdb::DecimalType::GetWidth(type) == kWidth &&
           duckdb::DecimalType::GetScale(type) == kNumericScale;
}

void define_numeric(duckdb::ClientContext& context, const std::string& catalog) {
    for (const char* const name : {"numeric", "decimal", "dec"})
        duckdb::Catalog::GetEntry<duckdb::TypeCatalogEntry>(context, catalog, DEFAULT_SCHEMA, name)
            .bind_function = bind_type;
}

bool has_too_many_decimals(std::string_view number, std::uint8_t scale) {
    const std::size_t point = number.find('.');
    const std::size_t last = number.find_last_not_of("0 \t\n\v\f\r");
    return point != std::string_view::npos && last != std::string_view::npos &&
           last > point + scale;
}

void reject_decimals(std::string_view number) {
    raise(sqlstate::kNumericValueOutOfRange,
          "NUMERIC allows 18 decimal places, but \"" + std::string(number.substr(0, 100)) +
              "\" has more",
          "Specify a scale, as in NUMERIC(38,30). Additional digits are then rounded.");
}

std::string_view trim_fraction_zeros(std::string_view number) {
    if (!number.contains('.')) return number;
    number = number.substr(0, number.find_last_not_of('0') + 1);
    if (number.ends_with('.')) number.remove_suffix(1);
    return number;
}

bool lacks_leading_zero(std::string_view number) {
    return number.starts_with('.') || number.starts_with("-.");
}

std::string with_leading_zero(std::string_view number) {
    std::string whole(number);
    return whole.insert(whole.find('.'), 1, '0');
}

}  // namespace dlog::duck

// Where two DECIMAL types meet (CASE, COALESCE, UNION, VALUES, arrays) and 38 digits cannot hold
// both, DuckDB reduces the scale: `sum(price) UNION avg(price)` would round the average to cents.
// Keeping the scale turns that silent loss into an overflow error for values that really are too
// large. DuckDB has no hook for this rule, so these definitions interpose its two entry points.
// numeric_test.cc fails if a new build of DuckDB binds them internally.

[[gnu::visibility("default")]] duckdb::LogicalType duckdb::LogicalType::ForceMaxLogicalType(
    const LogicalType& left, const LogicalType& right) {
    static auto* const original = dlog::duck::interposed<decltype(ForceMaxLogicalType)>(
        "_ZN6duckdb11LogicalType19ForceMaxLogicalTypeERKS0_S2_");
    LogicalType common = original(left, right);
    if (left.id() != LogicalTypeId::DECIMAL || right.id() != LogicalTypeId::DECIMAL) return common;
    const std::uint8_t scale = std::max(DecimalType::GetScale(left), DecimalType::GetScale(right));
    return DecimalType::GetScale(common) == scale ? common : DECIMAL(dlog::duck::kWidth, scale);
}

[[gnu::visibility("default")]] bool duckdb::LogicalType::TryGetMaxLogicalTypeUnchecked(
    const LogicalType& left, const LogicalType& right, LogicalType& result) {
    static auto* const original = dlog::duck::interposed<decltype(TryGetMaxLogicalTypeUnchecked)>(
        "_ZN6duckdb11LogicalType29TryGetMaxLogicalTypeUncheckedERKS0_S2_RS0_");
    LogicalType common;  // `result` may alias an operand
    if (!original(left, right, common)) return false;
    // Use `ForceMaxLogicalType` for decimals, because only it applies our override inside nested
    // types too.
    const bool has_decimal = TypeVisitor::Contains(common, LogicalTypeId::DECIMAL);
    result = has_decimal ? ForceMaxLogicalType(left, right) : std::move(common);
    return true;
}

/// PostgreSQL compares a REAL with another numeric type as DOUBLE, except in an IN list.
[[gnu::visibility("default")]] bool duckdb::BoundComparisonExpression::TryBindComparison(
    ClientContext& context, const LogicalType& left, const LogicalType& right, LogicalType& result,
    ExpressionType comparison) {
    static auto* const original = dlog::duck::interposed<decltype(TryBindComparison)>(
        "_ZN6duckdb25BoundComparisonExpression17TryBindComparisonERNS_13ClientContextERKNS_"
        "11LogicalTypeES5_RS3_NS_14ExpressionTypeE");
    // A small integer literal is exact as a REAL, and an index can serve that comparison.
    const auto loses_digits = [](const LogicalType& type) {
        return type.id() == LogicalTypeId::INTEGER_LITERAL
                   ? !IntegerLiteral::FitsInType(type, LogicalType::SMALLINT)
                   : type.IsNumeric() && !type.IsFloating();
    };
    const bool needs_double = (loses_digits(left) || loses_digits(right)) &&
                              comparison != ExpressionType::COMPARE_IN &&
                              comparison != ExpressionType::COMPARE_NOT_IN;
    if (!original(context, left, right, result, comparison)) return false;
    if (needs_double && result.id() == LogicalTypeId::FLOAT) result = LogicalType::DOUBLE;
    return true;
}
