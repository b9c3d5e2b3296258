// The expected values are PostgreSQL 15's results.
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "base/hex.h"
#include "pgtypes/arrays.h"
#include "pgtypes/binary.h"
#include "pgtypes/calendar.h"
#include "pgtypes/numbers.h"
#include "pgtypes/time_input.h"

namespace dlog::pgtypes {
namespace {

std::string normal(std::string_view type, std::string_view text, const Style& style = {}) {
    return normal_text(*find_type(type), text, style).value_or("refused");
}

/// Two hours ahead of UTC from 2020-01-01 00:00 UTC on, and one before.
class SteppingZone final : public contract::TimeZone {
  public:
    const std::string& name() const override { return name_; }
    std::int32_t offset_s(std::int64_t utc_us) override {
        return utc_us < 18'262 * kDayUs ? 3600 : 7200;
    }

  private:
    std::string name_ = "stepping";
};

TEST_CASE("dates and times are read in the forms that drivers and people write") {
    CHECK(normal("date", "2024-01-02 +00") == "2024-01-02");
    CHECK(normal("date", "January 8, 1999") == "1999-01-08");
    CHECK(normal("date", "08-Jan-99") == "1999-01-08");
    CHECK(normal("date", "19990108") == "1999-01-08");
    CHECK(normal("date", "1/8/1999") == "1999-01-08");
    CHECK(normal("date", "1/8/1999", {.order = DateOrder::kDmy}) == "1999-08-01");
    CHECK(normal("date", "0044-03-15 BC") == "0044-03-15 BC");
    CHECK(normal("time", "10:00:00+00") == "10:00:00");
    CHECK(normal("time", "04:05 PM") == "16:05:00");
    CHECK(normal("timetz", "04:05:06.5-0830") == "04:05:06.5-08:30");
    CHECK(normal("timestamp", "2000-1-2T3:04:05.1234567+05") == "2000-01-02 03:04:05.123457");
    CHECK(normal("timestamp", "Wed Dec 17 07:37:16 1997") == "1997-12-17 07:37:16");
    CHECK(normal("timestamptz", "2000-01-01 00:00+2") == "1999-12-31 22:00:00+00");
    CHECK(normal("timestamptz", "-Infinity") == "-infinity");
    CHECK(parse_moment("2023-02-29", DateOrder::kMdy).error() == TimeError::kRange);
    CHECK(parse_moment("2023-02-01 25:00", DateOrder::kMdy).error() == TimeError::kRange);
    for (const char* const wrong : {"", "soon", "2023-02", "1:", "2023-02-01 +1 +1", "1-2-3-4-5"}) {
        CAPTURE(wrong);
        CHECK(normal("timestamp", wrong) == "refused");
    }
}

TEST_CASE("a time with a zone is read and shown in the zone and the style of the session") {
    Style style{.zone = std::make_shared<SteppingZone>()};
    CHECK(normal("timestamptz", "2019-12-31 23:00", style) == "2019-12-31 22:00:00+00");
    CHECK(normal("timestamptz", "2020-01-01 03:00", style) == "2020-01-01 01:00:00+00");
    const auto shown = [&](std::string_view date_style) {
        style.set_date_style(date_style);
        char text[kPrintedBytesMax];
        return std::string(text, print_timestamp(text, 18'262 * kDayUs - 1, true, style));
    };
    CHECK(shown("ISO, DMY") == "2020-01-01 00:59:59.999999+01");
    style.zone = nullptr;
    CHECK(shown("SQL, MDY") == "12/31/2019 23:59:59.999999 UTC");
    CHECK(shown("German, DMY") == "31.12.2019 23:59:59.999999 UTC");
    CHECK(shown("Postgres, DMY") == "Tue 31 Dec 23:59:59.999999 2019 UTC");
}

TEST_CASE("an interval is written in each style, and read back from it") {
    const auto check = [](const char* text, const std::array<std::string_view, 4>& expected) {
        const Interval interval = parse_interval(text).value();
        for (std::size_t at = 0; at < expected.size(); ++at) {
            const auto style = static_cast<IntervalStyle>(at);
            char printed[kPrintedBytesMax];
            CHECK(std::string(printed, print_interval(printed, interval, style)) == expected[at]);
            CHECK(parse_interval(expected[at], style) == interval);
        }
    };
    check("0", {"00:00:00", "@ 0", "0", "PT0S"});
    check("14 months", {"1 year 2 mons", "@ 1 year 2 mons", "1-2", "P1Y2M"});
    check("-3d -4h -6.5s", {"-3 days -04:00:06.5", "@ 3 days 4 hours 6.5 secs ago", "-3 4:00:06.5",
                            "P-3DT-4H-6.5S"});
    check("-1 year 1.5 days", {"-1 years +1 day 12:00:00", "@ 1 year -1 days -12 hours ago",
                               "-1-0 +1 +12:00:00", "P-1Y1DT12H"});
    CHECK(parse_interval("3000000000 days").error() == TimeError::kRange);
    CHECK(parse_interval("1 fortnight").error() == TimeError::kSyntax);
}

TEST_CASE("equal addresses, shapes and ranges have the same text") {
    CHECK(normal("inet", "10.0.0.1/32") == "10.0.0.1");
    CHECK(normal("inet", "2001:0DB8:0:0:1:0:0:1/64") == "2001:db8::1:0:0:1/64");
    CHECK(normal("inet", "::ffff:102:304") == "::ffff:1.2.3.4");
    CHECK(normal("cidr", "10.1/16") == "10.1.0.0/16");
    CHECK(normal("cidr", "10.1.0.1/16") == "refused");
    CHECK(normal("inet", "1.2.3.256") == "refused");
    CHECK(normal("macaddr", "0800.2B01.0203") == "08:00:2b:01:02:03");
    CHECK(normal("macaddr8", "08-00-2b-01-02-03") == "08:00:2b:ff:fe:01:02:03");
    CHECK(normal("box", "((0, 3), (2.50, 1))") == "(2.5,3),(0,1)");
    CHECK(normal("path", "[(0,0),(1,1)]") == "[(0,0),(1,1)]");
    CHECK(normal("circle", "((1,2),3)") == "<(1,2),3>");
    CHECK(normal("point", "(1,2") == "refused");
    CHECK(normal("int4range", "(1,5]") == "[2,6)");
    CHECK(normal("int4range", "(1,2)") == "empty");
    CHECK(normal("int4range", "[,2147483647]") == "refused");
    CHECK(normal("numrange", "[-1.5,-1.25]") == "[-1.5,-1.25]");
    CHECK(normal("numrange", "[10,9.5]") == "refused");
    CHECK(normal("tsrange", "[2020-01-01,]") == "[\"2020-01-01 00:00:00\",)");
    CHECK(normal("int8multirange", "{[7,9), empty, [1,3], [4,5)}") == "{[1,5),[7,9)}");
}

TEST_CASE("arrays have dimensions of equal sizes, in text and in binary") {
    const PgType& type = *find_type("text");
    const auto again = [&](std::string_view text) {
        std::string bytes;
        if (!append_binary_array(bytes, type, text)) return std::string("refused");
        return text_of_array(type, bytes).value();
    };
    CHECK(again(R"( { a b , NULL,"null", \"\ , "" } )") == R"({"a b",NULL,"null","\" ",""})");
    CHECK(again("[0:1][1:1]={{a},{b}}") == "{{a},{b}}");
    CHECK(again("{{},{}}") == "{}");
    for (const char* const wrong : {"", "{", "{a,}", "{a}b", "{{a},b}", "{a,{b}}", "{{a},{b,c}}",
                                    "{{{{{{{a}}}}}}}", "{\"a}"}) {
        CAPTURE(wrong);
        CHECK(again(wrong) == "refused");
    }
    std::string bytes;
    REQUIRE(append_binary_array(bytes, *find_type("int2"), "{7,NULL}"));
    CHECK(hex(as_bytes(bytes)) == "0000000100000001000000150000000200000001000000020007ffffffff");
    // The header now claims two billion elements.
    bytes[12] = 0x7f;
    CHECK(!text_of_array(*find_type("int2"), bytes));
}

TEST_CASE("floats and bytes follow their settings") {
    char text[kFloatBytesMax];
    CHECK(std::string(text, print_float(text, 0.1 + 0.2)) == "0.30000000000000004");
    CHECK(std::string(text, print_float(text, 0.1 + 0.2, 0)) == "0.3");
    const std::string bytes("a\\\0\xff", 4);
    CHECK(bytes_text(bytes, {.escapes_bytes = true}) == R"(a\\\000\377)");
    CHECK(parse_bytes(R"(a\\\000\377)") == bytes);
    CHECK(!parse_bytes(R"(\400)"));
}

TEST_CASE("a character that the other encoding lacks is an error") {
    CHECK(from_utf8(Encoding::kLatin9, "é€") == "\xe9\xa4");
    CHECK(to_utf8(Encoding::kWin1252, "\x80\x9f") == "€Ÿ");
    CHECK(from_utf8(Encoding::kLatin1, "€").error().sqlstate == "22P05");
    CHECK(from_utf8(Encoding::kLatin9, "¤").error().sqlstate == "22P05");
    CHECK(to_utf8(Encoding::kWin1252, "\x81").error().sqlstate == "22P05");
}

}  // namespace
}  // namespace dlog::pgtypes
