// The commands `id` and `counter`.
#include <string>

#include "base/json.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/time_text.h"
#include "cli/administration/coordination/handlers.h"
#include "cli/exit_code.h"
#include "cli/first_value.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "client/coordination/requests.h"

namespace dlog::cli {

namespace {

std::expected<std::int64_t, std::string> range_count(const Invocation& invocation) {
    return whole_number("count", invocation.option("count"), 1, primitives::kRangeMax);
}

port::Task<int> print_ids(Session& session, primitives::Series series, std::int64_t count,
                          std::int64_t after) {
    const auto first =
        co_await client::generate_ids(session.cluster, series, count, after, session.deadline());
    if (!first) co_return tell(first.error());
    if (!*first) co_return tell(kFailed, first->error().message);
    std::string text;
    for (std::int64_t i = 0; i < count; ++i)
        text += std::to_string(primitives::value_at(series, **first, i)) + '\n';
    co_return write_out(text) ? kOk : kFailed;
}

int run_generator(const Invocation& invocation, primitives::Series series, std::int64_t after) {
    const auto count = range_count(invocation);
    if (!count) return tell(kUsage, count.error());
    return run_session(invocation,
                       [&](Session& session) { return print_ids(session, series, *count, after); });
}

port::Task<client::Result<std::optional<client::SqlFailure>>> append_numbers(
    client::SqlSession* sql, std::string statement, std::string* text) {
    DLOG_CO_TRY(co_await sql->ask(std::move(statement)));
    co_return co_await read_rows(sql, [text](const client::SqlRow& row) {
        *text += std::string(row.values.at(0).value_or("")) + '\n';
    });
}

port::Task<int> print_counter(Session& session, std::string name, std::int64_t count) {
    const auto sql =
        co_await client::SqlSession::open(&session.cluster, session.deadline(), session.timeout);
    if (!sql) co_return tell(sql.error());
    const std::string quoted = "public." + in_quotes(name, '"');
    const std::string select =
        "SELECT nextval(" + in_quotes(quoted, '\'') + ") FROM range(" + std::to_string(count) + ')';
    std::string text;
    auto failure = co_await append_numbers(sql->get(), select, &text);
    if (failure && *failure && (*failure)->sqlstate == sqlstate::kUndefinedTable) {
        failure =
            co_await append_numbers(sql->get(), "CREATE SEQUENCE IF NOT EXISTS " + quoted, &text);
        if (failure && (!*failure || (*failure)->sqlstate == sqlstate::kDuplicateTable))
            failure = co_await append_numbers(sql->get(), select, &text);
    }
    (*sql)->close();
    if (!failure) co_return tell(failure.error());
    if (*failure) co_return tell(kFailed, (*failure)->message);
    co_return write_out(text) ? kOk : kFailed;
}

}  // namespace

int id_next(const Invocation& invocation) {
    return run_generator(invocation, primitives::Series::kSnowflake, 0);
}

int id_timestamp(const Invocation& invocation) {
    const auto after = whole_number("after", invocation.option("after"), 0, INT64_MAX);
    if (!after) return tell(kUsage, after.error());
    return run_generator(invocation, primitives::Series::kTimestamp, *after);
}

int id_decode(const Invocation& invocation) {
    const auto id = parse_as<std::int64_t>(invocation.arguments.at(0));
    if (!id || *id < 0) return tell(kUsage, "a Snowflake id is a non-negative 64-bit integer");
    const primitives::SnowflakeParts parts = primitives::parts_of(*id);
    const std::string text = json_object({{"time", json_string(utc_text(parts.time))},
                                          {"generator", std::to_string(parts.generator)},
                                          {"sequence", std::to_string(parts.sequence)}});
    return write_out(text + '\n') ? kOk : kFailed;
}

int counter_next(const Invocation& invocation) {
    const auto count = range_count(invocation);
    if (!count) return tell(kUsage, count.error());
    return run_session(invocation, [&](Session& session) {
        return print_counter(session, invocation.arguments.at(0), *count);
    });
}

}  // namespace dlog::cli
