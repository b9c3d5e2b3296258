#include "cli/sql/transfer.h"

#include <glob.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "cli/read_text.h"

namespace dlog::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kUploadChunkBytes = 256 << 10;

/// Skips hidden files, as the glob `*.parquet` does.
std::vector<std::string> parquet_files_in(const fs::path& dir) {
    std::vector<std::string> paths;
    std::error_code ignored;
    for (const fs::directory_entry& entry : fs::directory_iterator(dir, ignored)) {
        const fs::path& path = entry.path();
        if (path.extension() == ".parquet" && !path.filename().string().starts_with('.'))
            paths.push_back(path);
    }
    std::ranges::sort(paths);
    return paths;
}

void fail(Transfer& transfer, std::string message) {
    transfer.failure.emplace().message = std::move(message);
}

/// Records the row count from a command tag such as "COPY 12", warnings and the first error.
void note(Transfer& transfer, const client::SqlMessage& message) {
    if (const auto* const done = std::get_if<client::SqlDone>(&message)) {
        const std::string_view count = std::string_view(done->tag).substr(done->tag.rfind(' ') + 1);
        std::from_chars(count.data(), count.data() + count.size(), transfer.rows);
    }
    constexpr std::size_t kWarningsMax = 20;
    const auto* const notice = std::get_if<client::SqlNotice>(&message);
    if (notice != nullptr && transfer.warnings.size() < kWarningsMax)
        transfer.warnings.push_back(printable(notice->message));
    const auto* const failure = std::get_if<client::SqlFailure>(&message);
    if (failure != nullptr && !transfer.failure) transfer.failure = *failure;
}

port::Task<client::Result<void>> send_files(client::SqlSession* sql, std::vector<std::string> paths,
                                            TransferWatcher watcher, Transfer* transfer) {
    std::string piece(kUploadChunkBytes, '\0');
    for (const std::string& path : paths) {
        if (&path != &paths.front()) DLOG_CO_TRY(co_await sql->copy_data({}));
        auto file = open_file(path);
        while (file && file->good()) {
            file->read(piece.data(), static_cast<std::streamsize>(piece.size()));
            const auto count = static_cast<std::size_t>(file->gcount());
            if (file->bad()) file = cannot_read(path);
            if (!file || count == 0) break;
            DLOG_CO_TRY(co_await sql->copy_data(std::string_view(piece).substr(0, count)));
            if (watcher) watcher(count);
        }
        if (file) continue;
        fail(*transfer, file.error());
        co_return co_await sql->copy_fail("the client cannot read its file");
    }
    if (watcher) watcher(0);
    co_return co_await sql->copy_done();
}

}  // namespace

std::vector<std::string> files_named(const std::string& path) {
    std::error_code ignored;
    if (fs::is_directory(path, ignored)) return parquet_files_in(path);
    if (fs::exists(path, ignored)) return {path};
    glob_t found{};
    std::vector<std::string> paths;
    if (::glob(path.c_str(), GLOB_ERR, nullptr, &found) == 0)
        paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    ::globfree(&found);
    return paths;
}

port::Task<client::Result<Transfer>> download(Session* session, client::SqlSession* sql,
                                              std::string statement, files::NewFile* file,
                                              TransferWatcher watcher) {
    DLOG_CO_TRY(co_await sql->ask(std::move(statement)));
    Transfer transfer;
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await sql->next());
        if (std::holds_alternative<client::SqlReady>(message)) break;
        note(transfer, message);
        const auto* const data = std::get_if<client::SqlCopyData>(&message);
        if (data == nullptr || transfer.failure) continue;
        if (watcher) watcher(data->bytes.size());
        if (auto written = file->append(data->bytes); !written) {
            fail(transfer, std::move(written).error());
            static_cast<void>(co_await sql->cancel(session->deadline()));
        }
    }
    if (transfer.failure) co_return transfer;
    if (auto closed = file->close(); !closed) fail(transfer, std::move(closed).error());
    co_return transfer;
}

port::Task<client::Result<Transfer>> upload(client::SqlSession* sql, std::string statement,
                                            std::vector<std::string> paths,
                                            TransferWatcher watcher) {
    DLOG_CO_TRY(co_await sql->ask(std::move(statement)));
    Transfer transfer;
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await sql->next());
        if (std::holds_alternative<client::SqlReady>(message)) co_return transfer;
        note(transfer, message);
        if (std::holds_alternative<client::SqlCopyWanted>(message))
            DLOG_CO_TRY(co_await send_files(sql, paths, watcher, &transfer));
    }
}

}  // namespace dlog::cli
