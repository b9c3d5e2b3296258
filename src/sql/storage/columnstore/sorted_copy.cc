#include "columnstore/sorted_copy.h"

#include <fcntl.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <span>
#include <utility>

#include <duckdb/planner/filter/conjunction_filter.hpp>
#include <duckdb/planner/filter/constant_filter.hpp>
#include <duckdb/planner/filter/in_filter.hpp>
#include <duckdb/planner/filter/optional_filter.hpp>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/sorted.h"
#include "codec/crc32c.h"
#include "files/datafile/file.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionType;
using duckdb::PhysicalType;
using duckdb::TableFilterType;
using OrderKey = std::uint64_t;

/// The on-disk layout of an entry.
struct SortEntry {
    std::uint32_t key_low;
    std::uint32_t key_high;
    /// Relative to the first offset of the column file.
    std::uint32_t offset;

    [[nodiscard]] OrderKey key() const { return OrderKey{key_high} << 32U | key_low; }
};
static_assert(sizeof(SortEntry) == 12 && std::endian::native == std::endian::little);

/// The magic string at the start of the file. It has the size of one entry.
constexpr std::string_view kHead = "DLOGSORTED1\n";
static_assert(kHead.size() == sizeof(SortEntry));

constexpr OrderKey kSign = OrderKey{1} << 63U;

template <class T>
OrderKey order_key_of(T value) {
    if constexpr (std::is_floating_point_v<T>) {
        // In SQL, NaN is the greatest number, and -0 equals 0.
        if (std::isnan(value)) return ~OrderKey{0};
        const auto bits = std::bit_cast<OrderKey>(static_cast<double>(value) + 0.0);
        return (bits & kSign) != 0 ? ~bits : bits | kSign;
    } else if constexpr (std::is_unsigned_v<T>) {
        return value;
    } else if constexpr (std::is_integral_v<T>) {
        return static_cast<OrderKey>(static_cast<std::int64_t>(value)) ^ kSign;
    } else if constexpr (std::is_same_v<T, duckdb::string_t>) {
        return codec::crc32c(as_bytes(std::string_view(value.GetData(), value.GetSize())));
    } else {
        return value.lower ^ std::rotl(static_cast<OrderKey>(value.upper), 32);
    }
}

/// Whether the type's sort keys preserve the order of its values. Otherwise they are hashes.
bool has_ordered_keys(const duckdb::LogicalType& type) {
    return type.InternalType() != PhysicalType::VARCHAR &&
           type.InternalType() != PhysicalType::INT128;
}

/// `values` must be flat, and not NULL in this row.
OrderKey key_at(duckdb::Vector& values, std::size_t row) {
    const auto as = [&]<class T>(T) {
        return order_key_of(duckdb::FlatVector::GetData<T>(values)[row]);
    };
    switch (values.GetType().InternalType()) {
        case PhysicalType::BOOL:
            return as(bool{});
        case PhysicalType::INT8:
            return as(std::int8_t{});
        case PhysicalType::INT16:
            return as(std::int16_t{});
        case PhysicalType::INT32:
            return as(std::int32_t{});
        case PhysicalType::INT64:
            return as(std::int64_t{});
        case PhysicalType::UINT8:
            return as(std::uint8_t{});
        case PhysicalType::UINT16:
            return as(std::uint16_t{});
        case PhysicalType::UINT32:
            return as(std::uint32_t{});
        case PhysicalType::UINT64:
            return as(std::uint64_t{});
        case PhysicalType::INT128:
            return as(duckdb::hugeint_t{});
        case PhysicalType::FLOAT:
            return as(float{});
        case PhysicalType::DOUBLE:
            return as(double{});
        case PhysicalType::VARCHAR:
            return as(duckdb::string_t{});
        default:
            throw duckdb::NotImplementedException("a sorted copy does not support the type %s",
                                                  values.GetType().ToString());
    }
}

OrderKey key_of_value(const duckdb::Value& value) {
    duckdb::Vector vector(value);
    vector.Flatten(1);
    return key_at(vector, 0);
}

/// A superset of the sort keys that a filter accepts.
struct WantedKeys {
    OrderKey from = 0;
    OrderKey to = ~OrderKey{0};  ///< inclusive
    std::optional<std::vector<OrderKey>> list = {};
};

void narrow_by_comparison(const duckdb::ConstantFilter& filter, WantedKeys& wanted) {
    const ExpressionType sign = filter.comparison_type;
    const bool is_equal = sign == ExpressionType::COMPARE_EQUAL;
    if (!is_equal && !has_ordered_keys(filter.constant.type())) return;
    const OrderKey key = key_of_value(filter.constant);
    if (is_equal || sign == ExpressionType::COMPARE_GREATERTHAN ||
        sign == ExpressionType::COMPARE_GREATERTHANOREQUALTO)
        wanted.from = std::max(wanted.from, key);
    if (is_equal || sign == ExpressionType::COMPARE_LESSTHAN ||
        sign == ExpressionType::COMPARE_LESSTHANOREQUALTO)
        wanted.to = std::min(wanted.to, key);
}

/// DuckDB marks IN filters as optional, because it evaluates them again above the scan. The rows
/// that they reject can still be skipped.
void narrow_wanted_keys(const duckdb::TableFilter& filter, const duckdb::LogicalType& type,
                        WantedKeys& wanted) {
    const auto fits = [&](const duckdb::Value& value) {
        return !value.IsNull() && value.type() == type;
    };
    if (filter.filter_type == TableFilterType::CONJUNCTION_AND) {
        for (const auto& child : filter.Cast<duckdb::ConjunctionAndFilter>().child_filters)
            narrow_wanted_keys(*child, type, wanted);
    } else if (filter.filter_type == TableFilterType::OPTIONAL_FILTER) {
        if (const auto& child = filter.Cast<duckdb::OptionalFilter>().child_filter)
            narrow_wanted_keys(*child, type, wanted);
    } else if (filter.filter_type == TableFilterType::CONSTANT_COMPARISON) {
        const auto& comparison = filter.Cast<duckdb::ConstantFilter>();
        if (fits(comparison.constant)) narrow_by_comparison(comparison, wanted);
    } else if (filter.filter_type == TableFilterType::IN_FILTER) {
        const auto& values = filter.Cast<duckdb::InFilter>().values;
        if (!std::ranges::all_of(values, fits)) return;
        std::ranges::transform(values, std::back_inserter(wanted.list.emplace()), key_of_value);
    }
}

class SortedCopyReader {
  public:
    explicit SortedCopyReader(const ColumnFile& copy)
        : file_(copy.path(), O_RDONLY),
          count_(static_cast<std::size_t>(
              std::max<std::int64_t>(copy.bytes() / std::ssize(kHead) - 1, 0))) {}

    /// Returns the first `most` entries with keys from `from` to `to`, inclusive.
    [[nodiscard]] std::vector<SortEntry> find(OrderKey from, OrderKey to, std::size_t most) const {
        std::size_t low = 0;
        for (std::size_t high = count_; low < high;) {
            const std::size_t middle = low + (high - low) / 2;
            if (read(middle, 1).front().key() < from)
                low = middle + 1;
            else
                high = middle;
        }
        std::vector<SortEntry> entries = read(low, std::min(most, count_ - low));
        std::erase_if(entries, [&](const SortEntry& entry) { return entry.key() > to; });
        return entries;
    }

  private:
    [[nodiscard]] std::vector<SortEntry> read(std::size_t first, std::size_t count) const {
        std::vector<SortEntry> entries(count);
        const std::size_t size = count * sizeof(SortEntry);
        const MutableBytes into(reinterpret_cast<std::uint8_t*>(entries.data()), size);
        if (file_.read(kHead.size() + first * sizeof(SortEntry), into) != size)
            throw duckdb::IOException("cannot read a sorted copy");
        return entries;
    }

    const datafile::File file_;
    const std::size_t count_;
};

std::span<SortEntry> entries_in(duckdb::AllocatedData& memory, std::size_t count) {
    return {reinterpret_cast<SortEntry*>(memory.get() + kHead.size()), count};
}

}  // namespace

SortedCopyBuilder::SortedCopyBuilder(duckdb::ClientContext& context, columnar::OffsetSpan offsets)
    : offsets_(offsets) {
    if (offsets.size() > std::numeric_limits<std::uint32_t>::max())
        throw duckdb::IOException("a column file has too many offsets for a sorted copy");
    const std::size_t bytes =
        kHead.size() + static_cast<std::size_t>(offsets.size()) * sizeof(SortEntry);
    memory_ = duckdb::BufferAllocator::Get(context).Allocate(bytes);
    std::memcpy(memory_.get(), kHead.data(), kHead.size());
}

void SortedCopyBuilder::add(duckdb::DataChunk& rows) {
    if (row_count() + static_cast<std::int64_t>(rows.size()) > offsets_.size())
        throw duckdb::IOException("a column file has more rows than offsets");
    rows.Flatten();
    const std::span<SortEntry> entries = entries_in(memory_, count_ + rows.size());
    const auto* const offsets = duckdb::FlatVector::GetData<std::int64_t>(rows.data[1]);
    for (std::size_t row = 0; row < rows.size(); ++row) {
        if (duckdb::FlatVector::IsNull(rows.data[0], row)) continue;
        const OrderKey key = key_at(rows.data[0], row);
        entries[count_++] = {.key_low = static_cast<std::uint32_t>(key),
                             .key_high = static_cast<std::uint32_t>(key >> 32U),
                             .offset = static_cast<std::uint32_t>(offsets[row] - offsets_.first)};
    }
}

std::string_view SortedCopyBuilder::finish() {
    std::ranges::sort(entries_in(memory_, count_), {}, &SortEntry::key);
    return {reinterpret_cast<const char*>(memory_.get()),
            kHead.size() + count_ * sizeof(SortEntry)};
}

std::optional<std::vector<std::int64_t>> find_in_sorted_copy(const ColumnFile& copy,
                                                             const duckdb::LogicalType& type,
                                                             const duckdb::TableFilter& filter,
                                                             std::size_t most) {
    DLOG_ASSERT(copy.is_sorted_copy(), copy.path());
    WantedKeys wanted;
    narrow_wanted_keys(filter, type, wanted);
    std::vector<std::pair<OrderKey, OrderKey>> ranges;
    if (wanted.list && wanted.list->size() <= most) {
        for (const OrderKey key : *wanted.list) ranges.emplace_back(key, key);
    } else {
        // A filter without bounds may also accept NULL, which sorted copies omit.
        if (wanted.from == WantedKeys().from && wanted.to == WantedKeys().to) return std::nullopt;
        ranges.emplace_back(wanted.from, wanted.to);
    }
    const SortedCopyReader reader(copy);
    std::vector<std::int64_t> found;
    for (const auto& [from, to] : ranges) {
        for (const SortEntry& entry : reader.find(from, to, most + 1))
            found.push_back(copy.name().offsets.first + entry.offset);
        if (found.size() > most) return std::nullopt;
    }
    sort_unique(found);
    return found;
}

}  // namespace dlog::duck
