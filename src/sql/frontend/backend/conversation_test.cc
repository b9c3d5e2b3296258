#include "backend/conversation.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "backend/testing_engine.h"
#include "base/bytes.h"
#include "wire/testing_client.h"

namespace dlog::backend::testing {
namespace {

using wire::Next;
using wire::testing::lines_of;
using wire::testing::Says;

struct Talk {
    explicit Talk(wire::SessionKind kind) : conversation(make_conversation(std::move(kind))) {}
    ~Talk() {
        conversation->close(session);
        CHECK(state.open_rows == 0);
    }
    wire::Response say(Buffer input = {}) {
        return conversation->advance(session, std::move(input));
    }

    SharedState state;
    TestSession session{state};
    std::unique_ptr<Conversation> conversation;
};

Lines response_lines(const wire::Response& answer) {
    ByteView bytes = answer.bytes.view();
    return lines_of(bytes);
}

TEST_CASE("a client of PostgreSQL is greeted, and then answered") {
    Talk talk(wire::PostgresClient{.parameters = {{"options", "-c statement_timeout=300"}},
                                   .cancel_key = {.process = 7, .secret = 9}});
    const wire::Response greeting = talk.say();
    CHECK(greeting.next == Next::kInput);
    CHECK(greeting.statement_timeout == milliseconds(300));
    const Lines lines = response_lines(greeting);
    REQUIRE(lines.size() > 2);
    CHECK(lines[lines.size() - 2] == "K");
    CHECK(lines.back() == "Z I");

    // The new timeout applies to the next statement of the same query.
    const wire::Response set =
        talk.say(Says().query("SET statement_timeout TO 0; BEGIN; SELECT series 1").take());
    CHECK(response_lines(set) == Lines{"C SET"});
    CHECK(set.statement_timeout == Duration());
    const wire::Response begun = talk.say();
    CHECK(response_lines(begun) == Lines{"C BEGIN", "T n:20", "D 0", "C SELECT 1", "Z T"});
    CHECK(begun.is_in_transaction);
    CHECK(begun.statement_timeout == Duration());
    const wire::Response ended = talk.say(Says().query("ROLLBACK").bare('X').take());
    CHECK_FALSE(ended.is_in_transaction);
    CHECK(ended.next == Next::kEnd);
}

TEST_CASE("a client whose parameters the engine refuses is told so, and let go") {
    Talk talk(wire::PostgresClient{.parameters = {{"timezone", "Atlantis"}}, .cancel_key = {}});
    const wire::Response answer = talk.say();
    CHECK(response_lines(answer) == Lines{"E 22023"});
    CHECK(answer.next == Next::kEnd);
}

TEST_CASE("a large answer comes in pieces, without further input") {
    Talk talk(wire::PostgresClient{});
    (void)talk.say();
    wire::Response answer = talk.say(Says().query("SELECT series 100000").take());
    std::size_t count = response_lines(answer).size();
    while (answer.next == Next::kOutput) {
        answer = talk.say();
        count += response_lines(answer).size();
    }
    CHECK(answer.next == Next::kInput);
    CHECK(count == 100'003);
}

/// The whole body of a response.
std::string body_of(std::string text, decltype(wire::HttpStatement::format) format) {
    Talk talk(wire::HttpStatement{.text = std::move(text), .format = std::move(format)});
    std::string body;
    Next next = Next::kOutput;
    while (next == Next::kOutput) {
        const wire::Response answer = talk.say();
        CHECK_FALSE(answer.error.has_value());
        next = answer.next;
        CHECK((next == Next::kEnd || !answer.bytes.empty()));
        body += as_text(answer.bytes.view());
    }
    return body;
}

TEST_CASE("rows are the body of a response in the format that was asked for") {
    using wire::RowFormat;
    const std::string rows = "SELECT series 2";
    CHECK(body_of(rows, RowFormat::kJson) == "[{\"n\":0},\n{\"n\":1}]\n");
    CHECK(body_of(rows, RowFormat::kJsonLines) == "{\"n\":0}\n{\"n\":1}\n");
    CHECK(body_of(rows, RowFormat::kCsv) == "n\n0\n1\n");
    CHECK(body_of(rows, RowFormat::kParquet) == "parquetend");
    CHECK(body_of(rows, RowFormat::kArrow) == "arrowend");
    CHECK(body_of("SELECT series 0", RowFormat::kJson) == "[]\n");
    CHECK(body_of("SELECT series 0", RowFormat::kJsonLines).empty());
    CHECK(body_of("SELECT series 1000", RowFormat::kCsv).ends_with("\n998\n999\n"));
    const std::string types = body_of("SELECT types", RowFormat::kCsv);
    CHECK(types.contains("\nt,-2,70000,5000000000,0.1,"));
    CHECK(types.ends_with('\n' + std::string(16, ',') + '\n'));
}

TEST_CASE("a request for a feature that the build lacks names the feature") {
    Talk talk(wire::HttpStatement{.text = "SELECT echo", .format = wire::SparqlFormat()});
    const wire::Response answer = talk.say();
    REQUIRE(answer.error.has_value());
    CHECK(answer.error->message.contains("graphs feature"));
}

TEST_CASE("a statement by HTTP without rows says how many it has changed") {
    const auto changed_by = [](std::string text) {
        Talk talk(wire::HttpStatement{.text = std::move(text), .format = wire::NoRows()});
        const wire::Response answer = talk.say();
        CHECK(answer.next == Next::kEnd);
        CHECK(answer.bytes.empty());
        return answer.changed_rows;
    };
    CHECK(changed_by("INSERT 3") == 3U);
    CHECK_FALSE(changed_by("SELECT series 1").has_value());
}

TEST_CASE("a statement by HTTP that fails has an error and no bytes") {
    Talk talk(wire::HttpStatement{.text = "nonsense", .format = wire::RowFormat::kJson});
    const wire::Response answer = talk.say();
    REQUIRE(answer.error.has_value());
    CHECK(answer.error->sqlstate == "42601");
    CHECK(answer.bytes.empty());
    CHECK(answer.next == Next::kEnd);
}

TEST_CASE("nothing is run for a client that has gone") {
    Talk http(wire::HttpStatement{.text = "INSERT 3", .format = wire::RowFormat::kJson});
    http.conversation->interrupted(wire::Interrupt::kUnwanted);
    CHECK(http.say().error.has_value());
    CHECK(http.state.prepared.empty());

    Talk postgres(wire::PostgresClient{});
    (void)postgres.say();
    postgres.conversation->interrupted(wire::Interrupt::kUnwanted);
    const wire::Response answer = postgres.say(Says().query("INSERT 3").take());
    CHECK(answer.next == Next::kEnd);
    CHECK(answer.bytes.empty());
    CHECK(std::ranges::find(postgres.state.prepared, "INSERT 3") == postgres.state.prepared.end());
}

TEST_CASE("statement_timeout covers all output blocks of a statement together") {
    Talk talk(wire::PostgresClient{.parameters = {{"statement_timeout", "1"}}});
    (void)talk.say();
    wire::Response answer = talk.say(Says().query("SELECT series 100000000").take());
    while (answer.next == Next::kOutput) answer = talk.say();
    CHECK(as_text(answer.bytes.view()).contains("due to statement timeout"));
    CHECK(answer.statement_timeout == milliseconds(1));
    CHECK(talk.state.open_rows == 0);
}

}  // namespace
}  // namespace dlog::backend::testing
