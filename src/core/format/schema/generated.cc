#include "schema/generated.h"

#include <functional>
#include <utility>

#include "base/trim.h"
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

}  // namespace dlog::schema
