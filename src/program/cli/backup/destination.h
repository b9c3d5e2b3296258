/// Runs a command on the destination that its first argument names, and tells the user of its work.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "cli/parse.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::cli {

/// The result of a command.
struct BackupOutput {
    std::string text;
    std::string json;
    int exit_code = 0;
};
using BackupResult = backup::Result<BackupOutput>;
using BackupBody = std::function<port::Task<BackupResult>(backup::Destination)>;

/// Prints the result of `body` or its error, and returns the exit code.
[[nodiscard]] port::Task<int> run_on_destination(const port::Ports* ports,
                                                 const Invocation* invocation, BackupBody body);

/// Fails if a symbolic link lies among the backups of a folder. Commands that write or remove files
/// call it first, since the link would lead them to files elsewhere.
[[nodiscard]] std::expected<void, std::string> check_no_links(const Invocation& invocation);

/// The sums over a backup's partitions and files.
struct BackupTotals {
    std::uint64_t partition_count = 0;
    std::uint64_t record_count = 0;
    std::uint64_t size_bytes = 0;
    /// The files that this backup has written itself.
    std::uint64_t own_bytes = 0;
};
[[nodiscard]] BackupTotals totals_of(const backup::Manifest& manifest);
[[nodiscard]] std::string summary_json(const backup::Manifest& manifest, bool is_finished);

}  // namespace dlog::cli
