/// Errors and cancellations that arrive after a statement has produced its first rows.
#include <doctest/doctest.h>

#include <string>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

std::string sqlstate_after_draining(Rows& rows) {
    while (true) {
        const auto chunk = rows.next();
        if (!chunk) return chunk.error().sqlstate;
        if (*chunk == nullptr) return "00000";
    }
}

TEST_CASE("a worker that fails late in a stream reports its own error") {
    TestingSession sql(std::make_shared<TestingLog>());
    // The sleep makes the reader poll while the worker fails. A plain Fetch then loses the error in
    // about one run of four. The expected result does not depend on timing.
    const auto statement = sql.session().prepare(
        "SELECT CASE WHEN i < 200000 THEN i "
        "ELSE error('late' || coalesce(pg_sleep(0.002), '')) END FROM range(200001) t(i)");
    REQUIRE_MESSAGE(statement.has_value(), statement.error().message);
    for (int run = 0; run < 100; ++run) {
        const auto rows = (*statement)->run({});
        REQUIRE_MESSAGE(rows.has_value(), rows.error().message);
        REQUIRE(sqlstate_after_draining(**rows) == "22023");
    }
    CHECK(sql("SELECT 1") == "1\n");
}

TEST_CASE("a cancellation between two fetches is reported as a cancellation") {
    TestingSession sql(std::make_shared<TestingLog>());
    const auto statement = sql.session().prepare("SELECT * FROM range(1000000000000)");
    REQUIRE(statement.has_value());
    const auto rows = (*statement)->run({});
    REQUIRE(rows.has_value());
    REQUIRE((*rows)->next().has_value());
    sql.session().interrupt();
    CHECK(sqlstate_after_draining(**rows) == "57014");
    CHECK(sql("SELECT 1") == "1\n");
}

}  // namespace
}  // namespace dlog::contract
