/// Subscriptions that resume from a token.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "base/random.h"
#include "instance/testing_session.h"
#include "statements/live/resume_token.h"

namespace dlog::contract {
namespace {

/// A client that applies each batch of changes to its copy of the result.
class Subscriber {
  public:
    Subscriber(const std::shared_ptr<TestingLog>& log, std::string query)
        : session_(log), query_(std::move(query)) {}

    /// Subscribes, from the token if there is one. These functions return the error, or "".
    std::string connect(const std::string& first_option = "progress = true") {
        stream_.reset();
        const std::string option = token.empty() ? first_option : "resume = '" + token + "'";
        auto statement = session_.session().prepare("SUBSCRIBE WITH (" + option + ") " + query_);
        if (!statement) return Answer{.error = statement.error()}.text();
        statement_ = *std::move(statement);
        auto started = statement_->run({});
        if (!started) return Answer{.error = started.error()}.text();
        stream_ = *std::move(started);
        return poll();
    }

    /// Reads the changes of one refresh.
    std::string poll() {
        changes = repeats = 0;
        for (;;) {
            const auto chunk = stream_->next();
            if (!chunk) return Answer{.error = chunk.error()}.text();
            if ((*chunk)->row_count == 0) return "";
            for (std::size_t row = 0; row < (*chunk)->row_count; ++row) apply(**chunk, row);
        }
    }

    [[nodiscard]] std::vector<std::vector<std::string>> sorted() const {
        std::vector<std::vector<std::string>> all;
        for (const auto& [key, values] : rows) all.push_back(values);
        std::ranges::sort(all);
        return all;
    }
    [[nodiscard]] std::string text() const { return Answer{.rows = sorted()}.text(); }

    std::string token;
    std::map<std::string, std::vector<std::string>> rows;
    /// The changes in the last `poll`, and those among them that had no effect.
    int changes = 0;
    int repeats = 0;

  private:
    void apply(const Chunk& chunk, std::size_t row) {
        std::vector<std::string> values;
        for (std::size_t i = 0; i < chunk.columns.size(); ++i)
            values.push_back(text_at(statement_->columns()[i], chunk.columns[i], row));
        const std::string key = values.back();
        const std::string kind = values[values.size() - 2];
        values.resize(values.size() - 2);
        if (kind == "progress") {
            token = key;
            return;
        }
        ++changes;
        repeats +=
            kind == "delete" ? rows.erase(key) == 0 : std::exchange(rows[key], values) == values;
    }

    TestingSession session_;
    const std::string query_;
    std::unique_ptr<Statement> statement_;
    std::unique_ptr<Rows> stream_;
};

struct SubscribedInputs {
    SubscribedInputs() {
        run("CREATE STREAM e (k INT, ms BIGINT)");
        run("CREATE TABLE t (id INT PRIMARY KEY, n INT)");
    }

    void run(const std::string& statement) { REQUIRE_MESSAGE(sql(statement) == "", statement); }
    void add(std::int64_t k, std::int64_t ms, std::int64_t producer = kNoTransaction) {
        log->append("e", 0, "{\"k\":" + std::to_string(k) + ",\"ms\":" + std::to_string(ms) + '}',
                    producer);
    }
    void expire(std::int64_t end) {
        REQUIRE(log->delete_before({.topic = log->find("e").value(), .ends = {end}}));
    }

    /// Event times grow, and no transaction spans two calls with the same `producer`.
    void change(Random& random, std::int64_t step) {
        const std::string id = std::to_string(random.below(4));
        if (random.chance(2, 3)) add(random.between(0, 3), step * 400);
        if (random.chance(1, 3)) run("DELETE FROM t WHERE id = " + id);
        if (random.chance(1, 2))
            run("INSERT OR REPLACE INTO t VALUES (" + id + ", " + std::to_string(step) + ')');
        if (step % 5 == 1) add(1, step * 400 + 1, step);
        if (step % 5 == 4) random.chance(1, 4) ? log->abort(step - 3) : log->commit(step - 3);
    }

    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
    const std::string seconds =
        "SELECT epoch_ms(window_start) AS w, count(*) AS n FROM e GROUP BY TUMBLE(ms, INTERVAL '1' "
        "SECOND)";
};

bool fails_with(const std::string& error, const std::string& state, const std::string& words) {
    INFO(error);
    CHECK(error.starts_with(state));
    return error.contains(words);
}

TEST_CASE("a subscription that resumes at every point equals one that never stops") {
    const SubscribedInputs names;
    const std::vector<std::string> queries = {
        "SELECT * FROM e",
        "SELECT * FROM t",
        "SELECT k, count(*) AS n, max(ms) AS m FROM e GROUP BY k",
        "SELECT id % 2 AS p, sum(n) AS s FROM t GROUP BY 1",
        "SELECT k, ms, n FROM e LEFT JOIN t ON k = id",
        "SELECT a.ms AS x, b.ms AS y FROM e a JOIN e b ON a.k = b.k AND b.ms BETWEEN a.ms AND a.ms "
        "+ 900",
        "SELECT id, n FROM t ORDER BY n DESC, id LIMIT 2",
        "SELECT count(*) AS n FROM e GROUP BY SESSION(ms, INTERVAL '500' MILLISECOND)",
        names.seconds,
        names.seconds + " EMIT CHANGES WITHIN INTERVAL '1' SECOND",
        names.seconds + " EMIT FINAL"};
    Random random(48);
    for (const std::string& query : queries) {
        INFO(query);
        SubscribedInputs inputs;
        Subscriber steady(inputs.log, query);
        Subscriber resuming(inputs.log, query);
        REQUIRE(steady.connect() + resuming.connect() == "");
        for (std::int64_t step = 0; step < 15; ++step) {
            inputs.change(random, step);
            REQUIRE(steady.poll() == "");
            if (step < 14 && random.chance(1, 4)) continue;
            REQUIRE((random.chance(1, 5) ? resuming.poll() : resuming.connect()) == "");
            CHECK(resuming.repeats == 0);
            // An open transaction can delay the watermark for longer after a resumption.
            if (!query.contains("FINAL") || step % 5 == 4) CHECK(resuming.rows == steady.rows);
            if (query.contains("EMIT")) continue;
            Answer expected = inputs.sql.run(query);
            std::ranges::sort(expected.rows);
            CHECK(resuming.text() == expected.text());
        }
    }
}

TEST_CASE_FIXTURE(SubscribedInputs, "a subscription resumes in the middle of a backlog") {
    run("INSERT INTO e SELECT 0, range FROM range(20000)");
    Subscriber client(log, "SELECT ms FROM e WHERE ms % 1000 = 0");
    REQUIRE(client.connect() == "");
    CHECK(client.changes == 10);
    REQUIRE(client.connect() == "");
    CHECK(client.changes == 10);
    CHECK(client.rows.size() == 20);
}

TEST_CASE_FIXTURE(SubscribedInputs, "without a snapshot, only the changes after the token arrive") {
    run("INSERT INTO t VALUES (1, 1); ");
    run("CREATE MATERIALIZED VIEW v AS SELECT id, n FROM t");
    add(1, 1);
    for (const std::string table : {"e", "t", "v"}) {
        Subscriber client(log, "WITH (snapshot = false) " + table);
        REQUIRE(client.connect() == "");
        CHECK(client.changes == 0);
        add(2, 2);
        run("INSERT INTO t SELECT max(id) + 1, 2 FROM t");
        run("REFRESH MATERIALIZED VIEW v");
        REQUIRE(client.connect() == "");
        CHECK(client.changes == 1);
    }
}

TEST_CASE_FIXTURE(SubscribedInputs, "a gap in a log fails a running and a resuming subscription") {
    add(1, 1);
    add(2, 2);
    Subscriber client(log, "e");
    Subscriber plain(log, "e");
    REQUIRE(client.connect() + plain.connect("progress = false") == "");
    std::string reason;
    SUBCASE("retention") {
        add(3, 3);
        expire(3);
        reason = "deleted before it read them";
    }
    SUBCASE("a rewound log that has grown again") {
        log->lose_end("e", 0, 1);
        add(3, 3);
        add(4, 4);
        reason = "has lost records";
    }
    SUBCASE("a new topic") {
        run("DROP TABLE e");
        run("CREATE TABLE e AS SELECT 1 AS k, range AS ms FROM range(5)");
        reason = "has been replaced";
    }
    CHECK(fails_with(plain.poll(), "72000", reason));
    CHECK(fails_with(client.poll(), "72000", reason));
    CHECK(fails_with(client.connect(), "72000", reason));
}

TEST_CASE_FIXTURE(SubscribedInputs, "a subscription fails if its rows would change their meaning") {
    run("CREATE TABLE pairs (a INT, b INT)");
    run("CREATE VIEW ones AS SELECT ms FROM e WHERE k = 1");
    std::string table;
    std::vector<std::string> statements;
    SUBCASE("other columns of the same types") {
        table = "pairs";
        statements = {"ALTER TABLE pairs ADD COLUMN c INT", "ALTER TABLE pairs DROP COLUMN a"};
    }
    SUBCASE("a replaced view") {
        table = "ones";
        statements = {"CREATE OR REPLACE VIEW ones AS SELECT ms FROM e WHERE k = 2"};
    }
    Subscriber client(log, table);
    REQUIRE(client.connect() == "");
    for (const std::string& statement : statements) run(statement);
    CHECK(fails_with(client.poll(), "72000", "have changed"));
    CHECK(fails_with(client.connect(), "72000", "have changed"));
}

TEST_CASE_FIXTURE(SubscribedInputs, "a running subscription accepts the compaction of a log") {
    Subscriber client(log, "e");
    REQUIRE(client.connect() == "");
    for (const std::string value : {R"({"k":1,"ms":1})", R"({"k":1,"ms":2})"})
        log->append("e", 0, {{.key = "one", .value = value}});
    log->compact("e", 0, 2);
    REQUIRE(client.poll() == "");
    CHECK(client.text() == "1|2\n");
}

TEST_CASE_FIXTURE(SubscribedInputs, "a resumption does not forget that a window has lost records") {
    run("INSERT INTO t VALUES (1, 1)");
    for (const int ms : {100, 100}) add(1, ms);
    Subscriber client(
        log,
        "SELECT max(ms + n) AS m FROM e JOIN t ON k = id GROUP BY TUMBLE(ms, INTERVAL '1' SECOND)");
    REQUIRE(client.connect() == "");
    expire(1);
    REQUIRE(client.connect() == "");
    run("UPDATE t SET n = 2");
    add(1, 5000);
    REQUIRE(client.poll() == "");
    CHECK(client.text() == "101\n5002\n");
    CHECK(fails_with(client.connect(), "72000", "open windows"));
}

TEST_CASE_FIXTURE(SubscribedInputs, "a token outlives the records that it has read") {
    add(1, 1);
    Subscriber client(log, "e");
    REQUIRE(client.connect() == "");
    add(2, 2);
    expire(1);
    REQUIRE(client.connect() == "");
    CHECK(client.text() == "1|1\n2|2\n");
}

TEST_CASE_FIXTURE(SubscribedInputs, "a token needs its table's history, columns and privileges") {
    run("INSERT INTO t VALUES (1, 1)");
    Subscriber client(log, "t");
    REQUIRE(client.connect() == "");
    SUBCASE("compaction") {
        run("UPDATE t SET n = 2");
        log->compact("t", 0, 2);
        CHECK(fails_with(client.connect(), "72000", "compaction"));
    }
    SUBCASE("columns") {
        run("ALTER TABLE t ADD COLUMN more INT");
        CHECK(fails_with(client.connect(), "72000", "columns"));
    }
    SUBCASE("privileges") {
        log->forbid("t");
        CHECK(client.connect().starts_with("42501"));
    }
    SUBCASE("another query") {
        Subscriber other(log, "SELECT * FROM t WHERE n > 0");
        other.token = client.token;
        CHECK(fails_with(other.connect(), "22023", "another query"));
        other.token.pop_back();
        CHECK(fails_with(other.connect(), "22023", "damaged"));
    }
}

TEST_CASE_FIXTURE(SubscribedInputs, "rows whose values cannot be reproduced are sent again") {
    for (const int k : {1, 1, 2}) add(k, 0);
    Subscriber client(log, "SELECT k, count(*) AS n FROM e GROUP BY k");
    REQUIRE(client.connect() == "");
    expire(1);
    add(3, 0);
    REQUIRE(client.connect() == "");
    CHECK(client.text() == "1|1\n2|1\n3|1\n");
    REQUIRE(client.connect() == "");
    CHECK(client.changes == 0);
    expire(2);
    CHECK(fails_with(client.connect(), "72000", "no longer returns the rows"));
}

TEST_CASE_FIXTURE(SubscribedInputs, "closed windows stay closed, and need no records") {
    for (const std::string emit : {" EMIT FINAL", " EMIT CHANGES WITHIN INTERVAL '0' SECOND"}) {
        SubscribedInputs inputs;
        for (const int ms : {100, 200, 5100, 5200}) inputs.add(0, ms);
        Subscriber client(inputs.log, seconds + emit);
        REQUIRE(client.connect() == "");
        inputs.expire(2);
        for (const int ms : {300, 5300, 9000}) inputs.add(0, ms);
        REQUIRE(client.connect() == "");
        CHECK(client.text().starts_with("0|2\n5000|3\n"));
        CHECK(client.repeats == 0);
    }
}

TEST_CASE_FIXTURE(SubscribedInputs, "an open window is never rebuilt from a part of its records") {
    for (const int ms : {100, 200}) add(0, ms);
    Subscriber changing(log, seconds);
    Subscriber closing(log, seconds + " EMIT FINAL");
    REQUIRE(changing.connect() + closing.connect() == "");
    expire(1);
    add(0, 5000);
    CHECK(fails_with(changing.connect(), "72000", "open windows"));
    CHECK(fails_with(closing.connect(), "55000", "cannot recompute a window"));
}

TEST_CASE_FIXTURE(SubscribedInputs, "a forged token shows no uncommitted record") {
    Random random(9);
    for (std::int64_t step = 0; step < 10; ++step) change(random, step);
    add(666, 0, 77);
    add(1, 9000);
    for (const std::string& query :
         {std::string("e"), std::string("SELECT k, sum(n) AS s FROM e JOIN t ON true GROUP BY k"),
          seconds + " EMIT FINAL"}) {
        Subscriber client(log, query);
        REQUIRE(client.connect() == "");
        const live::ResumeToken real = live::parse_token(client.token).value();
        for (int round = 0; round < 20; ++round) {
            live::ResumeToken forged = real;
            forged.closed = random.between(live::kNoTime, -live::kNoTime / 2 - 1);
            forged.checksum.rows = random.below(2);
            for (live::TokenInput& input : forged.inputs) {
                OffsetRange& cut = input.cuts[0];
                cut = {.end = random.between(1, cut.end + 1)};
                if (random.chance(1, 2))
                    cut.excluded = {{random.between(0, cut.end - 1), random.between(0, 6)}};
            }
            client.token = live::token_text(forged);
            CHECK_FALSE(client.connect().starts_with("XX"));
            CHECK_FALSE(client.text().contains("666"));
        }
    }
}

}  // namespace
}  // namespace dlog::contract
