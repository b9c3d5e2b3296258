/// Writers for backend response messages (PostgreSQL documentation, chapter 55.7).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "contract/engine.h"
#include "pgtypes/encoding.h"
#include "wire/output.h"

namespace dlog::backend {

void write_ready(wire::Output& output, contract::TransactionState state);
/// `formats` marks the binary columns, using the convention of the Bind message.
void write_row_description(wire::Output& output, std::span<const contract::Column> columns,
                           const std::vector<bool>& formats, pgtypes::Encoding encoding);
void write_parameter_description(wire::Output& output, std::span<const std::int32_t> types);
/// Writes CommandComplete, with a row count for the tags that have one in PostgreSQL.
void write_complete(wire::Output& output, std::string_view tag, std::uint64_t row_count);
/// CopyInResponse ('G') or CopyOutResponse ('H').
void write_copy_response(wire::Output& output, char type, std::size_t column_count,
                         bool is_binary = false);

/// Messages that have no body.
inline constexpr char kParseComplete = '1';
inline constexpr char kBindComplete = '2';
inline constexpr char kCloseComplete = '3';
inline constexpr char kNoData = 'n';
inline constexpr char kPortalSuspended = 's';
inline constexpr char kEmptyQuery = 'I';
inline constexpr char kCopyDone = 'c';
void write_bare(wire::Output& output, char type);

/// Whether the value at `index` is binary.
[[nodiscard]] inline bool is_binary(const std::vector<bool>& formats, std::size_t index) {
    if (formats.empty()) return false;
    return formats.size() == 1 ? formats[0] : formats[index];
}

}  // namespace dlog::backend
