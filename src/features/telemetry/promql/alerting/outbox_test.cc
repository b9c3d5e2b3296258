#include "telemetry/promql/alerting/outbox.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "telemetry/promql/alerting/testing_rules.h"

namespace dlog::alerting {
namespace {

/// The key is the body's first letter.
Message message(const std::string& body) {
    return {body.substr(0, 1), std::make_shared<std::string>(body), seconds(3'600)};
}

/// Makes the next attempt as soon as it is allowed, and returns its body.
std::string attempt(Outbox& outbox, Instant& now, std::optional<int> status) {
    now = std::max(now, outbox.next_attempt());
    const std::string body = *outbox.begin(now).value().body;
    outbox.end(now, status);
    return body;
}

TEST_CASE("a message is tried again after ever longer pauses, and the order stays") {
    Outbox outbox;
    Instant now;
    for (const char* body : {"a", "b"}) outbox.add(now, message(body));
    for (const int pause_ms : {250, 500, 1'000, 2'000, 4'000, 8'000, 16'000, 30'000, 30'000}) {
        CHECK(attempt(outbox, now, std::nullopt) == "a");
        CHECK((outbox.next_attempt() - now).ms() == pause_ms);
        CHECK_FALSE(outbox.begin(now));
    }
    CHECK(attempt(outbox, now, 204) == "a");
    CHECK(attempt(outbox, now, 429) == "b");
    CHECK((outbox.next_attempt() - now).ms() == 250);
    CHECK(attempt(outbox, now, 400) == "b");
    CHECK(outbox.next_attempt() == kNever);
    CHECK(outbox.counts().sent == 1);
    CHECK(outbox.counts().failures == 11);
    CHECK(outbox.counts().dropped == 1);
}

TEST_CASE("a message at which the receiver fails holds up only those of its own rule") {
    Outbox outbox;
    Instant now;
    for (const char* body : {"a1", "b1", "a2"}) outbox.add(now, message(body));
    CHECK(attempt(outbox, now, 500) == "a1");
    for (const char* body : {"b1", "a1", "a2"}) CHECK(attempt(outbox, now, 200) == body);
}

TEST_CASE("the oldest messages make room, and those that are too old are not sent") {
    Outbox outbox;
    Instant now;
    for (std::size_t i = 0; i < Outbox::kMessagesMax + 5; ++i) {
        outbox.add(now, message(std::to_string(i)));
    }
    CHECK(attempt(outbox, now, 200) == "5");
    CHECK_FALSE(outbox.begin(now + seconds(3'600)));
    CHECK(outbox.counts().dropped == Outbox::kMessagesMax + 4);
    const Message large = message(std::string(Outbox::kBytesMax / 8, 'x'));
    for (int i = 0; i < 20; ++i) outbox.add(now, large);
    CHECK(outbox.size() == 8);
}

TEST_CASE("many alerts go in several messages, none of which says resolved while one fires") {
    const GroupPtr group = testing::group_of("{alert: A, expr: up}");
    std::vector<Notice> notices(300, {.is_resolved = true});
    notices.back().is_resolved = false;
    CHECK(alertmanager_messages(group->rules[0], notices, {}).size() == 2);
    const auto messages = webhook_messages(group->rules[0], notices, {});
    REQUIRE(messages.size() == 2);
    CHECK(messages[0].body->contains(R"("status":"firing","receiver")"));
}

}  // namespace
}  // namespace dlog::alerting
