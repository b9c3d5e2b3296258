#include "duck/types/decimals.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <duckdb/common/operator/cast_operators.hpp>
#include <limits>

#include <duckdb/common/types/decimal.hpp>
#include <duckdb/common/vector_operations/unary_executor.hpp>
#include <duckdb/function/cast/cast_function_set.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/scaled_integers.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/literals.h"
#include "duck/types/numeric.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;

constexpr std::string_view kSpaces = " \t\n\v\f\r";

bool are_digits(std::string_view text) {
    return std::ranges::all_of(text, is_digit);
}

/// Like PostgreSQL's float8_numeric and float4_numeric, prints only the type's guaranteed digits.
template <class T>
void write_floats(Vector& numbers, Vector& texts, idx_t count) {
    duckdb::UnifiedVectorFormat cells;
    numbers.ToUnifiedFormat(count, cells);
    const T* const values = duckdb::UnifiedVectorFormat::GetData<T>(cells);
    for (idx_t row = 0; row < count; ++row) {
        const idx_t cell = cells.sel->get_index(row);
        if (!cells.validity.RowIsValid(cell)) {
            duckdb::FlatVector::SetNull(texts, row, true);
            continue;
        }
        std::array<char, 32> text{};
        const auto end = std::to_chars(text.data(), text.data() + text.size(), values[cell],
                                       std::chars_format::general, std::numeric_limits<T>::digits10)
                             .ptr;
        set_text(texts, row, {text.data(), end});
    }
}

/// Prints the values as strings, from which DuckDB's DECIMAL cast is as precise as PostgreSQL's.
void write_numbers(Vector& source, Vector& texts, idx_t count) {
    if (source.GetType().id() == LogicalTypeId::DOUBLE)
        return write_floats<double>(source, texts, count);
    if (source.GetType().id() == LogicalTypeId::FLOAT)
        return write_floats<float>(source, texts, count);
    duckdb::VectorOperations::DefaultCast(source, texts, count);
}

/// DuckDB reports a number that is too large as invalid syntax. `result` is NULL for each failure.
void reject_decimal_overflow(Vector& numbers, const Vector& result, idx_t count) {
    const Texts cells(numbers, count);
    for (idx_t row = 0; row < count; ++row) {
        const auto text = cells.at(row);
        if (!text || !result.GetValue(row).IsNull()) continue;
        if (text->find_first_not_of("0123456789+-. ") != text->npos ||
            !duckdb::Value(std::string(*text)).DefaultTryCastAs(LogicalType::DOUBLE))
            return;
        raise({.sqlstate = sqlstate::kNumericValueOutOfRange,
               .message = "numeric field overflow",
               .detail = std::string(text->substr(0, 100)) + " does not fit into " +
                         result.GetType().ToString() + "."});
    }
}

bool cast_to_decimal(Vector& source, Vector& result, idx_t count,
                     duckdb::CastParameters& parameters) {
    Vector texts(LogicalType::VARCHAR, count);
    write_numbers(source, texts, count);
    const Texts cells(texts, count);
    Vector numbers(LogicalType::VARCHAR, count);
    const bool is_exact = is_numeric(result.GetType());
    bool is_good = true;
    for (idx_t row = 0; row < count; ++row) {
        const auto text = cells.at(row);
        if (text && parameters.error_message == nullptr) check_number_text(*text, result.GetType());
        const std::string number = text ? without_exponent(*text) : "";
        // A floating-point source is already inexact, so it may be rounded.
        const bool is_lost =
            is_exact && !source.GetType().IsFloating() && text && has_too_many_decimals(number);
        // A cast throws, and TRY_CAST returns NULL.
        if (is_lost && parameters.error_message == nullptr) reject_decimals(number);
        if (is_lost) *parameters.error_message = "too many decimal places for NUMERIC";
        is_good = is_good && !is_lost;
        if (text && !is_lost)
            set_text(numbers, row, number);
        else
            duckdb::FlatVector::SetNull(numbers, row, true);
    }
    if (source.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR)
        numbers.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    if (std::string reason; parameters.error_message == nullptr) {
        if (duckdb::VectorOperations::DefaultTryCast(numbers, result, count, &reason,
                                                     parameters.strict))
            return true;
        reject_decimal_overflow(numbers, result, count);
    }
    return duckdb::VectorOperations::DefaultTryCast(numbers, result, count,
                                                    parameters.error_message, parameters.strict) &&
           is_good;
}

template <class Stored, class Float>
bool cast_decimal_to_float(Vector& source, Vector& result, idx_t count,
                           duckdb::CastParameters& /*parameters*/) {
    const Units one =
        units_of(duckdb::Hugeint::POWERS_OF_TEN[duckdb::DecimalType::GetScale(source.GetType())]);
    // IEEE 754 rounds the quotient of two exactly represented operands correctly.
    constexpr Units kExactMax = Units{1} << std::numeric_limits<double>::digits;
    const auto divisor = static_cast<double>(one);
    const bool is_exact_divisor = static_cast<Units>(divisor) == one;
    duckdb::UnaryExecutor::Execute<Stored, Float>(source, result, count, [&](Stored stored) {
        Units units = 0;
        if constexpr (std::is_integral_v<Stored>)
            units = stored;
        else
            units = units_of(stored);
        if (is_exact_divisor && units <= kExactMax && units >= -kExactMax)
            return static_cast<Float>(static_cast<double>(static_cast<std::int64_t>(units)) /
                                      divisor);
        return static_cast<Float>(static_cast<__float128>(units) / static_cast<__float128>(one));
    });
    return true;
}

template <class Float>
duckdb::cast_function_t decimal_to_float(const LogicalType& from) {
    const std::size_t bytes = duckdb::GetTypeIdSize(from.InternalType());
    if (bytes == 2) return cast_decimal_to_float<std::int16_t, Float>;
    if (bytes == 4) return cast_decimal_to_float<std::int32_t, Float>;
    if (bytes == 8) return cast_decimal_to_float<std::int64_t, Float>;
    return cast_decimal_to_float<duckdb::hugeint_t, Float>;
}

/// TRY_CAST, which PostgreSQL lacks, accepts all that DuckDB does.
void check_number_texts(Vector& source, const LogicalType& type, idx_t count,
                        const duckdb::CastParameters& parameters) {
    const Texts cells(source, count);
    for (idx_t row = 0; row < count && parameters.error_message == nullptr; ++row)
        if (const auto text = cells.at(row)) check_number_text(*text, type);
}

bool cast_text_to_integer(Vector& source, Vector& result, idx_t count,
                          duckdb::CastParameters& parameters) {
    check_number_texts(source, result.GetType(), count, parameters);
    return duckdb::VectorOperations::DefaultTryCast(source, result, count, parameters.error_message,
                                                    parameters.strict);
}

/// DuckDB reads a number that is too large as Infinity, and one that is too small as 0. TRY_CAST
/// still does.
template <class Float>
bool cast_text_to_float(Vector& source, Vector& result, idx_t count,
                        duckdb::CastParameters& parameters) {
    check_number_texts(source, result.GetType(), count, parameters);
    const bool fits = duckdb::VectorOperations::DefaultTryCast(
        source, result, count, parameters.error_message, parameters.strict);
    if (parameters.error_message != nullptr) return fits;
    const Texts texts(source, count);
    duckdb::UnifiedVectorFormat cells;
    result.ToUnifiedFormat(count, cells);
    for (idx_t row = 0; row < count; ++row) {
        const Float number =
            duckdb::UnifiedVectorFormat::GetData<Float>(cells)[cells.sel->get_index(row)];
        if (const auto text = texts.at(row);
            text && is_float_out_of_range(static_cast<double>(number), *text))
            raise(sqlstate::kNumericValueOutOfRange, '"' + std::string(*text) +
                                                         "\" is out of range for type " +
                                                         postgres_name(result.GetType()));
    }
    return fits;
}

/// DuckDB checks the range before it rounds, so 32767.6 would wrap around.
template <class Float, class Integer>
bool cast_float_to_integer(Vector& source, Vector& result, idx_t count,
                           duckdb::CastParameters& parameters) {
    constexpr auto kLeast = static_cast<Float>(std::numeric_limits<Integer>::min());
    bool fits = true;
    duckdb::UnaryExecutor::ExecuteWithNulls<Float, Integer>(
        source, result, count, [&](Float number, duckdb::ValidityMask& mask, idx_t row) {
            const Float whole = std::nearbyint(number);
            if (whole >= kLeast && whole < -kLeast) return static_cast<Integer>(whole);
            const std::string reason = postgres_name(result.GetType()) + " out of range";
            if (parameters.error_message == nullptr)
                raise(sqlstate::kNumericValueOutOfRange, reason);
            duckdb::HandleCastError::AssignError(reason, parameters);  // TRY_CAST
            fits = false;
            mask.SetInvalid(row);
            return Integer();
        });
    return fits;
}

template <class Float>
duckdb::cast_function_t float_to_integer(const LogicalType& to) {
    if (to.id() == LogicalTypeId::SMALLINT) return cast_float_to_integer<Float, std::int16_t>;
    if (to.id() == LogicalTypeId::INTEGER) return cast_float_to_integer<Float, std::int32_t>;
    return cast_float_to_integer<Float, std::int64_t>;
}

/// Returns null where DuckDB's own cast is correct.
duckdb::BoundCastInfo bind_number_cast(duckdb::BindCastInput& /*input*/, const LogicalType& from,
                                       const LogicalType& to) {
    if (to.IsFloating() && from.id() == LogicalTypeId::VARCHAR)
        return to.id() == LogicalTypeId::FLOAT ? cast_text_to_float<float>
                                               : cast_text_to_float<double>;
    if (to.id() == LogicalTypeId::FLOAT) return decimal_to_float<float>(from);
    if (to.id() == LogicalTypeId::DOUBLE) return decimal_to_float<double>(from);
    if (to.IsIntegral() && from.id() == LogicalTypeId::FLOAT) return float_to_integer<float>(to);
    if (to.IsIntegral() && from.id() == LogicalTypeId::DOUBLE) return float_to_integer<double>(to);
    if (to.IsIntegral()) return cast_text_to_integer;
    return from.id() == LogicalTypeId::VARCHAR || is_inexact_cast(from, to) ? cast_to_decimal
                                                                            : nullptr;
}

}  // namespace

std::string without_exponent(std::string_view text) {
    // The largest DOUBLE has 309 digits.
    constexpr int kExponentMax = 1000;
    const std::size_t mark = text.find_first_of("eE");
    if (mark == std::string_view::npos) return std::string(text);
    const std::size_t start = std::min(text.find_first_not_of(kSpaces), mark);
    std::string_view mantissa = text.substr(start, mark - start);
    std::string_view power = text.substr(mark + 1);
    power = power.substr(0, power.find_last_not_of(kSpaces) + 1);
    if (power.starts_with('+')) power.remove_prefix(1);
    int exponent = 0;
    const auto [end, failed] = std::from_chars(power.data(), power.data() + power.size(), exponent);
    const bool is_negative = mantissa.starts_with('-');
    if (is_negative || mantissa.starts_with('+')) mantissa.remove_prefix(1);
    const std::size_t point = std::min(mantissa.find('.'), mantissa.size());
    std::string digits(mantissa.substr(0, point));
    digits += mantissa.substr(std::min(point + 1, mantissa.size()));
    const bool is_number = failed == std::errc() && end == power.data() + power.size() &&
                           exponent >= -kExponentMax && exponent <= kExponentMax &&
                           !digits.empty() && are_digits(digits);
    if (!is_number) return std::string(text);
    // Keep at least one digit before the decimal point.
    int whole = static_cast<int>(point) + exponent;
    if (whole < 1) digits.insert(0, static_cast<std::size_t>(1 - whole), '0');
    whole = std::max(whole, 1);
    const auto place = static_cast<std::size_t>(whole);
    if (place > digits.size()) digits.append(place - digits.size(), '0');
    if (place < digits.size()) digits.insert(place, 1, '.');
    return (is_negative ? "-" : "") + digits;
}

std::optional<duckdb::Value> decimal_of(std::string_view text) {
    const std::string number = without_exponent(text);
    std::string_view digits = number;
    if (digits.starts_with('-')) digits.remove_prefix(1);
    const std::size_t point = std::min(digits.find('.'), digits.size());
    const std::string_view fraction = digits.substr(std::min(point + 1, digits.size()));
    std::string_view whole = digits.substr(0, point);
    if (whole.size() + fraction.size() == 0 || !are_digits(whole) || !are_digits(fraction))
        return std::nullopt;
    whole.remove_prefix(std::min(whole.find_first_not_of('0'), whole.size()));
    constexpr std::size_t kDigitsMax = duckdb::Decimal::MAX_WIDTH_DECIMAL;
    if (whole.size() + fraction.size() > kDigitsMax) return std::nullopt;
    const std::size_t width =
        std::min(std::max<std::size_t>(whole.size(), 1) + fraction.size(), kDigitsMax);
    const auto type = LogicalType::DECIMAL(static_cast<std::uint8_t>(width),
                                           static_cast<std::uint8_t>(fraction.size()));
    duckdb::Value value;
    std::string reason;
    if (!duckdb::Value(number).DefaultTryCastAs(type, value, &reason, false)) return std::nullopt;
    return value;
}

void make_literal_exact(duckdb::Value& literal) {
    if (literal.type().id() != LogicalTypeId::DOUBLE || literal.IsNull()) return;
    if (std::isinf(literal.GetValue<double>())) raise_float_overflow();
    const std::string digits = without_exponent(literal.ToString());
    duckdb::Value exact(digits);
    if (!has_too_many_decimals(digits) && exact.DefaultTryCastAs(numeric_type())) literal = exact;
}

bool is_inexact_cast(const LogicalType& from, const LogicalType& to) {
    if (to.id() != LogicalTypeId::DECIMAL) return false;
    if (from.id() == LogicalTypeId::DECIMAL)
        return is_numeric(to) &&
               duckdb::DecimalType::GetScale(from) > duckdb::DecimalType::GetScale(to);
    return from.IsFloating();
}

void add_number_casts(duckdb::DatabaseInstance& database) {
    using enum LogicalTypeId;
    const auto add = [&](const LogicalType& from, const LogicalType& to) {
        duckdb::CastFunctionSet::Get(database).RegisterCastFunction(
            from, to, bind_number_cast,
            duckdb::CastFunctionSet::ImplicitCastCost(database, from, to));
    };
    for (const LogicalTypeId to : {FLOAT, DOUBLE}) add(DECIMAL, to);
    for (const LogicalTypeId to : {SMALLINT, INTEGER, BIGINT, FLOAT, DOUBLE}) add(VARCHAR, to);
    for (const LogicalTypeId from : {FLOAT, DOUBLE})
        for (const LogicalTypeId to : {SMALLINT, INTEGER, BIGINT}) add(from, to);
    for (const LogicalTypeId from : {VARCHAR, FLOAT, DOUBLE, DECIMAL}) add(from, DECIMAL);
    for (const LogicalType& from : {LogicalType::JSON(), jsonb_type()}) add(from, DECIMAL);
}

}  // namespace dlog::duck
