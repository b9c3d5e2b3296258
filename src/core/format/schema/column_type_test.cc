#include "schema/column_type.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {
namespace {

std::string shown(std::string_view text) {
    const auto type = parse_type(text);
    return type ? type->name : "none";
}

TEST_CASE("types have the names that SQL gives them, in any writing") {
    CHECK(shown("BIGINT") == "BIGINT");
    CHECK(shown(" int8 ") == "BIGINT");
    CHECK(shown("Double  Precision") == "DOUBLE");
    CHECK(shown("text") == "VARCHAR");
    CHECK(shown("varchar(20)") == "VARCHAR");
    CHECK(shown("timestamp with time zone") == "TIMESTAMP WITH TIME ZONE");
    CHECK(shown("decimal") == "DECIMAL(38,18)");
    CHECK(shown("NUMERIC ( 12 , 2 )") == "DECIMAL(12,2)");
    CHECK(shown("decimal(5)") == "DECIMAL(5,0)");
}

TEST_CASE("types that cannot be checked are told from the others") {
    for (const char* const type :
         {"", "INTEGER[]", "STRUCT(a INTEGER)", "INTERVAL", "bigint(3)", "decimal(39,1)",
          "decimal(3,4)", "decimal(0)", "decimal(1,2,3)", "decimal(a)", "decimal(", "decimal(3"}) {
        CAPTURE(type);
        CHECK(shown(type) == "none");
    }
}

/// Tests which strings in records SQL can cast to each type.
struct Cast {
    std::string_view type;
    std::vector<std::string_view> fitting;
    std::vector<std::string_view> others;
};

TEST_CASE("a text fits a type if SQL reads it without a loss that PostgreSQL would refuse") {
    const std::vector<Cast> casts{
        {"TINYINT",
         {"127", " +1 ", "-128", "0x7F", "0x1E", "1_0"},
         {"", "128", "127.4", "-129", "0x80", "1__0", "1_", "one", ".", "1e", "1 2", "1e2", "-.5"}},
        {"UBIGINT", {"18446744073709551615", "-0"}, {"18446744073709551616", "-1", "-0.0", "1.5"}},
        {"BIGINT", {"-9223372036854775808"}, {"9223372036854775808", "1.0"}},
        {"DOUBLE", {"1e999", "NaN", "-Infinity", "+-1", ".5", "1_000.5"}, {"1e", "infinit", "0x1"}},
        {"DECIMAL(4,1)", {"999.94", "1e2", "1000e-1", "00001.5"}, {"999.95", "1000", "1e3"}},
        {"NUMERIC",
         {"18446744073709551615.000000000000000001", "0.1000000000000000000000"},
         {"0.0000000000000000001", "123456789012345678901"}},
        {"BOOLEAN", {"true", "T", "no", "1"}, {" true", "on", "2", ""}},
        {"DATE",
         {"2024-1-5", "2024/01/05", "2024-02-29", "infinity", "2024-01-05 (BC)",
          "2024-01-05T00:00:00.000Z"},
         {"2024-02-30", "2024-01/05", "20240105", "2024-01", "today", "", "2024-01-05x", "24-01-05",
          "2024-01-05 10:11", "2024-01-05 00:00:00+02"}},
        {"TIMESTAMP",
         {"2024-01-05 10:11:12Z", "2024-01-05 10:11:12+00:00"},
         {"2024-01-05 10:11:12-05", "01/02/03 10:11"}},
        {"TIMESTAMPTZ",
         {"2024-01-05", "2024-01-05T10:11:12.123456789Z", "2024-01-05 10:11", "2024-01-05 24:00:00",
          "2024-01-05 10:11:12+02:30", "2024-01-05 10:11:12 UTC"},
         {"2024-01-05 10", "2024-01-05 24:00:01", "2024-01-05 10:60", "300000-01-01",
          "2024-01-05 10:11:12 Europe/Berlin", "1704448800"}},
        {"UUID",
         {"47183823-2574-4bfd-b411-99ed177d3e43", "{47183823-2574-4bfd-b411-99ed177d3e43}"},
         {"47183823-2574-4bfd-b411-99ed177d3e4", "{47183823-2574-4bfd-b411-99ed177d3e43"}},
    };
    for (const Cast& cast : casts) {
        const ColumnType type = parse_type(cast.type).value();
        CAPTURE(cast.type);
        for (const std::string_view text : cast.fitting) {
            CAPTURE(text);
            CHECK(fits_text(text, type));
        }
        for (const std::string_view text : cast.others) {
            CAPTURE(text);
            CHECK(!fits_text(text, type));
        }
    }
}

}  // namespace
}  // namespace dlog::schema
