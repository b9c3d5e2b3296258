#include "import/stored_values.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <set>
#include <string_view>

#include <duckdb/common/arrow/arrow.hpp>
#include <duckdb/common/type_visitor.hpp>

#include "base/ascii.h"
#include "base/bytes.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::PhysicalType;
using duckdb::Vector;

/// Calls `test` for each vector of scalars, with the matching part of `type`.
template <class Test>
bool any_scalars(Vector& values, std::size_t count, const LogicalType& type, const Test& test) {
    values.Flatten(count);
    switch (values.GetType().InternalType()) {
        case PhysicalType::STRUCT: {
            auto& members = duckdb::StructVector::GetEntries(values);
            for (std::size_t i = 0; i < members.size(); ++i)
                if (any_scalars(*members[i], count, duckdb::StructType::GetChildType(type, i),
                                test))
                    return true;
            return false;
        }
        case PhysicalType::LIST:
            return any_scalars(duckdb::ListVector::GetEntry(values),
                               duckdb::ListVector::GetListSize(values),
                               duckdb::ListType::GetChildType(type), test);
        case PhysicalType::ARRAY:
            return any_scalars(duckdb::ArrayVector::GetEntry(values),
                               count * duckdb::ArrayType::GetSize(type),
                               duckdb::ArrayType::GetChildType(type), test);
        default:
            return test(values, count, type);
    }
}

template <class T, class Test>
bool any_stored(Vector& values, std::size_t count, const Test& test) {
    const auto& validity = duckdb::FlatVector::Validity(values);
    const auto* const data = duckdb::FlatVector::GetData(values);
    for (std::size_t at = 0; at < count; ++at)
        if (validity.RowIsValid(at) && test(duckdb::Load<T>(data + at * sizeof(T)))) return true;
    return false;
}

template <class T>
bool any_outside(Vector& values, std::size_t count, T least, T most) {
    return any_stored<T>(values, count, [&](T value) { return value < least || value > most; });
}

template <class T>
bool any_excess_digits(Vector& values, std::size_t count) {
    T most = 0;
    for (int digit = 0; digit < duckdb::DecimalType::GetWidth(values.GetType()); ++digit)
        most = static_cast<T>(most * 10 + 9);
    return any_outside<T>(values, count, static_cast<T>(-most), most);
}

bool any_out_of_range(Vector& values, std::size_t count, const LogicalType& type) {
    constexpr std::int64_t kDayUs = duckdb::Interval::MICROS_PER_DAY;
    constexpr std::int32_t kDaysMax = std::numeric_limits<std::int32_t>::max();
    switch (type.id()) {
        case LogicalTypeId::TIME:
            return any_outside<std::int64_t>(values, count, 0, kDayUs);
        case LogicalTypeId::TIME_NS:
            return any_outside<std::int64_t>(values, count, 0, kDayUs * 1000);
        case LogicalTypeId::TIME_TZ:
            return any_stored<duckdb::dtime_tz_t>(values, count, [](duckdb::dtime_tz_t value) {
                return value.time().micros > kDayUs ||
                       value.offset() < duckdb::dtime_tz_t::MIN_OFFSET;
            });
        case LogicalTypeId::DATE:
            return any_outside(values, count, -kDaysMax, kDaysMax);
        case LogicalTypeId::DECIMAL:
            break;
        default:
            return false;
    }
    switch (type.InternalType()) {
        case PhysicalType::INT16:
            return any_excess_digits<std::int16_t>(values, count);
        case PhysicalType::INT32:
            return any_excess_digits<std::int32_t>(values, count);
        case PhysicalType::INT64:
            return any_excess_digits<std::int64_t>(values, count);
        default:
            return any_excess_digits<duckdb::hugeint_t>(values, count);
    }
}

bool has_odd_nanoseconds(const void* number) {
    return load_little_endian<std::int64_t>(static_cast<const std::uint8_t*>(number)) % 1000 != 0;
}

bool any_lost_nanoseconds(Vector& raw, std::size_t count, const LogicalType& type) {
    if (raw.GetType() == type || type.id() == LogicalTypeId::TIMESTAMP_NS ||
        type.id() == LogicalTypeId::TIME_NS)
        return false;
    if (raw.GetType() == LogicalType::BIGINT)
        return any_stored<std::int64_t>(raw, count,
                                        [](std::int64_t ns) { return has_odd_nanoseconds(&ns); });
    if (raw.GetType() != LogicalType::BLOB) return false;
    // An INT96 begins with the nanoseconds since midnight.
    return any_stored<duckdb::string_t>(raw, count, [](const duckdb::string_t& bytes) {
        return bytes.GetSize() >= sizeof(std::int64_t) && has_odd_nanoseconds(bytes.GetData());
    });
}

bool has_repeated_member(const LogicalType& type) {
    std::set<std::string> names;
    return std::ranges::any_of(duckdb::StructType::GetChildTypes(type), [&](const auto& member) {
        return !names.insert(lower_ascii(member.first)).second;
    });
}

}  // namespace

std::optional<std::string> unsupported_part(const LogicalType& type) {
    std::optional<std::string> found;
    duckdb::TypeVisitor::Contains(type, [&](const LogicalType& part) {
        const LogicalTypeId id = part.id();
        // Sessions do not support VARIANT, and DuckDB does not validate the bytes of the others.
        if (id == LogicalTypeId::VARIANT || id == LogicalTypeId::BIT || id == LogicalTypeId::BIGNUM)
            found = "the type " + part.ToString();
        if (id == LogicalTypeId::DECIMAL &&
            (duckdb::DecimalType::GetWidth(part) > duckdb::DecimalType::MaxWidth() ||
             duckdb::DecimalType::GetScale(part) > duckdb::DecimalType::GetWidth(part)))
            found = "a DECIMAL with an unsupported precision or scale";
        if (id == LogicalTypeId::STRUCT && has_repeated_member(part))
            found = "a STRUCT with two members of the same name";
        return found.has_value();
    });
    return found;
}

bool are_in_range(Vector& values, std::size_t count) {
    const bool has_range = duckdb::TypeVisitor::Contains(values.GetType(), [](const auto& part) {
        return part.id() == LogicalTypeId::DECIMAL || part.id() == LogicalTypeId::TIME_NS ||
               part.IsTemporal();
    });
    return !has_range || !any_scalars(values, count, values.GetType(), any_out_of_range);
}

bool loses_nanoseconds(Vector& raw, std::size_t count, const LogicalType& type) {
    return any_scalars(raw, count, type, any_lost_nanoseconds);
}

bool loses_nanoseconds(const ArrowArray& array, const ArrowSchema& schema) {
    if (schema.dictionary != nullptr)
        return loses_nanoseconds(*array.dictionary, *schema.dictionary);
    for (std::int64_t i = 0; i < schema.n_children; ++i)
        if (loses_nanoseconds(*array.children[i], *schema.children[i])) return true;
    // An interval, a duration, and a timestamp with a zone. Each ends with its nanoseconds.
    const std::string_view format = schema.format;
    const std::int64_t width = format == "tin" ? 16 : 8;
    if (format != "tin" && format != "tDn" && !(format.starts_with("tsn:") && format != "tsn:"))
        return false;
    const auto* const validity = static_cast<const std::uint8_t*>(array.buffers[0]);
    const auto* const data = static_cast<const std::uint8_t*>(array.buffers[1]);
    for (std::int64_t at = array.offset; at < array.offset + array.length; ++at)
        if ((array.null_count == 0 || (validity[at / 8] >> (at % 8) & 1) != 0) &&
            has_odd_nanoseconds(data + (at + 1) * width - 8))
            return true;
    return false;
}

}  // namespace dlog::duck
