/// Streams the data of one COPY between the node and a local file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/session.h"
#include "client/error.h"
#include "client/sql_session.h"
#include "files/new_file.h"
#include "port/task.h"

namespace dlog::cli {

struct Transfer {
    std::uint64_t rows = 0;
    /// A SQL error from the node, or a local file error.
    std::optional<client::SqlFailure> failure = {};
    std::vector<std::string> warnings = {};
};

/// Receives the size of each chunk.
using TransferWatcher = std::function<void(std::size_t)>;

/// Expands a file path, a directory of Parquet files or a glob pattern to a sorted list of files.
[[nodiscard]] std::vector<std::string> files_named(const std::string& path);

// Both functions return once the node is ready for the next query. They return an error only if the
// connection is lost.

/// Runs a COPY ... TO STDOUT, and closes `file` on success.
[[nodiscard]] port::Task<client::Result<Transfer>> download(Session* session,
                                                            client::SqlSession* sql,
                                                            std::string statement,
                                                            files::NewFile* file,
                                                            TransferWatcher watcher = {});

/// Runs a COPY ... FROM STDIN with the bytes of the files, and an empty chunk between two files.
/// `watcher` receives 0 after the last chunk.
[[nodiscard]] port::Task<client::Result<Transfer>> upload(client::SqlSession* sql,
                                                          std::string statement,
                                                          std::vector<std::string> paths,
                                                          TransferWatcher watcher = {});

}  // namespace dlog::cli
