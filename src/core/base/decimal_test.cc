#include "base/decimal.h"

#include <doctest/doctest.h>

namespace dlog {
namespace {

TEST_CASE("a number's significant digits and magnitude do not depend on its spelling") {
    for (const char* text : {"120.5", "+0120.500", "1205e-1", "-.001205E+5", "12050.e-2"}) {
        const NumberParts parts = split_number(text).value();
        CHECK(parts.digits() == "1205");
        CHECK(parts.precision() == 4);
        CHECK(parts.magnitude() == 3);
    }
    CHECK(split_number("-0.00e7")->digits().empty());
    CHECK(split_number("1e-99999999999999999999")->exponent == -1'000'000'000'000);
    for (const char* text : {"", "-", ".", "e1", "1e", "1e+-1", "1.2.3", " 1", "1_0", "NaN"})
        CHECK_MESSAGE(!split_number(text), text);
}

TEST_CASE("a quotient is rounded half away from zero, or truncated") {
    const auto text = [](std::optional<Decimal::Units> units) {
        return decimal_text({units.value(), 18});
    };
    CHECK(text(quotient_of({-2}, {3}, 18)) == "-0.666666666666666667");
    CHECK(text(truncated_quotient_of({-2}, {3}, 18)) == "-0.666666666666666666");
    // The intermediate product exceeds 128 bits.
    const Decimal::Units one = 1'000'000'000'000'000'000;
    CHECK(text(truncated_quotient_of({2000 * one, 18}, {3 * one, 18}, 18)) ==
          "666.666666666666666666");
}

}  // namespace
}  // namespace dlog
