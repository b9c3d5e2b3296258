#include "cli/sql/migration/schema_file.h"

#include <doctest/doctest.h>

#include <string>

#include "cli/sql/migration/views.h"

namespace dlog::migration {
namespace {

constexpr std::string_view kOld = R"(schema v1
  entity users (id BIGINT)
    name VARCHAR   # a comment
    boss -> users
)";
constexpr std::string_view kNew = R"(schema v2
  entity people (number int8)
    label text
    chief -> people
)";
constexpr std::string_view kMapping = R"(mapping
  entity users -> people
    name -> label
    boss -> chief
)";

std::string file(std::string_view before, std::string_view after, std::string_view mapping) {
    return std::string(before) + std::string(after) + std::string(mapping);
}

/// "LINE: what is wrong"
std::string fault_of(const std::string& text) {
    const auto migration = parse_schema_file(text);
    REQUIRE(!migration.has_value());
    return std::to_string(migration.error().line) + ": " + migration.error().text;
}

TEST_CASE("a file is two schemas and a mapping") {
    const auto migration = parse_schema_file(file(kOld, kNew, kMapping));
    REQUIRE(migration.has_value());
    CHECK(migration->before.entities.size() == 1);
    CHECK(migration->before.columns[1].to == 0);
    CHECK(migration->mapping.columns[0].path == Path{.start = 0, .steps = {0}});
}

TEST_CASE("each mistake is told with its line") {
    CHECK(fault_of("entity a (id T)") == "1: the file must begin with `schema NAME`");
    CHECK(fault_of(std::string(kOld)) == "4: the file needs two schemas");
    CHECK(fault_of(file(kOld, "schema v2\n  entity people\n", "")) ==
          "6: an entity is written with its key: `entity users (id BIGINT)`");
    CHECK(fault_of(std::string(kOld) + "    NAME VARCHAR\n") ==
          "5: there are two columns \"NAME\"");
    CHECK(fault_of("schema v1\n  entity a (id DECIMAL(9, 0), b INT)\n") ==
          "2: the key of a must be one column");
    CHECK(fault_of(file(kOld, kNew, "mapping\n  entity users -> folk\n")) ==
          "10: schema v2 has no entity \"folk\"");
    CHECK(fault_of(file(kOld, kNew, "mapping\n  entity users -> people\n    name -> lable\n")) ==
          "11: entity people has no column \"lable\"");
    CHECK(fault_of(file(kOld, kNew, "mapping\n  entity users -> people\n    name -> chief\n")) ==
          "11: \"name\" is VARCHAR, but chief leads to people");
    CHECK(fault_of(file(kOld, kNew, "mapping\n  entity users -> people\n    name -> label\n")) ==
          "4: entity people of v2 has no column \"boss\", and the mapping names no other");
    CHECK(fault_of(file(kOld, kNew, "")) ==
          "2: schema v2 has no entity \"users\", and the mapping names no other");
    CHECK(fault_of(std::string(kOld) + "    boss.name = boss\n" + std::string(kNew)) ==
          "5: the sides cannot be equal: boss.name is VARCHAR, boss is entity users");
    CHECK(fault_of(std::string(kOld) + "    name.x = boss\n" + std::string(kNew)) ==
          "5: a path cannot continue after a value: \"x\"");
    CHECK(fault_of("schema v1\n  entity a (id T)\n    b INT) AS b FROM c --\n") ==
          "3: \"INT) AS b FROM c --\" is not a valid column type");
}

TEST_CASE("a view joins each table that its paths pass once") {
    const auto migration = parse_schema_file(R"(
schema v1
  entity users (id BIGINT)
    street VARCHAR
    city VARCHAR
    fax VARCHAR
schema v2
  entity users (id BIGINT)
    home -> addresses
  entity addresses (key BIGINT)
    street VARCHAR
    city VARCHAR
mapping
  entity users -> users
    street -> home.street
    city -> home.city
    fax -> nothing
)");
    REQUIRE(migration.has_value());
    const auto views = views_of(*migration);
    REQUIRE(views.size() == 1);
    CHECK(views[0].name == "v1_users");
    CHECK(views[0].query ==
          R"(SELECT t1."id" AS "id", t2."street" AS "street", t2."city" AS "city", )"
          R"(CAST(NULL AS VARCHAR) AS "fax" FROM dlog."users" AS t1 )"
          R"(LEFT JOIN dlog."addresses" AS t2 ON t2."key" = t1."home")");
    CHECK(views[0].type_check.starts_with(
        R"(SELECT concat_ws(', ', CASE WHEN lower(typeof(v."id")) <> )"
        R"(lower(typeof(CAST(NULL AS BIGINT))) THEN '"id" is ' || typeof(v."id") || )"
        R"(', not BIGINT' END, CASE )"));
}

TEST_CASE("a query counts the rows that break an equation") {
    const std::string after = std::string(kNew) + "    chief.chief = chief\n";
    const auto migration = parse_schema_file(file(kOld, after, kMapping));
    REQUIRE(migration.has_value());
    const auto checks = row_checks_of(migration->after);
    REQUIRE(checks.size() == 1);
    CHECK(checks[0].line == 9);
    CHECK(checks[0].text == "chief.chief = chief of people");
    CHECK(checks[0].query ==
          R"(SELECT count(*) FROM dlog."people" AS t1 LEFT JOIN dlog."people" AS t2 )"
          R"(ON t2."number" = t1."chief" WHERE t2."chief" IS DISTINCT FROM t1."chief")");
}

}  // namespace
}  // namespace dlog::migration
