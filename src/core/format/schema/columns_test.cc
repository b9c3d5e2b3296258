#include "schema/columns.h"

#include <doctest/doctest.h>

namespace dlog::schema {
namespace {

TEST_CASE("columns are read as SQL declares them, and written so that they read the same") {
    const auto columns =
        parse_columns(R"( user_id BIGINT,price  DECIMAL(18,2) , "the ""name""" VARCHAR, )"
                      R"(tags STRUCT(a INT, "b,c" INT)[])");
    REQUIRE(columns.has_value());
    CHECK(*columns == std::vector<Column>{{"user_id", "BIGINT"},
                                          {"price", "DECIMAL(18,2)"},
                                          {R"(the "name")", "VARCHAR"},
                                          {"tags", R"(STRUCT(a INT, "b,c" INT)[])"}});
    CHECK(parse_columns(columns_text(*columns)) == columns);
    CHECK(parse_columns("")->empty());
}

TEST_CASE("what is no list of columns is refused with the part that is wrong") {
    CHECK(parse_columns("user_id").error() ==
          "\"user_id\" is not a column with its type, such as user_id BIGINT");
    CHECK(parse_columns("a INT,, b INT").error().starts_with("\"\" is not a column"));
    CHECK(parse_columns("A INT, a TEXT").error() == "the column a is declared twice");
    CHECK_FALSE(parse_columns("\"open BIGINT").has_value());
    CHECK(parse_columns("\"\x82\" INT").error() == "the columns are not valid UTF-8");
    CHECK_FALSE(parse_columns("a INT,").has_value());
}

TEST_CASE("a primary key is one column's or stands after them") {
    const auto one = parse_columns("id BIGINT primary  Key, name VARCHAR");
    REQUIRE(one.has_value());
    CHECK(*one == std::vector<Column>{{"id", "BIGINT", true}, {"name", "VARCHAR"}});
    CHECK(columns_text(*one) == "id BIGINT PRIMARY KEY, name VARCHAR");
    const auto two = parse_columns(R"(a INT, "b c" DECIMAL(18,2), d INT, PRIMARY KEY (a, "b c"))");
    REQUIRE(two.has_value());
    CHECK(*two ==
          std::vector<Column>{{"a", "INT", true}, {"b c", "DECIMAL(18,2)", true}, {"d", "INT"}});
    CHECK(parse_columns(columns_text(*two)) == two);
    CHECK_FALSE(has_key(*parse_columns("key VARCHAR, \"primary key\" INT")));
    CHECK(parse_columns("a INT PRIMARY KEY, b INT PRIMARY KEY").error() ==
          "there is more than one PRIMARY KEY");
    CHECK(parse_columns("a INT, PRIMARY KEY (b)").error() ==
          "the PRIMARY KEY names \"b\", which is not a column");
    CHECK_FALSE(parse_columns("a PRIMARY KEY").has_value());
    CHECK_FALSE(parse_columns("a INT, PRIMARY KEY ()").has_value());
}

TEST_CASE("DEFAULT and NOT NULL stand behind the type in any order") {
    const auto columns = parse_columns(
        "a BIGINT default 0 not null, b VARCHAR NOT NULL DEFAULT 'x, (it''s\"', "
        "id UUID PRIMARY KEY NOT NULL DEFAULT gen_random_uuid(), it's DATE, c INT");
    REQUIRE(columns.has_value());
    CHECK(*columns == std::vector<Column>{{"a", "BIGINT", false, true, "0"},
                                          {"b", "VARCHAR", false, true, "'x, (it''s\"'"},
                                          {"id", "UUID", true, false, "gen_random_uuid()"},
                                          {"it's", "DATE"},
                                          {"c", "INT"}});
    CHECK(parse_columns(columns_text(*columns)) == columns);
    CHECK(columns_text(*parse_columns("a INT not null default 0, id INT default 1 primary key")) ==
          "a INT DEFAULT 0 NOT NULL, id INT DEFAULT 1 PRIMARY KEY");
    CHECK(*parse_columns("a INT NOT NULL, PRIMARY KEY (a)") ==
          std::vector<Column>{{"a", "INT", true}});
    CHECK_FALSE(parse_columns("a NOT NULL").has_value());
    CHECK_FALSE(parse_columns("a DEFAULT 0").has_value());
}

TEST_CASE("a schema keeps the members of renamed columns and the ids of dropped ones") {
    const std::string text =
        "DROPPED MEMBER 'a', price INT MEMBER 'it''s, cost' DEFAULT 0 NOT NULL, "
        "DROPPED MEMBER 'note', member TEXT DEFAULT ' member ''x'' ', dropped INT PRIMARY KEY";
    const auto schema = parse_schema(text);
    REQUIRE(schema.has_value());
    CHECK(schema->dropped == decltype(Schema::dropped){{1, "a"}, {3, "note"}});
    CHECK(schema->columns.at(0) == Column{"price", "INT", false, true, "0", "it's, cost"});
    CHECK(schema->columns.at(1).member() == "member");
    CHECK(schema_text(*schema) == text);
    CHECK(parse_columns("a INT DEFAULT 1 member 'b'") ==
          parse_columns("a INT MEMBER 'b' DEFAULT 1"));
    CHECK(parse_schema("a INT, b INT MEMBER 'a'").error() == "two columns have the member a");
}

}  // namespace
}  // namespace dlog::schema
