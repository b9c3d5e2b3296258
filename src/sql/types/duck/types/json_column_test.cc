#include <doctest/doctest.h>

#include <string>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("a boundary value is read back from a table, or rejected") {
    TestingSession sql(std::make_shared<TestingLog>());
    const auto store = [&](const std::string& type, const std::string& text) {
        REQUIRE(sql("DROP TABLE IF EXISTS t") == "");
        REQUIRE(sql("CREATE TABLE t (v " + type + ")") == "");
        const std::string value = "'" + text + "'::" + type;
        const std::string error = sql("INSERT INTO t VALUES (" + value + ")");
        return error.empty() ? sql("SELECT count(*) FROM t WHERE v = " + value)
                             : error.substr(0, 5);
    };
    CHECK(store("interval", "-999999999:59:59.999999") == "1\n");
    CHECK(store("interval", "1000000000 hours") == "22008");
    CHECK(store("interval[]", "{-1000000000 hours}") == "22008");
    CHECK(store("timetz", "01:00+00:01:01") == "1\n");
    CHECK(store("timetz", "01:00-02:00:01") == "22008");
    CHECK(store("timestamptz", "294246-12-31 23:59:59.999999+00") == "1\n");
    CHECK(store("timestamptz[]", "{287395-12-31 23:59:59.999999+00,infinity}") == "1\n");
    CHECK(store("timestamptz[]", "{294246-12-31 23:59:59.999999+00}") == "22008");
    CHECK(store("numeric(38,38)[]", "{-0." + std::string(38, '9') + ",0.5,NULL}") == "1\n");
}

}  // namespace
}  // namespace dlog::contract
