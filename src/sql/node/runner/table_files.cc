#include "runner/table_files.h"

#include <atomic>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "iceberg/columnar/export_request.h"
#include "protocol/record_variant.h"

namespace dlog::runner {

namespace {

/// How long a request waits for a copy that is still being made.
constexpr std::chrono::milliseconds kWaitMax(200);
/// A copy that is not requested for this long is considered abandoned.
constexpr std::chrono::seconds kIdleMax(20);

template <class ReplyType>
std::optional<Buffer> encode(ReplyType answer) {
    protocol::Writer writer;
    if (!protocol::write_record(writer, std::variant<ReplyType>(std::move(answer)))) {
        return std::nullopt;
    }
    return writer.take();
}

}  // namespace

struct TableFiles::Copy {
    std::atomic<bool> is_unwanted = false;
    bool is_made = false;
    /// The client is the publisher of Iceberg tables, rather than an engine.
    bool is_export = false;
    /// A request is using the copy. A second concurrent request is rejected.
    bool is_taken = false;
    Clock::time_point asked_at = Clock::now();
    /// Null if the copy failed.
    std::unique_ptr<contract::TableCopy> file;
    std::int64_t sent = 0;
};

void TableFiles::answer(Buffer question, Reply reply) {
    threads_.add({}, [this, question = std::move(question), reply = std::move(reply)]() mutable {
        reply(answer_to(question.view()));
    });
}

std::optional<Buffer> TableFiles::answer_to(ByteView question) {
    const auto call =
        protocol::read_record<std::variant<ipc::TablePositionCall, ipc::TableCopyCall>>(question);
    if (!call) return std::nullopt;
    if (const auto* const wanted = std::get_if<ipc::TableCopyCall>(&*call)) {
        return next_piece(*wanted);
    }
    const auto& asked = std::get<ipc::TablePositionCall>(*call);
    ipc::TablePositionReply answer;
    answer.position = engine_.table_position(asked.topic_id, asked.version);
    return encode(answer);
}

std::optional<Buffer> TableFiles::next_piece(const ipc::TableCopyCall& call) {
    std::unique_lock lock(mutex_);
    const CopyPtr copy = copy_for(call);
    if (copy == nullptr && call.at != 0) return std::nullopt;
    const auto is_made = [&] { return is_stopping_ || (copy != nullptr && copy->is_made); };
    if (!made_.wait_for(lock, kWaitMax, is_made)) {
        ipc::TableCopyReply answer;
        answer.is_waiting = true;
        return encode(std::move(answer));
    }
    if (is_stopping_ || copy->is_taken) return std::nullopt;
    copy->is_taken = true;
    lock.unlock();
    std::optional<Buffer> piece;
    bool is_end = true;
    if (copy->file != nullptr && call.at == copy->sent) {
        if (const auto bytes = copy->file->next()) {
            ipc::TableCopyReply answer;
            if (*bytes) answer.bytes = as_bytes(**bytes);
            copy->sent += static_cast<std::int64_t>(answer.bytes.size());
            is_end = answer.bytes.empty();
            piece = encode(std::move(answer));
        }
    }
    lock.lock();
    copy->is_taken = false;
    if (is_end) copies_.erase(call.number);
    return piece;
}

TableFiles::CopyPtr TableFiles::copy_for(const ipc::TableCopyCall& call) {
    if (const auto known = copies_.find(call.number); known != copies_.end()) {
        known->second->asked_at = Clock::now();
        return known->second;
    }
    // Each of the column builder's two clients runs one job at a time, so a new job means that the
    // client has abandoned its earlier one.
    const bool is_export = columnar::parse_export_request(call.version).has_value();
    if (build_ && call.at == 0)
        drop_if([&](const Copy& earlier) { return earlier.is_export == is_export; });
    if (is_stopping_ || call.at != 0 || copies_.size() >= kCopiesMax) return nullptr;
    const CopyPtr copy = copies_.emplace(call.number, std::make_shared<Copy>()).first->second;
    copy->is_export = is_export;
    threads_.add({}, [this, copy, topic_id = call.topic_id, version = call.version] {
        auto file = build_ ? build_(version, copy->is_unwanted)
                           : engine_.copy_table(topic_id, version, copy->is_unwanted);
        const std::lock_guard lock(mutex_);
        copy->file = std::move(file);
        copy->is_made = true;
        made_.notify_all();
    });
    return copy;
}

void TableFiles::drop_if(const std::function<bool(const Copy&)>& is_abandoned) {
    std::erase_if(copies_, [&](const auto& one) {
        return one.second->is_unwanted = is_abandoned(*one.second);
    });
}

void TableFiles::drop_idle() {
    const std::lock_guard lock(mutex_);
    drop_if([now = Clock::now()](const Copy& copy) { return now - copy.asked_at > kIdleMax; });
}

void TableFiles::stop() {
    {
        const std::lock_guard lock(mutex_);
        is_stopping_ = true;
        drop_if([](const Copy&) { return true; });
        made_.notify_all();
    }
    (void)threads_.finish(std::chrono::hours(1));
}

}  // namespace dlog::runner
