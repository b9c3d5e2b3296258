#include "wire/ipc/frame.h"

#include <doctest/doctest.h>

#include <string>

#include "schema/authors.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/session_messages.h"
#include "wire/ipc/start_options.h"

namespace dlog::ipc {
namespace {

/// Returns the frame as the peer decodes it.
template <class Messages>
std::optional<Frame<Messages>> pass(const Messages& message, std::string_view payload = {}) {
    const auto sent = encode_frame({.session = 7, .call = 8}, message, payload.size());
    REQUIRE(sent.has_value());
    const auto head = parse_head(sent->view().first(kHeadBytes));
    REQUIRE(head.has_value());
    REQUIRE(head->message_bytes == sent->size() - kHeadBytes);
    return parse_frame<Messages>(*head, sent->slice(kHeadBytes, head->message_bytes),
                                 Buffer::copy_of(as_bytes(payload)));
}

TEST_CASE("a frame arrives as it was sent") {
    const wire::Response answer{
        .next = wire::Next::kOutput, .is_in_transaction = true, .statement_timeout = seconds(3)};
    const auto frame = pass<ToNode>(to_message(answer), "rows");
    REQUIRE(frame.has_value());
    CHECK(frame->address.session == 7);
    CHECK(frame->address.call == 8);
    const auto got = answer_in(std::get<Piece>(frame->message), frame->payload);
    REQUIRE(got.has_value());
    CHECK(got->next == wire::Next::kOutput);
    CHECK(got->is_in_transaction);
    CHECK(got->statement_timeout == seconds(3));
    CHECK_FALSE(got->changed_rows.has_value());
    CHECK(as_text(got->bytes.view()) == "rows");
}

TEST_CASE("what is no frame is refused") {
    std::uint8_t head[kHeadBytes] = {};
    CHECK_FALSE(parse_head(head).has_value());
    write_head(head, {.message_bytes = kMessageBytesMax + 1});
    CHECK_FALSE(parse_head(head).has_value());
    write_head(head, {.message_bytes = 2, .payload_bytes = kPayloadBytesMax + 1});
    CHECK_FALSE(parse_head(head).has_value());
    // A message for the opposite direction.
    const auto sent = encode_frame<ToEngine>({}, Advance(), 0);
    CHECK_FALSE(parse_frame<ToNode>({}, sent->slice(kHeadBytes, sent->size() - kHeadBytes), {})
                    .has_value());
    Piece piece;
    piece.next = 3;
    CHECK_FALSE(answer_in(piece, {}).has_value());
    piece = {};
    piece.statement_timeout_ms = -1;
    CHECK_FALSE(answer_in(piece, {}).has_value());
}

TEST_CASE("statements keep their formats") {
    for (const auto& format :
         {std::variant<wire::RowFormat, wire::SparqlFormat, wire::NoRows>(wire::RowFormat::kArrow),
          {wire::SparqlFormat{.format = wire::SparqlSyntax::kTsv, .variables = {"x", "X"}}},
          {wire::NoRows()}}) {
        const auto message = to_message("ann", wire::HttpStatement{.text = "t", .format = format});
        const auto statement = statement_in(message, "t");
        REQUIRE(statement.has_value());
        CHECK(statement->format.index() == format.index());
        if (const auto* const sparql = std::get_if<wire::SparqlFormat>(&statement->format)) {
            CHECK(sparql->format == wire::SparqlSyntax::kTsv);
            CHECK(sparql->variables == std::vector<std::string>{"x", "X"});
        }
    }
    OpenStatement unknown;
    unknown.format = 40;
    CHECK_FALSE(statement_in(unknown, "t").has_value());
}

TEST_CASE("records arrive with all that they have, and what they lack") {
    const auto topic = std::make_shared<contract::Topic>(contract::Topic{.name = "t", .id = "1"});
    const std::vector<contract::NewRecord> records{
        {.topic = topic, .partition = 2, .key = "k", .headers = {{"a", "b"}, {"c", std::nullopt}}},
        {.topic = topic, .timestamp_ms = 5, .value = "", .expected = contract::kNoRecord}};
    const auto frame = pass<ToNode>(to_message(records));
    REQUIRE(frame.has_value());
    const auto& message = std::get<WriteRecords>(frame->message);
    REQUIRE(message.topics.size() == 1);
    REQUIRE(message.records.size() == 2);
    CHECK(message.records[0].partition == 2);
    CHECK(as_text(*message.records[0].key) == "k");
    CHECK_FALSE(message.records[0].value.has_value());
    CHECK_FALSE(message.records[0].headers[1].value.has_value());
    CHECK(message.records[0].expected == kNoExpectation);
    CHECK(message.records[1].timestamp_ms == 5);
    CHECK(message.records[1].value->empty());
    CHECK(message.records[1].expected == contract::kNoRecord);
}

TEST_CASE("a definition without an author has an unknown one") {
    TopicList::TopicData message;
    message.descriptor = schema::SharedDescriptor(
                             {.schema = *schema::parse_schema("n INT DEFAULT 1"), .view = "FROM t"})
                             .stored();
    const schema::AuthorList authors(topic_in(message)->authors);
    for (const char* const sql : {"FROM t", "1"})
        CHECK(authors.of(sql) == schema::Authors{"unknown"});
}

TEST_CASE("the engine's command line says what the node has set") {
    StartOptions options;
    options.engine.spill_dir = "a folder=1";
    options.engine.threads = 3;
    options.process_bytes = 1 << 30;
    const std::vector<std::string> text = to_arguments(options);
    std::vector<const char*> arguments;
    for (const std::string& one : text) arguments.push_back(one.c_str());
    const auto parsed = parse_arguments(arguments);
    REQUIRE(parsed.has_value());
    CHECK(to_arguments(*parsed) == text);
    for (const char* const bad : {"threads", "threads=x", "threads=-1", "color=red"}) {
        CHECK_FALSE(parse_arguments(std::vector{arguments.front(), bad}).has_value());
    }
    arguments.front() = "format=0";
    const auto other_format = parse_arguments(arguments);
    REQUIRE_FALSE(other_format.has_value());
    CHECK(other_format.error().contains("restart it"));
}

}  // namespace
}  // namespace dlog::ipc
