#include "dlog/table_file.h"

#include <doctest/doctest.h>

#include <string>
#include <thread>
#include <vector>

#include "dlog/table.h"
#include "reactor/test_support.h"
#include "sdk/testing_broker.h"

namespace dlog {
namespace {

TEST_CASE("a reader beside the keeper's thread never sees a value torn, or go back") {
    // Their bytes fill the tail once.
    constexpr int kVersions = 2500;
    const auto value_of = [](int version) {
        return std::to_string(version) + std::string(8000, static_cast<char>('a' + version % 26));
    };
    const reactor::TempDirectory dir;
    const std::string path = dir.file("orders.tbl");
    RunningBroker running(1);
    auto client = running.connect();
    REQUIRE(client);
    auto producer = client->producer();
    auto table = client->table("orders");
    REQUIRE((producer && table));
    CHECK(TableFile::open(path).error().kind == ErrorKind::kBadRequest);
    {
        auto kept = table->map(path);
        REQUIRE(kept);
        auto file = TableFile::open(path);
        REQUIRE(file);
        const std::jthread writer([&] {
            for (int version = 1; version <= kVersions; ++version) {
                CHECK(producer->send({.topic = "orders", .key = "k", .value = value_of(version)}));
            }
        });
        bool is_sound = true;
        for (int seen = 0; is_sound && seen < kVersions; std::this_thread::yield()) {
            const auto value = file->get("k").value();
            const int version = value ? std::stoi(std::string(value->substr(0, 8))) : 0;
            is_sound = version >= seen && (!value || *value == value_of(version));
            seen = version;
        }
        CHECK(is_sound);
        CHECK(file->wait_until_current(TimeSpan::seconds(60)));
        CHECK(file->progress().value().offsets == std::vector<std::int64_t>{kVersions});
    }
    CHECK(TableFile::open(path)->wait_until_current({}).error().kind == ErrorKind::kTimedOut);
}

}  // namespace
}  // namespace dlog
