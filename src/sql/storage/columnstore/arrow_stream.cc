#include "columnstore/arrow_stream.h"

#include <array>
#include <bit>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <initializer_list>
#include <string_view>
#include <vector>

#include "duck/errors.h"

namespace dlog::duck {
namespace {

static_assert(std::endian::native == std::endian::little, "Arrow's bytes are little-endian");

/// The alignment of messages, and of the buffers in them.
constexpr std::size_t kAlignment = 8;

void pad(std::string& bytes, std::size_t alignment) {
    bytes.resize((bytes.size() + alignment - 1) / alignment * alignment, '\0');
}

/// Writes a flatbuffer starting at its root, so a referenced object follows the field that refers
/// to it (FlatBuffers' documentation, "Internals"). Positions count from the start of the buffer.
class FlatWriter {
  public:
    /// The position of the reference to the root table.
    static constexpr std::size_t kRoot = 0;
    static constexpr std::size_t kFieldsMax = 8;

    struct Table {
        std::array<std::size_t, kFieldsMax> fields = {};
        [[nodiscard]] std::size_t operator[](std::size_t field) const { return fields[field]; }
    };

    /// Adds a zero-filled table and points the field at `from` to it. `widths` are the field sizes
    /// in bytes, with 0 for an omitted field.
    Table table(std::size_t from, std::initializer_list<std::size_t> widths) {
        pad(bytes_, sizeof(std::uint32_t));
        const std::size_t vtable = bytes_.size();
        const auto count = static_cast<std::uint16_t>(widths.size());
        const std::size_t vtable_bytes = (count + 2) * sizeof(std::uint16_t);
        bytes_.resize(vtable + vtable_bytes);
        pad(bytes_, sizeof(std::uint32_t));
        const std::size_t start = bytes_.size();
        bytes_.resize(start + sizeof(std::int32_t));
        Table table;
        std::size_t at = 0;
        for (const std::size_t width : widths) {
            if (width > 0) {
                pad(bytes_, width);
                table.fields[at] = bytes_.size();
                put(vtable + (at + 2) * sizeof(std::uint16_t),
                    static_cast<std::uint16_t>(bytes_.size() - start));
                bytes_.resize(bytes_.size() + width);
            }
            ++at;
        }
        put(vtable, static_cast<std::uint16_t>(vtable_bytes));
        put(vtable + sizeof(std::uint16_t), static_cast<std::uint16_t>(bytes_.size() - start));
        put(start, static_cast<std::int32_t>(start - vtable));
        refer(from, start);
        return table;
    }

    /// Adds `count` zero-filled elements and returns the position of the first.
    std::size_t vector(std::size_t from, std::size_t count, std::size_t width) {
        pad(bytes_, sizeof(std::uint32_t));
        // The count directly precedes the elements, which must be aligned.
        if (width >= kAlignment && bytes_.size() % kAlignment == 0) bytes_.append(4, '\0');
        refer(from, bytes_.size());
        append(static_cast<std::uint32_t>(count));
        const std::size_t start = bytes_.size();
        bytes_.resize(start + count * width);
        return start;
    }

    void text(std::size_t from, std::string_view text) {
        pad(bytes_, sizeof(std::uint32_t));
        refer(from, bytes_.size());
        append(static_cast<std::uint32_t>(text.size()));
        bytes_.append(text).push_back('\0');
    }

    template <class T>
    void put(std::size_t at, T value) {
        std::memcpy(bytes_.data() + at, &value, sizeof(value));
    }

    [[nodiscard]] std::string take() {
        pad(bytes_, kAlignment);
        return std::move(bytes_);
    }

  private:
    template <class T>
    void append(T value) {
        bytes_.append(reinterpret_cast<const char*>(&value), sizeof(value));
    }
    void refer(std::size_t from, std::size_t to) {
        put(from, static_cast<std::uint32_t>(to - from));
    }

    std::string bytes_ = std::string(sizeof(std::uint32_t), '\0');
};

// Constants from Arrow's Message.fbs and Schema.fbs.

constexpr std::int16_t kVersion5 = 4;
enum class MessageHeader : std::uint8_t { kSchema = 1, kRecordBatch = 3 };
enum class ArrowKind : std::uint8_t {
    kNone = 0,
    kInt = 2,
    kFloatingPoint = 3,
    kBinary = 4,
    kUtf8 = 5,
    kBool = 6,
    kDecimal = 7,
    kDate = 8,
    kTime = 9,
    kTimestamp = 10,
    kInterval = 11,
    kList = 12,
    kStruct = 13,
    kFixedSizeList = 16,
    kMap = 17,
};
constexpr std::int16_t kMonthDayNano = 2;

/// A parsed format string of the C data interface, such as "d:18,2".
struct ArrowType {
    ArrowKind kind = ArrowKind::kNone;
    /// The size of a value in bytes; 0 for variable-length, nested and bit-packed types.
    std::size_t width = 0;
};

/// Parses the numbers after the colon of a format string.
std::array<std::int32_t, 2> numbers_of(std::string_view format) {
    std::array<std::int32_t, 2> numbers = {};
    const char* at = format.data() + format.find(':') + 1;
    const char* const end = format.data() + format.size();
    for (std::int32_t& number : numbers) {
        at = std::from_chars(at, end, number).ptr;
        if (at != end) ++at;
    }
    return numbers;
}

/// Maps "s", "m", "u" and "n" to Arrow's time units, from seconds to nanoseconds.
std::int16_t time_unit_of(char sign) {
    return static_cast<std::int16_t>(std::string_view("smun").find(sign));
}

ArrowType parse_arrow_type(std::string_view format) {
    constexpr std::string_view kIntegers = "cCsSiIlL";
    if (const auto at = kIntegers.find(format); format.size() == 1 && at != std::string_view::npos)
        return {ArrowKind::kInt, std::size_t{1} << (at / 2)};
    if (format == "b") return {ArrowKind::kBool};
    if (format == "f") return {ArrowKind::kFloatingPoint, 4};
    if (format == "g") return {ArrowKind::kFloatingPoint, 8};
    if (format == "u") return {ArrowKind::kUtf8};
    if (format == "z") return {ArrowKind::kBinary};
    if (format == "tdD") return {ArrowKind::kDate, 4};
    if (format == "tin") return {ArrowKind::kInterval, 16};
    if (format == "+l") return {ArrowKind::kList};
    if (format == "+s") return {ArrowKind::kStruct};
    if (format == "+m") return {ArrowKind::kMap};
    if (format.starts_with("d:")) return {ArrowKind::kDecimal, 16};
    if (format.starts_with("tt")) return {ArrowKind::kTime, time_unit_of(format[2]) < 2 ? 4U : 8U};
    if (format.starts_with("ts")) return {ArrowKind::kTimestamp, 8};
    if (format.starts_with("+w:")) return {ArrowKind::kFixedSizeList};
    reject("Arrow's type \"" + std::string(format) + "\" is not supported");
}

void write_type(FlatWriter& out, std::size_t from, std::string_view format) {
    const ArrowType type = parse_arrow_type(format);
    switch (type.kind) {
        case ArrowKind::kInt: {
            const auto table = out.table(from, {4, 1});
            out.put(table[0], static_cast<std::int32_t>(type.width * 8));
            out.put(table[1], static_cast<std::uint8_t>(format[0] >= 'a' ? 1 : 0));
            return;
        }
        case ArrowKind::kFloatingPoint:
            return out.put(out.table(from, {2})[0],
                           static_cast<std::int16_t>(type.width == 4 ? 1 : 2));
        case ArrowKind::kDecimal: {
            const auto table = out.table(from, {4, 4, 4});
            const auto [precision, scale] = numbers_of(format);
            out.put(table[0], precision);
            out.put(table[1], scale);
            out.put(table[2], std::int32_t{128});
            return;
        }
        case ArrowKind::kTime: {
            const auto table = out.table(from, {2, 4});
            out.put(table[0], time_unit_of(format[2]));
            out.put(table[1], static_cast<std::int32_t>(type.width * 8));
            return;
        }
        case ArrowKind::kTimestamp: {
            const std::string_view zone = format.substr(format.find(':') + 1);
            const auto table = out.table(from, {2, zone.empty() ? 0U : 4U});
            out.put(table[0], time_unit_of(format[2]));
            if (!zone.empty()) out.text(table[1], zone);
            return;
        }
        case ArrowKind::kInterval:
            return out.put(out.table(from, {2})[0], kMonthDayNano);
        case ArrowKind::kFixedSizeList:
            return out.put(out.table(from, {4})[0], numbers_of(format)[0]);
        case ArrowKind::kDate:
            // The unit stays 0, which means days.
            (void)out.table(from, {2});
            return;
        default:
            (void)out.table(from, {});
            return;
    }
}

void write_field(FlatWriter& out, std::size_t from, const ArrowSchema& field) {
    // Fields: name, nullable, type tag, type, dictionary, children.
    const auto table = out.table(from, {4, 1, 1, 4, 0, 4});
    out.text(table[0], field.name == nullptr ? "" : field.name);
    out.put(table[1], static_cast<std::uint8_t>((field.flags & ARROW_FLAG_NULLABLE) != 0 ? 1 : 0));
    out.put(table[2], static_cast<std::uint8_t>(parse_arrow_type(field.format).kind));
    write_type(out, table[3], field.format);
    const auto count = static_cast<std::size_t>(field.n_children);
    const std::size_t children = out.vector(table[5], count, 4);
    for (std::size_t at = 0; at < count; ++at)
        write_field(out, children + at * 4, *field.children[at]);
}

/// Begins a message. Field 2 of the returned table is for the header.
FlatWriter::Table begin_message(FlatWriter& out, MessageHeader header, std::size_t body_bytes) {
    // Fields: version, header tag, header, body length.
    const auto table = out.table(FlatWriter::kRoot, {2, 1, 4, 8});
    out.put(table[0], kVersion5);
    out.put(table[1], static_cast<std::uint8_t>(header));
    out.put(table[3], static_cast<std::int64_t>(body_bytes));
    return table;
}

void append_message(std::string& to, FlatWriter& message) {
    constexpr std::uint32_t kContinuation = 0xFFFFFFFF;
    const std::string bytes = message.take();
    const auto size = static_cast<std::uint32_t>(bytes.size());
    to.append(reinterpret_cast<const char*>(&kContinuation), sizeof(kContinuation));
    to.append(reinterpret_cast<const char*>(&size), sizeof(size));
    to += bytes;
}

/// The body of a record batch. Each column precedes its members, as in the message metadata.
struct Body {
    struct Node {
        std::int64_t length = 0;
        std::int64_t null_count = 0;
    };
    struct Piece {
        std::int64_t offset = 0;
        std::int64_t length = 0;
    };

    void add(const void* data, std::size_t size) {
        pieces.push_back({.offset = static_cast<std::int64_t>(bytes.size()),
                          .length = static_cast<std::int64_t>(size)});
        if (size > 0) bytes.append(static_cast<const char*>(data), size);
        pad(bytes, kAlignment);
    }

    void add(const ArrowSchema& field, const ArrowArray& array) {
        if (array.offset != 0) reject("an Arrow array with a nonzero offset is not supported");
        const auto length = static_cast<std::size_t>(array.length);
        nodes.push_back({.length = array.length, .null_count = array.null_count});
        const std::size_t bit_bytes = (length + 7) / 8;
        add(array.buffers[0], array.null_count == 0 ? 0 : bit_bytes);
        const ArrowType type = parse_arrow_type(field.format);
        if (type.width > 0) add(array.buffers[1], length * type.width);
        if (type.kind == ArrowKind::kBool) add(array.buffers[1], bit_bytes);
        const bool has_bytes = type.kind == ArrowKind::kUtf8 || type.kind == ArrowKind::kBinary;
        if (has_bytes || type.kind == ArrowKind::kList || type.kind == ArrowKind::kMap) {
            const auto* const ends = static_cast<const std::int32_t*>(array.buffers[1]);
            add(ends, length == 0 ? 0 : (length + 1) * sizeof(*ends));
            if (has_bytes)
                add(array.buffers[2], length == 0 ? 0 : static_cast<std::size_t>(ends[length]));
        }
        for (std::int64_t at = 0; at < array.n_children; ++at)
            add(*field.children[at], *array.children[at]);
    }

    std::vector<Node> nodes;
    std::vector<Piece> pieces;
    std::string bytes;
};

template <class Struct>
void write_structs(FlatWriter& out, std::size_t from, const std::vector<Struct>& all) {
    std::size_t at = out.vector(from, all.size(), sizeof(Struct));
    for (const Struct& each : all) {
        out.put(at, each);
        at += sizeof(each);
    }
}

}  // namespace

void append_arrow_schema(std::string& to, const ArrowSchema& schema) {
    FlatWriter out;
    const auto message = begin_message(out, MessageHeader::kSchema, 0);
    // Fields: endianness (0 is little-endian), schema fields.
    const auto table = out.table(message[2], {2, 4});
    const auto count = static_cast<std::size_t>(schema.n_children);
    const std::size_t fields = out.vector(table[1], count, 4);
    for (std::size_t at = 0; at < count; ++at)
        write_field(out, fields + at * 4, *schema.children[at]);
    append_message(to, out);
}

void append_arrow_batch(std::string& to, const ArrowSchema& schema, const ArrowArray& array) {
    Body body;
    for (std::int64_t at = 0; at < array.n_children; ++at)
        body.add(*schema.children[at], *array.children[at]);
    FlatWriter out;
    const auto message = begin_message(out, MessageHeader::kRecordBatch, body.bytes.size());
    // Fields: row count, nodes, buffers.
    const auto table = out.table(message[2], {8, 4, 4});
    out.put(table[0], array.length);
    write_structs(out, table[1], body.nodes);
    write_structs(out, table[2], body.pieces);
    append_message(to, out);
    to += body.bytes;
}

void append_arrow_end(std::string& to) {
    constexpr std::uint32_t kEnd[] = {0xFFFFFFFF, 0};
    to.append(reinterpret_cast<const char*>(kEnd), sizeof(kEnd));
}

}  // namespace dlog::duck
