#include "cli/sql/index_progress.h"

#include <unistd.h>

#include <cstdio>
#include <utility>

#include "base/parse_number.h"
#include "base/result.h"
#include "base/sql_words.h"
#include "cli/progress.h"
#include "port/run_all.h"

namespace dlog::cli {
namespace {

struct IndexBuild {
    std::string process_id;
    bool is_running = true;
    bool is_drawn = false;

    void draw(const std::string& line) {
        if (is_running) std::fprintf(stderr, "\r%-78s\r", line.c_str());
        is_drawn = true;
    }
    void finish() {
        if (is_drawn) draw("");
        is_running = false;
    }
};

port::Task<client::Result<void>> poll_index_build(Session* session, port::Endpoint broker,
                                                  IndexBuild* build) {
    std::unique_ptr<client::SqlSession> sql;
    for (int ticks = 1; build->is_running; ++ticks) {
        co_await port::sleep_for(session->ports.clock, milliseconds(20));
        if (ticks % 15 != 0 || !build->is_running) continue;
        if (sql == nullptr) {
            DLOG_CO_TRY_ASSIGN(
                sql, co_await client::SqlSession::open(&session->cluster, session->deadline(),
                                                       seconds(5), broker));
        }
        DLOG_CO_TRY(co_await sql->ask(
            "SELECT tuples_done, tuples_total FROM pg_stat_progress_create_index WHERE pid = " +
            build->process_id));
        DLOG_CO_TRY(co_await read_rows(sql.get(), [&](const client::SqlRow& row) {
            const auto done = parse_prefix<std::uint64_t>(row.values.at(0).value_or(""));
            const auto total = parse_prefix<std::uint64_t>(row.values.at(1).value_or(""));
            build->draw(progress_bar(done, total) + std::to_string(done) + " of " +
                        std::to_string(total) + " records indexed");
        }));
    }
    co_return {};
}

/// A failure to read the progress does not concern the statement.
port::Task<void> show_index_build(Session* session, port::Endpoint broker, IndexBuild* build) {
    static_cast<void>(co_await poll_index_build(session, std::move(broker), build));
}

}  // namespace

port::Task<client::Result<bool>> run_sql_with_progress(Session* session, client::SqlSession* sql,
                                                       std::string text, ResultStyle style) {
    if (!starts_with_keywords(text, {"create", "index"}) || sql->is_in_transaction() ||
        ::isatty(STDERR_FILENO) != 1)
        co_return co_await run_sql(sql, std::move(text), style);
    IndexBuild build;
    DLOG_CO_TRY(co_await sql->ask("SELECT pg_backend_pid()"));
    DLOG_CO_TRY(co_await read_rows(sql, [&](const client::SqlRow& row) {
        build.process_id = std::to_string(parse_prefix<int>(row.values.at(0).value_or("")));
    }));
    port::Gate polling;
    session->ports.spawn.spawn(
        port::run_holding(&polling, show_index_build(session, sql->broker(), &build)));
    auto result = co_await run_sql(sql, std::move(text), style, {}, [&] { build.finish(); });
    build.finish();
    while (polling.held() > 0) co_await polling.left().wait();
    co_return result;
}

}  // namespace dlog::cli
