/// Helpers for yyjson values, and for producing standard JSON.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns the text of a string, or of a number read with NUMBER_AS_RAW. It is not null-terminated.
std::string_view text_of(duckdb_yyjson::yyjson_val* value);

/// Calls `use` for each element or member value. Stops and returns false if `use` returns false.
template <class Use>
bool for_each_child(duckdb_yyjson::yyjson_val* node, const Use& use) {
    const bool is_object = duckdb_yyjson::yyjson_is_obj(node);
    if (!is_object && !duckdb_yyjson::yyjson_is_arr(node)) return true;
    // yyjson stores values contiguously in pre-order. A member's name also takes a slot.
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

/// DuckDB writes NaN and infinities as bare numbers, which is invalid JSON. Returns the text with
/// them quoted, or nullopt if there are none.
std::optional<std::string> quote_infinite(std::string_view json);

}  // namespace dlog::duck
