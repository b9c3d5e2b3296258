#include "daemon/log_sink.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

#include "daemon/log_rate_limit.h"

#include "base/testing_deadline.h"

namespace dlog::daemon {

namespace {

std::string line(LogFormat format, std::string_view message, std::vector<LogField> fields) {
    return format_log_line(format, 1'763'841'600'123, LogLevel::kWarn, message, fields);
}

std::string read_all(int fd) {
    std::string text;
    char chunk[4096];
    for (;;) {
        const ssize_t count = ::read(fd, chunk, sizeof(chunk));
        if (count <= 0) return text;
        text.append(chunk, static_cast<std::size_t>(count));
    }
}

}  // namespace

TEST_CASE("a text line has time, level, message and fields") {
    CHECK(line(LogFormat::kText, "topic made", {{"topic", "orders"}, {"partitions", 3}}) ==
          "2025-11-22T20:00:00.123Z WARN  topic made topic=orders partitions=3\n");
}

TEST_CASE("a JSON line is one object, with numbers and booleans bare") {
    CHECK(line(LogFormat::kJson, "ready", {{"listen", "a:1"}, {"port", 1}, {"ok", true}}) ==
          "{\"time\":\"2025-11-22T20:00:00.123Z\",\"level\":\"warn\",\"message\":\"ready\","
          "\"listen\":\"a:1\",\"port\":1,\"ok\":true}\n");
}

TEST_CASE("a client's bytes cannot forge a line or a field") {
    CHECK(line(LogFormat::kText, "m", {{"client", "x\ny=1 \"q\""}}) ==
          "2025-11-22T20:00:00.123Z WARN  m client=\"x\\ny=1 \\\"q\\\"\"\n");
    CHECK(line(LogFormat::kJson, "m", {{"client", "a\"b\\\x01\xff"}})
              .ends_with("\"client\":\"a\\\"b\\\\\\u0001\xef\xbf\xbd\"}\n"));
}

TEST_CASE("lines below the least level are left out and the others arrive in order") {
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    {
        FileLogSink sink(ends[1], LogFormat::kText, LogLevel::kInfo);
        sink.debug("one");
        sink.info("two");
        sink.error("three");
    }
    ::close(ends[1]);
    const std::string text = read_all(ends[0]);
    ::close(ends[0]);
    CHECK(text.find("one") == std::string::npos);
    CHECK(text.find("INFO  two") < text.find("ERROR three"));
    CHECK(text.find("ERROR three") != std::string::npos);
}

TEST_CASE(
    "lines that repeat a message are counted, whatever their fields, at the latest at the stop") {
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    {
        FileLogSink sink(ends[1], LogFormat::kText, LogLevel::kInfo);
        for (int i = 0; i < 3000; ++i) sink.warn("closed a connection", {{"port", i}});
        sink.info("another");
    }
    ::close(ends[1]);
    const std::string text = read_all(ends[0]);
    ::close(ends[0]);
    CHECK(std::ranges::count(text, '\n') == RepeatedLines::kWrittenMax + 2);
    CHECK(text.find("closed a connection port=9\n") != std::string::npos);
    CHECK(text.find("INFO  another\n") != std::string::npos);
    CHECK(text.ends_with("WARN  closed a connection repeated=2990\n"));
}

TEST_CASE("a count is told when its span is over, and the next span begins anew") {
    RepeatedLines repeated;
    const auto warn = [&](Instant now) { return repeated.admit(now, LogLevel::kWarn, "again"); };
    const Instant start{1'000};
    const Instant end = start + RepeatedLines::kSpan;
    CHECK(repeated.next_end() == kNever);
    for (std::uint64_t i = 0; i < RepeatedLines::kWrittenMax; ++i) CHECK(warn(start));
    CHECK_FALSE(warn(end - nanoseconds(1)));
    CHECK(repeated.admit(start + seconds(1), LogLevel::kInfo, "once"));
    CHECK(repeated.next_end() == end);
    CHECK(repeated.end_spans(end - nanoseconds(1)).empty());
    const auto counts = repeated.end_spans(end);
    REQUIRE(counts.size() == 1);
    CHECK(counts[0].message == "again");
    CHECK(counts[0].level == LogLevel::kWarn);
    CHECK(counts[0].lines == 1);
    CHECK(warn(end));
    CHECK(repeated.end_spans(kNever).empty());  // nothing was suppressed
    CHECK(repeated.next_end() == kNever);
}

TEST_CASE("messages without end take no memory without end") {
    RepeatedLines repeated;
    for (std::size_t i = 0; i < 2 * RepeatedLines::kMessagesMax; ++i) {
        CHECK(repeated.admit({}, LogLevel::kInfo, std::to_string(i)));
    }
    for (int i = 0; i < 100; ++i) CHECK(repeated.admit({}, LogLevel::kInfo, "1500"));
}

TEST_CASE("a reader that does not read costs lines, not the writer's time") {
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    const std::string large(1000, 'x');
    std::string text;
    {
        FileLogSink sink(ends[1], LogFormat::kText, LogLevel::kInfo);
        // Write three times the buffer size, with distinct messages. This must not block.
        for (int i = 0; i < 3000; ++i) sink.info(large + std::to_string(i));
        ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
        // Lines are dropped until the writer thread has drained the buffer.
        for (int i = 0; i < kTestDeadlineMs / 5 && !text.contains("the last"); ++i) {
            sink.info("the last " + std::to_string(i));
            ::usleep(5000);
            text += read_all(ends[0]);
        }
    }
    ::close(ends[1]);
    ::close(ends[0]);
    CHECK(text.find("log lines were dropped") != std::string::npos);
    CHECK(text.find("the last") != std::string::npos);
}

}  // namespace dlog::daemon
