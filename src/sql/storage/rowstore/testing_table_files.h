/// For tests: restarts an engine on the files of its row stores, and corrupts them.
#pragma once

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>

#include "instance/testing_session.h"

namespace dlog::contract {

/// A temporary directory, which the destructor removes.
class TablesDirectory {
  public:
    explicit TablesDirectory(const std::string& name = "own")
        : path_(std::filesystem::temp_directory_path() /
                ("dlog-view-" + std::to_string(getpid()) + "-" + name)) {
        std::filesystem::remove_all(path_);
    }
    TablesDirectory(const TablesDirectory&) = delete;
    TablesDirectory& operator=(const TablesDirectory&) = delete;
    ~TablesDirectory() { std::filesystem::remove_all(path_); }

    [[nodiscard]] const std::filesystem::path& path() const { return path_; }
    [[nodiscard]] std::vector<std::filesystem::path> files() const {
        std::vector<std::filesystem::path> files;
        for (const auto& file : std::filesystem::directory_iterator(path_))
            if (file.path().extension() == ".duckdb") files.push_back(file.path());
        return files;
    }

  private:
    std::filesystem::path path_;
};

/// Queries a new engine, as after a restart.
inline std::string query_new_engine(const std::shared_ptr<TestingLog>& log,
                                    const TablesDirectory& dir, std::string_view text,
                                    const std::vector<EngineFeature>& features = {}) {
    const auto engine =
        *open_engine({.tables_dir = dir.path(), .table_tail_records = 10}, features);
    TestingSession sql(log, *engine);
    return sql(text);
}

/// Corrupts each block of the table's file in turn, and calls `ask_again` each time. Returns how
/// often the topic was replayed from the start.
inline std::size_t corruption_blocks(TestingLog& log, const TablesDirectory& dir,
                                     const std::function<void()>& ask_again) {
    constexpr std::uintmax_t kHeaders = 3 * 4096;
    constexpr std::uintmax_t kBlock = 256 * 1024;
    const auto blocks = (std::filesystem::file_size(dir.files().at(0)) - kHeaders) / kBlock;
    REQUIRE(blocks > 4);
    std::size_t read_anew = 0;
    for (std::uintmax_t block = 0; block < blocks; ++block) {
        std::fstream file(dir.files().at(0), std::ios::in | std::ios::out | std::ios::binary);
        file.seekp(static_cast<std::streamoff>(kHeaders + block * kBlock + 1000));
        file << std::string(1000, 'x');
        file.close();
        const auto before = log.records_read();
        ask_again();
        if (log.records_read() > before + 1000) ++read_anew;
    }
    return read_anew;
}

}  // namespace dlog::contract
