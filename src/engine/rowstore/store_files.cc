#include "rowstore/store_files.h"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "duck/errors.h"
#include "session/running_query.h"

namespace dlog::duck {
namespace {

using duckdb::KeywordHelper;

/// The topics of files that nobody has asked for so long may be gone.
constexpr std::chrono::hours kUnusedMost(30 * 24);
constexpr std::size_t kViewCopyPieceBytes = std::size_t{4} << 20;
/// The tables of a view's file.
constexpr std::array kTables{"base", "hist", "merged", "about"};

struct OpenFiles {
    std::mutex mutex;
    std::set<std::string> files;
};

OpenFiles& open_files() {
    static OpenFiles files;
    return files;
}

/// Like `run`, for what takes long.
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

/// Reads a file whose name may be gone.
class ViewFileCopy : public contract::TableCopy {
  public:
    explicit ViewFileCopy(const std::string& file)
        : file_(file, std::ios::binary), piece_(kViewCopyPieceBytes) {
        if (!file_) throw duckdb::IOException("the copy of a table cannot be read");
    }

    contract::Result<std::optional<std::string_view>> next() override {
        file_.read(piece_.data(), static_cast<std::streamsize>(piece_.size()));
        if (file_.bad())
            return std::unexpected(
                contract::Error{.sqlstate = "58030", .message = "a copy cannot be read"});
        const auto size = static_cast<std::size_t>(file_.gcount());
        if (size == 0) return std::nullopt;
        return std::string_view(piece_.data(), size);
    }

  private:
    std::ifstream file_;
    std::vector<char> piece_;
};

}  // namespace

bool take_file(const std::string& file) {
    const std::lock_guard lock(open_files().mutex);
    return open_files().files.insert(file).second;
}

void give_back_file(const std::string& file) {
    const std::lock_guard lock(open_files().mutex);
    const bool was_taken = open_files().files.erase(file) > 0;
    // Views in memory have no file.
    DLOG_ASSERT(was_taken || file.empty(), file);
}

void remove_file(const std::string& file) {
    if (file.empty()) return;
    std::error_code ignored;
    std::filesystem::remove(file, ignored);
    std::filesystem::remove(file + ".wal", ignored);
}

void clean_folder(const std::string& folder) {
    std::error_code ignored;
    std::filesystem::create_directories(folder, ignored);
    const auto now = std::filesystem::file_time_type::clock::now();
    for (const auto& file : std::filesystem::directory_iterator(folder, ignored)) {
        const bool is_spare = file.path().filename().string().find(kSpareMark) != std::string::npos;
        const bool is_old = now - file.last_write_time(ignored) > kUnusedMost;
        if ((is_spare || is_old) && take_file(file.path())) {
            std::filesystem::remove(file.path(), ignored);
            give_back_file(file.path());
        }
    }
}

duckdb::unique_ptr<duckdb::MaterializedQueryResult> run(duckdb::Connection& connection,
                                                        const std::string& sql) {
    auto result = connection.Query(sql);
    if (result->HasError()) result->GetErrorObject().Throw();
    return result;
}

SpareFile::SpareFile(const std::string& view_file) {
    static std::atomic<std::uint64_t> made = 0;
    DLOG_ASSERT(view_file.contains('.'), view_file);
    do {
        path_ = view_file;
        path_.insert(path_.rfind('.'), kSpareMark + ("copy" + std::to_string(++made)));
    } while (!take_file(path_));
}

SpareFile::~SpareFile() {
    remove_file(path_);
    give_back_file(path_);
}

std::unique_ptr<contract::TableCopy> copy_view(duckdb::DatabaseInstance& instance,
                                             const std::string& database,
                                             const std::string& view_file,
                                             const std::atomic<bool>& is_unwanted) {
    const SpareFile spare(view_file);
    const auto name = [](const std::string& text) { return KeywordHelper::WriteQuoted(text, '"'); };
    const std::string from = name(database);
    const std::string to =
        name(kViewPrefix + std::filesystem::path(spare.path()).filename().string());
    duckdb::Connection connection(instance);
    run(connection,
        "ATTACH " + KeywordHelper::WriteQuoted(spare.path(), '\'') + " AS " + to + kAttached);
    try {
        std::vector<const char*> tables(kTables.begin(), kTables.end());
        // Only a table with a ranked compaction strategy has this one.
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
    // DuckDB puts everything into the one file when it closes it, but says nothing if it cannot.
    run(connection, "DETACH " + to);
    if (std::filesystem::exists(spare.path() + ".wal"))
        throw duckdb::IOException("the copy of a table could not be finished");
    return std::make_unique<ViewFileCopy>(spare.path());
}

bool write_copy(duckdb::ClientContext& context, contract::TableCopy& copy, const std::string& file) {
    std::ofstream out(file, std::ios::binary | std::ios::trunc);
    while (out) {
        if (context.IsInterrupted()) throw duckdb::InterruptException();
        const auto piece = copy.next();
        if (!piece) return false;
        if (!*piece) {
            out.close();
            return !out.fail();
        }
        out.write((*piece)->data(), static_cast<std::streamsize>((*piece)->size()));
    }
    return false;
}

}  // namespace dlog::duck
