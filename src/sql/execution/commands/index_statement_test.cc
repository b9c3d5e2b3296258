#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

struct Shop {
    Shop() {
        REQUIRE(sql("CREATE TABLE sales (id BIGINT PRIMARY KEY, city VARCHAR, \"Day\" DATE, "
                    "tags VARCHAR[])") == "");
    }
    std::string setting(const char* table = "sales") const {
        return indexes_text((*log->find(table))->indexes);
    }

    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
};

TEST_CASE("an index is a line in the topic's setting, named as in PostgreSQL") {
    Shop shop;
    CHECK(shop.sql.run("CREATE INDEX ON sales (city)").tag == "CREATE INDEX");
    for (const char* const text : {
             "create index on public.sales using btree (CITY);",
             "CREATE INDEX CONCURRENTLY IF NOT EXISTS Pair ON ONLY sales (city ASC, day DESC)",
             "CREATE INDEX IF NOT EXISTS pair ON sales (id)",
             "/* Django */ CREATE INDEX \"Like\" ON \"sales\" (\"city\" varchar_pattern_ops)",
             "CREATE INDEX ON sales USING HASH (day NULLS FIRST)",
         })
        CHECK_MESSAGE(shop.sql(text) == "", text);
    CHECK(shop.setting() ==
          "sales_city_idx btree (city)\nsales_city_idx1 btree (city)\n"
          "pair btree (city, \"Day\" DESC)\n\"Like\" btree (city)\n"
          "\"sales_Day_idx\" hash (\"Day\" NULLS FIRST)");
    CHECK(shop.sql("DROP INDEX pair, nothing") == "42704 index \"nothing\" does not exist");
    CHECK(shop.sql.run("DROP INDEX IF EXISTS public.pair, nothing, \"Like\" CASCADE").tag ==
          "DROP INDEX");
    CHECK(shop.sql("DROP INDEX CONCURRENTLY sales_city_idx") == "");
    CHECK(shop.sql("ALTER TABLE sales DROP COLUMN \"Day\"") == "");
    CHECK(shop.setting() == "sales_city_idx1 btree (city)");

    const std::string table(40, 't');
    const std::string column(40, 'c');
    REQUIRE(shop.sql("CREATE TABLE " + table + " (" + column + " INT PRIMARY KEY)") == "");
    REQUIRE(shop.sql("CREATE INDEX ON " + table + " (" + column + ")") == "");
    CHECK(shop.setting(table.c_str())
              .starts_with(table.substr(0, 29) + '_' + column.substr(0, 29) + "_idx "));
}

TEST_CASE("an index that serves no statement is kept apart from those that do") {
    Shop shop;
    for (const char* const rest :
         {"(city) WHERE id > 0", "(lower(city))", "((id + 1))", "(city gin_trgm_ops)"}) {
        CAPTURE(rest);
        CHECK(shop.sql("CREATE INDEX kept ON sales " + std::string(rest)) == "");
        CHECK(shop.setting("sales").empty());
        CHECK(shop.sql("CREATE INDEX kept ON sales (city)").starts_with("42P07"));
        CHECK(shop.sql("DROP INDEX kept") == "");
    }
}

TEST_CASE("an index that a topic cannot have is refused, with a hint") {
    Shop shop;
    REQUIRE(shop.sql("CREATE TABLE events (n HUGEINT)") == "");
    for (const auto& [text, words] : {
             std::pair("CREATE INDEX ON sales (tags)", "VARCHAR[]"),
             std::pair("CREATE INDEX ON events (n)", "HUGEINT"),
             std::pair("EXPLAIN CREATE INDEX i ON sales (city)", "not supported"),
             std::pair("ALTER INDEX a SET (fillfactor = 70)", "renamed"),
         }) {
        CAPTURE(text);
        const Answer answer = shop.sql.run(text);
        REQUIRE(answer.text().starts_with("0A000 "));
        CHECK(answer.error->message.contains(words));
        CHECK_FALSE(answer.error->hint.empty());
    }
    for (const auto& [text, sqlstate] : {
             std::pair("CREATE INDEX ON nothing (city)", "42P01"),
             std::pair("CREATE INDEX ON sales (nothing)", "42703"),
             std::pair("CREATE INDEX ON sales USING gin (tags)", "42704"),
             std::pair("CREATE INDEX events ON sales (city)", "42P07"),
             std::pair("CREATE INDEX sales_pkey ON sales (city)", "42P07"),
             std::pair("CREATE INDEX ON sales (city", "42601"),
             std::pair("CREATE INDEX ON sales (city); SELECT 1", "42601"),
             std::pair("CREATE INDEX ON sales USING property City (name)", "42809"),
             std::pair("DROP INDEX sales_pkey", "2BP01"),
         })
        CHECK_MESSAGE(shop.sql(text).starts_with(sqlstate), text);
    REQUIRE(shop.sql("BEGIN READ ONLY") == "");
    CHECK(shop.sql("CREATE INDEX ON sales (city)").starts_with("25006"));
    CHECK(shop.sql("CREATE INDEX ON sales (city)").starts_with("25P02"));
    CHECK(shop.setting() == "");
}

TEST_CASE("the catalog lists indexes as PostgreSQL does") {
    Shop shop;
    REQUIRE(shop.sql("CREATE INDEX recent ON sales (city, day DESC)") == "");
    CHECK(shop.sql("SELECT tablename, indexname, indexdef FROM pg_indexes ORDER BY 2") ==
          "sales|recent|CREATE INDEX recent ON public.sales USING btree (city, \"Day\" DESC)\n"
          "sales|sales_pkey|CREATE UNIQUE INDEX sales_pkey ON public.sales USING btree (id)\n");
    CHECK(shop.sql("SELECT relname, amname, indisunique, indkey::VARCHAR, indoption::VARCHAR, "
                   "pg_get_indexdef(indexrelid, 1, true) FROM pg_index JOIN pg_class c "
                   "ON c.oid = indexrelid JOIN pg_am a ON a.oid = relam "
                   "WHERE indrelid = to_regclass('sales') ORDER BY 1") ==
          "recent|btree|false|2 3|0 3|city\nsales_pkey|btree|true|1|0|id\n");
}

TEST_CASE("indexes that name no usable column harm nothing and are kept") {
    Shop shop;
    REQUIRE(shop.sql("INSERT INTO sales (id, city) VALUES (1, 'Oslo'), (2, 'Rome')") == "");
    const std::string lines = "gone btree (city, nothing)\nlists btree (tags)";
    shop.log->alter(*shop.log->find("sales"), {.settings = {{"indexes", lines}}}).value();
    CHECK(shop.sql("SELECT id FROM sales WHERE city = 'Rome' AND tags IS NULL") == "2\n");
    CHECK_FALSE(shop.sql("EXPLAIN FROM sales WHERE city = 'Rome'").contains("INDEX_SCAN"));
    CHECK(shop.sql("SELECT count(*) FROM pg_indexes WHERE indexname = 'gone'") == "0\n");
    REQUIRE(shop.sql("CREATE INDEX i ON sales (city)") == "");
    CHECK(shop.setting() == lines + "\ni btree (city)");
    CHECK(shop.sql("DROP INDEX gone") == "");
}

TEST_CASE("a transaction that makes an index keeps its rows, and the indexes of others") {
    Shop shop;
    TestingSession other(shop.log);
    REQUIRE(shop.sql(kBeginRepeatableRead) == "");
    REQUIRE(shop.sql("SELECT count(*) FROM sales") == "0\n");
    REQUIRE(other("INSERT INTO sales (id) VALUES (1)") == "");
    REQUIRE(other("CREATE INDEX a ON sales (city)") == "");
    REQUIRE(shop.sql("CREATE INDEX b ON sales (id)") == "");
    CHECK(shop.sql("SELECT count(*) FROM sales") == "0\n");
    CHECK(shop.sql("COMMIT").starts_with("40001"));
    CHECK(shop.setting() == "a btree (city)");
}

TEST_CASE("a temporary table has DuckDB's own indexes") {
    Shop shop;
    REQUIRE(shop.sql("CREATE TEMP TABLE mine (n INTEGER)") == "");
    CHECK(shop.sql("CREATE UNIQUE INDEX once ON mine (n)") == "");
    CHECK(shop.sql("INSERT INTO mine VALUES (1), (1)").contains("duplicate key"));
    CHECK(shop.sql("DROP INDEX once") == "");
    CHECK(shop.sql("ALTER TABLE mine ADD PRIMARY KEY (n)") == "");
    CHECK(shop.sql("SELECT count(*) FROM duckdb_indexes()") == "0\n");
}

TEST_CASE("an index definition quotes keywords") {
    Shop shop;
    REQUIRE(shop.sql(R"(CREATE TABLE "user" (id INT PRIMARY KEY, "order" INT))") == "");
    REQUIRE(shop.sql(R"(CREATE INDEX "group" ON "user" ("order"))") == "");
    CHECK(shop.sql("SELECT indexdef FROM pg_indexes WHERE indexname = 'group'")
              .starts_with(R"(CREATE INDEX "group" ON public."user" USING btree ("order"))"));
}

}  // namespace
}  // namespace dlog::contract
