/// The option --encryption-key of commands that read a data directory or an object store.
#pragma once

#include <expected>
#include <string>

#include "cli/parse.h"
#include "crypto/envelope/data_keys.h"

namespace dlog::cli {

/// Returns the master keys from the option, or else from DLOG_ENCRYPTION_KEY.
[[nodiscard]] std::string master_keys_of(const Invocation& invocation);

/// Returns the keys of the data directory that contains `path`, or null if it is not encrypted, and
/// sets them for `datafile::File`. Fails if the directory has another format. It blocks, so do not
/// call it on an event loop.
[[nodiscard]] std::expected<envelope::DataKeysPtr, std::string> unlock_directory(
    const Invocation& invocation, const std::string& path);

/// Fails if another OS user owns the file. A node could not use the files that a command creates.
[[nodiscard]] std::expected<void, std::string> check_same_owner(const std::string& path);

}  // namespace dlog::cli
