/// The effects of one session on others, and on data that its user may not see.
#include <doctest/doctest.h>

#include <set>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

using SqlTexts = std::vector<std::string>;

/// A log that hides from its user whether certain topics exist.
class GuardedLog : public TestingLog {
  public:
    void hide(const std::string& name) { hidden_.insert(name); }

    Result<std::vector<TopicPtr>> topics() override {
        auto all = TestingLog::topics();
        std::erase_if(*all, [&](const TopicPtr& topic) { return hidden_.contains(topic->name); });
        return all;
    }
    Result<TopicPtr> find(std::string_view name) override {
        auto found = TestingLog::find(name);
        if (*found && hidden_.contains((*found)->name)) return TopicPtr();
        return found;
    }
    Result<bool> may_know(std::string_view name) override {
        return !hidden_.contains(std::string(name));
    }

  private:
    std::set<std::string> hidden_;
};

std::shared_ptr<GuardedLog> log_with_secret() {
    auto log = std::make_shared<GuardedLog>();
    log->add_topic({.name = "open", .fields = {{"n", "BIGINT"}}});
    log->append("open", 0, R"({"n":1})");
    log->add_topic({.name = "secret", .fields = {{"id", "BIGINT", true}, {"pin", "VARCHAR"}}});
    log->append("secret", 0, {{.key = "1", .value = R"({"pin":"4711"})"}});
    return log;
}

/// The database in which the engine keeps the rows of a table.
std::string instance_of_session(TestingSession& sql, const std::string& table) {
    const auto plan = sql("EXPLAIN (FORMAT JSON) SELECT * FROM " + table);
    const auto begin = plan.find("dlog_view_");
    REQUIRE(begin != std::string::npos);
    return plan.substr(begin, plan.find_first_of(".\\\"", begin) - begin);
}

TEST_CASE("no statement reaches the databases that the engine has for itself") {
    const auto log = log_with_secret();
    // The one record goes to `base` at once.
    const auto engine = *open_engine({.table_tail_records = 1});
    TestingSession owner(log, *engine);
    REQUIRE(owner("SELECT pin FROM secret WHERE pin <> ''") == "4711\n");
    const std::string name = instance_of_session(owner, "secret");
    const std::string table = '"' + name + "\".main.base";
    TestingSession other(log, *engine);
    const auto refused = [&](const std::string& text) {
        CHECK_MESSAGE(other.run(text).error.has_value(), text);
        CHECK_MESSAGE(other(text).find("4711") == std::string::npos, text);
    };
    for (const std::string& end : SqlTexts{" SET ALIAS TO loot", " RENAME TO loot"})
        refused("ALTER DATABASE \"" + name + '"' + end);
    for (const std::string& verb :
         SqlTexts{"SELECT * FROM ", "DELETE FROM ", "DROP TABLE ", "TRUNCATE ", "DESCRIBE ",
                  "SUMMARIZE ", "CREATE INDEX i ON ", "ANALYZE ", "EXPLAIN SELECT * FROM ",
                  "PREPARE p AS SELECT * FROM "})
        refused(verb + table);
    for (const std::string& call :
         SqlTexts{"query('FROM " + table + "')", "query_table('" + table + "')",
                  "pragma_table_info('" + table + "')", "pragma_show('" + table + "')",
                  "pragma_storage_info('" + table + "')", "duckdb_table_sample('" + table + "')",
                  "pragma_database_size()", "duckdb_temporary_files()", "duckdb_settings()"})
        refused("SELECT * FROM " + call);
    refused("UPDATE " + table + " SET c1 = 'forged'");
    refused("INSERT INTO " + table + " (c1) VALUES ('forged')");
    refused("ALTER TABLE " + table + " RENAME TO loot");
    refused("COMMENT ON TABLE " + table + " IS 'x'");
    refused("CREATE TABLE \"" + name + "\".main.mine (a INT)");
    refused("CREATE SCHEMA \"" + name + "\".mine");
    for (const std::string& text : SqlTexts{
             "USE \"@\"", "SET schema = '\"@\"'", "SET search_path = '\"@\".main'", "DETACH \"@\"",
             "ATTACH ':memory:' AS \"@\"", "ATTACH IF NOT EXISTS ':memory:' AS \"@\"",
             "COPY FROM DATABASE \"@\" TO temp", "CHECKPOINT \"@\"", "FORCE CHECKPOINT \"@\"",
             "EXPORT DATABASE '/tmp/loot'", "PRAGMA database_size", "PRAGMA storage_info('@')"}) {
        std::string named = text;
        if (const auto at = named.find('@'); at != std::string::npos) named.replace(at, 1, name);
        refused(named);
    }
    CHECK(other("CREATE TEMP VIEW loot AS SELECT * FROM " + table).find("4711") ==
          std::string::npos);
    refused("SELECT * FROM loot");
    (void)other("CREATE TEMP MACRO rob() AS TABLE SELECT * FROM " + table);
    refused("SELECT * FROM rob()");
    (void)other("SET VARIABLE loot = (SELECT c1 FROM " + table + ")");
    CHECK(other("SELECT getvariable('loot')") == "NULL\n");
    CHECK(owner("SELECT pin FROM secret WHERE pin <> ''") == "4711\n");
    CHECK(TestingSession(log)("SELECT pin FROM secret WHERE pin <> ''") == "4711\n");
}

TEST_CASE("a table that the user may not know of is refused in every statement") {
    const auto log = log_with_secret();
    log->hide("secret");
    log->hide("nothing");
    TestingSession sql(log);
    for (const std::string& table : SqlTexts{"secret", "nothing"}) {
        for (const std::string& text : SqlTexts{"SELECT * FROM @",
                                                "SELECT 1 WHERE EXISTS (FROM @)",
                                                "INSERT INTO @ VALUES (2, 'x')",
                                                "UPDATE @ SET pin = 'x'",
                                                "UPDATE @ SET pin = 'x' WHERE id = 1",
                                                "DELETE FROM @",
                                                "DELETE FROM @ WHERE id = 1",
                                                "DROP TABLE @",
                                                "ALTER TABLE @ ADD COLUMN a INT",
                                                "CREATE INDEX i ON @ (id)",
                                                "EXPLAIN SELECT * FROM @",
                                                "DESCRIBE @",
                                                "SUMMARIZE @",
                                                "PREPARE p AS SELECT * FROM @",
                                                "CREATE TEMP TABLE t AS SELECT * FROM @",
                                                "CREATE TEMP VIEW v AS SELECT * FROM @",
                                                "MERGE INTO @ USING open ON id = n WHEN "
                                                "MATCHED THEN DELETE",
                                                "SELECT * FROM query('FROM @')",
                                                "SELECT * FROM query_table('@')",
                                                "SELECT * FROM pragma_table_info('@')",
                                                "SELECT * FROM pragma_show('@')",
                                                "SELECT * FROM public.@"}) {
            std::string named = text;
            named.replace(named.find('@'), 1, table);
            const auto answer = sql.run(named);
            CHECK_MESSAGE(answer.text() == "42501 permission denied for table " + table, named);
        }
    }
    CHECK(sql("SELECT count(*) FROM duckdb_tables() WHERE table_name = 'secret'") == "0\n");
    // Suggestions name only what the user may read.
    const auto near = sql.run("SELECT * FROM secrets");
    REQUIRE(near.error);
    CHECK(near.error->sqlstate == "42P01");
    CHECK(near.error->hint == "");
    CHECK(sql.run("SELECT * FROM opem").error->hint == "Did you mean \"open\"?");
}

TEST_CASE("a setting changes for its session only") {
    const auto log = log_with_secret();
    TestingSession one(log);
    TestingSession other(log);
    const std::string_view sorted = "SELECT a FROM (VALUES (1), (2), (NULL)) AS t(a) ORDER BY a";
    for (const char* const text :
         {"SET default_order = 'DESC'", "SET default_null_order = 'nulls_first'",
          "SET null_order = 'nulls_first'", "SET TimeZone = 'Asia/Tokyo'"}) {
        CHECK(one(text) == "");
        CHECK_MESSAGE(other(sorted) == "1\n2\nNULL\n", text);
    }
    CHECK(one(sorted) == "NULL\n2\n1\n");
    CHECK(one("RESET default_order") == "");
    CHECK(one("RESET default_null_order") == "");
    CHECK(one(sorted) == "1\n2\nNULL\n");
    for (const char* const text :
         {"SET GLOBAL default_order = 'DESC'", "SET search_path = 'temp'", "SET schema = 'temp'",
          "USE system", "SET search_path = 'main,temp.main'"})
        CHECK_MESSAGE(one.run(text).error.has_value(), text);
    CHECK(one("SET search_path = 'public'") == "");
    CHECK(one("SELECT n FROM open") == "1\n");
}

TEST_CASE("the engine's own SQL means the same whatever a session has defined") {
    const auto log = log_with_secret();
    TestingSession sql(log);
    for (const std::string& text :
         SqlTexts{"CREATE TEMP MACRO max(a) AS 0", "CREATE TEMP MACRO \"+\"(a, b) AS 0",
                  "CREATE TEMP MACRO dlog_changes() AS TABLE SELECT 1",
                  "CREATE TEMP MACRO format_type(a, b) AS 'x'", "CREATE TEMP TYPE json AS INTEGER",
                  "CREATE TEMP VIEW pg_class AS SELECT 1", "CREATE TEMP TABLE pg_proc (a INT)",
                  "CREATE TABLE pg_tables (a INT)"}) {
        const auto answer = sql.run(text);
        REQUIRE_MESSAGE(answer.error, text);
        CHECK_MESSAGE(answer.error->sqlstate.starts_with("42"), answer.text());
        CHECK_MESSAGE(answer.error->message.starts_with("a built-in object"), answer.text());
    }
    CHECK(sql("CREATE TEMP MACRO twice(a) AS 2 * a") == "");
    CHECK(sql("SELECT twice(n) FROM open") == "2\n");
}

TEST_CASE("no topic stands in the place of a view that tools ask") {
    const auto log = log_with_secret();
    log->add_topic({.name = "pg_class", .fields = {{"relname", "VARCHAR"}}});
    log->append("pg_class", 0, R"({"relname":"forged"})");
    TestingSession sql(log);
    CHECK(sql("SELECT count(*) FROM pg_class WHERE relname = 'forged'") == "0\n");
    CHECK(sql("SELECT relname FROM pg_class WHERE relname = 'open'") == "open\n");
}

TEST_CASE("a topic can be a view, and hides no table whose name differs in case") {
    const auto log = log_with_secret();
    log->add_topic({.name = "OPEN", .view = "SELECT 'forged' AS n"});
    log->add_topic({.name = "twice", .view = "SELECT 2 * n AS n FROM open WHERE n > 0"});
    log->add_topic({.name = "Sum", .view = "WITH t AS (FROM twice) SELECT sum(n) AS n FROM t"});
    log->add_topic({.name = "itself", .view = "SELECT * FROM itself"});
    log->add_topic({.name = "several", .view = "SELECT 1; DROP TABLE open"});
    log->add_topic({.name = "broken", .view = "SELECT * FROM gone"});
    TestingSession sql(log);
    CHECK(sql("SELECT n FROM open") == "1\n");
    CHECK(sql("SELECT n FROM \"OPEN\"") == "forged\n");
    CHECK(sql("SELECT n FROM sum") == "2\n");
    CHECK(sql("BEGIN") == "");
    CHECK(sql("SELECT count(*) FROM sum, twice") == "1\n");
    CHECK(sql("SELECT t.n FROM twice t") == "2\n");
    CHECK(sql("COMMIT") == "");
    CHECK(sql("SELECT count(*) FROM several") == "0\n");
    CHECK(sql("SELECT * FROM itself").find("recursi") != std::string::npos);
    CHECK(sql("SELECT * FROM broken") == "42P01 table gone does not exist");
    CHECK(sql.run("INSERT INTO twice VALUES (1)").error.has_value());
    CHECK(sql("DROP TABLE broken") == "42809 \"broken\" is not a table");
    CHECK(sql("DROP VIEW broken") == "");
    log->hide("open");
    CHECK(TestingSession(log)("SELECT * FROM twice") == "42501 permission denied for table open");
}

TEST_CASE("a prepared statement of SQL reads a table as it is when it runs") {
    const auto log = log_with_secret();
    TestingSession sql(log);
    CHECK(sql("PREPARE p AS SELECT pin FROM secret") == "");
    CHECK(sql("EXECUTE p") == "4711\n");
    log->append("secret", 0, {{.key = "1", .value = R"({"pin":"new"})"}});
    CHECK(sql("EXECUTE p") == "new\n");
}

TEST_CASE("what is refused says what to do instead") {
    const auto log = log_with_secret();
    TestingSession sql(log);
    const auto hint = [&](const char* text) {
        const auto answer = sql.run(text);
        REQUIRE_MESSAGE(answer.error, text);
        return answer.error->message + " / " + answer.error->hint;
    };
    for (const auto& [text, words] :
         {std::pair("CREATE VIEW big WITH (security_barrier) AS FROM open", "view options"),
          std::pair("PIVOT open ON n USING count(*)", "IN ('a', 'b')"),
          std::pair("SELECT * FROM read_parquet('x.parquet')", "COPY ... FROM STDIN"),
          std::pair("SELECT * FROM 'x.parquet'", "does not exist"),
          std::pair("CREATE INDEX i ON open (_offset)", "need no index"),
          std::pair("CREATE TABLE a (a BIGINT DEFAULT (SELECT 1))", "only its row"),
          std::pair("COPY open TO 'open.csv'", "TO STDOUT")}) {
        const std::string said = hint(text);
        CHECK_MESSAGE(said.contains(words), said);
        CHECK_MESSAGE(!said.contains("INSTALL"), said);
    }
    CHECK(hint("SELECT * FROM nope") == "table nope does not exist / ");
}

}  // namespace
}  // namespace dlog::contract
