/// A compiled Avro or Protobuf schema: a flat table of types that refer to each other by index.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "serde/codec.h"

namespace dlog::serde {

using TypeId = std::uint32_t;

/// The limit for nested values. It is also the default of Protobuf's libraries.
inline constexpr int kValueDepthMax = 100;
inline constexpr std::int32_t kScaleMax = 1000;
inline constexpr std::size_t kCompiledBytesMax = 8 << 20;

/// The scalars come first, and end with kEnum.
enum class Kind : std::uint8_t {
    kNull,
    kBoolean,
    kInt,
    kLong,
    kUnsignedInt,
    kUnsignedLong,
    kFloat,
    kDouble,
    kBytes,
    kString,
    kFixed,
    kEnum,
    kRecord,  ///< also a Protobuf message
    kArray,   ///< also a repeated field
    kMap,
    kUnion,
};

/// The wire form of a Protobuf integer.
enum class Encoding : std::uint8_t { kVarint, kZigZag, kFixed };

/// An Avro logical type, or the meaning of a well-known Protobuf type.
enum class Logical : std::uint8_t {
    kNone,
    kDecimal,
    kUuid,
    kDate,
    kTime,
    kTimestamp,
    kLocalTimestamp,
    kWrapper,  ///< a message that stands for its only field: Int64Value, Struct, ListValue
    kValue,    ///< google.protobuf.Value, which stands for the field that is set
    kNull,     ///< the enum google.protobuf.NullValue
};

/// Determines how a scalar is shown in JSON.
struct Form {
    Kind kind = Kind::kNull;
    Logical logical = Logical::kNone;
    std::int32_t scale = 0;  ///< the fractional digits of a decimal, or of the seconds of a time
};

/// The presence of a Protobuf field. An implicit field is zero or empty if it is absent.
enum class Presence : std::uint8_t { kExplicit, kImplicit, kRequired };

/// A field of a record, a branch of a union, or a symbol of an enum.
struct Field {
    std::string name;  ///< for a branch, its tag
    TypeId type = 0;
    std::int32_t number = 0;  ///< Protobuf's number; for Avro, the position
    std::vector<std::string> aliases = {};
    std::string default_json = {};  ///< in the form that `Codec::decode` outputs; empty if none
    Presence presence = Presence::kExplicit;
    std::int32_t oneof = -1;
    bool is_packed = false;
    bool is_group = false;
};

struct Type {
    Form form;
    Encoding encoding = Encoding::kVarint;
    std::string name = {};  ///< the full name of a named type
    std::vector<std::string> aliases = {};
    /// Ordered by number for Protobuf, except in an enum. A Protobuf map has its key and value
    /// here.
    std::vector<Field> fields = {};
    TypeId item = 0;             ///< an array's item, or a map's value
    std::uint32_t size = 0;      ///< of a fixed, in bytes
    std::int32_t precision = 0;  ///< of a decimal; 0 if it is unconstrained
    std::string default_symbol = {};
    std::vector<TypeId> nested = {};  ///< the messages that are declared within this one

    [[nodiscard]] bool is(Kind kind) const { return form.kind == kind; }
};

struct Table {
    SchemaType type = SchemaType::kAvro;
    std::vector<Type> types = {};
    /// Avro's one root, or the top-level messages of the Protobuf file.
    std::vector<TypeId> roots = {};
    std::string package = {};
    std::string program = {};  ///< only for JSON Schema, which has no types here

    [[nodiscard]] const Type& operator[](TypeId id) const { return types[id]; }
};

[[nodiscard]] std::string write_table(Table table);
/// Checks everything that the codecs rely on for memory safety and for valid JSON.
[[nodiscard]] Result<Table> read_table(std::string_view compiled);

/// Returns Avro's name for the kind: `int`, `record`.
[[nodiscard]] std::string_view name_of(Kind kind);
/// Returns the full name of a named type, and otherwise the name of its kind.
[[nodiscard]] std::string_view name_of(const Type& type);
/// Returns the name of a Protobuf type without the file's package, which may change.
[[nodiscard]] std::string_view local_name(const Table& table, const Type& type);

/// Returns the only branch of a union that is not null. Null if there are several, or none.
[[nodiscard]] const Field* sole_branch(const Table& table, const Type& type);

// Schema resolution, which both the decoders and the compatibility checks follow.

/// Whether Avro reads one kind as another: `int` as `long`, `bytes` as `string`.
[[nodiscard]] bool is_promotion(Kind writer, Kind reader);
/// Whether the Avro types have the same unqualified name, or the reader has a matching alias.
[[nodiscard]] bool names_match(const Type& writer, const Type& reader);
/// Returns the branch of the reader's union that receives the writer's type, or null.
[[nodiscard]] const Field* find_branch(const Type& writer, const Table& table, const Type& reader);
/// Returns the writer's field, or null, for each field of the reader. No field is used twice.
[[nodiscard]] std::vector<const Field*> match_fields(SchemaType type, const Type& writer,
                                                     const Type& reader);

/// A Protobuf message, and its position at each level of nesting.
struct MessagePath {
    TypeId type = 0;
    std::vector<std::int32_t> indexes = {};
};
/// Returns the messages of a Protobuf file in the order of their declarations.
[[nodiscard]] std::vector<MessagePath> messages_of(const Table& table);

}  // namespace dlog::serde
