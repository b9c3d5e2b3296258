/// ReadCommitIndex: a page of a partition's commit index, with which a backup can be restored to
/// an earlier time.
#include "protocol/messages/read_commit_index.h"

#include <string>

#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/errors.h"
#include "partition/commit_times.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::ReadCommitIndexRequest;
using protocol::ReadCommitIndexResponse;

/// Runs on the partition's core. The response points into `encoded`.
port::Task<ReadCommitIndexResponse> read_index_page(node::Core* owner, TopicId topic,
                                                    const ReadCommitIndexRequest* request,
                                                    std::string* encoded) {
    const auto log = co_await find_latest(*owner, topic, PartitionId(request->partition));
    if (!log) co_return ReadCommitIndexResponse{.error_code = log.error()};
    const Offset from(request->from);
    if (from < Offset{0} || from > (*log)->high_watermark()) {
        co_return ReadCommitIndexResponse{.error_code = ErrorCode::kOffsetOutOfRange};
    }
    partition::CommitTimes& times = (*log)->commit_times();
    const auto page = co_await times.read_index(from);
    if (!page) co_return ReadCommitIndexResponse{.error_code = node::error_code_of(page.error())};
    storage::put_page(*encoded, *page);
    co_return ReadCommitIndexResponse{.page = as_bytes(*encoded),
                                      .high_watermark = (*log)->high_watermark().value,
                                      .compacted_end = times.compacted_end().value,
                                      .stored_start = (*log)->log_start_offset().value};
}

}  // namespace

port::Task<Response> handle_read_commit_index(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<ReadCommitIndexRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const NamedTopic named = find_topic(request, *core.view, body->topic);
    ReadCommitIndexResponse response{.error_code = named.error_of(body->partition)};
    std::string encoded;
    if (response.error_code == ErrorCode::kNone) {
        node::Core& owner = core.other(named.topic->owner(body->partition));
        const TopicId topic = named.topic->topic->id;
        response = co_await node::on(&core, &owner, [&](node::Core& there) {
            return read_index_page(&there, topic, &*body, &encoded);
        });
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
