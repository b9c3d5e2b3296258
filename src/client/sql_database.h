/// SQL sessions in a created database.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "client/sql_session.h"

namespace dlog::client {

[[nodiscard]] Buffer sql_startup(std::string_view user, std::string_view database,
                                 Duration statement_timeout);

/// Like `SqlSession::open`. Fails with kRefused if the database does not exist.
[[nodiscard]] port::Task<Result<std::unique_ptr<SqlSession>>> open_database(
    Cluster* cluster, std::string database, Instant deadline, Duration statement_timeout);

}  // namespace dlog::client
