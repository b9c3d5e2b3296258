#include "cli/sql/file_copy.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sql_lexer.h"
#include "cli/sql/file_statement.h"
#include "cli/sql/index_progress.h"
#include "cli/sql/transfer.h"

namespace dlog::cli {

namespace {

namespace fs = std::filesystem;

Transfer failed_transfer(std::string message, std::string hint = {}) {
    Transfer transfer;
    transfer.failure.emplace().message = std::move(message);
    transfer.failure->hint = std::move(hint);
    return transfer;
}

Transfer unknown_format(const std::string& path) {
    return failed_transfer(
        "cannot infer the format of " + path + " from its extension",
        "Add (FORMAT parquet), (FORMAT csv, HEADER) or (FORMAT text). COPY FROM also takes "
        "(FORMAT auto).");
}

port::Task<client::Result<std::optional<client::SqlFailure>>> run_quietly(client::SqlSession* sql,
                                                                          std::string statement) {
    DLOG_CO_TRY(co_await sql->ask(std::move(statement)));
    co_return co_await read_rows(sql, [](const client::SqlRow&) {});
}

port::Task<client::Result<Transfer>> import_files(client::SqlSession* sql, FileStatement copy) {
    const std::vector<std::string> paths = files_named(copy.path);
    if (paths.empty()) {
        co_return failed_transfer(
            "found no file to read at " + copy.path,
            "Specify a local file, a directory with *.parquet, or a glob pattern.");
    }
    std::vector<std::string> statements;
    for (const std::string& path : paths) {
        auto statement = copy.for_node(fs::path(path).extension().string());
        if (!statement) co_return unknown_format(path);
        statements.push_back(*std::move(statement));
    }
    Transfer all;
    const bool owns_transaction = paths.size() > 1 && !sql->is_in_transaction();
    if (owns_transaction) {
        DLOG_CO_TRY_ASSIGN(all.failure, co_await run_quietly(sql, "BEGIN"));
    }
    for (std::size_t i = 0; i < paths.size() && !all.failure; ++i) {
        DLOG_CO_TRY_ASSIGN(Transfer one,
                           co_await upload(sql, statements[i], std::vector(1, paths[i])));
        for (const std::string& warning : one.warnings)
            std::fprintf(stderr, "%s\n", warning.c_str());
        if (one.failure && paths.size() > 1) one.failure->message.insert(0, paths[i] + ": ");
        all = {.rows = all.rows + one.rows, .failure = std::move(one.failure)};
    }
    if (!owns_transaction) co_return all;
    DLOG_CO_TRY_ASSIGN(auto ended, co_await run_quietly(sql, all.failure ? "ROLLBACK" : "COMMIT"));
    if (!all.failure) all.failure = std::move(ended);
    co_return all;
}

port::Task<client::Result<Transfer>> export_file(Session* session, client::SqlSession* sql,
                                                 FileStatement copy) {
    auto statement = copy.for_node(fs::path(copy.path).extension().string());
    if (!statement) co_return unknown_format(copy.path);
    const auto file = files::NewFile::create(copy.path);
    if (!file) co_return failed_transfer(file.error(), "Specify a file in a local directory.");
    DLOG_CO_TRY_ASSIGN(Transfer transfer,
                       co_await download(session, sql, *std::move(statement), file->get()));
    if (transfer.failure) co_return transfer;
    const auto published = (*file)->publish();
    co_return published ? transfer : failed_transfer(published.error());
}

port::Task<client::Result<bool>> run_statement(Session* session, client::SqlSession* sql,
                                               std::string text, ResultStyle style) {
    const auto copy = parse_file_statement(text);
    if (!copy) co_return co_await run_sql_with_progress(session, sql, text, style);
    auto running = copy->is_import ? import_files(sql, *copy) : export_file(session, sql, *copy);
    DLOG_CO_TRY_ASSIGN(const Transfer transfer, co_await std::move(running));
    if (transfer.failure) {
        std::fputs(failure_text(*transfer.failure, text).c_str(), stderr);
    } else if (style.is_human_readable) {
        static_cast<void>(write_out("COPY " + std::to_string(transfer.rows) + "\n"));
    }
    co_return !transfer.failure;
}

}  // namespace

port::Task<client::Result<bool>> run_sql_with_files(Session* session, client::SqlSession* sql,
                                                    std::string text, ResultStyle style) {
    const std::vector<std::string_view> statements = split_statements(text);
    const bool names_files = std::ranges::any_of(
        statements, [](std::string_view each) { return parse_file_statement(each).has_value(); });
    // Statements sent in one query would share a transaction. Send them separately, as psql does
    // for a script.
    if (!names_files && statements.size() < 2)
        co_return co_await run_sql_with_progress(session, sql, text, style);
    for (const std::string_view statement : statements) {
        DLOG_CO_TRY_ASSIGN(const bool is_good,
                           co_await run_statement(session, sql, std::string(statement), style));
        if (!is_good) co_return false;
    }
    co_return true;
}

}  // namespace dlog::cli
