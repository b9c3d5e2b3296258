#include "duck/json_column.h"

#include <array>
#include <charconv>

#include "base/json_text.h"
#include "duck/json_values.h"
#include "duck/jsonb_type.h"
#include "duck/numeric.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::UnifiedVectorFormat;

/// A JSON number of more digits would lose some in most readers.
constexpr std::size_t kExactDigits = 15;

template <class T>
void append_number(T number, std::string& to) {
    std::array<char, 24> digits{};
    const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
    to.append(digits.data(), end);
}

template <class T8, class T16, class T32, class T64>
void append_integer(const UnifiedVectorFormat& cells, idx_t cell, std::uint8_t width,
                    std::string& to) {
    switch (width) {
        case 1:
            return append_number(std::int32_t{UnifiedVectorFormat::GetData<T8>(cells)[cell]}, to);
        case 2:
            return append_number(UnifiedVectorFormat::GetData<T16>(cells)[cell], to);
        case 4:
            return append_number(UnifiedVectorFormat::GetData<T32>(cells)[cell], to);
        default:
            return append_number(UnifiedVectorFormat::GetData<T64>(cells)[cell], to);
    }
}

}  // namespace

JsonColumn::JsonColumn(std::string_view name) {
    append_json_string(prefix_, name);
    prefix_ += ':';
}

JsonColumn::Form JsonColumn::form_of(const LogicalType& type) {
    switch (type.id()) {
        case LogicalTypeId::BOOLEAN:
            return Form::kBool;
        case LogicalTypeId::TINYINT:
        case LogicalTypeId::SMALLINT:
        case LogicalTypeId::INTEGER:
        case LogicalTypeId::BIGINT:
            return Form::kInteger;
        case LogicalTypeId::UTINYINT:
        case LogicalTypeId::USMALLINT:
        case LogicalTypeId::UINTEGER:
        case LogicalTypeId::UBIGINT:
            return Form::kUnsigned;
        case LogicalTypeId::FLOAT:
        case LogicalTypeId::DOUBLE:
            return Form::kFloat;
        case LogicalTypeId::DECIMAL:
        case LogicalTypeId::HUGEINT:
        case LogicalTypeId::UHUGEINT:
            return Form::kDecimal;
        default:
            return holds_json(type) || type.IsNested() ? Form::kRaw : Form::kText;
    }
}

void JsonColumn::read(duckdb::ClientContext& context, duckdb::Vector& vector, idx_t count) {
    const LogicalType& type = vector.GetType();
    form_ = form_of(type);
    is_numeric_ = is_numeric(type);
    if (form_ <= Form::kUnsigned || type.id() == LogicalTypeId::VARCHAR) {
        width_ = static_cast<std::uint8_t>(duckdb::GetTypeIdSize(type.InternalType()));
        return vector.ToUnifiedFormat(count, cells_);
    }
    cast_ = std::make_unique<duckdb::Vector>(
        type.IsNested() ? LogicalType::JSON() : LogicalType(LogicalType::VARCHAR), count);
    if (type.IsNested())
        duckdb::VectorOperations::Cast(context, vector, *cast_, count);
    else
        duckdb::VectorOperations::DefaultCast(vector, *cast_, count);
    cast_->ToUnifiedFormat(count, cells_);
}

std::string_view JsonColumn::text(idx_t row) const {
    const auto& text =
        UnifiedVectorFormat::GetData<duckdb::string_t>(cells_)[cells_.sel->get_index(row)];
    return {text.GetData(), text.GetSize()};
}

void JsonColumn::write(idx_t row, std::string& to) const {
    to += prefix_;
    if (is_null(row)) {
        to += "null";
        return;
    }
    const idx_t cell = cells_.sel->get_index(row);
    switch (form_) {
        case Form::kBool:
            to += UnifiedVectorFormat::GetData<bool>(cells_)[cell] ? "true" : "false";
            return;
        case Form::kInteger:
            return append_integer<std::int8_t, std::int16_t, std::int32_t, std::int64_t>(
                cells_, cell, width_, to);
        case Form::kUnsigned:
            return append_integer<std::uint8_t, std::uint16_t, std::uint32_t, std::uint64_t>(
                cells_, cell, width_, to);
        case Form::kRaw: {
            const auto quoted = quote_infinite(text(row));
            to += quoted ? *quoted : text(row);
            return;
        }
        case Form::kText:
            return append_json_string(to, text(row));
        case Form::kFloat:
            return write_float(text(row), to);
        case Form::kDecimal:
            return write_decimal(text(row), to);
    }
}

void JsonColumn::write_float(std::string_view text, std::string& to) {
    // As in answers. DuckDB writes "nan", "-nan", "inf" and "-inf"; no number has an n.
    if (text.ends_with("nan"))
        to += "\"NaN\"";
    else if (text.contains('n'))
        to += text.starts_with('-') ? "\"-Infinity\"" : "\"Infinity\"";
    else
        to += text;
}

void JsonColumn::write_decimal(std::string_view text, std::string& to) const {
    if (is_numeric_) text = without_zeros(text);
    if (text.size() > kExactDigits) return append_json_string(to, text);
    if (lacks_zero(text))
        to += with_zero(text);
    else
        to += text;
}

void write_object(std::span<const JsonColumn> columns, duckdb::idx_t row, std::string& to) {
    for (const JsonColumn& column : columns) {
        to += &column == columns.data() ? '{' : ',';
        column.write(row, to);
    }
    to += '}';
}

}  // namespace dlog::duck
