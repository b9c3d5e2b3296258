/// Writes PostgreSQL's ErrorResponse and NoticeResponse messages.
#pragma once

#include <cstdint>
#include <string_view>

#include "pgtypes/encoding.h"
#include "wire/error.h"
#include "wire/output.h"

namespace dlog::wire {

enum class Severity : std::uint8_t { kNotice, kWarning, kError, kFatal };

/// The connection is closed after a report with `Severity::kFatal`.
void write_report(Output& output, Severity severity, const Error& error,
                  pgtypes::Encoding encoding = pgtypes::Encoding::kUtf8);

/// Returns the error for a malformed client message.
[[nodiscard]] Error protocol_violation(std::string_view message_name, std::string_view fault);

}  // namespace dlog::wire
