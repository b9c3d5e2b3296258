#include "schema/generated.h"

#include <functional>
#include <utility>

#include "base/trim.h"
#include "schema/foreign_sql.h"
#include "schema/sql_parts.h"

namespace dlog::schema {

std::optional<Generation> take_generation(SqlReader& reader) {
    SqlReader ahead = reader;
    if (!ahead.take({"generated", "always", "as"})) return std::nullopt;
    const std::string_view expression = trim(take_bracketed(ahead).value_or(""));
    if (expression.empty()) return std::nullopt;
    const bool is_stored = ahead.take({"stored"});
    if (!is_stored) ahead.take({"virtual"});
    reader = ahead;
    return Generation{std::string(expression), is_stored};
}

Generation split_generation(std::string& type) {
    for (SqlReader reader(type); !reader.is_at_end(); reader.skip()) {
        const char* const start = reader.peek().text.data();
        auto generation = take_generation(reader);
        if (!generation) continue;
        if (!reader.is_at_end()) break;
        type = std::string(trim({type.data(), start}));
        return *std::move(generation);
    }
    return {};
}

std::string with_generation(std::string_view type, const Generation& generation) {
    if (generation.expression.empty()) return std::string(type);
    return std::string(type) + " GENERATED ALWAYS AS (" + generation.expression +
           (generation.is_stored ? ") STORED" : ") VIRTUAL");
}

std::vector<Column> without_generated(std::vector<Column> columns) {
    std::erase_if(columns, std::mem_fn(&Column::is_generated));
    return columns;
}

std::string storable_expression(std::string_view sql) {
    const std::string plain = self_contained(sql).value_or("");
    // The setting's parser recognizes a string only after a space, a comma or a parenthesis.
    std::string text;
    const char* copied = plain.data();
    for (SqlReader reader(plain); !reader.is_at_end(); reader.skip()) {
        const std::string_view token = reader.peek().text;
        text.append(copied, token.data());
        if (token[0] == '\'' && !text.empty() &&
            std::string_view("|=<>[+-*/~@?&").contains(text.back()))
            text += ' ';
        text += token;
        copied = token.data() + token.size();
    }
    const std::vector<Column> kept = {
        {.name = "a", .type = "INT", .generation = std::string(trim(text))},
        {.name = "b", .type = "INT"}};
    return parse_columns(columns_text(kept)) == kept ? kept[0].generation : "";
}

}  // namespace dlog::schema
