/// Runs a command on the object store in its first argument, and reports progress.
#pragma once

#include <expected>
#include <functional>
#include <string>

#include "cli/parse.h"
#include "cli/session.h"
#include "objects/open.h"
#include "port/ports.h"
#include "port/task.h"
#include "transfer/stored/destination.h"
#include "transfer/stored/error.h"

namespace dlog::cli {

namespace stored = transfer::stored;

/// The result of a command.
struct StoreOutput {
    std::string text;
    std::string json;
    int exit_code = 0;
};
using StoreResult = stored::Result<StoreOutput>;
using StoreBody = std::function<port::Task<StoreResult>(stored::Destination)>;

/// Prints the error with its hint, and returns the exit code.
[[nodiscard]] int tell_error(const stored::Error& error);

/// Opens a store, which must be encrypted exactly if there are master keys.
[[nodiscard]] port::Task<objects::Result<objects::StorePtr>> open_destination(
    port::Ports ports, std::string url, std::string master_keys, objects::OpenOptions options);

/// Prints the result of `body` or its error, and returns the exit code.
[[nodiscard]] port::Task<int> run_on_destination(const port::Ports* ports,
                                                 const Invocation* invocation, StoreBody body);
/// Like `run_on_destination`, on an event loop of its own.
[[nodiscard]] int run_alone(const Invocation& invocation, StoreBody body);

using ClusterBody = std::function<port::Task<StoreResult>(stored::Destination, client::Cluster&)>;
/// Runs `body` with a client that reads and writes encrypted topics as ciphertext.
[[nodiscard]] port::Task<int> run_as_copier(Session& session, const Invocation* invocation,
                                            ClusterBody body);

/// Fails if a backup directory contains a symbolic link. Commands that write or remove files call
/// this first, since they would follow the link to files outside the destination.
[[nodiscard]] std::expected<void, std::string> check_no_links(const Invocation& invocation);

}  // namespace dlog::cli
