/// Runs a backup command on the destination in its first argument, and reports progress.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "objects/open.h"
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

/// Prints the error with its hint, and returns the exit code.
[[nodiscard]] int tell_error(const backup::Error& error);

/// Opens a store, which must be encrypted exactly if there are master keys.
[[nodiscard]] port::Task<objects::Result<objects::StorePtr>> open_destination(
    port::Ports ports, std::string url, std::string master_keys, objects::OpenOptions options);

/// Prints the result of `body` or its error, and returns the exit code.
[[nodiscard]] port::Task<int> run_on_destination(const port::Ports* ports,
                                                 const Invocation* invocation, BackupBody body);
/// Like `run_on_destination`, on an event loop of its own.
[[nodiscard]] int run_alone(const Invocation& invocation, BackupBody body);

using ClusterBody = std::function<port::Task<BackupResult>(backup::Destination, client::Cluster&)>;
/// Runs `body` with a client that reads and writes encrypted topics as ciphertext.
[[nodiscard]] port::Task<int> run_as_copier(Session& session, const Invocation* invocation,
                                            ClusterBody body);

/// Fails if a backup directory contains a symbolic link. Commands that write or remove files call
/// this first, since they would follow the link to files outside the destination.
[[nodiscard]] std::expected<void, std::string> check_no_links(const Invocation& invocation);

/// Totals over a backup's partitions and files.
struct BackupTotals {
    std::uint64_t partition_count = 0;
    std::uint64_t record_count = 0;
    std::uint64_t size_bytes = 0;
    /// The size of the files that this backup wrote, excluding those reused from earlier backups.
    std::uint64_t own_bytes = 0;
};
[[nodiscard]] BackupTotals totals_of(const backup::Manifest& manifest);
[[nodiscard]] std::string summary_json(const backup::Manifest& manifest, bool is_finished);

}  // namespace dlog::cli
