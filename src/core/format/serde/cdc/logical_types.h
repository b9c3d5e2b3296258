/// Converts between the JSON of Kafka Connect's and Debezium's logical types, and the JSON that
/// DLog's columns read. Error messages have no final period.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dlog::cdc {

template <class T>
using Result = std::expected<T, std::string>;

enum class Kind : std::uint8_t {
    kOther,
    kBoolean,
    kInteger,
    kDecimal,  ///< also a floating-point column, which may receive a decimal
    kDate,
    kTime,
    kTimeTz,
    kTimestamp,
    kTimestampTz,
    kInterval,
    kBytes,
    kBits,
    kJson,
};

inline constexpr int kDecimalScaleMax = 1000;

/// The meaning of a JSON string that stands for a decimal or for bytes.
enum class Strings : std::uint8_t { kUnknown, kBase64, kText };

/// The encoding of a value, or of the elements of an array.
struct Encoding {
    Kind kind = Kind::kOther;
    /// A number counts units of 10^-scale: of seconds for a time. Unset if it is not known.
    /// For a bit string, it is the fixed length.
    std::optional<int> scale = {};
    Strings strings = Strings::kUnknown;
    bool is_typed = false;  ///< See `Assumptions::is_typed`.

    bool operator==(const Encoding&) const = default;
};

/// The settings that state what a record without a schema cannot.
struct Assumptions {
    std::optional<int> time_scale = {};
    Strings decimals = Strings::kUnknown;
    /// The JSON was decoded from Avro or Protobuf, so decimals and bytes have their SQL form.
    bool is_typed = false;
};

/// Returns the kind and the scale of a SQL type, or of its elements.
[[nodiscard]] Encoding encoding_of_type(std::string_view sql_type);
/// Returns the schema itself, unless it is that of an array.
[[nodiscard]] std::string_view schema_of_elements(std::string_view schema);
/// Returns the encoding that a Connect schema, in JsonConverter's form, states.
[[nodiscard]] Encoding encoding_of_schema(std::string_view schema);
/// Returns the name and the schema of each field of a Connect schema.
[[nodiscard]] std::vector<std::pair<std::string, std::string_view>> fields_of_schema(
    std::string_view schema);
/// Chooses how to read a value for a column. `stated` is unset if the record has no schema.
[[nodiscard]] Encoding choose_encoding(const Encoding& column,
                                       const std::optional<Encoding>& stated,
                                       const Assumptions& assumptions);

/// Appends the value as the column reads it. Scalars get the text form in which SQL prints them.
/// It also fails once `to` has more than `bytes_max`.
[[nodiscard]] Result<void> append_sql_value(std::string& to, std::string_view json,
                                            const Encoding& encoding,
                                            std::size_t bytes_max = SIZE_MAX);

/// Converts SQL's text of a BLOB.
[[nodiscard]] std::string base64_of_blob(std::string_view text);

/// Returns the value of an object's first member with this name, or an empty view.
[[nodiscard]] std::string_view find_member(std::string_view object, std::string_view name);

}  // namespace dlog::cdc
