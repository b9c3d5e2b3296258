/// `dlog audit DIR` checks the files of a stopped node, a copy of them, or a backup.
#pragma once

#include <expected>
#include <string>

#include "proofs/cli/auditor.h"

namespace dlog::cli {

struct Invocation;

/// An input of an audit, or the reason why it cannot be read.
template <class T>
using AuditInput = std::expected<T, std::string>;

/// Whether the command's arguments are directories rather than URLs.
[[nodiscard]] bool are_dirs(const Invocation& invocation);

int audit_dirs(const Invocation& invocation);

/// Prints why an audit failed, and returns the exit code.
int print_failure(const AuditFailure& failure, bool is_json);

}  // namespace dlog::cli
