#include "ddl/column_types.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/user_types.h"
#include "schema/user_types.h"
#include "statements/parser/fragments.h"

namespace dlog::ddl {

namespace {

/// A type that the engine lacks, or supports only without a length or precision.
struct KeptType {
    std::string_view written;  ///< the type name without its modifier
    std::string_view name;
    std::string_view engine;
    /// The bounds of the type modifier. If `most` is 0, the type takes no modifier.
    std::int64_t least = 0;
    std::int64_t most = 0;
    std::string_view ending = {};  ///< text after the modifier
};

constexpr std::int64_t kLengthMax = 10'485'760;
constexpr std::string_view kZone = " WITH TIME ZONE";
constexpr std::string_view kZonedTime = "TIME WITH TIME ZONE";
constexpr std::string_view kZonedTimestamp = "TIMESTAMP WITH TIME ZONE";

constexpr std::array<KeptType, 28> kKept = {{
    {"text", "TEXT", "VARCHAR"},
    {"varchar", "VARCHAR", "VARCHAR", 1, kLengthMax},
    {"character varying", "VARCHAR", "VARCHAR", 1, kLengthMax},
    {"char varying", "VARCHAR", "VARCHAR", 1, kLengthMax},
    {"char", "CHAR", "VARCHAR", 1, kLengthMax},
    {"character", "CHAR", "VARCHAR", 1, kLengthMax},
    {"bpchar", "CHAR", "VARCHAR", 1, kLengthMax},
    // In a topic's `schema` setting, BIT without a length is unbounded.
    {"bit", "BIT", "BIT", 1, kLengthMax},
    {"varbit", "VARBIT", "BIT", 1, kLengthMax},
    {"bit varying", "VARBIT", "BIT", 1, kLengthMax},
    {"timestamp", "TIMESTAMP", "TIMESTAMP", 0, 6},
    {"timestamp without time zone", "TIMESTAMP", "TIMESTAMP", 0, 6},
    {"timestamptz", "TIMESTAMP", kZonedTimestamp, 0, 6, kZone},
    {"timestamp with time zone", "TIMESTAMP", kZonedTimestamp, 0, 6, kZone},
    {"time", "TIME", "TIME", 0, 6},
    {"time without time zone", "TIME", "TIME", 0, 6},
    {"timetz", "TIME", kZonedTime, 0, 6, kZone},
    {"time with time zone", "TIME", kZonedTime, 0, 6, kZone},
    {"interval", "INTERVAL", "INTERVAL", 0, 6},
    {"name", "NAME", "VARCHAR"},
    {"inet", "INET", "VARCHAR"},
    {"cidr", "CIDR", "VARCHAR"},
    {"macaddr", "MACADDR", "VARCHAR"},
    {"xml", "XML", "VARCHAR"},
    {"oid", "OID", "BIGINT"},
    // The engine's `float` has four bytes.
    {"float", "DOUBLE", "DOUBLE", 1, 53},
    {"jsonb", "JSONB", "JSONB"},
    {"json", "JSON", "JSON"},
}};

/// A parsed type name, such as `timestamp(3) with time zone[]`.
struct Parts {
    const KeptType* kept = nullptr;  ///< null for the engine's own types
    std::optional<std::int64_t> number = {};
    std::string brackets = {};
};

Parts parts_of(std::string_view text) {
    const auto type = parser::parse_type_name(text);
    if (!type || type->modifiers.size() > 1 ||
        (!type->schema.empty() && type->schema != "pg_catalog"))
        return {};
    const auto* const found = std::ranges::find(kKept, type->name, &KeptType::written);
    return {.kept = found == kKept.end() ? nullptr : found,
            .number = type->modifiers.empty() ? std::nullopt : std::optional(type->modifiers[0]),
            .brackets = type->brackets()};
}

}  // namespace

Result<std::string> declared_type(Database& database, std::string_view written,
                                  std::string* domain) {
    // pg_dump qualifies the type of an extension with its schema.
    if (written.starts_with("public.vector")) written.remove_prefix(written.find('.') + 1);
    auto [kept, number, brackets] = parts_of(written);
    if (kept == nullptr) {
        auto name = database.type_name(written);
        if (name && !schema::enum_of(*name)) return name;
        DLOG_TRY_ASSIGN(const auto stored, find_user_type(database, written, domain));
        return stored ? *stored : name;
    }
    if (number && (*number < kept->least || *number > kept->most || kept->most == 0))
        return fail(sqlstate::kInvalidParameterValue, "type " + std::string(kept->written) +
                                                          " cannot have the size " +
                                                          std::to_string(*number));
    if (kept->written == "float") {
        constexpr std::int64_t kRealBits = 24;
        return (number && *number <= kRealBits ? "FLOAT" : "DOUBLE") + brackets;
    }
    // Values are stored without padding, so a length is needed to restore it.
    if (!number && kept->written == "bpchar")
        return reject("a column of type bpchar needs a length", "Use text, or char(n).");
    if (!number && (kept->name == "CHAR" || kept->name == "BIT")) number = 1;
    const std::string size = number ? '(' + std::to_string(*number) + ')' : "";
    return std::string(kept->name) + size + std::string(kept->ending) + brackets;
}

std::string engine_type(std::string_view declared) {
    const Parts parts = parts_of(declared);
    // In a stored schema, FLOAT means DuckDB's four-byte type, not PostgreSQL's eight-byte `float`.
    if (parts.kept == nullptr || parts.kept->written == "float") return std::string(declared);
    return std::string(parts.kept->engine) + parts.brackets;
}

std::string parsed_type(Database& database, const contract::Field& field) {
    return database.type_name(engine_type(field.type)).value_or("VARCHAR");
}

bool is_padded(std::string_view declared) {
    // Most types need no parsing.
    if (declared.empty() || !std::string_view("bcp").contains(lower_ascii(declared[0])))
        return false;
    const Parts parts = parts_of(declared);
    return parts.kept != nullptr && parts.kept->name == "CHAR";
}

bool is_varchar(std::string_view declared) {
    const Parts parts = parts_of(declared);
    return parts.kept != nullptr && parts.kept->name == "VARCHAR";
}

std::optional<std::size_t> length_of(std::string_view declared) {
    if (!declared.contains('(')) return std::nullopt;
    const Parts parts = parts_of(declared);
    if (parts.kept == nullptr || parts.kept->most != kLengthMax || parts.number < 1)
        return std::nullopt;
    return static_cast<std::size_t>(*parts.number);
}

std::optional<std::int64_t> precision_of(std::string_view declared) {
    if (!declared.contains('(')) return std::nullopt;
    const Parts parts = parts_of(declared);
    const bool is_time = parts.kept != nullptr &&
                         (parts.kept->name.starts_with("TIME") || parts.kept->name == "INTERVAL");
    return is_time ? parts.number : std::nullopt;
}

bool has_modifier(std::string_view declared) {
    return length_of(declared) || precision_of(declared) || is_padded(declared);
}

std::string assignment_cast(const std::string& value, const std::string& declared) {
    std::string type = engine_type(declared);
    if (type.starts_with("BIT")) type.insert(0, "VAR");  // In a cast, BIT means BIT(1).
    const std::string cast = "CAST((" + value + ") AS " + type + ')';
    if (!has_modifier(declared)) return cast;
    return R"("pg:fit_type"()" + cast + ", " + in_quotes(declared, '\'') + ')';
}

std::string_view sequence_type(std::string_view type) {
    const std::string word = lower_ascii(type);
    if (word == "smallserial" || word == "serial2" || word == "smallint") return "smallint";
    if (word == "serial" || word == "serial4" || word == "integer") return "integer";
    if (word == "bigserial" || word == "serial8" || word == "bigint") return "bigint";
    return {};
}

}  // namespace dlog::ddl
