#include "cli/first_value.h"

#include <utility>
#include <variant>

#include "base/result.h"

namespace dlog::cli {

port::Task<client::Result<std::optional<client::SqlFailure>>> read_rows(client::SqlSession* session,
                                                                        RowWatcher watcher) {
    std::optional<client::SqlFailure> last_failure;
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await session->next());
        if (std::holds_alternative<client::SqlReady>(message)) co_return last_failure;
        if (const auto* const failure = std::get_if<client::SqlFailure>(&message)) {
            last_failure = *failure;
        } else if (const auto* const row = std::get_if<client::SqlRow>(&message)) {
            watcher(*row);
        }
    }
}

port::Task<client::Result<std::optional<std::string>>> first_value(client::SqlSession* sql,
                                                                   std::string text) {
    DLOG_CO_TRY(co_await sql->ask(std::move(text)));
    std::optional<std::string> value;
    bool is_first = true;
    const auto keep = [&](const client::SqlRow& row) {
        if (std::exchange(is_first, false) && !row.values.empty()) value = row.values[0];
    };
    DLOG_CO_TRY_ASSIGN(const auto failure, co_await read_rows(sql, keep));
    if (!failure) co_return value;
    std::string reason = failure->message;
    for (const std::string& more : {failure->detail, failure->hint})
        if (!more.empty()) reason += " (" + more + ')';
    co_return client::refused(std::move(reason));
}

}  // namespace dlog::cli
