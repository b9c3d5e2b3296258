#include "supervisor/table_copies.h"

#include <utility>

#include "base/log.h"
#include "ipc/messages/copies.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "replicas/call_body.h"

namespace dlog::supervisor {

namespace {

/// A node that does not say by then how far it is, is not asked for a copy.
constexpr Duration kPositionMost = seconds(1);
/// A piece of a copy comes within this time, or the copy is given up.
constexpr Duration kPieceMost = seconds(10);
/// After so many waits, two minutes, the caller reads the topic itself.
constexpr int kWaitsMost = 600;

}  // namespace

std::vector<NodeId> TableCopy::sources() const {
    std::vector<NodeId> nodes;
    if (is_build_) {
        // The builder reads with all privileges.
        if (wanted_.rights.empty()) nodes.push_back(core_.config.node_id);
        return nodes;
    }
    // This node's engine for all rights may have column files that an engine for others lacks.
    if (is_column_file_ && !wanted_.rights.empty()) nodes.push_back(core_.config.node_id);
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
    if (!is_here) wrapped.rights = wanted_.rights;
    if (is_build_) wrapped.rights = columnar::kBuilderName;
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
        const auto answer = co_await ask(node, question, kPositionMost);
        if (!answer) continue;
        const auto told = replicas::decode_body<ipc::TablePositionAnswer>(answer->view());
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
    const auto answer = co_await ask(source_, replicas::encode_body(std::move(call)), kPieceMost);
    if (!answer) co_return fail("it does not answer, or has the copy no more");
    const auto piece = replicas::decode_body<ipc::TableCopyAnswer>(answer->view());
    if (!piece) co_return fail("its answer cannot be read");
    if (piece->is_waiting) {
        // A build may take any time, depending on sql.columns.cpu.percent.
        if (!is_build_ && ++waits_ > kWaitsMost) co_return fail("it takes too long");
        co_return Buffer();
    }
    size_ += static_cast<std::int64_t>(piece->bytes.size());
    if (!piece->bytes.empty()) co_return answer->slice_of(piece->bytes);
    // Column files are many, so only a metric counts them.
    if (is_column_file_ || is_build_) co_return std::nullopt;
    core_.ports.log.info(
        "a table begins with another node's copy of its rows",
        {{"table", wanted_.topic}, {"from", source_}, {"offset", position_}, {"bytes", size_}});
    co_return std::nullopt;
}

std::unexpected<contract::Error> TableCopy::fail(const char* reason) const {
    core_.ports.log.warn(
        is_build_ ? "the column builder did not deliver a file: the job is retried"
        : is_column_file_
            ? "a column file could not be copied: it is made from the topic"
            : "a table's rows could not be copied from another node: they are read from the topic",
        {{"table", wanted_.topic}, {"from", source_}, {"reason", reason}});
    return std::unexpected(contract::Error{.sqlstate = "58000", .message = reason});
}

}  // namespace dlog::supervisor
