/// Streams the data of one COPY between the node and a local file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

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
};

// Both functions return once the node is ready for the next query. They return an error only if the
// connection is lost.

/// Runs a COPY ... TO STDOUT, and closes `file` on success. Calls `watcher` with the size of each
/// chunk.
[[nodiscard]] port::Task<client::Result<Transfer>> download(
    Session* session, client::SqlSession* sql, std::string statement, files::NewFile* file,
    std::function<void(std::size_t)> watcher = {});

/// Runs a COPY ... FROM STDIN with the bytes of the file at `path`.
[[nodiscard]] port::Task<client::Result<Transfer>> upload(client::SqlSession* sql,
                                                          std::string statement, std::string path);

}  // namespace dlog::cli
