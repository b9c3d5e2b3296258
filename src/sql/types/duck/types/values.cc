#include "duck/types/values.h"

#include <algorithm>
#include <ranges>
#include <system_error>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression_binder.hpp>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/decimals.h"
#include "duck/types/enum_type.h"
#include "duck/types/json_values.h"
#include "duck/types/literals.h"
#include "duck/types/numeric.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/postgres_text.h"
#include "duck/types/type_names.h"
#include "duck/types/vector_type.h"
#include "pgcatalog/types.h"
#include "pgtypes/arrays.h"
#include "pgtypes/binary.h"
#include "pgtypes/types.h"

namespace dlog::duck {
namespace {

using contract::Type;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;

/// A `contract` type, and the DuckDB type that has its memory layout.
struct Shape {
    Type type = Type::kText;
    LogicalType stored = LogicalType::VARCHAR;
};

/// Returns null unless the type is a VARCHAR aliased to a PostgreSQL type name.
const pgtypes::PgType* named_type(const LogicalType& type) {
    if (type.id() != LogicalTypeId::VARCHAR || !type.HasAlias()) return nullptr;
    const pgtypes::PgType* const named = pgtypes::find_type(type.GetAlias());
    const bool is_text =
        named != nullptr && (named->stored == Type::kText || named->stored == Type::kJson);
    return is_text ? named : nullptr;
}

/// Returns the value for `Column::oid`.
std::int32_t oid_of(const LogicalType& type) {
    if (type.id() == LogicalTypeId::TIME_TZ) return pgtypes::find_type("timetz")->oid;
    if (type.id() == LogicalTypeId::BIGINT && type.GetAlias() == "oid") return pgcatalog::kOid;
    if (is_vector(type)) return pgtypes::find_type("vector")->oid;
    // psqlODBC parses `pg_index.indkey` according to its type, and crashes if that is `text`.
    if (type.GetAlias() == kVectorTypes[0]) return pgcatalog::kInt2Vector;
    if (type.GetAlias() == kVectorTypes[1]) return pgcatalog::kOidVector;
    if (const auto stored = enum_in(type)) return schema::oid_of(*stored);
    if (type.id() == LogicalTypeId::BIT) return pgtypes::find_type("varbit")->oid;
    const pgtypes::PgType* const named = type.IsJSONType() ? nullptr : named_type(type);
    return named == nullptr ? 0 : named->oid;
}

Shape shape_of(const LogicalType& type) {
    if (type.IsJSONType()) return {Type::kJson, type};
    if (is_output_as_text(type) || is_vector(type)) return {};
    if (const pgtypes::PgType* const named = named_type(type)) return {named->stored, type};
    switch (type.id()) {
        case LogicalTypeId::BOOLEAN:
            return {Type::kBool, type};
        case LogicalTypeId::TINYINT:
        case LogicalTypeId::UTINYINT:
        case LogicalTypeId::SMALLINT:
            return {Type::kInt16, LogicalType::SMALLINT};
        case LogicalTypeId::USMALLINT:
        case LogicalTypeId::INTEGER:
            return {Type::kInt32, LogicalType::INTEGER};
        case LogicalTypeId::UINTEGER:
        case LogicalTypeId::BIGINT:
            return {Type::kInt64, LogicalType::BIGINT};
        case LogicalTypeId::UBIGINT:
        case LogicalTypeId::HUGEINT:
        case LogicalTypeId::UHUGEINT:
        case LogicalTypeId::DECIMAL:
            return {Type::kNumeric, LogicalType::VARCHAR};
        case LogicalTypeId::FLOAT:
            return {Type::kFloat, type};
        case LogicalTypeId::DOUBLE:
            return {Type::kDouble, type};
        case LogicalTypeId::DATE:
            return {Type::kDate, type};
        case LogicalTypeId::TIME:
            return {Type::kTime, type};
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_SEC:
        case LogicalTypeId::TIMESTAMP_MS:
        case LogicalTypeId::TIMESTAMP_NS:
            return {Type::kTimestamp, LogicalType::TIMESTAMP};
        case LogicalTypeId::TIMESTAMP_TZ:
            return {Type::kTimestampTz, type};
        case LogicalTypeId::INTERVAL:
            return {Type::kInterval, type};
        case LogicalTypeId::UUID:
            return {Type::kUuid, LogicalType::VARCHAR};
        case LogicalTypeId::BLOB:
            return {Type::kBytes, type};
        case LogicalTypeId::STRUCT:
            // As JSON, all fields of a row would have the same empty name.
            if (duckdb::StructType::IsUnnamed(type)) return {Type::kText, type};
            [[fallthrough]];
        case LogicalTypeId::MAP:
        case LogicalTypeId::UNION:
        case LogicalTypeId::LIST:
        case LogicalTypeId::ARRAY:
        case LogicalTypeId::VARIANT:
            return {Type::kJson, LogicalType::JSON()};
        default:
            return {};
    }
}

/// Returns the element type if the type is output as an array, else null. Other lists become JSON.
const LogicalType* shown_element_type(const LogicalType& type, DeepLists deep_lists) {
    const LogicalType* element = &type;
    std::size_t depth = 0;
    for (; is_array_type(*element); ++depth) element = &duckdb::ListType::GetChildType(*element);
    if (depth == 0 || depth > pgtypes::kDimensionsMax) return nullptr;
    if (element->IsNested() && shape_of(*element).type == Type::kJson) return nullptr;
    const bool is_deep = depth > 1 || shape_of(*element).type == Type::kJson;
    return is_deep && deep_lists == DeepLists::kJson ? nullptr : element;
}

LogicalType with_records(const LogicalType& type, const std::vector<LogicalType>& rows) {
    if (is_array_type(type) || (type.id() == LogicalTypeId::ARRAY && !type.HasAlias()))
        return LogicalType::LIST(with_records(element_type_of(type), rows));
    if (!std::ranges::contains(rows, type)) return type;
    auto fields = duckdb::StructType::GetChildTypes(type);
    for (auto& field : fields) field.first.clear();
    return LogicalType::STRUCT(std::move(fields));
}

bool is_json_list(const LogicalType& type) {
    return type.id() == LogicalTypeId::LIST && duckdb::ListType::GetChildType(type).IsJSONType();
}

/// DuckDB's cast of a JSON list prints NULL in uppercase, which is not valid JSON.
std::string array_as_json(const duckdb::Value& list) {
    std::string text = "[";
    for (const duckdb::Value& element : duckdb::ListValue::GetChildren(list)) {
        if (text.size() > 1) text += ',';
        text += element.IsNull() ? "null" : duckdb::StringValue::Get(element);
    }
    return text + ']';
}

[[noreturn]] void raise_malformed(std::string_view what, const std::string& text) {
    raise(sqlstate::kInvalidTextRepresentation,
          "malformed " + std::string(what) + " literal: \"" + text.substr(0, 100) + '"');
}

/// Casts all values with a single bind of the cast. Returns false if any value is invalid.
bool cast_together(duckdb::ClientContext& context,
                   const std::vector<std::optional<std::string>>& texts, const LogicalType& type,
                   duckdb::vector<duckdb::Value>& values) {
    duckdb::Vector from(LogicalType::VARCHAR, texts.size());
    duckdb::Vector to(type, texts.size());
    for (std::size_t i = 0; i < texts.size(); ++i) {
        if (texts[i])
            duckdb::FlatVector::GetData<duckdb::string_t>(from)[i] =
                duckdb::StringVector::AddString(from, *texts[i]);
        else
            duckdb::FlatVector::SetNull(from, i, true);
    }
    std::string reason;
    if (!duckdb::VectorOperations::TryCast(context, from, to, texts.size(), &reason, true))
        return false;
    for (std::size_t i = 0; i < texts.size(); ++i) {
        values.push_back(to.GetValue(i));
        if (texts[i] && values.back().IsNull()) return false;
    }
    return true;
}

bool is_lost_float(const duckdb::Value& value, std::string_view text) {
    return value.type().IsFloating() && !value.IsNull() &&
           is_float_out_of_range(value.GetValue<double>(), text);
}

duckdb::Value parse_list(duckdb::ClientContext& context, const std::string& text,
                         const LogicalType& type) {
    const LogicalType* element = &duckdb::ListType::GetChildType(type);
    const auto array = pgtypes::parse_array(text, element->GetAlias() == "BOX" ? ';' : ',');
    if (!array) raise_malformed("array", text);
    const std::string_view bounds = std::string_view(text).substr(0, text.find('{'));
    for (std::size_t at = bounds.find(':'); at != bounds.npos; at = bounds.find(':', at + 1))
        if (!bounds.substr(0, at).ends_with("[1"))
            reject("the lower bound of an array must be 1", "Remove the bounds before the braces.");
    // The types of the elements in each dimension.
    std::vector<const LogicalType*> levels = {element};
    while (levels.size() < array->sizes.size()) {
        if (element->id() != LogicalTypeId::LIST)
            raise(sqlstate::kInvalidTextRepresentation,
                  "the array has more dimensions than the type " + type.ToString(),
                  "Write [] for each dimension, as in integer[][].");
        element = levels.emplace_back(&duckdb::ListType::GetChildType(*element));
    }
    duckdb::vector<duckdb::Value> values;
    const auto is_lost = [&](std::size_t at) {
        return array->elements[at] && is_lost_float(values[at], *array->elements[at]);
    };
    // The strict cast to BLOB expects the record format, and the one to JSON accepts NaN.
    if (element->id() == LogicalTypeId::BLOB || element->IsJSONType() || array->elements.empty() ||
        !cast_together(context, array->elements, *element, values) ||
        std::ranges::any_of(std::views::iota(0UZ, values.size()), is_lost)) {
        // Casting one value at a time identifies the invalid one.
        values.clear();
        for (const auto& each : array->elements)
            values.push_back(parameter_of(context, each, *element));
    }
    for (std::size_t depth = levels.size() - 1; depth > 0; --depth) {
        duckdb::vector<duckdb::Value> lists;
        for (auto first = values.begin(); first != values.end(); first += array->sizes[depth])
            lists.push_back(
                duckdb::Value::LIST(*levels[depth], {first, first + array->sizes[depth]}));
        values = std::move(lists);
    }
    return duckdb::Value::LIST(*levels[0], std::move(values));
}

/// Distinguishes an out-of-range number (70000 as SMALLINT) from invalid syntax (x).
bool is_number(const std::string& text, const LogicalType& type) {
    const LogicalType widest = type.IsIntegral() ? LogicalType::HUGEINT : LogicalType::DOUBLE;
    duckdb::Value number;
    std::string reason;
    return type.IsNumeric() && duckdb::Value(text).DefaultTryCastAs(widest, number, &reason, true);
}

/// Removes what only DuckDB's strict cast rejects: spaces, a plus sign and leading zeros.
std::string strict_number_text(std::string_view number) {
    constexpr std::string_view kNumberSpaces = " \t\n\v\f\r";
    number = number.substr(0, number.find_last_not_of(kNumberSpaces) + 1);
    number.remove_prefix(std::min(number.find_first_not_of(kNumberSpaces), number.size()));
    const bool is_negative = number.starts_with('-');
    if (is_negative || (number.starts_with('+') && !number.starts_with("+-")))
        number.remove_prefix(1);
    while (number.size() > 1 && number[0] == '0' && is_digit(number[1])) number.remove_prefix(1);
    return (is_negative ? "-" : "") + std::string(number);
}

/// Returns nullopt unless the string is an optional minus sign and digits, and is in range.
template <class T>
std::optional<duckdb::Value> integer_in(const std::string& text) {
    T number = 0;
    if (!parse_into(text, number)) return std::nullopt;
    return duckdb::Value::CreateValue(number);
}

/// Parses the most common parameters without a cast, which costs a tenth of a short statement.
std::optional<duckdb::Value> plain_integer(const std::string& text, const LogicalType& type) {
    if (type == LogicalType::BIGINT) return integer_in<std::int64_t>(text);
    if (type == LogicalType::INTEGER) return integer_in<std::int32_t>(text);
    if (type == LogicalType::SMALLINT) return integer_in<std::int16_t>(text);
    return std::nullopt;
}

/// Corrects DuckDB's text of a decimal or JSON value for clients. The result may point into `room`.
std::string_view corrected(std::string_view text, const LogicalType& type, std::string& room) {
    if (is_numeric(type)) text = trim_fraction_zeros(text);
    if (type.id() == LogicalTypeId::DECIMAL && lacks_leading_zero(text))
        return room = with_leading_zero(text);
    if (type.id() == LogicalTypeId::DECIMAL) return text;
    auto quoted = quote_infinite(text);
    if (!quoted) return text;
    return room = *std::move(quoted);
}

}  // namespace

contract::Column column_of(const std::string& name, const LogicalType& type, DeepLists deep_lists) {
    const LogicalType* const element = shown_element_type(type, deep_lists);
    const LogicalType& shown = element != nullptr ? *element : type;
    return {name, shape_of(shown).type, element != nullptr, oid_of(shown)};
}

duckdb::vector<LogicalType> types_for_postgres(duckdb::vector<LogicalType> types,
                                               duckdb::LogicalOperator* plan) {
    if (plan == nullptr || std::ranges::none_of(types, &LogicalType::IsNested)) return types;
    std::vector<LogicalType> rows;
    for_each_expression(*plan, [&](const BoundPtr& part) {
        if (part->GetExpressionClass() != duckdb::ExpressionClass::BOUND_FUNCTION) return;
        const std::string& name = part->Cast<duckdb::BoundFunctionExpression>().function.name;
        if (whole_row_columns(*part) != nullptr) {
            rows.push_back(part->return_type);
            // A result has integers in the place of untyped NULLs.
            rows.push_back(duckdb::ExpressionBinder::ExchangeNullType(part->return_type));
        }
        if (name.starts_with(builtin_name("json")) && name.contains("_each"))
            rows.push_back(element_type_of(part->return_type));
    });
    for (LogicalType& type : types) type = with_records(type, rows);
    return types;
}

duckdb::Value parameter_of(duckdb::ClientContext& context, const std::optional<std::string>& text,
                           const LogicalType& type) {
    if (!text) return duckdb::Value(type);
    if (auto number = plain_integer(*text, type)) return *std::move(number);
    // The statement casts a label, because the enum may have changed since it was prepared.
    if (duckdb::TypeVisitor::Contains(type, is_stored_enum))
        return parameter_of(context, text, with_plain_enums(type));
    if (type.id() == LogicalTypeId::BLOB) {
        const auto bytes = pgtypes::parse_bytes(*text);
        if (!bytes) raise_malformed("bytea", *text);
        return duckdb::Value::BLOB_RAW(*bytes);
    }
    if (type.id() == LogicalTypeId::DECIMAL)
        if (auto number = decimal_of(*text)) return *std::move(number);
    if (type.id() == LogicalTypeId::LIST && !is_vector(type) && is_array_text(*text))
        return parse_list(context, *text, type);
    duckdb::Value value;
    std::string reason;
    const std::string input =
        type.IsIntegral() || type.IsFloating() ? strict_number_text(*text) : *text;
    const bool fits = literal_of(context, duckdb::Value(input), type)
                          .TryCastAs(context, type, value, &reason, true) &&
                      !is_lost_float(value, input);
    if (fits && (!value.IsNull() || type.id() == LogicalTypeId::SQLNULL)) return value;
    const std::string shown = '"' + text->substr(0, 100) + '"';
    if (is_number(input, type))
        raise(sqlstate::kNumericValueOutOfRange,
              "value " + shown + " is out of range for type " + postgres_name(type));
    raise({.sqlstate = sqlstate::kInvalidTextRepresentation,
           .message = "invalid input syntax for type " + postgres_name(type) + ": " + shown,
           .detail = type.IsNumeric() ? "" : reason});
}

void check_value_count(std::size_t parameters, std::size_t values) {
    if (values != parameters)
        raise(sqlstate::kProtocolViolation, "the statement takes " + std::to_string(parameters) +
                                                " parameters, not " + std::to_string(values));
}

ChunkView::ChunkView(duckdb::vector<LogicalType> types, DeepLists deep_lists)
    : types_(std::move(types)) {
    for (const LogicalType& type : types_) {
        auto column = std::make_unique<Column>();
        column->is_list = shown_element_type(type, deep_lists) != nullptr;
        const Shape shape = shape_of(type);
        column->stored =
            column->is_list || is_json_list(type) ? with_plain_enums(type) : shape.stored;
        column->is_text = shape.type >= Type::kNumeric;
        columns_.push_back(std::move(column));
    }
    chunk_.columns.resize(types_.size());
}

const contract::Chunk& ChunkView::show(duckdb::ClientContext& context,
                                       duckdb::unique_ptr<duckdb::DataChunk> rows) {
    rows_ = std::move(rows);
    chunk_.row_count = rows_->size();
    for (std::size_t i = 0; i < columns_.size(); ++i)
        show(context, *columns_[i], rows_->data[i], chunk_.columns[i]);
    return chunk_;
}

void ChunkView::show(duckdb::ClientContext& context, Column& column, duckdb::Vector& vector,
                     contract::Values& to) {
    const std::size_t count = chunk_.row_count;
    duckdb::Vector* source = &vector;
    if (vector.GetType() != column.stored) {
        column.cast = std::make_unique<duckdb::Vector>(column.stored, count);
        duckdb::VectorOperations::Cast(context, vector, *column.cast, count);
        source = column.cast.get();
    }
    source->Flatten(count);
    const auto& validity = duckdb::FlatVector::Validity(*source);
    to.is_null = nullptr;
    if (!validity.CheckAllValid(count)) {
        for (std::size_t row = 0; row < count; ++row)
            column.is_null[row] = !validity.RowIsValid(row);
        to.is_null = column.is_null.data();
    }
    if (!column.is_text) {
        to.data = duckdb::FlatVector::GetData(*source);
        return;
    }
    column.texts.assign(count, {});
    const bool is_written =
        column.stored.IsNested() || column.stored.id() == LogicalTypeId::INTERVAL;
    const bool is_corrected =
        vector.GetType().id() == LogicalTypeId::DECIMAL || column.stored.IsJSONType();
    if (is_written || is_corrected) column.written.resize(count);
    for (std::size_t row = 0; row < count; ++row) {
        if (to.is_null_at(row)) continue;
        if (is_written) {
            const duckdb::Value value = source->GetValue(row);
            const bool is_json = !column.is_list && is_json_list(column.stored);
            column.written[row] = is_json ? array_as_json(value) : postgres_text(context, value);
            column.texts[row] = column.written[row];
        } else {
            const auto& text = duckdb::FlatVector::GetData<duckdb::string_t>(*source)[row];
            column.texts[row] = {text.GetData(), text.GetSize()};
            if (is_corrected)
                column.texts[row] =
                    corrected(column.texts[row], vector.GetType(), column.written[row]);
        }
    }
    to.data = column.texts.data();
}

}  // namespace dlog::duck
