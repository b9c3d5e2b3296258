/// DescribeSchemas: gives `dlog consume` the schemas of a topic's subjects. Another node sends it
/// for the topic `_schemas`, to wait until this one has a change of the registry.
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/system_topics.h"
#include "kafka/authorization.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "node/subjects/topic_subjects.h"
#include "protocol/messages/describe_schemas.h"

namespace dlog::kafka {

constexpr std::size_t kUnbudgetedSchemaBytes = 64 << 10;
constexpr Duration kSchemaMemoryWait = seconds(10);

port::Task<Response> handle_describe_schemas(Request request) {
    using protocol::ErrorCode;
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::DescribeSchemasRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::DescribeSchemasResponse response;
    const NamedTopic named = find_topic(request, *core.view, body->topic);
    response.error_code = named.error;
    if (named.topic == nullptr) co_return respond(request, response);
    subjects::LookupResult<decoding::TopicSchemasPtr> found;
    if (body->topic != kSchemasTopicName) {
        found = co_await core.part<subjects::TopicSubjects>().find(
            std::string(subjects::subject_stem(*named.topic)), subjects::Freshness::kCurrent);
    } else if (auto done = co_await core.part<subjects::SchemaSource>().catch_up_all_cores();
               !done) {
        found = std::unexpected(std::move(done).error());
    }
    if (!found) {
        response.error_code = found.error().is_retriable ? ErrorCode::kRequestTimedOut
                                                         : ErrorCode::kUnknownServerError;
        response.error_message = found.error().message;
    }
    if (!found || *found == nullptr) co_return respond(request, response);
    std::size_t size_bytes = 0;
    for (const bool is_key : {true, false}) {
        for (const auto& version : (is_key ? (*found)->key : (*found)->value).versions) {
            response.schemas.push_back(
                {.is_key = is_key, .id = version.id, .compiled = as_bytes(*version.compiled)});
            size_bytes += version.compiled->size();
        }
    }
    if (size_bytes <= kUnbudgetedSchemaBytes) co_return respond(request, response);
    port::Clock& clock = core.ports.clock;
    auto memory = co_await request.gateway->guard().budget.take_until(
        &clock, clock.now() + kSchemaMemoryWait, size_bytes, guard::share_of(*request.caller));
    if (!memory) {
        response.schemas.clear();
        response.error_code = ErrorCode::kRequestTimedOut;
        response.error_message = "the node has no memory for the response: retry later";
    }
    Response encoded = respond(request, response);
    if (memory) encoded.memory = std::make_shared<guard::MemoryBudget::Hold>(*std::move(memory));
    co_return encoded;
}

}  // namespace dlog::kafka
