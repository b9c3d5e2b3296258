/// Encodes a multi-column primary key as a record key: a JSON array such as `["a",7]`.
#pragma once

#include <string>
#include <string_view>

#include "base/json_text.h"

namespace dlog {

/// Appends a column value in its SQL text form. The caller appends the closing bracket. `is_number`
/// is true for numeric and BOOLEAN columns, whose values are not quoted.
inline void append_key_column(std::string& key, std::string_view text, bool is_number) {
    key += key.empty() ? '[' : ',';
    // "nan" and "inf" (both contain an n) and "-.5" are not valid JSON numbers.
    const bool is_json =
        is_number && !text.contains('n') && !text.starts_with('.') && !text.starts_with("-.");
    if (is_json)
        key += text;
    else
        append_json_string(key, text);
}

}  // namespace dlog
