#include "import/conversion.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <limits>
#include <numeric>
#include <span>
#include <utility>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/text.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "ddl/column_types.h"
#include "duck/types/json_fields.h"
#include "duck/types/json_values.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/sort_key.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"
#include "import/value_text.h"
#include "schema/text_cast.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::ListVector;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;

/// The values of a column, or of a member or the elements within it.
struct NestedCells {
    static constexpr std::uint32_t kUnused = std::numeric_limits<std::uint32_t>::max();

    std::string path;
    /// The row of each cell. A cell within a NULL is unused.
    std::vector<std::uint32_t> rows;

    [[nodiscard]] std::size_t size() const { return rows.size(); }
};

bool is_list_or_array(const LogicalType& type) {
    return type.id() == LogicalTypeId::LIST || type.id() == LogicalTypeId::ARRAY;
}

/// Whether it is a timestamp without a time zone in another unit than microseconds.
bool is_rescaled_timestamp(const LogicalType& type) {
    return type.id() == LogicalTypeId::TIMESTAMP_NS || type.id() == LogicalTypeId::TIMESTAMP_MS ||
           type.id() == LogicalTypeId::TIMESTAMP_SEC;
}

bool is_date_or_timestamp(const LogicalType& type) {
    return type.id() == LogicalTypeId::DATE || type.id() == LogicalTypeId::TIMESTAMP ||
           type.id() == LogicalTypeId::TIMESTAMP_TZ || is_rescaled_timestamp(type);
}

/// Whether a cast keeps all digits. REAL is never inferred from text, so its user accepts rounding.
bool number_fits(std::string_view text, const LogicalType& type) {
    const auto number = scan_number(text);
    if (!number) return type.IsFloating() && is_nonfinite(text);
    if (number->has_prefix) return false;
    if (type.id() == LogicalTypeId::DOUBLE) return fits_double(text, *number);
    if (type.id() == LogicalTypeId::DECIMAL)
        return number->fraction_digits <= duckdb::DecimalType::GetScale(type);
    return type.id() == LogicalTypeId::FLOAT || number->fraction_digits == 0;
}

/// Whether a cast to a time or an interval keeps the date, the zone and all digits of the text.
bool time_fits(std::string_view text, LogicalTypeId type) {
    if (const std::size_t point = text.rfind('.'); point != text.npos) {
        const std::string_view digits =
            text.substr(point + 1, text.find_first_not_of("0123456789", point + 1) - point - 1);
        if (digits.find_first_not_of('0', type == LogicalTypeId::TIME_NS ? 9 : 6) != digits.npos)
            return false;
    }
    return type == LogicalTypeId::INTERVAL || scan_time(text) ||
           schema::is_time(text, type == LogicalTypeId::TIME_TZ);
}

/// Parses a text that is exactly what DuckDB prints, as for infinity or a year before 1 or after
/// 9999.
std::optional<duckdb::Value> printed_moment(std::string_view text, const LogicalType& type) {
    duckdb::Value value;
    std::string error;
    if (!duckdb::Value(std::string(text)).DefaultTryCastAs(type, value, &error) ||
        value.ToString() != text)
        return std::nullopt;
    return value;
}

class ExactConverter {
  public:
    ExactConverter(duckdb::ClientContext& context, const ColumnPlan& column,
                   contract::DateOrder order, std::vector<std::optional<RowFault>>& faults)
        : context_(context),
          is_cast_(column.is_cast),
          rounds_to_real_(column.rounds_to_real),
          order_(order),
          faults_(faults) {}

    /// Returns a flat vector.
    Vector convert(Vector& source, const LogicalType& type, const NestedCells& cells) {
        source.Flatten(cells.size());
        const LogicalType& from = source.GetType();
        if (from == type) {
            check_texts(source, cells);
            return Vector(source);
        }
        if (from.id() == LogicalTypeId::STRUCT && type.id() == LogicalTypeId::STRUCT)
            return convert_struct(source, type, cells);
        if (from.id() == LogicalTypeId::MAP && type.id() == LogicalTypeId::MAP)
            return convert_list(source, type, cells);
        if (is_list_or_array(from) && is_list_or_array(type)) {
            Vector list = cast(source, LogicalType::LIST(element_type_of(from)), cells);
            Vector converted = convert_list(list, LogicalType::LIST(element_type_of(type)), cells);
            return cast(converted, type, cells);
        }
        if (from.id() == LogicalTypeId::VARCHAR) return convert_text(source, type, cells);
        return convert_scalar(source, type, cells);
    }

  private:
    /// Calls `make` only for the first fault of a row.
    template <class Make>
    void add_fault(const NestedCells& cells, std::size_t at, const Make& make) {
        if (cells.rows[at] == NestedCells::kUnused || faults_[cells.rows[at]]) return;
        RowFault& fault = faults_[cells.rows[at]].emplace(make());
        fault.column.insert(0, cells.path);
    }

    void add_misfit(Vector& source, const LogicalType& type, const NestedCells& cells,
                    std::size_t at) {
        add_fault(cells, at, [&] {
            return misfit_fault(source.GetValue(at).ToString(), column_type_text(type));
        });
    }

    /// Returns the cells of the elements or members.
    static NestedCells within(Vector& source, const NestedCells& cells, const std::string& step) {
        const auto& validity = FlatVector::Validity(source);
        const bool is_list = source.GetType().InternalType() == duckdb::PhysicalType::LIST;
        NestedCells inner{.path = cells.path + step, .rows = {}};
        inner.rows.resize(is_list ? ListVector::GetListSize(source) : cells.size(),
                          NestedCells::kUnused);
        for (std::size_t at = 0; at < cells.size(); ++at) {
            if (!validity.RowIsValid(at) || cells.rows[at] == NestedCells::kUnused) continue;
            const auto entry = is_list ? FlatVector::GetData<duckdb::list_entry_t>(source)[at]
                                       : duckdb::list_entry_t(at, 1);
            std::ranges::fill(std::span(inner.rows).subspan(entry.offset, entry.length),
                              cells.rows[at]);
        }
        return inner;
    }

    /// Checks the strings of a flat vector. An Arrow file may have any bytes in them.
    void check_texts(Vector& source, const NestedCells& cells) {
        const LogicalType& type = source.GetType();
        if (type.id() == LogicalTypeId::STRUCT) {
            std::ignore = convert_struct(source, type, cells);
        } else if (type.id() == LogicalTypeId::ARRAY) {
            Vector list = cast(source, LogicalType::LIST(element_type_of(type)), cells);
            check_texts(list, cells);
        } else if (type.InternalType() == duckdb::PhysicalType::LIST) {
            std::ignore = convert_list(source, type, cells);
        } else if (type.id() == LogicalTypeId::VARCHAR) {
            const Texts texts(source, cells.size());
            const bool is_json = holds_json(type);
            for (std::size_t at = 0; at < cells.size(); ++at) {
                const auto text = texts.at(at);
                if (!text || cells.rows[at] == NestedCells::kUnused) continue;
                auto fault = encoding_fault(*text);
                if (!fault && is_json && !is_valid_json(*text))
                    fault = misfit_fault(*text, column_type_text(type));
                if (!fault) continue;
                add_fault(cells, at, [&] { return *fault; });
                FlatVector::SetNull(source, at, true);
            }
        }
    }

    /// Like TRY_CAST, and a value that becomes NULL is a fault.
    Vector cast(Vector& source, const LogicalType& type, const NestedCells& cells) {
        if (source.GetType() == type) return Vector(source);
        Vector result(type, cells.size());
        std::string error;
        if (!is_cast_ && source.GetType().id() == LogicalTypeId::VARCHAR && type.IsNumeric())
            duckdb::VectorOperations::DefaultTryCast(source, result, cells.size(), &error);
        else
            duckdb::VectorOperations::TryCast(context_, source, result, cells.size(), &error);
        result.Flatten(cells.size());
        const auto& validity = FlatVector::Validity(result);
        for (std::size_t at = 0; at < cells.size() && !validity.AllValid(); ++at)
            if (!validity.RowIsValid(at) && !FlatVector::IsNull(source, at))
                add_misfit(source, type, cells, at);
        if (type.id() == LogicalTypeId::FLOAT) check_float_range<float>(source, result, cells);
        if (type.id() == LogicalTypeId::DOUBLE) check_float_range<double>(source, result, cells);
        return result;
    }

    /// Even where rounding is allowed, a number must not become Infinity or 0.
    template <class Float>
    void check_float_range(Vector& source, Vector& result, const NestedCells& cells) {
        const bool is_text = source.GetType().id() == LogicalTypeId::VARCHAR;
        if (!is_text && source.GetType().id() != LogicalTypeId::DOUBLE) return;
        const Float* const numbers = FlatVector::GetData<Float>(result);
        for (std::size_t at = 0; at < cells.size(); ++at) {
            if (FlatVector::IsNull(result, at) || std::isnormal(numbers[at])) continue;
            const auto number = static_cast<double>(numbers[at]);
            const bool is_lost =
                is_text ? is_float_out_of_range(
                              number, FlatVector::GetData<duckdb::string_t>(source)[at].GetString())
                        : number == 0 && FlatVector::GetData<double>(source)[at] != 0;
            if (!is_lost) continue;
            add_fault(cells, at, [&] {
                return RowFault{
                    .column = {},
                    .reason = in_quotes(shortened(source.GetValue(at).ToString()), '"') +
                              " is out of range for the type " + column_type_text(result.GetType()),
                    .sqlstate = sqlstate::kNumericValueOutOfRange};
            });
        }
    }

    Vector convert_struct(Vector& source, const LogicalType& type, const NestedCells& cells) {
        const auto& given = duckdb::StructType::GetChildTypes(source.GetType());
        const auto& members = duckdb::StructType::GetChildTypes(type);
        Vector result(type, cells.size());
        auto& converted = duckdb::StructVector::GetEntries(result);
        for (auto& member : converted)
            for (std::size_t at = 0; at < cells.size(); ++at)
                FlatVector::SetNull(*member, at, true);
        for (std::size_t i = 0; i < given.size(); ++i) {
            Vector& values = *duckdb::StructVector::GetEntries(source)[i];
            const NestedCells inner = within(source, cells, "." + given[i].first);
            const auto found = std::ranges::find_if(members, [&](const auto& member) {
                return equal_ignoring_case(member.first, given[i].first);
            });
            if (found != members.end()) {
                converted[static_cast<std::size_t>(found - members.begin())]->Reference(
                    convert(values, found->second, inner));
                continue;
            }
            values.Flatten(cells.size());
            for (std::size_t at = 0; at < cells.size(); ++at)
                if (!FlatVector::IsNull(values, at))
                    add_fault(inner, at, [] { return undeclared_member_fault({}); });
        }
        FlatVector::SetValidity(result, FlatVector::Validity(source));
        return result;
    }

    /// Also converts a MAP, which is a list of STRUCTs.
    Vector convert_list(Vector& source, const LogicalType& type, const NestedCells& cells) {
        const NestedCells inner = within(source, cells, "[]");
        Vector result(type, cells.size());
        std::copy_n(FlatVector::GetData<duckdb::list_entry_t>(source), cells.size(),
                    FlatVector::GetData<duckdb::list_entry_t>(result));
        FlatVector::SetValidity(result, FlatVector::Validity(source));
        if (inner.size() == 0) return result;
        ListVector::Reserve(result, inner.size());
        ListVector::GetEntry(result).Reference(
            convert(ListVector::GetEntry(source), duckdb::ListType::GetChildType(type), inner));
        ListVector::SetListSize(result, inner.size());
        return result;
    }

    Vector convert_text(Vector& source, const LogicalType& type, const NestedCells& cells) {
        check_texts(source, cells);
        if (type.IsNested() && type.id() != LogicalTypeId::UNION) {
            Vector texts = cast(source, text_form(type), cells);
            return convert(texts, type, cells);
        }
        if (is_date_or_timestamp(type) && !is_cast_) return convert_moments(source, type, cells);
        // The cells are changed in a copy, since Arrow's vectors share memory with its
        // dictionaries.
        Vector checked(LogicalType::VARCHAR, cells.size());
        const Texts texts(source, cells.size());
        const bool is_json = holds_json(type);
        const bool is_number = type.IsNumeric();
        auto* const kept = FlatVector::GetData<duckdb::string_t>(checked);
        const auto* const given = FlatVector::GetData<duckdb::string_t>(source);
        for (std::size_t at = 0; at < cells.size(); ++at) {
            const auto text = texts.at(at);
            const bool is_kept = text && (is_json ? is_valid_json(*text) : fits(*text, type));
            if (text && !is_kept) add_misfit(source, type, cells, at);
            if (!is_kept)
                FlatVector::SetNull(checked, at, true);
            else if (is_number)
                kept[at] = given[at];  // The result will not point into the source.
            else if (is_date_or_timestamp(type))
                set_text(checked, at, with_year_first(*text));
            else
                set_text(checked, at, *text);
        }
        return cast(checked, type, cells);
    }

    bool fits(std::string_view text, const LogicalType& type) const {
        if (is_cast_) return true;
        if (type.IsNumeric()) return number_fits(trim(text, " "), type);
        const LogicalTypeId id = type.id();
        const bool is_time = id == LogicalTypeId::TIME || id == LogicalTypeId::TIME_NS ||
                             id == LogicalTypeId::TIME_TZ || id == LogicalTypeId::INTERVAL;
        return !is_time || time_fits(trim(text, " "), id);
    }

    std::string with_year_first(std::string_view text) const {
        const auto moment = scan_moment(trim(text, " "));
        if (!moment || moment->is_year_first || !moment->days(order_)) return std::string(text);
        const bool is_day_first = order_ == contract::DateOrder::kDayFirst;
        return std::to_string(moment->year) + "-" +
               std::to_string(is_day_first ? moment->second : moment->first) + "-" +
               std::to_string(is_day_first ? moment->first : moment->second) +
               std::string(moment->rest);
    }

    /// Converts the local times, and then adds what a TIMESTAMP lacks: offsets and nanoseconds.
    Vector convert_moments(Vector& source, const LogicalType& type, const NestedCells& cells) {
        const bool has_zone = type.id() == LogicalTypeId::TIMESTAMP_TZ;
        const bool has_nanoseconds = type.id() == LogicalTypeId::TIMESTAMP_NS;
        Vector local(LogicalType::TIMESTAMP, cells.size());
        std::vector<std::pair<std::size_t, std::int64_t>> corrections;
        std::vector<std::pair<std::size_t, duckdb::Value>> printed;
        const Texts texts(source, cells.size());
        for (std::size_t at = 0; at < cells.size(); ++at) {
            const auto text = texts.at(at);
            const auto moment = text ? scan_moment(trim(*text, " ")) : std::nullopt;
            const auto days = moment ? moment->days(order_) : std::nullopt;
            const std::int64_t time_ns = days ? moment->time_ns.value_or(0) : 0;
            if (!days || (has_nanoseconds ? !moment->fits_nanoseconds() : time_ns % 1000 != 0) ||
                (moment->offset_s.value_or(0) != 0 && !has_zone)) {
                const bool is_used = text && cells.rows[at] != NestedCells::kUnused;
                if (const auto value =
                        is_used && !moment ? printed_moment(*text, type) : std::nullopt)
                    printed.emplace_back(at, *value);
                else if (text)
                    add_misfit(source, type, cells, at);
                FlatVector::SetNull(local, at, true);
                continue;
            }
            const std::int64_t local_us = *days * duckdb::Interval::MICROS_PER_DAY + time_ns / 1000;
            FlatVector::GetData<duckdb::timestamp_t>(local)[at] = duckdb::timestamp_t(local_us);
            if (has_nanoseconds) corrections.emplace_back(at, time_ns % 1000);
            if (!has_zone || !moment->offset_s) continue;
            corrections.emplace_back(at, local_us - *moment->offset_s * std::int64_t{1'000'000});
            FlatVector::SetNull(local, at, true);
        }
        Vector result = convert(local, type, cells);
        for (const auto& [at, correction] : corrections) {
            auto& value = reinterpret_cast<std::int64_t*>(FlatVector::GetData(result))[at];
            if (has_zone) FlatVector::SetNull(result, at, false);
            value = has_zone ? correction : value + correction;
        }
        for (const auto& [at, value] : printed) result.SetValue(at, value);
        return result;
    }

    Vector convert_scalar(Vector& source, const LogicalType& type, const NestedCells& cells) {
        const LogicalType& from = source.GetType();
        check_texts(source, cells);
        if (is_cast_) return cast(source, type, cells);
        const bool checks_digits = !rounds_to_real_ && type.id() == LogicalTypeId::FLOAT;
        if (from.IsNumeric() && type.IsNumeric() && !checks_digits) {
            if ((from.IsIntegral() && type.IsIntegral()) ||
                (from.IsFloating() && type.IsFloating()))
                return cast(source, type, cells);
            Vector texts(LogicalType::VARCHAR, cells.size());
            duckdb::VectorOperations::DefaultCast(source, texts, cells.size());
            return convert(texts, type, cells);
        }
        // DuckDB casts these to and from TIMESTAMP, but not to every other type.
        if ((is_rescaled_timestamp(from) || is_rescaled_timestamp(type)) &&
            is_date_or_timestamp(from) && is_date_or_timestamp(type) &&
            from != LogicalType::TIMESTAMP && type != LogicalType::TIMESTAMP) {
            Vector timestamps = convert(source, LogicalType::TIMESTAMP, cells);
            return convert(timestamps, type, cells);
        }
        Vector result = cast(source, type, cells);
        if ((from.IsTemporal() && type.IsTemporal()) || type.id() == LogicalTypeId::BOOLEAN ||
            checks_digits) {
            Vector back = cast(result, from, cells);
            duckdb::SelectionVector changed(cells.size());
            const std::size_t count = duckdb::VectorOperations::DistinctFrom(
                source, back, nullptr, cells.size(), &changed, nullptr);
            for (std::size_t i = 0; i < count; ++i)
                add_misfit(source, type, cells, changed.get_index(i));
        }
        return result;
    }

    duckdb::ClientContext& context_;
    const bool is_cast_;
    const bool rounds_to_real_;
    const contract::DateOrder order_;
    std::vector<std::optional<RowFault>>& faults_;
};

/// Whether a value, or each element of an array, has at most this length or this precision.
bool fits_modifier(const duckdb::Value& value, std::size_t length, std::int64_t unit_us) {
    if (value.IsNull()) return true;
    switch (value.type().id()) {
        case LogicalTypeId::LIST:
        case LogicalTypeId::ARRAY:
            return std::ranges::all_of(parts_of(value), [&](const duckdb::Value& element) {
                return fits_modifier(element, length, unit_us);
            });
        case LogicalTypeId::VARCHAR: {
            const std::string_view text = duckdb::StringValue::Get(value);
            return count_characters(text.substr(0, text.find_last_not_of(' ') + 1)) <= length;
        }
        case LogicalTypeId::TIME:
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_TZ:
            return value.GetValueUnsafe<std::int64_t>() % unit_us == 0;
        case LogicalTypeId::TIME_TZ:
            return value.GetValueUnsafe<duckdb::dtime_tz_t>().time().micros % unit_us == 0;
        case LogicalTypeId::INTERVAL:
            return duckdb::IntervalValue::Get(value).micros % unit_us == 0;
        default:
            return true;
    }
}

/// INSERT would round a TIMESTAMP(3), and would not tell which row is too long for a VARCHAR(20).
void check_type_modifier(Vector& values, const ColumnPlan& column,
                         std::vector<std::optional<RowFault>>& faults) {
    constexpr std::int64_t kMicrosecondDigits = 6;
    const auto length = ddl::length_of(column.declared);
    std::int64_t unit_us = 1;
    for (auto digits = ddl::precision_of(column.declared).value_or(kMicrosecondDigits);
         digits < kMicrosecondDigits && !column.is_cast; ++digits)
        unit_us *= 10;
    for (std::size_t row = 0; row < faults.size() && (length || unit_us > 1); ++row) {
        if (faults[row]) continue;
        const duckdb::Value value = values.GetValue(row);
        if (fits_modifier(value, length.value_or(SIZE_MAX), unit_us)) continue;
        faults[row] = misfit_fault(value.ToString(), column.declared);
        faults[row]->column = column.name;
    }
}

}  // namespace

Vector convert_exactly(duckdb::ClientContext& context, Vector& source, const ColumnPlan& column,
                       contract::DateOrder order, std::vector<std::optional<RowFault>>& faults) {
    NestedCells cells{.path = column.name, .rows = std::vector<std::uint32_t>(faults.size())};
    std::iota(cells.rows.begin(), cells.rows.end(), 0U);
    Vector result =
        ExactConverter(context, column, order, faults).convert(source, column.type, cells);
    check_type_modifier(result, column, faults);
    for (std::size_t row = 0; row < faults.size() && column.is_required; ++row)
        if (FlatVector::IsNull(result, row) && !faults[row])
            faults[row] = {.column = column.name,
                           .reason = "the column must not be NULL",
                           .sqlstate = sqlstate::kNotNullViolation};
    return result;
}

LogicalType text_form(const LogicalType& type) {
    if (is_list_or_array(type)) return LogicalType::LIST(text_form(element_type_of(type)));
    if (type.id() == LogicalTypeId::MAP)
        return LogicalType::MAP(LogicalType::VARCHAR, text_form(duckdb::MapType::ValueType(type)));
    if (type.id() != LogicalTypeId::STRUCT) return LogicalType::VARCHAR;
    auto members = duckdb::StructType::GetChildTypes(type);
    for (auto& member : members) member.second = text_form(member.second);
    return LogicalType::STRUCT(std::move(members));
}

RowFault misfit_fault(std::string_view value, const std::string& type) {
    const auto moment = scan_moment(value);
    return {
        .column = {},
        .reason = in_quotes(printable(shortened(std::string(value))), '"') +
                  " does not fit the type " + shortened(type),
        .hint = moment && !moment->is_year_first
                    ? "Give the order of day and month with --date-order (in COPY: DATE_ORDER)."
                    : "To infer a new table's types from all rows, use --sample all. To choose a "
                      "type, and allow rounding to it, use --type COLUMN=TYPE. In COPY, these are "
                      "SAMPLE 0 and TYPES.",
        .sqlstate = sqlstate::kInvalidTextRepresentation};
}

RowFault undeclared_member_fault(std::string path) {
    return {.column = std::move(path),
            .reason = "the column's type has no such member",
            .hint = "Add the member to the type, or make the column JSON."};
}

}  // namespace dlog::duck
