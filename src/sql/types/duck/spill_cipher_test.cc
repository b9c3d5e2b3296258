#include "contract/engine.h"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>

#include "contract/engine.h"
#include "contract/testing_log.h"

namespace dlog::contract {
namespace {

namespace fs = std::filesystem;

/// A temporary directory that the destructor removes.
struct SpillDirectory {
    SpillDirectory() {
        std::string name = fs::temp_directory_path() / "dlog-spill-test-XXXXXX";
        REQUIRE(::mkdtemp(name.data()) != nullptr);
        path = name;
    }
    SpillDirectory(const SpillDirectory&) = delete;
    SpillDirectory& operator=(const SpillDirectory&) = delete;
    ~SpillDirectory() { fs::remove_all(path); }

    /// The contents of all of its files.
    [[nodiscard]] std::string bytes() const {
        std::string bytes;
        std::error_code gone;
        for (const auto& entry : fs::directory_iterator(path, gone)) {
            std::ifstream file(entry.path(), std::ios::binary);
            bytes.append(std::istreambuf_iterator(file), {});
        }
        return bytes;
    }

    fs::path path;
};

TEST_CASE("rows that do not fit into memory are encrypted on the disk, and come back") {
    constexpr std::size_t kWanted = 1 << 20;
    const SpillDirectory dir;
    const auto engine = *open_engine({.memory_bytes = 24 << 20, .spill_dir = dir.path});
    const auto session = engine->connect(std::make_shared<TestingLog>(), "alice");
    // Random bytes, since DuckDB compresses what it writes.
    const auto statement = session->prepare(
        "SELECT count(*) FROM (SELECT home FROM (SELECT 'lives in Rome'::BLOB || "
        "unhex(sha256(i::VARCHAR)) AS home FROM range(400000) t(i)) ORDER BY home OFFSET 399999)");
    REQUIRE(statement.has_value());
    std::string spilled;
    // On a busy machine the reader can miss the files, which exist only while the statement runs.
    for (int run = 0; run < 50 && spilled.size() < kWanted; ++run) {
        const std::jthread reader([&](const std::stop_token& stop) {
            while (!stop.stop_requested() && spilled.size() < kWanted) {
                std::this_thread::sleep_for(std::chrono::milliseconds(2));
                spilled = dir.bytes();
            }
        });
        const auto rows = (*statement)->run({});
        REQUIRE_MESSAGE(rows.has_value(), rows.error().message);
        const auto chunk = (*rows)->next();
        REQUIRE_MESSAGE(chunk.has_value(), chunk.error().message);
        CHECK((*chunk)->columns[0].at<std::int64_t>(0) == 1);
    }
    CHECK(spilled.size() >= kWanted);
    CHECK_FALSE(spilled.contains("lives in Rome"));
}

}  // namespace
}  // namespace dlog::contract
