/// `dlog audit FOLDER` checks the files of a stopped node, a copy or a backup.
#pragma once

#include <expected>
#include <string>

#include "cli/proofs/auditor.h"

namespace dlog::cli {

struct Invocation;

/// An input of an audit, or the reason why it cannot be read.
template <class T>
using AuditInput = std::expected<T, std::string>;

/// True if the command's arguments are folders and no addresses.
[[nodiscard]] bool are_folders(const Invocation& invocation);

int audit_folders(const Invocation& invocation);

/// Says why an audit failed, and returns the exit code.
int print_failure(const AuditFailure& failure, bool is_json);

}  // namespace dlog::cli
