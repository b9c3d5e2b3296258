#include "cli/first_value.h"

#include <utility>
#include <variant>

#include "base/result.h"

namespace dlog::cli {

port::Task<client::Result<std::optional<std::string>>> first_value(client::SqlSession* sql,
                                                                   std::string text) {
    DLOG_CO_TRY(co_await sql->ask(std::move(text)));
    client::Result<std::optional<std::string>> result;
    for (bool is_first = true;;) {
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await sql->next());
        if (std::holds_alternative<client::SqlReady>(message)) co_return result;
        if (const auto* const failure = std::get_if<client::SqlFailure>(&message)) {
            std::string reason = failure->message;
            for (const std::string& more : {failure->detail, failure->hint})
                if (!more.empty()) reason += " (" + more + ')';
            result = unexpected(
                client::Error{.kind = client::ErrorKind::kRefused, .detail = std::move(reason)});
        }
        const auto* const row = std::get_if<client::SqlRow>(&message);
        if (row == nullptr || !std::exchange(is_first, false)) continue;
        if (!row->values.empty() && row->values[0]) result = std::string(*row->values[0]);
    }
}

}  // namespace dlog::cli
