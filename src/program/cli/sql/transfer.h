/// Moves the bytes of one COPY between the node and a file of this machine.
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
    /// The node's failure, or the file's.
    std::optional<client::SqlFailure> failure = {};
};

// Both return when the node is ready for more. The returned error: the connection is lost.

/// Runs a COPY ... TO STDOUT, and closes `file` if it succeeds. `watcher` is told the size of each
/// piece.
[[nodiscard]] port::Task<client::Result<Transfer>> download(
    Session* session, client::SqlSession* sql, std::string statement, files::NewFile* file,
    std::function<void(std::size_t)> watcher = {});

/// Runs a COPY ... FROM STDIN with the bytes of the file at `path`.
[[nodiscard]] port::Task<client::Result<Transfer>> upload(client::SqlSession* sql,
                                                          std::string statement, std::string path);

}  // namespace dlog::cli
