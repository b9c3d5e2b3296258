/// Converts TLS errors to messages for the operator.
#pragma once

#include <string>
#include <string_view>

#include "tls/identity.h"

struct ssl_st;

namespace dlog::tls {

/// Returns this thread's OpenSSL error, and clears the error queue.
[[nodiscard]] std::string take_tls_error();

/// Explains why OpenSSL just rejected a file, as in "Cannot use the key in FILE: …". Clears the
/// error queue.
[[nodiscard]] std::string unusable_text(std::string_view what, const std::string& file);

/// Explains why `session` just failed. Clears this thread's error queue.
[[nodiscard]] std::string fault_text(const ssl_st& session, Identity::Kind kind);

}  // namespace dlog::tls
