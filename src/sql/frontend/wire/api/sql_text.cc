#include "wire/api/sql_text.h"

#include <algorithm>

#include "base/time_text.h"
#include "base/utf8.h"
#include "wire/api/times.h"

namespace dlog::api {

namespace {

/// Rounds down to a millisecond.
Timestamp timestamp_of(std::int64_t time_us) {
    return {(std::clamp(time_us, kEarliestUs, kLatestUs) - kEarliestUs) / 1'000 +
            kEarliestUs / 1'000};
}

}  // namespace

std::string text_literal(std::string_view text) {
    const bool has_zero = text.contains('\0');
    std::string literal = has_zero ? "('" : "'";
    while (!text.empty()) {
        const char32_t code = take_character(text).code;
        if (code == 0) {
            literal += "' || chr(0) || '";  // A NUL byte would terminate the statement.
        } else {
            if (code == '\'') literal += '\'';
            append_utf8(literal, code);
        }
    }
    return literal + (has_zero ? "')" : "'");
}

std::string time_literal(std::int64_t time_us) {
    const Timestamp time = timestamp_of(time_us);
    const std::int64_t rest_us = std::clamp(time_us, kEarliestUs, kLatestUs) - time.ms * 1'000;
    std::string text = utc_text(time);
    text.insert(text.size() - 1, std::to_string(1'000 + rest_us).substr(1));
    return "TIMESTAMPTZ '" + text + "'";
}

std::string time_condition(std::int64_t first_us, std::int64_t last_us) {
    return "_timestamp >= " + time_literal(timestamp_of(first_us).ms * 1'000) +
           " AND \"timestamp\" >= " + time_literal(first_us) +
           " AND \"timestamp\" <= " + time_literal(last_us);
}

}  // namespace dlog::api
