#include "supervisor/table_copies.h"

#include <utility>

#include "base/log.h"
#include "base/sqlstate.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "replicas/call_body.h"
#include "wire/ipc/messages/copies.h"

namespace dlog::supervisor {

namespace {

/// A node that does not report its position within this time is not used as a source.
constexpr Duration kPositionMax = seconds(1);
/// The timeout for one chunk, after which the copy is abandoned.
constexpr Duration kPieceMax = seconds(10);
/// How many times to wait for a chunk that is not ready (two minutes in total). The caller then
/// reads the topic itself.
constexpr int kWaitsMax = 600;

}  // namespace

std::vector<NodeId> TableCopy::sources() const {
    std::vector<NodeId> nodes;
    if (is_build_) {
        // The column builder reads with full privileges, so only a fully privileged engine may use
        // it.
        if (wanted_.privileges.empty()) nodes.push_back(core_.config.node_id);
        return nodes;
    }
    // This node's fully privileged engine may have column files that its other engines lack.
    if (is_column_file_ && !wanted_.privileges.empty()) nodes.push_back(core_.config.node_id);
    if (core_.view == nullptr || access_.ask == nullptr) return nodes;
    for (const auto& [node, state] : core_.view->state().nodes()) {
        if (node != core_.config.node_id) nodes.push_back(node);
    }
    return nodes;
}

port::Task<std::optional<Buffer>> TableCopy::ask(NodeId node, Buffer call,
                                                 Duration patience) const {
    const bool is_here = node == core_.config.node_id;
    ipc::EngineCall wrapped;
    if (!is_here) wrapped.privileges = wanted_.privileges;
    if (is_build_) wrapped.privileges = columnar::kBuilderName;
    wrapped.call = call.view();
    Buffer body = replicas::encode_body(std::move(wrapped));
    if (is_here) co_return co_await access_.ask_here(core_.id(), std::move(body));
    co_return co_await access_.ask(core_.id(), node, std::move(body),
                                   core_.ports.clock.now() + patience);
}

port::Task<bool> TableCopy::find() {
    ipc::TablePositionCall call;
    call.topic_id = wanted_.topic_id;
    call.version = wanted_.version;
    const Buffer question = replicas::encode_body(std::move(call));
    const std::vector<NodeId> nodes = sources();
    for (const NodeId node : nodes) {
        const auto answer = co_await ask(node, question, kPositionMax);
        if (!answer) continue;
        const auto told = replicas::decode_body<ipc::TablePositionReply>(answer->view());
        if (!told || told->position < wanted_.least || told->position <= position_) continue;
        source_ = node;
        position_ = told->position;
    }
    number_ = static_cast<std::int64_t>(core_.ports.entropy.next());
    co_return position_ >= 0;
}

port::Task<contract::Result<std::optional<Buffer>>> TableCopy::next() {
    ipc::TableCopyCall call;
    call.topic_id = wanted_.topic_id;
    call.version = wanted_.version;
    call.number = number_;
    call.at = size_;
    const auto answer = co_await ask(source_, replicas::encode_body(std::move(call)), kPieceMax);
    if (!answer) co_return fail("the source node did not respond or no longer has the file");
    const auto piece = replicas::decode_body<ipc::TableCopyReply>(answer->view());
    if (!piece) co_return fail("the source node's response is malformed");
    if (piece->is_waiting) {
        // A build may take any time, depending on sql.columns.cpu.percent.
        if (!is_build_ && ++waits_ > kWaitsMax) co_return fail("the copy timed out");
        co_return Buffer();
    }
    size_ += static_cast<std::int64_t>(piece->bytes.size());
    if (!piece->bytes.empty()) co_return answer->slice_of(piece->bytes);
    // Column file copies are frequent, so they are counted in a metric and not logged.
    if (is_column_file_ || is_build_) co_return std::nullopt;
    core_.ports.log.info(
        "initialized a table from another node's copy",
        {{"table", wanted_.topic}, {"from", source_}, {"offset", position_}, {"bytes", size_}});
    co_return std::nullopt;
}

std::unexpected<contract::Error> TableCopy::fail(const char* reason) const {
    core_.ports.log.warn(
        is_build_ ? "the column builder did not deliver a file: the job is retried"
        : is_column_file_
            ? "cannot copy a column file: building it from the topic"
            : "cannot copy a table from another node: reading its rows from the topic",
        {{"table", wanted_.topic}, {"from", source_}, {"reason", reason}});
    return contract::fail(sqlstate::kSystemError, reason);
}

}  // namespace dlog::supervisor
