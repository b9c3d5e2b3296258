/// PostgreSQL type OIDs, names and modifiers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "pgcatalog/rows.h"

namespace dlog::pgcatalog {

/// The `pg_type` OIDs that the code refers to.
enum TypeOid : std::uint16_t {
    kBool = 16,
    kBytea = 17,
    kName = 19,
    kInt8 = 20,
    kInt2 = 21,
    kInt2Vector = 22,
    kInt4 = 23,
    kRegProc = 24,
    kText = 25,
    kOid = 26,
    kXid = 28,
    kOidVector = 30,
    kJson = 114,
    kFloat4 = 700,
    kFloat8 = 701,
    kTextArray = 1009,
    kBpChar = 1042,
    kVarChar = 1043,
    kDate = 1082,
    kTime = 1083,
    kTimestamp = 1114,
    kTimestampTz = 1184,
    kInterval = 1186,
    kTimeTz = 1266,
    kBit = 1560,
    kVarBit = 1562,
    kNumeric = 1700,
    kRegType = 2206,
    kAnyEnum = 3500,
    kVector = 16100,
    kVectorArray = 16101,
};

struct Type {
    Oid oid = kText;
    /// PostgreSQL's `typmod`: -1 if there is none.
    std::int64_t modifier = -1;

    bool operator==(const Type&) const = default;
};

/// Parses a built-in PostgreSQL type name, such as `character varying(20)[]`.
[[nodiscard]] std::optional<Type> parse_type(std::string_view text);
/// Maps the type of a topic's column, which may be a DuckDB type name. Unknown types map to text,
/// since their values are sent as text.
[[nodiscard]] Type type_of_field(std::string_view text);

/// The name that `format_type` gives one of PostgreSQL's own types.
[[nodiscard]] std::optional<std::string> type_name(Oid oid, std::optional<std::int64_t> modifier);

/// The type of an array's elements; 0 if it is no array.
[[nodiscard]] Oid element_of(Oid type);
/// Returns the base type of a domain, or else the type itself.
[[nodiscard]] Oid base_of(Oid type);

/// These five functions compute columns of `information_schema.columns`.
[[nodiscard]] Cell character_length(Type type);
[[nodiscard]] Cell numeric_precision(Type type);
[[nodiscard]] Cell numeric_radix(Type type);
[[nodiscard]] Cell numeric_scale(Type type);
[[nodiscard]] Cell datetime_precision(Type type);

}  // namespace dlog::pgcatalog
