#include "serde/cdc/key_format.h"

#include <doctest/doctest.h>

#include <array>
#include <bit>
#include <bitset>
#include <string>

#include "base/hex.h"
#include "base/random.h"
#include "schema/key_text.h"
#include "schema/temporal.h"
#include "schema/written_text.h"

namespace dlog::cdc {
namespace {

/// A column, the first value of its producer, and a type to which the column can be widened.
struct KeySample {
    std::string type;
    std::string json;
    std::string wider = type;
};

const KeySample kKeySamples[] = {
    {"INT", "7", "BIGINT"},
    {"INT", "7", "NUMERIC"},
    {"NUMERIC", R"("1234")"},
    {"NUMERIC", R"({"scale":1,"value":"+w=="})"},
    {"NUMERIC(12,3)", R"("1.500")", "NUMERIC(20,5)"},
    {"NUMERIC(12,3)", "1.125", "NUMERIC"},
    {"REAL", "1.0E-4"},
    {"DOUBLE", R"("NaN")"},
    {"VARCHAR(5)", R"("a ")", "TEXT"},
    {"CHAR(5)", R"("ab   ")", "CHAR(9)"},
    {"CHAR(5)", R"("abcde")", "TEXT"},
    {"CHAR(5)", R"("ab")"},
    {"UUID", R"("A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11")"},
    {"BYTEA", R"("ADYx")"},
    {"BIT(12)", R"("AQI=")"},
    {"DATE", "-1"},
    {"DATE", R"("2026-03-04Z")"},
    {"DATE", R"({"year":0,"month":12,"day":31,"specialValue":null})"},
    {"TIME", "1"},
    {"TIME", R"("05:06:07.12Z")"},
    {"TIMETZ", R"("05:06:07Z")"},
    {"TIMESTAMP", "9223372036854775807"},
    {"TIMESTAMP", R"("+292278994-08-16T23:00:00Z")"},
    {"TIMESTAMP", R"("2026-03-04T05:06:07")"},
    {"TIMESTAMPTZ", R"("infinity")"},
    {"TIMESTAMPTZ", R"("2026-03-04T05:06:07.5+00:00")"},
    {"INTERVAL", R"("P1Y2M3DT4H5M6.000007S")"},
    {"INT[]", "[7]", "BIGINT[]"},
    {"TEXT[]", R"([null,"a"])"},
    {"NUMERIC(12,3)[]", R"(["1.500"])"},
    {"BYTEA[]", R"(["ADYx"])"},
    {"TIMESTAMPTZ[]", R"(["2026-03-04T05:06:07.500000Z"])"},
};

/// Returns the text of a value, in which small magnitudes are as likely as large ones.
std::string generated_text(const schema::KeyType& type, Random& random) {
    using enum schema::KeyKind;
    const std::uint64_t bits = random.next();
    if (type.is_array) {
        schema::ArrayElements elements(bits % 4);
        for (auto& element : elements)
            if (random.next() % 4 != 0) element = generated_text(type.element(), random);
        return schema::join_array(elements);
    }
    const std::int64_t number = static_cast<std::int64_t>(bits) >> random.next() % 64;
    const auto nanos = static_cast<std::int64_t>(bits % 86'400'000'000 * 1000);
    const bool is_infinite = bits % 16 == 0;
    const char* const infinity = number < 0 ? "-infinity" : "infinity";
    switch (type.kind) {
        case kInteger:
            return std::to_string(number % INT32_MAX);
        case kDecimal:
            return std::to_string(number % 1'000'000'000) + "e-" + std::to_string(bits % 4);
        case kReal:
            return schema::written_float(std::bit_cast<float>(static_cast<std::uint32_t>(number)));
        case kDouble:
            return schema::written_float(std::bit_cast<double>(bits));
        case kUuid:
            return hex(bits, 16) + hex(random.next(), 16);
        case kBytes:
            return "\\x" + hex(bits, 2 * (bits % 9));
        case kBit:
            return std::bitset<12>(static_cast<std::uint64_t>(number)).to_string();
        case kDate:
            return is_infinite ? infinity : schema::temporal_text({.days = number % 2'000'000'000});
        case kTime:
        case kTimeTz:
            return schema::temporal_text({.nanos = nanos});
        case kTimestamp:
        case kTimestampTz:
            return is_infinite ? infinity : schema::temporal_text({number % 100'000'000, nanos});
        case kInterval:
            return schema::interval_text({number % 1000, number % 100, number});
        default:
            std::string text;
            for (std::uint64_t i = 0; i < bits % 6; ++i)
                text += std::array{"a", " ", "\"", "\n", "é", "😀"}[random.next() % 6];
            return text;
    }
}

TEST_CASE("each value has one stored key in each spelling, also after its column is widened") {
    Random random(1);
    for (const KeySample& sample : kKeySamples) {
        const auto columns_of = [](const std::string& type) {
            return *schema::parse_columns("n INT, k " + type + ", PRIMARY KEY (n, k)");
        };
        const std::string first = "{\"k\":" + sample.json + ",\"n\":1}";
        const std::string setting = KeyFormat::setting_for(first, columns_of(sample.type));
        CAPTURE(first);
        CAPTURE(setting);
        const Assumptions assumptions{.time_scale = 6, .decimals = Strings::kText};
        const KeyFormat format =
            KeyFormat::of(setting, columns_of(sample.type), assumptions).value();
        const KeyFormat wider =
            KeyFormat::of(setting, columns_of(sample.wider), assumptions).value();
        REQUIRE(format.canonical_of(first).has_value());
        const schema::KeyType types[] = {schema::key_type_of("INT"),
                                         schema::key_type_of(sample.type)};
        const schema::KeyType wider_types[] = {types[0], schema::key_type_of(sample.wider)};
        for (int i = 0; i < 300; ++i) {
            const std::string text = generated_text(types[1], random);
            CAPTURE(text);
            std::string texts[] = {"1", schema::key_text(text, types[1]).value()};
            const std::string key = schema::join_key(texts, types);
            const std::string stored = format.json_of(key).value_or("none");
            REQUIRE(format.canonical_of(stored).value_or("none") == key);
            if (sample.wider == sample.type) continue;
            texts[1] = schema::key_text(texts[1], wider_types[1]).value();
            REQUIRE(wider.json_of(schema::join_key(texts, wider_types)).value_or("none") == stored);
        }
    }
}

TEST_CASE("keys that differ only in the schemas of their format have one canonical key") {
    const auto columns = *schema::parse_columns("k BIGINT PRIMARY KEY");
    const auto key = [](const std::string& type, const std::string& value) {
        return R"({"schema":{"type":")" + type + R"(","doc":" or "},"payload":)" + value + '}';
    };
    const std::string narrow = KeyFormat::setting_for(key("int32", "7"), columns);
    CHECK(KeyFormat::prefixes_of(narrow).all.empty());
    CHECK(KeyFormat::with_schema_of(narrow, key("int32", "8")).empty());
    CHECK(KeyFormat::with_schema_of(narrow, "8").empty());
    CHECK(!KeyFormat::of(KeyFormat::with_schema_of(narrow, key("double", "8")), columns, {}));
    const std::string wide = KeyFormat::with_schema_of(narrow, key("int64", "8"));
    const KeyFormat format = KeyFormat::of(wide, columns, {}).value();
    CHECK(format.canonical_of(key("int32", "7")) == "7");
    CHECK(format.canonical_of(key("int64", "7")) == "7");
    CHECK(!format.canonical_of(key("int16", "7")));
    CHECK(format.json_of("7") == key("int64", "7"));
    std::string scratch;
    CHECK(KeyFormat::prefixes_of(wide).unify(key("int64", "7"), scratch) == key("int32", "7"));
}

}  // namespace
}  // namespace dlog::cdc
