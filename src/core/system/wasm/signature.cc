#include "wasm/signature.h"

#include <optional>
#include <utility>

#include "base/sql_reader.h"

namespace dlog::wasm {

namespace {

constexpr std::size_t kArgumentsMax = 32;

std::optional<SqlType> take_sql_type(SqlReader& reader) {
    using enum SqlType;
    constexpr std::pair<std::string_view, SqlType> kNames[] = {
        {"boolean", kBoolean}, {"bool", kBoolean},  {"integer", kInteger}, {"int", kInteger},
        {"int4", kInteger},    {"bigint", kBigint}, {"int8", kBigint},     {"real", kReal},
        {"float4", kReal},     {"double", kDouble}, {"float8", kDouble},   {"text", kText},
        {"varchar", kText},    {"bytea", kBytea}};
    if (reader.take({"double", "precision"})) return kDouble;
    for (const auto& [name, type] : kNames) {
        if (reader.take({name})) return type;
    }
    return std::nullopt;
}

std::optional<Signature> take_signature(SqlReader& reader) {
    Signature signature;
    if (!reader.take_sign('(')) return std::nullopt;
    while (!reader.take_sign(')')) {
        if (!signature.arguments.empty() && !reader.take_sign(',')) return std::nullopt;
        const std::optional<SqlType> type = take_sql_type(reader);
        if (!type) return std::nullopt;
        signature.arguments.push_back(*type);
    }
    const auto result = reader.take({"returns"}) ? take_sql_type(reader) : std::nullopt;
    if (!result || !reader.is_at_end()) return std::nullopt;
    signature.result = *result;
    return signature;
}

}  // namespace

std::expected<Signature, std::string> parse_signature(std::string_view text) {
    SqlReader reader(text);
    std::optional<Signature> signature = take_signature(reader);
    if (!signature) {
        return std::unexpected(
            "a signature has the form \"(bigint, text) RETURNS text\", with the types boolean, "
            "integer, bigint, real, double precision, text and bytea");
    }
    if (signature->arguments.size() > kArgumentsMax) {
        return std::unexpected("a function can have at most " + std::to_string(kArgumentsMax) +
                               " arguments");
    }
    return *std::move(signature);
}

}  // namespace dlog::wasm
