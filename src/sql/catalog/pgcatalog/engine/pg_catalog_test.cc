#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "instance/testing_session.h"
#include "pgcatalog/catalog.h"

namespace dlog::contract {
namespace {

std::shared_ptr<TestingLog> shop() {
    auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "users",
                    .fields = {{"id", "INTEGER", true}, {"name", "VARCHAR(20)"}, {"at", "DATE"}},
                    .indexes = *schema::parse_indexes("by_name btree (name, \"at\" DESC)")});
    return log;
}

TEST_CASE("each table and view of the catalog can be read, with PostgreSQL's columns") {
    TestingSession sql(shop());
    for (const pgcatalog::Relation& table : pgcatalog::system_relations()) {
        const std::string name =
            std::string(pgcatalog::schema_name(table.schema)) + '.' + table.name;
        const Answer answer = sql.run("SELECT * FROM " + name + " LIMIT 3");
        if (name.starts_with("information_schema") && answer.text().starts_with("0A000")) continue;
        CHECK_MESSAGE(answer.columns.size() == table.columns.size(), name, ": ", answer.text());
        CHECK_MESSAGE(!answer.error, name, ": ", answer.text());
    }
    CHECK(sql("SELECT tableoid::regclass, xmin > 0 FROM pg_class WHERE relname = 'users'") ==
          "pg_class|true\n");
    CHECK(sql("INSERT INTO pg_class (oid) VALUES (1)").starts_with("42"));
    CHECK(sql("WITH pg_class AS (SELECT 7) SELECT * FROM pg_class") == "7\n");
}

TEST_CASE("regclass and its kin are numbers that show as names") {
    TestingSession sql(shop());
    CHECK(sql("SELECT oid::regclass, oid::regclass::text || '!', reltype::regtype, "
              "relnamespace::regnamespace FROM pg_class WHERE oid = 'public.users'::regclass") ==
          "users|users!|users|public\n");
    CHECK(sql("SELECT count(*) FROM pg_attribute WHERE attrelid = $1::regclass", {"users"}) ==
          "3\n");
    CHECK(
        sql("SELECT 'int'::regtype::oid, 23::regtype, to_regtype('nothing'), ARRAY[25::regtype]") ==
        "23|integer|NULL|{text}\n");
    CHECK(sql("SELECT typname FROM pg_type WHERE typinput = 'boolin'") == "bool\n");
    CHECK(sql("SELECT 'nothing'::regclass") == "42P01 relation \"nothing\" does not exist");
    CHECK(sql("SELECT $1::regclass", {"later"}).starts_with("42P01"));
    CHECK(sql("CREATE TABLE later (a INT)") == "");
    CHECK(sql("SELECT $1::regclass", {"later"}) == "later\n");
}

TEST_CASE("the vectors of an index count from 0, and other lists from 1") {
    TestingSession sql(shop());
    const std::string from = " FROM pg_index WHERE indexrelid = 'by_name'::regclass";
    CHECK(sql("SELECT indkey, indkey[0], indoption[1], array_upper(indkey, 1), (ARRAY[5, 6])[1], "
              "string_to_array(indkey::text, ' ')" +
              from) == "2 3|2|3|1|5|{2,3}\n");
    CHECK(sql("SELECT typname[0] FROM pg_type WHERE oid = 1007") == "_\n");
    CHECK(sql("SELECT unnest(indkey), generate_subscripts(indkey, 1)" + from) == "2|0\n3|1\n");
    CHECK(sql("SELECT attname FROM pg_index LEFT JOIN pg_attribute ON attrelid = indrelid "
              "AND attnum = ANY (indkey) WHERE NOT indisprimary ORDER BY 1") == "at\nname\n");
}

TEST_CASE("names are found as PostgreSQL finds them") {
    TestingSession sql(shop());
    CHECK(sql("INSERT INTO public.users (id, at) VALUES (1, NULL)") == "");
    CHECK(sql("SELECT \"public\".\"users\".\"id\" name, at AS show FROM \"public\".\"users\"") ==
          "1|NULL\n");
    CHECK(sql("SELECT at FROM users WHERE").starts_with("42601"));
    CHECK(sql("SELECT s, upper FROM current_schema() s, pg_catalog.upper(s)") == "public|PUBLIC\n");
    CHECK(sql("SELECT * FROM unnest([1, 2], ['a']) WITH ORDINALITY AS t(a, b, n) ORDER BY n") ==
          "1|a|1\n2|NULL|2\n");
}

TEST_CASE("only its own session sees a temporary table in the catalog") {
    const auto log = shop();
    TestingSession sql(log);
    TestingSession other(log);
    CHECK(sql("CREATE TEMP TABLE mine (a INT PRIMARY KEY, b TEXT NOT NULL DEFAULT 'x')") == "");
    const std::string question =
        "SELECT table_schema, column_name, is_nullable, column_default "
        "FROM information_schema.columns WHERE table_name = 'mine'";
    CHECK(sql(question) == "pg_temp_1|a|NO|NULL\npg_temp_1|b|NO|'x'::text\n");
    CHECK(other(question) == "");
    CHECK(sql("SELECT count(*) FROM pg_temp.mine") == "0\n");
}

TEST_CASE("a view has the columns of its query, and a bad one does not stop the catalog") {
    const auto log = shop();
    log->add_topic({.name = "names", .view = "SELECT id, upper(name) AS big FROM users"});
    log->add_topic({.name = "tables", .view = "SELECT relname FROM pg_class"});
    log->add_topic({.name = "broken", .view = "SELECT nothing FROM broken"});
    log->add_topic({.name = "slow", .view = "FROM range(pg_sleep(3600)::INT)"});
    TestingSession sql(log);
    CHECK(sql("SELECT relname, attname, format_type(atttypid, atttypmod) FROM pg_class c "
              "LEFT JOIN pg_attribute ON attrelid = c.oid WHERE relkind = 'v' "
              "AND relnamespace = 2200 ORDER BY 1, attnum") ==
          "broken|NULL|NULL\nnames|id|integer\nnames|big|text\nslow|NULL|NULL\ntables|relname|"
          "text\n");
    CHECK(sql("SELECT count(*) FROM tables WHERE relname = 'users'") == "1\n");
}

}  // namespace
}  // namespace dlog::contract
