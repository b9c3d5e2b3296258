#include "backend/api_conversation.h"

#include <doctest/doctest.h>

#include <string>

#include "backend/testing_engine.h"
#include "base/bytes.h"
#include "wire/api/failure.h"

namespace dlog::backend::testing {
namespace {

/// Responds with one x per row of the statement in the `sql` parameter.
api::Response mark_rows(const api::Request& request, api::Source& source) {
    api::Response response{.status = 201};
    const auto read = source.query(request.parameter("sql"), [&](const Chunk& chunk) {
        response.body.append(chunk.row_count, 'x');
        return Result<void>();
    });
    return read ? response : api::failure(request.path, read.error());
}

std::unique_ptr<Conversation> ask(std::string sql) {
    return make_api_conversation({.path = "/api/v1/query", .parameters = {{"sql", std::move(sql)}}},
                                 mark_rows);
}

TEST_CASE("a large response of an API comes in pieces, with its status") {
    SharedState state;
    TestSession session(state);
    const auto conversation = ask("SELECT series 600000");
    wire::Response answer = conversation->advance(session, {});
    CHECK(answer.http_status == 201);
    CHECK(answer.next == wire::Next::kOutput);
    CHECK(state.open_rows == 0);
    std::size_t size = answer.bytes.size();
    while (answer.next == wire::Next::kOutput) {
        answer = conversation->advance(session, {});
        size += answer.bytes.size();
    }
    CHECK(size == 600'000);
}

TEST_CASE("a request whose time is up begins no statement, and says why") {
    SharedState state;
    TestSession session(state);
    const auto conversation = ask("SELECT series 5");
    conversation->interrupted(wire::Interrupt::kTimedOut);
    const wire::Response answer = conversation->advance(session, {});
    CHECK(answer.http_status == 503);
    CHECK(as_text(answer.bytes.view()).contains(R"("timeout","error":"query timed out)"));
    CHECK(state.prepared.empty());
}

}  // namespace
}  // namespace dlog::backend::testing
