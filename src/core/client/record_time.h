/// Time travel by record timestamps instead of commit timestamps.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/result.h"
#include "client/error.h"
#include "client/sql_session.h"
#include "port/task.h"

namespace dlog::client {

/// Like `SqlSession::open`. With `uses_record_time`, it also sets `time_travel_by`.
[[nodiscard]] inline port::Task<Result<std::unique_ptr<SqlSession>>> open_sql_session(
    Cluster* cluster, bool uses_record_time, Instant deadline, Duration statement_timeout = {},
    std::optional<port::Endpoint> broker = {}, std::string database = {}) {
    DLOG_CO_TRY_ASSIGN(auto session,
                       co_await SqlSession::open(cluster, deadline, statement_timeout,
                                                 std::move(broker), std::move(database)));
    if (!uses_record_time) co_return session;
    DLOG_CO_TRY(co_await session->ask("SET time_travel_by = record_time"));
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const SqlMessage message, co_await session->next());
        if (std::holds_alternative<SqlReady>(message)) co_return session;
        if (const auto* const failure = std::get_if<SqlFailure>(&message)) {
            co_return refused(failure->message);
        }
    }
}

}  // namespace dlog::client
