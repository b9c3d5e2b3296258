#include "duck/types/json_values.h"

#include <algorithm>
#include <array>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/json_document.h"

namespace dlog::duck {

std::string_view text_of(duckdb_yyjson::yyjson_val* value) {
    return {duckdb_yyjson::unsafe_yyjson_get_str(value),
            duckdb_yyjson::unsafe_yyjson_get_len(value)};
}

bool is_valid_json(std::string_view text) {
    JsonReader reader;
    duckdb_yyjson::yyjson_read_err reason{};
    return reader.read(text, reason, duckdb_yyjson::YYJSON_READ_NUMBER_AS_RAW) != nullptr;
}

void expect_valid_json(std::string_view text) {
    if (!is_valid_json(text))
        raise(sqlstate::kInvalidTextRepresentation, "invalid input syntax for type json");
}

std::optional<std::string> quote_infinite(std::string_view json) {
    constexpr std::array<std::string_view, 3> kWords = {"NaN", "Infinity", "-Infinity"};
    if (!json.contains(kWords[0]) && !json.contains(kWords[1])) return std::nullopt;
    std::string quoted;
    bool is_text = false;
    for (std::size_t at = 0; at < json.size();) {
        const auto* const word = std::ranges::find_if(
            kWords, [&](std::string_view each) { return json.substr(at).starts_with(each); });
        const bool is_number = !is_text && word != kWords.end();
        const std::size_t size = is_number ? word->size() : is_text && json[at] == '\\' ? 2 : 1;
        if (json[at] == '"') is_text = !is_text;
        if (is_number) quoted += '"';
        quoted += json.substr(at, size);
        if (is_number) quoted += '"';
        at += size;
    }
    return quoted;
}

}  // namespace dlog::duck
