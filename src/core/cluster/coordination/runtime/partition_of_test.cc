#include "coordination/runtime/partition_of.h"

#include <doctest/doctest.h>

namespace dlog::coordinators {
namespace {

TEST_CASE("a group's partition is the one that Java's hash of its id gives") {
    CHECK(partition_of("", 50) == 0);
    CHECK(partition_of("a", 50) == 97 % 50);
    CHECK(partition_of("consumer-group", 50) == (-1'738'392'088 & INT32_MAX) % 50);
    CHECK(partition_of("gr\xC3\xBC\xC3\x9F"
                       "e",
                       50) == 98'768'023 % 50);
    CHECK(partition_of("\xF0\x9F\x98\x80", 50) == 1'772'899 % 50);
}

TEST_CASE("what is not UTF-8 in a group's id counts as U+FFFD, as in Java") {
    CHECK(partition_of("\xFF", 1000) == 0xFFFD % 1000);
    // A truncated sequence counts as one U+FFFD, as does each byte of an overlong encoding.
    CHECK(partition_of("\xE2\x82", 1000) == 0xFFFD % 1000);
    CHECK(partition_of("\xE0\x80\x80", 1000) == 0xFFFD * (31 * 31 + 31 + 1) % 1000);
}

}  // namespace
}  // namespace dlog::coordinators
