/// Materialized views whose rows an earlier version has written.
#include <doctest/doctest.h>

#include "base/bytes.h"
#include "base/hex.h"
#include "digest/hash.h"
#include "instance/testing_session.h"
#include "live/progress.h"
#include "schema/live.h"

namespace dlog::contract {
namespace {

struct UpgradedView {
    /// Creates the view `v` over two records, a minute apart.
    void create(const std::string& query) {
        REQUIRE(sql("CREATE TABLE t (ms BIGINT, x DOUBLE)") == "");
        REQUIRE(sql("INSERT INTO t VALUES (0, 0), (60000, 2.5)") == "");
        REQUIRE(sql("CREATE MATERIALIZED VIEW v AS " + query) == "");
    }

    live::Progress progress() {
        return live::parse_progress(log->records("v").back().headers.back().second.value()).value();
    }

    /// Replaces the row of round(2.5) with the row of a version that rounded ties up.
    void round_up(const live::Progress& written) {
        for (NewRecord row : log->records("v")) {
            if (!row.value->starts_with("{\"r\":2")) continue;
            const NewRecord tombstone{.topic = nullptr, .key = row.key};
            row.key->at(row.key->find('2')) = row.value->at(row.value->find('2')) = '3';
            row.headers = {{std::string(schema::kProgressHeader), live::progress_text(written)}};
            log->append("v", 0, {tombstone, row});
        }
    }

    live::Progress progress_without_key_check() {
        live::Progress earlier = progress();
        earlier.key_check = {};
        return earlier;
    }

    std::string insert_and_refresh(const std::string& values) {
        REQUIRE(sql("INSERT INTO t VALUES " + values) == "");
        const std::string error = sql("REFRESH MATERIALIZED VIEW v");
        return error.empty() ? sql("FROM v ORDER BY r") : error;
    }

    void expire_first_record() {
        const TopicPtr input = log->find("t").value();
        REQUIRE(log->delete_before({.topic = input, .ends = {1}}));
    }

    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
    const std::string by_ties = "SELECT round(x) AS r, count(*) AS n FROM t GROUP BY r";
    const std::string by_minutes = by_ties + ", TUMBLE(ms, INTERVAL '1' MINUTE)";
};

TEST_CASE_FIXTURE(UpgradedView, "a view of an earlier version is rebuilt") {
    create(by_ties);
    const auto shape_with = [&](const std::string& revision) {
        const std::string described =
            by_ties + '\n' + log->find("t").value()->id + "\t\t\tms BIGINT\tx DOUBLE" + revision;
        const auto hash = digest::hash_of(digest::Hash::kSha256, as_bytes(described));
        return 1 + std::stoll(hex(hash).substr(0, 15), nullptr, 16);
    };
    live::Progress earlier = progress();
    REQUIRE(earlier.shape == shape_with('\n' + std::to_string(live::kSemanticsRevision)));
    SUBCASE("before level 11") {
        earlier.shape = shape_with("");
    }
    SUBCASE("of level 11") {
        earlier.shape = shape_with("\n1");
    }
    SUBCASE("of level 12, with DuckDB's interval comparison") {
        earlier.shape = shape_with("\n2");
    }
    round_up(earlier);
    CHECK(insert_and_refresh("(0, 2.5)") == "0|1\n2|2\n");
}

TEST_CASE_FIXTURE(UpgradedView, "windows with computed keys are rebuilt if all records exist") {
    create(by_minutes);
    round_up(progress_without_key_check());
    CHECK(insert_and_refresh("(60001, 2.5)") == "0|1\n2|2\n");
}

TEST_CASE_FIXTURE(UpgradedView, "a view stops before it splits a group that it cannot rebuild") {
    SUBCASE("merged") {
        create(by_minutes);
    }
    SUBCASE("touched groups") {
        create(by_minutes + " HAVING median(x) >= 0");
    }
    SUBCASE("sessions") {
        create(by_ties + ", SESSION(ms, INTERVAL '1' SECOND)");
    }
    round_up(progress_without_key_check());
    expire_first_record();
    CHECK(insert_and_refresh("(120000, 5)") == "0|1\n3|1\n5|1\n");
    CHECK(insert_and_refresh("(60001, 2.5)").starts_with("55000"));
}

TEST_CASE_FIXTURE(UpgradedView, "a view whose keys have not changed keeps its expired windows") {
    create(by_minutes);
    NewRecord last = log->records("v").back();
    last.headers.back().second = live::progress_text(progress_without_key_check());
    log->append("v", 0, {last});
    expire_first_record();
    CHECK(insert_and_refresh("(60001, 2.5)") == "0|1\n2|2\n");
}

}  // namespace
}  // namespace dlog::contract
