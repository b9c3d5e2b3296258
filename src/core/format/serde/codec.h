/// Converts Avro, Protobuf and JSON Schema payloads to and from the JSON that DLog's columns read.
///
/// A *payload* is what follows the schema id in a frame (`frame.h`). In the JSON, a record is an
/// object, and a scalar has the text form in which SQL prints it: `12.50`, `"2026-01-02"`,
/// `"2026-01-02 03:04:05.5+00"`, `"a\\x00"`, `"NaN"`. An enum is its symbol. A union of null and
/// one type is its value, and a wider one is tagged: `{"int":1}`. docs/formats/serde.md has the
/// rest. Error messages name the field, and have no final period.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schema/columns.h"
#include "serde/schema_type.h"

namespace dlog::serde {

template <class T>
using Result = std::expected<T, std::string>;

struct Plan;

/// A loaded schema. Immutable and cheap to copy; any thread may use it.
///
/// A Protobuf schema has several messages. A `message` parameter is the full name of one, or empty
/// for the first. The other schema types ignore it.
class Codec {
  public:
    /// Loads `idl::Compiled::compiled`, which is untrusted.
    [[nodiscard]] static Result<Codec> load(std::string_view compiled);

    [[nodiscard]] SchemaType type() const;
    /// An estimate of the heap memory in use, for caches. It is at most 32 MiB.
    [[nodiscard]] std::size_t memory_bytes() const;

    /// Returns the reason why the payload is invalid, or nothing if it is valid.
    ///
    /// This and `decode` add their cost to `work`, also if they fail. Its unit is a byte of output,
    /// or about 10 ns. A small payload can cost much, so a shared thread must bound the sum.
    [[nodiscard]] std::optional<std::string> find_error(std::string_view payload,
                                                        std::size_t* work = nullptr) const;
    /// Appends the payload's JSON, which is an object only if the schema is a record. For Avro and
    /// Protobuf, it fails exactly if `find_error` does. A JSON payload is copied unchecked. After a
    /// failure, `json` is unchanged. Time and output are linear in the payload's size.
    [[nodiscard]] Result<void> decode(std::string_view payload, std::string& json,
                                      std::size_t* work = nullptr) const;
    /// Appends the payload for `json`. An absent member takes its field's default, or else null.
    /// Fails on an unknown member that is not null, on a null that its field cannot hold, and on a
    /// value that would have to be rounded. After a failure, `payload` is unchanged.
    [[nodiscard]] Result<void> encode(std::string_view json, std::string& payload,
                                      std::string_view message = {}) const;

    /// Returns a column for each field. Empty if the schema is not a record, as is common for keys.
    [[nodiscard]] std::vector<schema::Column> columns(std::string_view message = {}) const;
    /// Returns the SQL type of a whole value: `BIGINT` for the Avro schema `"long"`.
    [[nodiscard]] std::string sql_type(std::string_view message = {}) const;
    /// Returns the full name of a payload's Protobuf message or Avro record, or an empty string.
    [[nodiscard]] std::string message_of(std::string_view payload) const;
    /// Returns the full names of a Protobuf file's messages. Those that no other one uses are
    /// first.
    [[nodiscard]] std::vector<std::string> messages() const;

  private:
    friend class Decoder;
    struct Loaded;

    explicit Codec(std::shared_ptr<const Loaded> loaded) : loaded_(std::move(loaded)) {}

    std::shared_ptr<const Loaded> loaded_;
};

/// A top-level member, for scans that bypass JSON.
struct Cell {
    enum class Kind : std::uint8_t {
        kNull,
        kBoolean,    ///< `integer` is 0 or 1
        kInteger,    ///< `integer`
        kReal,       ///< `real`; for a column of type REAL, it is exactly a float
        kText,       ///< `text` is valid UTF-8
        kDate,       ///< `integer` is in days since 1970
        kTimestamp,  ///< `integer` is in microseconds since 1970, with or without a time zone
        kJson,       ///< `text` is the member's JSON: any other type
    };
    Kind kind = Kind::kNull;
    std::int64_t integer = 0;
    double real = 0;
    std::string_view text = {};
};

/// Decodes the payloads of one schema version, the *writer*, in the shape of another, the *reader*.
/// Immutable and cheap to copy; any thread may use it. Creation costs about as much as
/// `Codec::load`, so keep one for each writer.
///
/// - A field takes the reader's name. Avro fields match by name or alias, Protobuf's by number.
/// - A field that only the reader has takes its default, and is absent if there is none.
/// - A field that only the writer has is kept at the top level, unless the reader uses its name.
/// - A value is promoted to the reader's type. If it cannot be, it keeps the writer's form, and the
///   column's cast decides. So any two schemas can be paired, even of different types.
class Decoder {
  public:
    /// With `members`, only these top-level members (by the reader's names) are output. The others
    /// are still validated, so the choice never changes whether a payload can be decoded. A JSON
    /// payload is always copied whole. Fails only if the pair of schemas is too complex.
    [[nodiscard]] static Result<Decoder> of(
        const Codec& writer, const Codec& reader,
        std::optional<std::span<const std::string>> members = std::nullopt);

    [[nodiscard]] std::size_t memory_bytes() const;
    /// For a value that will be written again with the reader: decoding fails if the payload has
    /// data that the reader cannot hold, such as an unknown Protobuf field. No null is omitted.
    [[nodiscard]] static Result<Decoder> lossless(const Codec& writer, const Codec& reader);

    /// Like `Codec::decode`.
    [[nodiscard]] Result<void> decode(std::string_view payload, std::string& json,
                                      std::size_t* work = nullptr) const;
    /// A faster `decode` for Avro records: fills one cell for each of `members`, which must be
    /// distinct. The cells refer to `payload` and `scratch`. Returns false for other schemas and
    /// for an invalid payload; the caller then uses `decode`.
    [[nodiscard]] bool read_cells(std::string_view payload, std::span<Cell> cells,
                                  std::string& scratch) const;

  private:
    explicit Decoder(std::shared_ptr<const Plan> plan) : plan_(std::move(plan)) {}

    std::shared_ptr<const Plan> plan_;
};

}  // namespace dlog::serde
