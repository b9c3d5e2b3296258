/// Values in JSON documents, and JSON that other programs can read.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The text of a string, or of a number that was read with NUMBER_AS_RAW. Other text follows it.
std::string_view text_of(duckdb_yyjson::yyjson_val* value);

/// Calls `use` with each element or member's value until it gives false, and then returns false.
template <class Use>
bool for_each_child(duckdb_yyjson::yyjson_val* node, const Use& use) {
    const bool is_object = duckdb_yyjson::yyjson_is_obj(node);
    if (!is_object && !duckdb_yyjson::yyjson_is_arr(node)) return true;
    // Values lie one behind another, each in front of what it holds. A member's name is a value
    // too.
    duckdb_yyjson::yyjson_val* child = duckdb_yyjson::unsafe_yyjson_get_first(node);
    for (std::size_t left = duckdb_yyjson::unsafe_yyjson_get_len(node); left > 0; --left) {
        if (is_object) ++child;
        if (!use(child)) return false;
        child = duckdb_yyjson::unsafe_yyjson_get_next(child);
    }
    return true;
}

/// Follows RFC 8259. DuckDB's cast to JSON also accepts NaN and trailing commas.
bool is_valid_json(std::string_view text);
/// Throws 22P02 unless `is_valid_json`.
void expect_valid_json(std::string_view text);

/// DuckDB writes NaN and infinities as JSON numbers, which JSON does not have. Returns the text
/// with quotes around them; nothing if there are none.
std::optional<std::string> quote_infinite(std::string_view json);

}  // namespace dlog::duck
