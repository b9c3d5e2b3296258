/// Writes PostgreSQL's ErrorResponse and NoticeResponse messages.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "pgtypes/encoding.h"
#include "wire/error.h"
#include "wire/output.h"

namespace dlog::wire {

enum class Severity : std::uint8_t { kNotice, kWarning, kError, kFatal };

/// Returns the schema and the unqualified name of the table with this topic name.
using SplitTableName = std::function<std::pair<std::string, std::string>(std::string_view topic)>;

/// The connection is closed after a report with `Severity::kFatal`.
void write_report(Output& output, Severity severity, const Error& error,
                  pgtypes::Encoding encoding = pgtypes::Encoding::kUtf8,
                  const SplitTableName& split = {});

/// Returns the error for a malformed client message.
[[nodiscard]] Error protocol_violation(std::string_view message_name, std::string_view fault);

}  // namespace dlog::wire
