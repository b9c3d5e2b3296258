#include "statements/live/time_index.h"

#include <doctest/doctest.h>

namespace dlog::live {
namespace {

TEST_CASE("an idle timeout closes the windows that have records, but none before its end") {
    // The record at 25 is in the windows that end at 30 and 40.
    const IdleTimeout timeout{
        .expires_at = 33, .newest = 25, .slide_us = 10, .size_us = 20, .grace_us = 2};
    CHECK(timeout.watermark(32) == kNoTime);
    CHECK(timeout.watermark(35) == 35);
    CHECK(timeout.watermark(1000) == 42);
    CHECK(timeout.due_at(kNoTime) == 33);
    CHECK(timeout.due_at(33) == 42);
    CHECK(!timeout.due_at(40));
    CHECK(!IdleTimeout().due_at(kNoTime));
    CHECK(IdleTimeout().watermark(1000) == kNoTime);
}

}  // namespace
}  // namespace dlog::live
