#include "pgcatalog/types.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/ascii.h"
#include "base/trim.h"
#include "pgcatalog/facts.h"
#include "schema/user_types.h"
#include "statements/parser/fragments.h"

namespace dlog::pgcatalog {
namespace {

using Spelling = std::pair<std::string_view, Oid>;

/// The modifier of a string or numeric type includes PostgreSQL's four-byte header.
constexpr std::int64_t kHeaderBytes = 4;
constexpr std::int64_t kLengthMax = 10'485'760;
constexpr std::int64_t kDigitsMax = 1000;
constexpr std::int64_t kFractionDigits = 6;
/// The interval modifier bits that select all fields, from years to seconds.
constexpr std::int64_t kAllFields = std::int64_t{0x7FFF} << 16;

/// SQL aliases for the type names in `pg_type`.
constexpr std::array<Spelling, 21> kSqlSpellings = {{
    {"bigint", kInt8},
    {"integer", kInt4},
    {"int", kInt4},
    {"smallint", kInt2},
    {"boolean", kBool},
    {"character varying", kVarChar},
    {"char varying", kVarChar},
    {"character", kBpChar},
    {"char", kBpChar},
    {"nchar", kBpChar},
    {"decimal", kNumeric},
    {"dec", kNumeric},
    {"real", kFloat4},
    {"float", kFloat8},
    {"double precision", kFloat8},
    {"timestamp with time zone", kTimestampTz},
    {"timestamp without time zone", kTimestamp},
    {"time with time zone", kTimeTz},
    {"time without time zone", kTime},
    {"bit varying", kVarBit},
    {"national character varying", kVarChar},
}};

/// DuckDB type names, each with the PostgreSQL type in which clients receive its values.
constexpr std::array<Spelling, 25> kEngineSpellings = {{
    {"double", kFloat8},
    {"float", kFloat4},
    {"blob", kBytea},
    {"binary", kBytea},
    {"varbinary", kBytea},
    {"tinyint", kInt2},
    {"int1", kInt2},
    {"utinyint", kInt2},
    {"short", kInt2},
    {"usmallint", kInt4},
    {"signed", kInt4},
    {"uinteger", kInt8},
    {"long", kInt8},
    {"ubigint", kNumeric},
    {"hugeint", kNumeric},
    {"uhugeint", kNumeric},
    {"logical", kBool},
    {"datetime", kTimestamp},
    {"timestamp_s", kTimestamp},
    {"timestamp_ms", kTimestamp},
    {"timestamp_us", kTimestamp},
    {"timestamp_ns", kTimestamp},
    {"struct", kJson},
    {"map", kJson},
    {"union", kJson},
}};

/// Returns nothing for a type in a schema that has no built-in types.
std::optional<parser::TypeName> read(std::string_view text) {
    auto type = parser::parse_type_name(text);
    const bool may_be_built_in =
        type && (type->schema.empty() || type->schema == "pg_catalog" ||
                 type->schema == "information_schema" ||
                 (type->schema == "public" && type->name.ends_with("vector")));
    return may_be_built_in ? type : std::nullopt;
}

Oid find(std::span<const Spelling> spellings, std::string_view words) {
    const auto found = std::ranges::find(spellings, words, &Spelling::first);
    return found == spellings.end() ? 0 : found->second;
}

Oid find_named(const parser::TypeName& written) {
    if (const Oid oid = written.is_quoted ? 0 : find(kSqlSpellings, written.name)) return oid;
    const auto fact = find_fact("pg_type", "typname", written.name);
    return fact ? (*fact)["oid"].number() : 0;
}

std::int64_t modifier_of(Oid oid, const Numbers& numbers) {
    if (numbers.empty() || numbers[0] < 0 || numbers[0] > kLengthMax) return -1;
    switch (oid) {
        case kBpChar:
        case kVarChar:
            return numbers[0] + kHeaderBytes;
        case kNumeric: {
            const std::int64_t scale = numbers.size() > 1 ? numbers[1] : 0;
            if (numbers[0] > kDigitsMax || scale < 0 || scale > kDigitsMax) return -1;
            return (numbers[0] << 16) + scale + kHeaderBytes;
        }
        case kBit:
        case kVarBit:
        case kVector:
            return numbers[0];
        case kInterval:
            return kAllFields + std::min(numbers[0], kFractionDigits);
        case kTime:
        case kTimeTz:
        case kTimestamp:
        case kTimestampTz:
            return std::min(numbers[0], kFractionDigits);
        default:
            return -1;
    }
}

std::optional<Type> type_of(Oid oid, const parser::TypeName& written) {
    const auto fact = find_fact("pg_type", oid);
    if (!fact) return std::nullopt;
    const Oid whole = written.dimensions > 0 ? (*fact)["typarray"].number() : oid;
    if (whole == 0) return std::nullopt;
    return Type{whole, modifier_of(oid, written.modifiers)};
}

std::string modifier_text(Oid oid, std::int64_t modifier) {
    const Type type{oid, modifier};
    if (oid == kVector) return std::to_string(modifier);
    if (oid == kNumeric)
        return std::to_string(numeric_precision(type).number()) + ',' +
               std::to_string(numeric_scale(type).number());
    const Cell length = character_length(type);
    const Cell number = length.is_null() ? datetime_precision(type) : length;
    return number.is_null() || oid == kDate ? "" : std::to_string(number.number());
}

}  // namespace

std::optional<Type> parse_type(std::string_view text) {
    const auto written = read(text);
    if (!written) return std::nullopt;
    constexpr std::int64_t kRealBits = 24;
    const bool is_real = written->name == "float" && !written->modifiers.empty() &&
                         written->modifiers[0] <= kRealBits;
    return type_of(is_real ? Oid{kFloat4} : find_named(*written), *written);
}

Type type_of_field(std::string_view text) {
    if (text.starts_with(schema::kEnumType)) return {text.ends_with(']') ? kTextArray : kAnyEnum};
    auto written = read(text);
    // The fields of a struct or a map are not type modifiers.
    if (!written)
        return {find(kEngineSpellings, lower_ascii(trim(text.substr(0, text.find('('))))) == kJson
                    ? kJson
                    : kText};
    if (written->dimensions > 1) return {kJson};
    // An unconstrained NUMERIC is stored with this precision and scale.
    if (written->modifiers == Numbers{38, 18}) written->modifiers.clear();
    const Oid own = find(kEngineSpellings, written->name);
    return type_of(own != 0 ? own : find_named(*written), *written).value_or(Type());
}

std::optional<std::string> type_name(Oid oid, std::optional<std::int64_t> modifier) {
    const auto fact = find_fact("pg_type", oid);
    if (!fact) return std::nullopt;
    if (const Oid element = element_of(oid)) return type_name(element, modifier).value() + "[]";
    std::string name((*fact)["sql_name"].text());
    if (!modifier) return name;
    // Without a modifier, the SQL names of these two types would imply a length of one.
    if (*modifier < 0) return oid == kBpChar ? "bpchar" : oid == kBit ? "\"bit\"" : name;
    const std::string digits = modifier_text(oid, *modifier);
    if (digits.empty()) return name;
    return name.insert(std::min(name.find(" with"), name.size()), '(' + digits + ')');
}

Oid element_of(Oid type) {
    const auto fact = find_fact("pg_type", type);
    return fact && (*fact)["typname"].text().starts_with('_') ? (*fact)["typelem"].number() : 0;
}

Oid base_of(Oid type) {
    const auto fact = find_fact("pg_type", type);
    const Oid base = fact ? (*fact)["typbasetype"].number() : 0;
    return base != 0 ? base : type;
}

Cell character_length(Type type) {
    if (type.modifier < 0) return {};
    if (type.oid == kBpChar || type.oid == kVarChar) return type.modifier - kHeaderBytes;
    return type.oid == kBit || type.oid == kVarBit ? Cell(type.modifier) : Cell();
}

Cell numeric_precision(Type type) {
    constexpr std::array<std::pair<Oid, int>, 5> kBits = {
        {{kInt2, 16}, {kInt4, 32}, {kInt8, 64}, {kFloat4, 24}, {kFloat8, 53}}};
    for (const auto& [oid, bits] : kBits)
        if (oid == type.oid) return bits;
    if (type.oid != kNumeric || type.modifier < 0) return {};
    return ((type.modifier - kHeaderBytes) >> 16) & 0xFFFF;
}

Cell numeric_radix(Type type) {
    if (type.oid == kNumeric) return 10;
    return numeric_precision(type).is_null() ? Cell() : 2;
}

Cell numeric_scale(Type type) {
    if (type.oid == kInt2 || type.oid == kInt4 || type.oid == kInt8) return 0;
    if (type.oid != kNumeric || type.modifier < 0) return {};
    return (type.modifier - kHeaderBytes) & 0xFFFF;
}

Cell datetime_precision(Type type) {
    if (type.oid == kDate) return 0;
    constexpr std::array kTimes = {kTime, kTimeTz, kTimestamp, kTimestampTz, kInterval};
    if (std::ranges::count(kTimes, type.oid) == 0) return {};
    return type.modifier < 0 ? kFractionDigits : std::min(type.modifier & 0xFFFF, kFractionDigits);
}

}  // namespace dlog::pgcatalog
