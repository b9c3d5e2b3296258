#include "columnstore/column_store.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <string>

namespace dlog::duck {
namespace {

namespace fs = std::filesystem;

struct StoreDirectory {
    StoreDirectory() : path(fs::temp_directory_path() / "store-XXXXXX") {
        REQUIRE(::mkdtemp(path.data()));
    }
    StoreDirectory(const StoreDirectory&) = delete;
    StoreDirectory& operator=(const StoreDirectory&) = delete;
    ~StoreDirectory() { fs::remove_all(path); }

    std::string path;
};

contract::Result<ColumnFilePtr> write(ColumnStore& store, columnar::OffsetSpan offsets,
                                      std::int32_t sorted_by = 0) {
    NewColumnFile file(store, {.topic_id = "t", .offsets = offsets, .sorted_by = sorted_by});
    if (const auto appended = file.append(std::string(100, 'x')); !appended)
        return std::unexpected(appended.error());
    return file.finish();
}

TEST_CASE("a file that is replaced stays on disk while a statement holds it") {
    const StoreDirectory dir;
    ColumnStore store(dir.path, 1000);
    ColumnFilePtr held = write(store, {0, 10}).value();
    const std::string path = held->path();
    const std::string sorted_path = write(store, {0, 10}, 7).value()->path();
    REQUIRE(write(store, {0, 20}));
    CHECK(store.files("t", 0).size() == 1);
    CHECK(!fs::exists(sorted_path));
    CHECK(store.check_bytes(held));
    held.reset();
    CHECK(!fs::exists(path));
    CHECK(store.usage().bytes == 100);
}

TEST_CASE("the last holder of a removed file leaves a newer one of the same name") {
    const StoreDirectory dir;
    ColumnStore store(dir.path, 1000);
    ColumnFilePtr held = write(store, {0, 10}).value();
    store.remove(held);
    const ColumnFilePtr again = write(store, {0, 10}).value();
    held.reset();
    CHECK(store.check_bytes(again));
}

TEST_CASE("when the disk fills, no file is finished, and the least recently used ones go") {
    const StoreDirectory dir;
    ColumnStore::Disk disk{.capacity = 20'000, .free = 10'000};
    ColumnStore store(dir.path, 1000, [&](const std::string&) { return disk; });
    REQUIRE(write(store, {0, 10}));
    REQUIRE(write(store, {10, 20}));
    store.files("t", 0).front()->touch();
    {
        NewColumnFile file(store, {.topic_id = "t", .offsets = {20, 30}});
        REQUIRE(file.append("begun"));
        disk.free = 1999;
        CHECK(file.append("more").error().sqlstate == "53100");
    }
    store.make_room();
    CHECK(std::distance(fs::directory_iterator(dir.path), {}) == 2);
    disk.free = 950;
    store.make_room();
    REQUIRE(store.files("t", 0).size() == 1);
    CHECK(store.files("t", 0).front()->name().offsets.first == 0);
}

}  // namespace
}  // namespace dlog::duck
