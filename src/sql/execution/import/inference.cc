#include "import/inference.h"

#include <algorithm>

#include <duckdb/common/type_visitor.hpp>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "duck/errors.h"
#include "duck/types/json_values.h"
#include "duck/types/vector_type.h"
#include "import/value_text.h"
#include "schema/text_cast.h"

namespace dlog::duck {
namespace {

using contract::DateOrder;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;

// A value beyond these limits is JSON. DuckDB also takes 200 members as a sign of a map.
constexpr int kInferredDepthMax = 8;
constexpr std::size_t kInferredMembersMax = 200;
constexpr std::size_t kInferredMembersTotalMax = 10'000;
constexpr std::size_t kInferredNameBytesMax = 1024;

void observe_number(std::string_view text, const NumberText& number, ValueShape& shape) {
    shape.kinds |= ValueShape::kNumber;
    shape.integer_digits = std::max(shape.integer_digits, number.integer_digits);
    shape.fraction_digits = std::max(shape.fraction_digits, number.fraction_digits);
    shape.are_integers = shape.are_integers && number.is_integer;
    shape.fit_bigint =
        shape.fit_bigint && (number.integer_digits < 19 || parse_as<std::int64_t>(text));
    shape.fit_double = shape.fit_double && fits_double(text, number);
}

void observe_string(std::string_view text, ValueShape& shape) {
    if (const auto moment = scan_moment(text)) {
        shape.kinds |= ValueShape::kMoment;
        shape.has_times = shape.has_times || moment->time_ns;
        shape.has_zones = shape.has_zones || moment->offset_s;
        shape.has_nanoseconds = shape.has_nanoseconds || moment->time_ns.value_or(0) % 1000 != 0;
        shape.fit_nanoseconds = shape.fit_nanoseconds && moment->fits_nanoseconds();
        shape.fit_records = shape.fit_records && schema::is_timestamp(text, true);
        shape.has_year_last = shape.has_year_last || !moment->is_year_first;
        shape.fit_day_first = shape.fit_day_first && moment->days(DateOrder::kDayFirst);
        shape.fit_month_first = shape.fit_month_first && moment->days(DateOrder::kMonthFirst);
        return;
    }
    // 12:30 may be minutes and seconds, or a score.
    const auto time_ns = text.size() >= 8 ? scan_time(text) : std::nullopt;
    shape.kinds |= time_ns && *time_ns % 1000 == 0 ? ValueShape::kTime : ValueShape::kText;
    if (time_ns) shape.fit_records = shape.fit_records && schema::is_time(text, false);
}

LogicalType inferred_number_type(const ValueShape& shape) {
    constexpr std::int64_t kDigitsMax = 38;
    constexpr std::int64_t kNumericScale = 18;
    if ((shape.kinds & ValueShape::kNonfinite) != 0)
        return shape.fit_double ? LogicalType::DOUBLE : LogicalType::VARCHAR;
    if (shape.are_integers && shape.fit_bigint) return LogicalType::BIGINT;
    if (!shape.are_integers && shape.fit_double) return LogicalType::DOUBLE;
    if (shape.integer_digits + shape.fraction_digits > kDigitsMax) return LogicalType::VARCHAR;
    if (shape.are_integers) return LogicalType::HUGEINT;
    const std::int64_t scale =
        std::clamp(kNumericScale, shape.fraction_digits, kDigitsMax - shape.integer_digits);
    return LogicalType::DECIMAL(kDigitsMax, static_cast<std::uint8_t>(scale));
}

LogicalType inferred_moment_type(const ValueShape& shape, DateOrder order) {
    const bool are_dates = order == DateOrder::kDayFirst ? shape.fit_day_first
                           : order == DateOrder::kMonthFirst
                               ? shape.fit_month_first
                               : !shape.has_year_last && shape.fit_day_first;
    if (!are_dates || (order == DateOrder::kIso && !shape.fit_records)) return LogicalType::VARCHAR;
    if (shape.has_nanoseconds)
        return shape.fit_nanoseconds && !shape.has_zones ? LogicalType::TIMESTAMP_NS
                                                         : LogicalType::VARCHAR;
    if (shape.has_zones) return LogicalType::TIMESTAMP_TZ;
    return shape.has_times ? LogicalType::TIMESTAMP : LogicalType::DATE;
}

LogicalType inferred_type(const ValueShape& shape, DateOrder order) {
    constexpr int kStrings = ValueShape::kMoment | ValueShape::kTime | ValueShape::kText;
    switch (shape.kinds) {
        case 0:
            return LogicalType::SQLNULL;
        case ValueShape::kBoolean:
            return LogicalType::BOOLEAN;
        case ValueShape::kNumber:
        case ValueShape::kNumber | ValueShape::kNonfinite:
            return inferred_number_type(shape);
        case ValueShape::kMoment:
            return inferred_moment_type(shape, order);
        case ValueShape::kTime:
            return order != DateOrder::kIso || shape.fit_records ? LogicalType::TIME
                                                                 : LogicalType::VARCHAR;
        case ValueShape::kArray:
            return LogicalType::LIST(inferred_type(*shape.element, order));
        case ValueShape::kObject: {
            if (shape.members.empty()) return LogicalType::JSON();
            duckdb::child_list_t<LogicalType> members;
            for (const auto& [name, member] : shape.members)
                members.emplace_back(name, inferred_type(*member, order));
            return LogicalType::STRUCT(std::move(members));
        }
        default:
            return shape.is_from_json && (shape.kinds & ~kStrings) != 0 ? LogicalType::JSON()
                                                                        : LogicalType::VARCHAR;
    }
}

/// Clears the flag of each order that some column of dates does not fit.
void narrow_date_orders(const ValueShape& shape, bool& day_first, bool& month_first) {
    if (shape.kinds == ValueShape::kMoment && (shape.fit_day_first || shape.fit_month_first)) {
        day_first = day_first && shape.fit_day_first;
        month_first = month_first && shape.fit_month_first;
    }
    if (shape.element) narrow_date_orders(*shape.element, day_first, month_first);
    for (const auto& member : shape.members)
        narrow_date_orders(*member.second, day_first, month_first);
}

}  // namespace

ValueShape& TypeInference::column(std::string_view name) {
    if (const auto found = columns_.find(name); found != columns_.end()) return found->second;
    if (columns_.size() == kColumnsMax || name.size() > kInferredNameBytesMax)
        raise(sqlstate::kBadCopyFileFormat,
              "an import can have at most 1600 columns, with names of at most 1024 bytes",
              "If the rows are inside a JSON document, name their array with --path (in COPY: "
              "PATH).");
    return columns_[std::string(name)];
}

void TypeInference::observe_field(std::string_view text, ValueShape& shape) {
    if ((shape.kinds & ValueShape::kText) != 0) return;
    text = trim(text, " ");
    if (const auto number = scan_number(text); number && !number->has_prefix)
        observe_number(text, *number, shape);
    else if (equal_ignoring_case(text, "true") || equal_ignoring_case(text, "false"))
        shape.kinds |= ValueShape::kBoolean;
    else if (is_nonfinite(text))
        shape.kinds |= ValueShape::kNonfinite;
    else
        observe_string(text, shape);
}

ValueShape* TypeInference::member(ValueShape& object, std::string_view name, std::size_t position) {
    auto& members = object.members;
    if (position < members.size() && members[position].first == name)
        return members[position].second.get();
    const auto found = std::ranges::find_if(
        members, [&](const auto& each) { return equal_ignoring_case(each.first, name); });
    if (found != members.end() && found->first == name) return found->second.get();
    // The names of a STRUCT's members are case-insensitive.
    if (found != members.end() || name.empty() || name.size() > kInferredNameBytesMax ||
        name.contains('\0') || members.size() == kInferredMembersMax ||
        member_count_ == kInferredMembersTotalMax) {
        object.kinds |= ValueShape::kJson;
        return nullptr;
    }
    ++member_count_;
    return members.emplace_back(name, std::make_unique<ValueShape>()).second.get();
}

void TypeInference::observe_json(duckdb_yyjson::yyjson_val* value, ValueShape& shape,
                                 bool is_in_sample, int depth) {
    using namespace duckdb_yyjson;
    if (yyjson_is_null(value) || (shape.kinds & ValueShape::kJson) != 0) return;
    const bool is_array = yyjson_is_arr(value);
    const int nested = is_array               ? ValueShape::kArray
                       : yyjson_is_obj(value) ? ValueShape::kObject
                                              : 0;
    if (!is_in_sample && shape.is_sampled && shape.kinds != nested) return;
    shape.is_sampled = shape.is_sampled || is_in_sample;
    shape.is_from_json = true;
    if (nested != 0) {
        shape.kinds |= depth < kInferredDepthMax ? nested : ValueShape::kJson;
        if (shape.kinds != nested) return;
        if (is_array && !shape.element) shape.element = std::make_unique<ValueShape>();
        std::size_t position = 0;
        for_each_child(value, [&](yyjson_val* child) {
            ValueShape* const inner =
                is_array ? shape.element.get() : member(shape, text_of(child - 1), position++);
            if (inner != nullptr) observe_json(child, *inner, is_in_sample, depth + 1);
            return inner != nullptr;
        });
    } else if (yyjson_is_bool(value)) {
        shape.kinds |= ValueShape::kBoolean;
    } else if (yyjson_is_str(value)) {
        if ((shape.kinds & ValueShape::kText) == 0) observe_string(text_of(value), shape);
    } else if (const auto number = scan_number(text_of(value))) {
        observe_number(text_of(value), *number, shape);
    } else {
        shape.kinds |= ValueShape::kJson;
    }
}

DateOrder TypeInference::date_order(DateOrder requested) const {
    if (requested != DateOrder::kAuto) return requested;
    bool day_first = true;
    bool month_first = true;
    for (const auto& column : columns_) narrow_date_orders(column.second, day_first, month_first);
    if (day_first == month_first) return DateOrder::kAuto;
    return day_first ? DateOrder::kDayFirst : DateOrder::kMonthFirst;
}

LogicalType TypeInference::type_of(duckdb::ClientContext& context,
                                   const std::vector<std::string>& names, DateOrder order) const {
    LogicalType all = LogicalType::SQLNULL;
    const auto widen = [&](const LogicalType& type) {
        if (type.id() == LogicalTypeId::SQLNULL || type == all) return;
        LogicalType wider = type;
        if (all.id() != LogicalTypeId::SQLNULL &&
            !LogicalType::TryGetMaxLogicalType(context, all, type, wider))
            wider = all.IsNested() || type.IsNested() ? LogicalType::JSON() : LogicalType::VARCHAR;
        // DuckDB widens BIGINT and REAL to REAL, which would round the integers.
        all = all.id() == LogicalTypeId::SQLNULL
                  ? wider
                  : duckdb::TypeVisitor::VisitReplace(wider, [](const LogicalType& part) {
                        return part.id() == LogicalTypeId::FLOAT ? LogicalType::DOUBLE : part;
                    });
    };
    for (const std::string& name : names) {
        const ValueShape& shape = columns_.find(name)->second;
        widen(inferred_type(shape, order));
        std::ranges::for_each(shape.declared, widen);
    }
    return all;
}

std::string column_type_text(const LogicalType& type) {
    if (type.IsJSONType()) return "JSON";
    if (is_vector(type)) return type.ToString();
    switch (type.id()) {
        case LogicalTypeId::SQLNULL:
        case LogicalTypeId::VARCHAR:
        case LogicalTypeId::ENUM:
            return "TEXT";
        case LogicalTypeId::FLOAT:
            return "REAL";
        case LogicalTypeId::TIMESTAMP_TZ:
            return "TIMESTAMPTZ";
        case LogicalTypeId::LIST:
            return column_type_text(duckdb::ListType::GetChildType(type)) + "[]";
        case LogicalTypeId::ARRAY:
            return column_type_text(duckdb::ArrayType::GetChildType(type)) + "[" +
                   std::to_string(duckdb::ArrayType::GetSize(type)) + "]";
        case LogicalTypeId::MAP:
            return "MAP(" + column_type_text(duckdb::MapType::KeyType(type)) + ", " +
                   column_type_text(duckdb::MapType::ValueType(type)) + ")";
        case LogicalTypeId::STRUCT: {
            const auto member_text = [](const auto& member) {
                return in_quotes(member.first, '"') + " " + column_type_text(member.second);
            };
            return "STRUCT(" + joined(duckdb::StructType::GetChildTypes(type), ", ", member_text) +
                   ")";
        }
        default:
            return type.ToString();
    }
}

}  // namespace dlog::duck
