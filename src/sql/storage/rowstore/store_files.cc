#include "rowstore/store_files.h"

#include <fcntl.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <mutex>
#include <set>
#include <string_view>
#include <system_error>
#include <vector>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/result_reader.h"
#include "files/datafile/file.h"

namespace dlog::duck {
namespace {

using duckdb::KeywordHelper;

/// Files unmodified for this long are removed, because their topics may have been deleted.
constexpr std::chrono::hours kUnusedMax(30 * 24);
constexpr std::size_t kViewCopyPieceBytes = std::size_t{4} << 20;
/// The tables in a row store's file.
constexpr std::array kTables{"base", "hist", "merged", "about"};

struct OpenFiles {
    std::mutex mutex;
    std::set<std::string> files;
};

OpenFiles& open_files() {
    static OpenFiles files;
    return files;
}

/// Like `run`, but cancellable, for long statements.
void run_while_wanted(duckdb::Connection& connection, const std::string& sql,
                      const std::atomic<bool>& is_unwanted) {
    const auto pending = connection.PendingQuery(sql);
    duckdb::unique_ptr<duckdb::QueryResult> result;
    if (!pending->HasError())
        result = result_of(*pending, [&] {
            if (is_unwanted) throw duckdb::InterruptException();
        });
    if (!result) pending->GetErrorObject().Throw();
    if (result->HasError()) result->GetErrorObject().Throw();
}

/// Streams an open file, which may already be unlinked.
class ViewFileCopy : public contract::TableCopy {
  public:
    explicit ViewFileCopy(const std::string& file)
        : file_(file, O_RDONLY), piece_(kViewCopyPieceBytes) {
        if (!file_.is_open()) throw duckdb::IOException("cannot open the copy of a row store");
    }

    contract::Result<std::optional<std::string_view>> next() override {
        const auto size = file_.read(position_, piece_);
        if (!size) return contract::fail(sqlstate::kIoError, "cannot read a row store copy");
        if (*size == 0) return std::nullopt;
        position_ += *size;
        return as_text(piece_).substr(0, *size);
    }

  private:
    datafile::File file_;
    std::uint64_t position_ = 0;
    std::vector<std::uint8_t> piece_;
};

}  // namespace

bool take_file(const std::string& file) {
    const std::lock_guard lock(open_files().mutex);
    return open_files().files.insert(file).second;
}

void release_file(const std::string& file) {
    const std::lock_guard lock(open_files().mutex);
    const bool was_taken = open_files().files.erase(file) > 0;
    // In-memory row stores have no file.
    DLOG_ASSERT(was_taken || file.empty(), file);
}

void remove_file(const std::string& file) {
    if (file.empty()) return;
    std::error_code ignored;
    std::filesystem::remove(file, ignored);
    std::filesystem::remove(file + ".wal", ignored);
}

void clean_dir(const std::string& dir) {
    std::error_code ignored;
    std::filesystem::create_directories(dir, ignored);
    const auto now = std::filesystem::file_time_type::clock::now();
    for (const auto& file : std::filesystem::directory_iterator(dir, ignored)) {
        const bool is_spare = file.path().filename().string().find(kTempMark) != std::string::npos;
        const bool is_old = now - file.last_write_time(ignored) > kUnusedMax;
        if ((is_spare || is_old) && take_file(file.path())) {
            std::filesystem::remove(file.path(), ignored);
            release_file(file.path());
        }
    }
}

duckdb::unique_ptr<duckdb::MaterializedQueryResult> run(duckdb::Connection& connection,
                                                        const std::string& sql) {
    auto result = connection.Query(sql);
    if (result->HasError()) result->GetErrorObject().Throw();
    return result;
}

TempStoreFile::TempStoreFile(const std::string& view_file) {
    static std::atomic<std::uint64_t> made = 0;
    DLOG_ASSERT(view_file.contains('.'), view_file);
    do {
        path_ = view_file;
        path_.insert(path_.rfind('.'), kTempMark + ("copy" + std::to_string(++made)));
    } while (!take_file(path_));
}

TempStoreFile::~TempStoreFile() {
    remove_file(path_);
    release_file(path_);
}

std::unique_ptr<contract::TableCopy> copy_store(duckdb::DatabaseInstance& instance,
                                                const std::string& database,
                                                const std::string& view_file,
                                                const std::atomic<bool>& is_unwanted) {
    const TempStoreFile spare(view_file);
    const auto name = [](const std::string& text) { return KeywordHelper::WriteQuoted(text, '"'); };
    const std::string from = name(database);
    const std::string to =
        name(kStorePrefix + std::filesystem::path(spare.path()).filename().string());
    duckdb::Connection connection(instance);
    run(connection,
        "ATTACH " + KeywordHelper::WriteQuoted(spare.path(), '\'') + " AS " + to + kAttached);
    try {
        std::vector<const char*> tables(kTables.begin(), kTables.end());
        // The `ranks` table exists only if the topic's compaction strategy ranks records.
        if (connection.TableInfo(database, "main", "ranks")) tables.push_back("ranks");
        run(connection, "BEGIN");
        for (const char* const table : tables)
            run_while_wanted(connection,
                             "CREATE TABLE " + to + ".main." + table + " AS SELECT * FROM " + from +
                                 ".main." + table,
                             is_unwanted);
        run(connection, "COMMIT");
    } catch (...) {
        (void)connection.Query("ROLLBACK");
        (void)connection.Query("DETACH DATABASE IF EXISTS " + to);
        throw;
    }
    // DETACH checkpoints the write-ahead log into the file, but does not report a failure.
    run(connection, "DETACH " + to);
    if (std::filesystem::exists(spare.path() + ".wal"))
        throw duckdb::IOException("cannot checkpoint the copy of a row store");
    return std::make_unique<ViewFileCopy>(spare.path());
}

bool write_copy(duckdb::ClientContext& context, contract::TableCopy& copy,
                const std::string& file) {
    datafile::File out(file, O_RDWR | O_CREAT | O_TRUNC);
    for (std::uint64_t position = 0; out.is_open();) {
        if (context.IsInterrupted()) throw duckdb::InterruptException();
        const auto piece = copy.next();
        if (!piece) return false;
        if (!*piece) return true;
        if (!out.write(position, as_bytes(**piece))) return false;
        position += (*piece)->size();
    }
    return false;
}

}  // namespace dlog::duck
