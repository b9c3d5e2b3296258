/// The record that holds a sequence's value. Each record of the topic replaces the previous one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::schema {

/// The primary key of a sequence's only row.
inline constexpr std::string_view kSequenceKey = "1";
/// Marks a reservation record. Any other record sets the value and invalidates all reserved ranges.
inline constexpr std::string_view kSequenceReservedHeader = "dlog-reserved";

[[nodiscard]] inline std::string sequence_row_json(std::int64_t last_value, bool is_called) {
    return R"({"last_value":)" + std::to_string(last_value) + R"(,"log_cnt":0,"is_called":)" +
           (is_called ? "true" : "false") + R"(,"id":1})";
}

}  // namespace dlog::schema
