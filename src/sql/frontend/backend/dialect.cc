#include "backend/dialect.h"

#include <cstddef>

#include "backend/catalog_names.h"
#include "backend/rewriter.h"
#include "backend/values.h"
#include "base/joined.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "pgtypes/arrays.h"
#include "pgtypes/types.h"
#include "statements/parser/error_positions.h"

namespace dlog::backend {

namespace {

// ---- Rewrite rules for parameters and lists

bool type_parameter(Rewriter& words, std::span<const std::int32_t> types) {
    if (words.at(0).kind != SqlToken::Kind::kParameter) return false;
    const std::string_view name = words.at(0).text;
    const auto number = parse_prefix<std::size_t>(name.substr(1));
    if (number == 0 || number > types.size()) return false;
    const auto type = type_of(types[number - 1]);
    if (!type) return false;
    // Cast text parameters explicitly. Otherwise the engine ignores their trailing spaces when
    // comparing them with a `char(n)`.
    if (!type->is_list && pgtypes::find_type(type->oid)->name == "text")
        return words.replace(1, "CAST(" + std::string(name) + " AS text)");
    // The engine preserves all digits of a scalar numeric, but not of numerics in a list.
    const bool is_plain_text = type->type == contract::Type::kText &&
                               pgtypes::find_type(type->oid)->form <= pgtypes::Form::kChar;
    if (type->is_list ? type->type == contract::Type::kNumeric : is_plain_text) return false;
    return words.replace(1, "CAST(" + std::string(name) + " AS " + sql_name(*type) + ")");
}

/// Rewrites x = ANY ('{a,b}') to use a list. The list is untyped, so the engine gives its elements
/// the type of x.
bool read_list(Rewriter& words) {
    if (!words.at(0).is("any") && !words.at(0).is("all")) return false;
    if (!words.at(1).is_sign('(') || words.at(2).kind != SqlToken::Kind::kString) return false;
    if (!words.at(3).is_sign(')')) return false;
    const auto array = pgtypes::parse_array(words.at(2).value());
    if (!array) return false;
    const std::string list = joined(array->elements, ", ", [](const auto& element) {
        return element ? in_quotes(*element, '\'') : "NULL";
    });
    return words.replace(4, std::string(words.at(0).text) + " ([" + list + "])");
}

// ---- Rewrite rules for operators

/// Rewrites OPERATOR(=) to the bare operator.
bool rewrite_operator(Rewriter& words) {
    if (!words.at(0).is("operator") || !words.at(1).is_sign('(')) return false;
    std::size_t next = 2;
    while (words.at(next).kind == SqlToken::Kind::kSign && !words.at(next).is_sign(')')) ++next;
    if (next == 2 || !words.at(next).is_sign(')')) return false;
    const std::string_view sign = words.text(2, next);
    return words.replace(next + 1, " " + std::string(sign) + " ");
}

}  // namespace

std::string to_engine_dialect(std::string_view text,
                              std::span<const std::int32_t> parameter_types) {
    const std::string plain = without_catalog_schema(text);
    return Rewriter(plain).rewrite([&](Rewriter& words) {
        return type_parameter(words, parameter_types) || read_list(words) ||
               rewrite_operator(words) || rewrite_name(words);
    });
}

contract::Result<std::unique_ptr<contract::Statement>> prepare_client_sql(
    contract::Session& session, std::string_view text,
    std::span<const std::int32_t> parameter_types) {
    const std::string translated = to_engine_dialect(text, parameter_types);
    auto statement = session.prepare(translated);
    if (!statement)
        statement.error().position =
            parser::original_position(text, translated, statement.error().position);
    return statement;
}

}  // namespace dlog::backend
