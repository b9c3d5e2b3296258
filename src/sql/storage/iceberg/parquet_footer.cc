#include "iceberg/parquet_footer.h"

#include <algorithm>
#include <array>
#include <vector>

#include "base/bytes.h"
#include "codec/varint.h"

namespace dlog::iceberg {
namespace {

/// The Thrift compact protocol types that occur in a Parquet footer.
enum class Kind : std::uint8_t {
    kStop = 0,
    kTrue = 1,
    kFalse = 2,
    kByte = 3,
    kI16 = 4,
    kI32 = 5,
    kI64 = 6,
    kDouble = 7,
    kBinary = 8,
    kList = 9,
    kStruct = 12,
};

constexpr int kDepthMax = 16;

// Field ids from parquet.thrift, grouped by struct.
constexpr int kFileSchema = 2, kFileRowCount = 3, kFileRowGroups = 4;
constexpr int kElementType = 1, kElementLength = 2, kElementRepetition = 3, kElementName = 4;
constexpr int kElementChildCount = 5, kElementPrecision = 8, kElementFieldId = 9;
constexpr int kElementLogicalType = 10;
constexpr int kLogicalTime = 7, kLogicalTimestamp = 8, kTimeUnit = 2, kUnitNanoseconds = 3;
constexpr int kGroupColumns = 1;
constexpr int kChunkMetadata = 3;
constexpr int kMetadataStatistics = 12, kMetadataFilterOffset = 14, kMetadataFilterLength = 15;
constexpr int kStatisticsMax = 5, kStatisticsMin = 6;
// Parquet physical types.
constexpr int kInt32 = 1, kInt64 = 2, kInt96 = 3, kFixedBytes = 7;

/// A decoded Thrift value of any type.
struct Node {
    std::int64_t field = 0;  ///< the field id in the enclosing struct
    std::int64_t number = 0;
    std::string_view bytes = {};   ///< a string, or the encoding of a struct
    std::vector<Node> parts = {};  ///< list elements or struct fields

    /// Returns an empty node with `field` 0 if the field is missing.
    [[nodiscard]] const Node& operator[](int wanted) const {
        static const Node kMissing;
        const auto found = std::ranges::find(parts, wanted, &Node::field);
        return found == parts.end() ? kMissing : *found;
    }
};

/// After a failure, all reads return zero, which terminates every struct.
class ThriftReader {
  public:
    explicit ThriftReader(std::string_view bytes) : rest_(bytes) {}

    [[nodiscard]] bool has_failed() const { return has_failed_; }

    Node read(Kind kind, int depth) {
        if (depth > kDepthMax) return fail();
        switch (kind) {
            case Kind::kTrue:  // a boolean takes one byte in a list
            case Kind::kFalse:
            case Kind::kByte:
                return {.number = take_byte()};
            case Kind::kI16:
            case Kind::kI32:
            case Kind::kI64:
                return {.number = take_signed()};
            case Kind::kDouble:
                return {.bytes = take(sizeof(double))};
            case Kind::kBinary:
                return {.bytes = take(take_unsigned())};
            case Kind::kList:
                return read_list(depth);
            case Kind::kStruct:
                return read_struct(depth);
            default:
                return fail();
        }
    }

    /// Stops after the field `last`.
    Node read_struct(int depth, std::optional<int> last = {}) {
        const std::string_view start = rest_;
        Node all;
        std::int64_t field = 0;
        for (std::uint8_t head = take_byte(); head != 0; head = take_byte()) {
            field = head >> 4 == 0 ? static_cast<std::int16_t>(take_signed()) : field + (head >> 4);
            const auto kind = static_cast<Kind>(head & 15);
            if (kind == Kind::kTrue || kind == Kind::kFalse) continue;
            all.parts.push_back(read(kind, depth + 1));
            all.parts.back().field = field;
            if (field == last) break;
        }
        all.bytes = start.substr(0, start.size() - rest_.size());
        return all;
    }

  private:
    Node read_list(int depth) {
        const std::uint8_t head = take_byte();
        const std::uint64_t count = head >> 4 == 15 ? take_unsigned() : head >> 4U;
        Node list;
        while (list.parts.size() < count && !has_failed_)
            list.parts.push_back(read(static_cast<Kind>(head & 15), depth + 1));
        return list;
    }

    Node fail() {
        has_failed_ = true;
        rest_ = {};
        return {};
    }

    std::string_view take(std::uint64_t count) {
        if (count > rest_.size()) return fail().bytes;
        const std::string_view taken = rest_.substr(0, count);
        rest_.remove_prefix(count);
        return taken;
    }

    std::uint8_t take_byte() {
        const std::string_view taken = take(1);
        return taken.empty() ? 0 : static_cast<std::uint8_t>(taken[0]);
    }

    std::uint64_t take_unsigned() {
        const ByteView bytes = as_bytes(rest_);
        std::uint64_t number = 0;
        const std::uint8_t* const after =
            codec::read_unsigned_varlong(bytes.data(), bytes.data() + bytes.size(), number);
        if (after == nullptr)
            fail();
        else
            rest_.remove_prefix(static_cast<std::size_t>(after - bytes.data()));
        return number;
    }

    std::int64_t take_signed() { return codec::un_zig_zag(take_unsigned()); }

    std::string_view rest_;
    bool has_failed_ = false;
};

std::optional<std::int64_t> bound_in(std::string_view bytes) {
    if (bytes.size() == 4) return load_little_endian<std::int32_t>(as_bytes(bytes).data());
    if (bytes.size() == 8) return load_little_endian<std::int64_t>(as_bytes(bytes).data());
    return std::nullopt;
}

std::optional<Bounds> bounds_of(const std::vector<Node>& row_groups, std::size_t column) {
    std::optional<Bounds> all;
    for (const Node& group : row_groups) {
        const std::vector<Node>& chunks = group[kGroupColumns].parts;
        if (column >= chunks.size()) return std::nullopt;
        const Node& statistics = chunks[column][kChunkMetadata][kMetadataStatistics];
        const auto least = bound_in(statistics[kStatisticsMin].bytes);
        const auto most = bound_in(statistics[kStatisticsMax].bytes);
        if (!least || !most) return std::nullopt;
        all = all ? Bounds{std::min(all->least, *least), std::max(all->most, *most)}
                  : Bounds{*least, *most};
    }
    return all;
}

std::string raw_element(const Node& element) {
    constexpr int kInt96Bytes = 12;
    const Node& logical = element[kElementLogicalType];
    const bool is_int96 = element[kElementType].number == kInt96;
    if (element[kElementChildCount].number != 0 ||
        (!is_int96 && logical[kLogicalTime][kTimeUnit][kUnitNanoseconds].field == 0 &&
         logical[kLogicalTimestamp][kTimeUnit][kUnitNanoseconds].field == 0))
        return {};
    std::string bytes;
    // The fields have the consecutive ids 1 to 4.
    const auto add_field = [&](Kind kind, std::uint64_t number) {
        std::array<std::uint8_t, codec::kVarlongBytesMax> digits{};
        bytes += static_cast<char>(0x10 | static_cast<int>(kind));
        bytes.append(digits.data(), codec::write_unsigned_varlong(digits.data(), number));
    };
    for (const std::int64_t number : {is_int96 ? kFixedBytes : element[kElementType].number,
                                      is_int96 ? kInt96Bytes : element[kElementLength].number,
                                      element[kElementRepetition].number})
        add_field(Kind::kI32, codec::zig_zag(number));
    add_field(Kind::kBinary, element[kElementName].bytes.size());
    return bytes + std::string(element[kElementName].bytes) + '\0';
}

void append_signed(std::string& bytes, std::int64_t number) {
    std::array<std::uint8_t, codec::kVarlongBytesMax> digits{};
    bytes.append(digits.data(),
                 codec::write_unsigned_varlong(digits.data(), codec::zig_zag(number)));
}

/// Uses the long form of a field header, which does not depend on the preceding field.
void append_field(std::string& bytes, Kind kind, int field, std::int64_t number) {
    bytes += static_cast<char>(kind);
    append_signed(bytes, field);
    append_signed(bytes, number);
}

/// Appends a BloomFilterHeader and the bitset.
void append_filter(std::string& bytes, std::string_view bitset) {
    append_field(bytes, Kind::kI32, 1, std::ssize(bitset));
    // The algorithm, the hash and the compression are unions, whose first member is an empty
    // struct: BLOCK, XXHASH and UNCOMPRESSED.
    for (int i = 0; i < 3; ++i) bytes.append("\x1c\x1c\0\0", 4);
    bytes.append(1, '\0').append(bitset);
}

std::string with_trailer(std::string footer) {
    std::array<std::uint8_t, sizeof(std::uint32_t)> size{};
    store_little_endian(size.data(), static_cast<std::uint32_t>(footer.size()));
    return footer.append(size.begin(), size.end()).append("PAR1");
}

}  // namespace

std::optional<std::uint32_t> footer_bytes(std::string_view trailer) {
    if (trailer.size() != kTrailerBytes || !trailer.ends_with("PAR1")) return std::nullopt;
    return load_little_endian<std::uint32_t>(as_bytes(trailer).data());
}

std::optional<Footer> parse_footer(std::string_view bytes) {
    ThriftReader reader(bytes);
    const Node file = reader.read(Kind::kStruct, 0);
    const Node& rows = file[kFileRowCount];
    if (reader.has_failed() || rows.field == 0 || rows.number < 0) return std::nullopt;
    Footer footer{.row_count = rows.number};
    std::size_t column = 0;
    for (const Node& element : file[kFileSchema].parts) {
        const Node& type = element[kElementType];
        if (type.field == 0) continue;  // A group node has no column of its own.
        const auto bounds = bounds_of(file[kFileRowGroups].parts, column++);
        if (bounds && (type.number == kInt32 || type.number == kInt64))
            footer.bounds.emplace(element[kElementFieldId].number, *bounds);
    }
    return footer;
}

std::optional<std::vector<SchemaElement>> parse_schema(std::string_view footer) {
    // One byte can become a Node.
    constexpr std::size_t kSchemaBytesMax = std::size_t{1} << 20;
    ThriftReader reader(footer.substr(0, kSchemaBytesMax));
    const Node file = reader.read_struct(0, kFileSchema);
    if (reader.has_failed()) return std::nullopt;
    std::vector<SchemaElement> schema;
    for (const Node& element : file[kFileSchema].parts) {
        if (element[kElementName].field == 0) return std::nullopt;
        schema.push_back({.bytes = element.bytes,
                          .child_count = element[kElementChildCount].number,
                          .precision = element[kElementPrecision].number,
                          .raw = raw_element(element)});
    }
    return schema;
}

std::string with_raw_nanoseconds(std::string_view footer, std::span<const SchemaElement> schema) {
    std::string changed;
    const char* copied = footer.data();
    for (const SchemaElement& element : schema) {
        if (element.raw.empty()) continue;
        changed.append(copied, element.bytes.data()).append(element.raw);
        copied = element.bytes.data() + element.bytes.size();
    }
    changed.append(copied, footer.data() + footer.size());
    return with_trailer(std::move(changed));
}

std::optional<std::string> with_bloom_filters(std::string_view footer, std::int64_t position,
                                              std::span<const ChunkFilter> filters) {
    ThriftReader reader(footer);
    const Node file = reader.read(Kind::kStruct, 0);
    if (reader.has_failed()) return std::nullopt;
    const std::vector<Node>& groups = file[kFileRowGroups].parts;
    std::string bytes;
    std::string changed;
    const char* copied = footer.data();
    for (const ChunkFilter& filter : filters) {
        if (filter.group >= groups.size()) return std::nullopt;
        const std::vector<Node>& chunks = groups[filter.group][kGroupColumns].parts;
        if (filter.leaf >= chunks.size()) return std::nullopt;
        const std::string_view metadata = chunks[filter.leaf][kChunkMetadata].bytes;
        if (metadata.empty() || metadata.data() < copied) return std::nullopt;
        // A struct has no length, so fields can be inserted before its stop byte.
        changed.append(copied, &metadata.back());
        copied = &metadata.back();
        const std::int64_t start = std::ssize(bytes);
        append_filter(bytes, filter.bitset);
        append_field(changed, Kind::kI64, kMetadataFilterOffset, position + start);
        append_field(changed, Kind::kI32, kMetadataFilterLength, std::ssize(bytes) - start);
    }
    changed.append(copied, footer.data() + footer.size());
    return std::move(bytes) + with_trailer(std::move(changed));
}

}  // namespace dlog::iceberg
