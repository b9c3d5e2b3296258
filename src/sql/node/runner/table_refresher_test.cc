#include "runner/table_refresher.h"

#include <doctest/doctest.h>

#include <memory>
#include <vector>

#include "contract/testing_log.h"

namespace dlog::runner {
namespace {

using namespace std::chrono_literals;

/// An engine with one table and scripted results.
class OneTable : public contract::Engine {
  public:
    std::unique_ptr<contract::Session> connect(std::shared_ptr<contract::Log> /*log*/,
                                               std::string_view /*user*/) override {
        return nullptr;
    }
    std::vector<contract::TopicPtr> open_tables() override {
        return {std::make_shared<contract::Topic>(contract::Topic{.name = "t", .id = "1"})};
    }
    contract::Result<bool> refresh_table(contract::Log& /*log*/,
                                         const contract::TopicPtr& /*topic*/,
                                         const std::atomic<bool>& /*is_unwanted*/) override {
        ++folds;
        return answer;
    }

    contract::Result<bool> answer = false;
    int folds = 0;
};

TEST_CASE("a table is asked often while it grows, and seldom while it rests or fails") {
    OneTable engine;
    contract::TestingLog log;
    TableRounds rounds(engine);
    const std::atomic<bool> is_unwanted = false;
    TableRounds::Clock::time_point now;
    const auto folds_within = [&](std::chrono::seconds time, const contract::Result<bool>& answer) {
        engine.answer = answer;
        engine.folds = 0;
        for (const auto end = now + time; now < end;) now = rounds.fold(log, now, is_unwanted);
        return engine.folds;
    };
    CHECK(folds_within(10s, true) == 100);
    CHECK(folds_within(16s, false) <= 14);
    CHECK(folds_within(10s, true) >= 84);
    CHECK(folds_within(300s, std::unexpected(contract::Error{.message = "no leader"})) <= 14);
    CHECK(folds_within(70s, true) >= 100);
}

}  // namespace
}  // namespace dlog::runner
