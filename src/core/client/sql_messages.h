/// Encodes and decodes the client's side of PostgreSQL's protocol 3.0 (PostgreSQL's documentation,
/// chapter 55.7). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/time.h"

namespace dlog::client {

/// A result column. `type` is the PostgreSQL type OID, such as 20 for BIGINT.
struct SqlColumn {
    std::string name;
    std::int32_t type = 25;
};

/// The server's error for a failed statement.
struct SqlFailure {
    std::string sqlstate;
    std::string message;
    std::string detail;
    std::string hint;
    std::uint32_t position = 0;  ///< 1-based character position; 0: none
    std::string context = {};    ///< such as the line of a COPY
};

// The server's messages. Each statement yields its columns and rows, if any, then SqlDone or
// SqlFailure. SqlReady ends the response.

struct SqlColumns {
    std::vector<SqlColumn> columns;
};
/// Values as text. The views are valid as long as the message.
struct SqlRow {
    std::vector<std::optional<std::string_view>> values;
};
/// A chunk of COPY output. The view is valid as long as the message.
struct SqlCopyData {
    std::string_view bytes;
};
/// The server waits for the bytes of a COPY FROM STDIN.
struct SqlCopyWanted {};
struct SqlDone {
    std::string tag;  ///< "SELECT 3", "INSERT 0 1", "CREATE TABLE"; empty for an empty statement
};
struct SqlNotice {
    std::string message;
};
struct SqlReady {
    char transaction = 'I';  ///< idle, in a (T)ransaction, or in one that has failed (E)
};
/// With this key, another connection can cancel the running statement.
struct SqlCancelKey {
    std::string bytes;
};
using SqlMessage = std::variant<SqlColumns, SqlRow, SqlCopyData, SqlCopyWanted, SqlDone, SqlNotice,
                                SqlReady, SqlFailure, SqlCancelKey>;

inline constexpr std::size_t kSqlHeadBytes = 5;
/// Returns the length of the body that follows this header, or nullopt if it is invalid.
[[nodiscard]] std::optional<std::size_t> sql_body_size(ByteView head);
/// The inner optional is empty for a message to ignore, and the outer one for an invalid message.
[[nodiscard]] std::optional<std::optional<SqlMessage>> read_sql_message(std::uint8_t type,
                                                                        ByteView body);

/// The server cancels statements that run longer than `statement_timeout`; zero means no limit.
[[nodiscard]] Buffer sql_startup(std::string_view user, std::string_view database,
                                 Duration statement_timeout);
[[nodiscard]] Buffer sql_cancel(std::string_view key);
/// SQL text, which may contain several statements.
[[nodiscard]] Buffer sql_query(std::string_view text);
/// Creates a named prepared statement.
[[nodiscard]] Buffer sql_prepare(std::string_view name, std::string_view text);
/// Executes a prepared statement. The response has rows, but no column descriptions.
[[nodiscard]] Buffer sql_run_prepared(std::string_view name,
                                      std::span<const std::optional<std::string>> values);
/// One statement with values for $1, $2 and so on, as text.
[[nodiscard]] Buffer sql_query(std::string_view text,
                               std::span<const std::optional<std::string>> values);
/// The replies to `SqlCopyWanted`: any number of data chunks, then done or fail.
[[nodiscard]] Buffer sql_copy_data(std::string_view bytes);
[[nodiscard]] Buffer sql_copy_done();
[[nodiscard]] Buffer sql_copy_fail(std::string_view reason);

}  // namespace dlog::client
