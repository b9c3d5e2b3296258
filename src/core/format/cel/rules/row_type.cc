#include "cel/rules/row_type.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/ascii.h"
#include "base/decimal.h"
#include "base/parse_number.h"
#include "base/time_text.h"
#include "cel/json.h"
#include "cel/times.h"

namespace dlog::rules {

namespace {

using cel::Evaluation;
using cel::Value;
using schema::TypeKind;
using FieldKind = Field::Kind;

/// One invalid part makes SQL read the whole column as NULL, so all parts must be readable.
bool is_readable(const Field& field, bool is_nested) {
    const auto is_readable_part = [](const Field& part) { return is_readable(part, true); };
    switch (field.kind) {
        case FieldKind::kScalar:
            return true;
        case FieldKind::kJson:
            // Within other types, SQL reads some strings as documents.
            return !is_nested;
        case FieldKind::kMap:
            if (field.parts[1].scalar.kind != TypeKind::kText) return false;
            [[fallthrough]];
        case FieldKind::kList:
        case FieldKind::kStruct:
            return !field.length_max && std::ranges::all_of(field.parts, is_readable_part);
        default:
            return false;
    }
}

/// `may_have_exponent` allows `1e2` and `100.0`.
std::optional<Value> read_integer(std::string_view text, bool may_have_exponent,
                                  const schema::ColumnType& type) {
    std::optional<__int128> number = parse_as<std::int64_t>(text);
    if (!number && (may_have_exponent || std::ranges::all_of(text, is_digit))) {
        const auto parsed = parse_decimal(text, 0);
        if (parsed && !parsed->is_rounded) number = parsed->number.units;
    }
    if (!number || *number < type.least || *number > type.greatest) return std::nullopt;
    return *number <= INT64_MAX ? Value::integer(static_cast<std::int64_t>(*number))
                                : Value::unsigned_integer(static_cast<std::uint64_t>(*number));
}

std::optional<Value> read_float(std::string_view text, const schema::ColumnType& type) {
    const std::optional<double> number = type.name == "FLOAT"
                                             ? std::optional<double>(parse_as<float>(text))
                                             : parse_as<double>(text);
    // SQL orders NaN above all numbers, and CEL not at all.
    if (!number || std::isnan(*number)) return std::nullopt;
    return Value::real(*number + 0.0);  // SQL reads -0 as 0.
}

std::optional<Value> read_decimal(std::string_view text, const schema::ColumnType& type,
                                  Evaluation& evaluation) {
    const auto parsed = parse_decimal(text, type.scale);
    if (!parsed || parsed->is_rounded || !has_whole_digits(parsed->number, type.width - type.scale))
        return std::nullopt;
    return Value::decimal(evaluation.keep(parsed->number));
}

std::optional<Value> read_time(std::string_view text, const schema::ColumnType& type) {
    const auto time = cel::parse_timestamp(text);
    if (!time || (type.kind == TypeKind::kDate && time->has_time) ||
        (type.name == "TIMESTAMP" && time->offset_seconds.value_or(0) != 0))
        return std::nullopt;
    const std::int64_t us = rounded_microseconds(second_fraction(text));
    return Value::timestamp(time->seconds + us / 1'000'000,
                            static_cast<std::uint32_t>(us % 1'000'000 * 1000));
}

/// `text` is the content of a string, or a number or a boolean as it is written.
std::optional<Value> read_scalar(std::string_view text, bool may_have_exponent, const Field& field,
                                 Evaluation& evaluation) {
    const schema::ColumnType& type = field.scalar;
    if (type.kind != TypeKind::kText || field.is_padded) evaluation.charge(2 + text.size() / 2);
    switch (type.kind) {
        case TypeKind::kText:
            return Value::string(field.is_padded ? text.substr(0, text.find_last_not_of(' ') + 1)
                                                 : text);
        case TypeKind::kBoolean:
            if (!schema::fits_text(text, type)) return std::nullopt;
            return Value::boolean(std::string_view("ty1").contains(lower_ascii(text.front())));
        case TypeKind::kInteger:
            return read_integer(text, may_have_exponent, type);
        case TypeKind::kFloat:
            return read_float(text, type);
        case TypeKind::kDecimal:
            return read_decimal(text, type, evaluation);
        case TypeKind::kDate:
        case TypeKind::kTimestamp:
            return read_time(text, type);
        case TypeKind::kUuid:
            break;
    }
    constexpr std::string_view kShape = "00000000-0000-0000-0000-000000000000";
    const auto fits = [](char c, char shape) { return shape == '-' ? c == '-' : is_hex_digit(c); };
    if (!std::ranges::equal(text, kShape, fits)) return std::nullopt;
    return Value::string(evaluation.join({lower_ascii(text)}));
}

Value lenient_if_number(Value value) {
    const bool is_number = value.type() >= cel::Type::kInt && value.type() <= cel::Type::kDouble;
    return is_number ? value.in(Value::Form::kLenient) : value;
}

std::optional<Value> read_field(std::string_view json, const Field& field, bool is_nested,
                                Evaluation& evaluation);

/// Returns nothing if any part is invalid.
std::optional<Value> read_nested(std::string_view json, const Field& field,
                                 Evaluation& evaluation) {
    const bool is_list = field.kind == FieldKind::kList;
    const auto elements = cel::split_json(json, is_list ? '[' : '{', evaluation);
    if (!elements) return std::nullopt;
    const cel::JsonObject object(*elements);
    const bool is_struct = field.kind == FieldKind::kStruct;
    cel::Growing<Value> values;
    for (std::size_t i = 0; i < (is_struct ? field.parts.size() : elements->size()); ++i) {
        const std::string_view name = is_struct ? field.parts[i].member : (*elements)[i].name;
        const auto text = is_list ? (*elements)[i].text : object.text_of(name, evaluation);
        if (!text || !evaluation.charge(1)) return std::nullopt;
        const auto value = read_field(*text, field.parts[is_struct ? i : 0], true, evaluation);
        if (!value || value->is_error()) return std::nullopt;
        if (!is_list) values.push(Value::string(name), evaluation);
        values.push(*value, evaluation);
    }
    return is_list ? Value::list(values.all()) : Value::map(values.all());
}

/// `json` is empty for a missing member.
std::optional<Value> read_field(std::string_view json, const Field& field, bool is_nested,
                                Evaluation& evaluation) {
    if (json.empty() || json == "null") return Value();
    if (field.kind == FieldKind::kJson) return cel::read_json(json, evaluation);
    if (field.kind == FieldKind::kOpaque) return std::nullopt;
    if (field.kind != FieldKind::kScalar) return read_nested(json, field, evaluation);
    if (json.front() == '{' || json.front() == '[') return std::nullopt;
    const bool is_string = json.front() == '"';
    const Value text = is_string ? cel::read_json(json, evaluation) : Value::string(json);
    if (text.is_error()) return text;
    // SQL reads a nested `1e2` as a double, which may round it.
    const auto value = read_scalar(text.text(), !is_string && !is_nested, field, evaluation);
    return value ? std::optional(lenient_if_number(*value)) : std::nullopt;
}

Value unreadable(const Field& column, std::string_view text, Evaluation& evaluation) {
    if (column.kind == FieldKind::kOpaque)
        return cel::error_about("rules cannot read the type ", column.declared, evaluation);
    const Value start = cel::error_about("", column.name + " as " + column.declared, evaluation);
    return cel::error_about(evaluation.join({"cannot read ", start.text(), " from "}), text,
                            evaluation);
}

}  // namespace

class RowType::Row final : public cel::Object {
  public:
    Row(const RowType& type, std::optional<std::string_view> key, cel::JsonObject members)
        : type_(type), key_(key), members_(members) {}

    bool find(std::string_view name, Value& found, Evaluation& evaluation) const override {
        const Field* const column = find_column(name, evaluation);
        if (column == nullptr) return members_.find(name, found, evaluation);
        found = read(*column, evaluation);
        return true;
    }

    Value read(const Field& column, Evaluation& evaluation) const {
        return column.key_index ? read_key(column, evaluation) : read_member(column, evaluation);
    }

    Value has(std::string_view name, Evaluation& evaluation) const override {
        const Field* const column = find_column(name, evaluation);
        // In a JSON column, null is a value. Only an absent member is NULL.
        if (column == nullptr || (column->kind == FieldKind::kJson && !column->key_index))
            return members_.has(column == nullptr ? name : column->member, evaluation);
        const Value found = read(*column, evaluation);
        return found.is_error() ? found : Value::boolean(!found.is(cel::Type::kNull));
    }

    Value keys(Evaluation& evaluation) const override {
        cel::Growing<Value> keys;
        for (const Field& column : type_.columns_) {
            const Value is_set = has(column.member, evaluation);
            if (is_set.is_error()) return is_set;
            if (is_set.as_bool()) keys.push(Value::string(column.member), evaluation);
        }
        for (const Value key : members_.keys(evaluation).elements()) {
            if (evaluation.is_exhausted()) return cel::exhausted();
            if (find_column(key.text(), evaluation) == nullptr) keys.push(key, evaluation);
        }
        return Value::list(keys.all());
    }

  private:
    const Field* find_column(std::string_view name, Evaluation& evaluation) const {
        evaluation.charge_bytes(type_.columns_.size() * (4 + name.size() / 8));
        return type_.find_column(name);
    }

    Value read_member(const Field& column, Evaluation& evaluation) const {
        const auto text = members_.text_of(column.member, evaluation);
        if (!text) return text.error();
        const auto value = read_field(*text, column, false, evaluation);
        return value ? *value : unreadable(column, *text, evaluation);
    }

    Value read_key(const Field& column, Evaluation& evaluation) const {
        const std::string_view key = key_.value_or("");
        if (!evaluation.charge((type_.key_size_ > 1 ? 100 : 10) + key.size()))
            return cel::exhausted();
        std::optional<Value> value;
        if (key_ && column.kind == FieldKind::kScalar && !type_.key_rules_.find_key_error(key)) {
            if (type_.key_size_ == 1) {
                value = read_scalar(key, false, column, evaluation);
            } else if (const auto parts = cel::split_json(key, '[', evaluation)) {
                value = read_field((*parts)[*column.key_index].text, column, false, evaluation);
            }
        }
        return value ? lenient_if_number(*value) : unreadable(column, key, evaluation);
    }

    const RowType& type_;
    std::optional<std::string_view> key_;
    cel::JsonObject members_;
};

RowType::RowType(const std::vector<schema::Column>& columns)
    : columns_(schema::value_types_of(columns)), key_rules_({schema::key_columns_of(columns)}) {
    for (Field& column : columns_) {
        if (column.kind == FieldKind::kJsonb) column.kind = FieldKind::kJson;
        if (!is_readable(column, false)) column.kind = FieldKind::kOpaque;
        if (column.key_index) ++key_size_;
    }
}

Value RowType::read(std::optional<std::string_view> key, std::string_view value,
                    Evaluation& evaluation) const {
    const auto members = cel::split_json(value, '{', evaluation);
    if (!members) return members.error();
    return Value::object(evaluation.keep(Row(*this, key, cel::JsonObject(*members))));
}

const Field* RowType::find_column(std::string_view name) const {
    auto found = std::ranges::find(columns_, name, &Field::member);
    if (found == columns_.end()) found = std::ranges::find(columns_, name, &Field::name);
    return found == columns_.end() ? nullptr : &*found;
}

}  // namespace dlog::rules
