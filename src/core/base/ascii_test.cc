#include "base/ascii.h"

#include <doctest/doctest.h>

using namespace dlog;

TEST_CASE("only letters of ASCII change their case") {
    CHECK(lower_ascii("@AZ[`az{ 09 \xc3\x84") == "@az[`az{ 09 \xc3\x84");
    CHECK(upper_ascii("@AZ[`az{ 09 \xc3\xa4") == "@AZ[`AZ{ 09 \xc3\xa4");
}

TEST_CASE("texts are compared without regard to case, and as wholes") {
    CHECK(equal_ignoring_case("Read_Only", "rEAD_oNLY"));
    CHECK_FALSE(equal_ignoring_case("on", "one"));
    // These characters differ only in the bit that distinguishes lowercase from uppercase.
    CHECK_FALSE(equal_ignoring_case("@[", "`{"));
    CHECK_FALSE(equal_ignoring_case("\xc3\x84", "\xc3\xa4"));
}
