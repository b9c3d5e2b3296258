/// ErrorResponse and NoticeResponse: what a client of PostgreSQL is told when something is wrong.
#pragma once

#include <cstdint>
#include <string_view>

#include "pgtypes/encoding.h"
#include "wire/error.h"
#include "wire/output.h"

namespace dlog::wire {

enum class Severity : std::uint8_t { kNotice, kWarning, kError, kFatal };

/// After a fatal one the connection ends.
void write_report(Output& output, Severity severity, const Error& error,
                  pgtypes::Encoding encoding = pgtypes::Encoding::kUtf8);

/// The error of a client that breaks the protocol.
[[nodiscard]] Error protocol_violation(std::string_view message_name, std::string_view fault);

}  // namespace dlog::wire
