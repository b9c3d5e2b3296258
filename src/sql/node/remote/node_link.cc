#include "remote/node_link.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <variant>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/shm/layout.h"

namespace dlog::remote {

namespace {

thread_local const WaitHooks* slow_response_hooks = nullptr;

}  // namespace

SlowResponses::SlowResponses(const WaitHooks& hooks) {
    slow_response_hooks = &hooks;
}

SlowResponses::~SlowResponses() {
    slow_response_hooks = nullptr;
}

NodeLink::~NodeLink() {
    DLOG_ASSERT(calls_.empty(), calls_.size());
}

contract::Result<NodeLink::PendingResponse> NodeLink::ask(std::int64_t session,
                                                          const ipc::ToNode& question) {
    std::unique_lock lock(mutex_);
    const std::int64_t call = ++last_call_;
    calls_.try_emplace(call);
    lock.unlock();
    PendingResponse answer(*this, call);
    DLOG_TRY(stream_.send({.session = session, .call = call}, question));
    return answer;
}

void NodeLink::tell(std::int64_t session, const ipc::ToNode& message) {
    (void)stream_.send({.session = session}, message);
}

Batches NodeLink::batches_in(const FromNode& answer) {
    const auto* const told = std::get_if<ipc::Batches>(&answer.message);
    if (told == nullptr) return {};
    if (told->slot < 0) {
        return {.bytes = answer.payload.view(), .memory = std::make_shared<Buffer>(answer.payload)};
    }
    const auto free = [this, session = answer.address.session, slot = told->slot](const void*) {
        ipc::FreeSlot message;
        message.slot = slot;
        tell(session, message);
    };
    return {.bytes = records_.subspan(static_cast<std::size_t>(told->slot) * shm::kSlotBytes,
                                      static_cast<std::size_t>(told->size)),
            .memory = std::shared_ptr<const void>(records_.data(), free)};
}

void NodeLink::read_one(std::unique_lock<std::mutex>& lock) {
    is_reading_ = true;
    lock.unlock();
    const bool has_frame = stream_.await_frame(SlowResponses::kSlow);
    std::optional<FromNode> frame = has_frame ? stream_.read() : std::nullopt;
    lock.lock();
    is_reading_ = false;
    if (!has_frame) return;
    if (!frame) {
        has_ended_ = true;
        for (auto& [number, call] : calls_) call.changed.notify_one();
        return;
    }
    const auto found = calls_.find(frame->address.call);
    if (found == calls_.end()) {
        // The call was abandoned, so free its shared memory slot.
        (void)batches_in(*frame);
        return;
    }
    found->second.answer = std::move(frame);
    found->second.changed.notify_one();
}

void NodeLink::pass_on() {
    if (is_reading_) return;
    const auto next = std::ranges::find_if(
        calls_, [](const auto& one) { return one.second.is_awaited && !one.second.answer; });
    if (next != calls_.end()) next->second.changed.notify_one();
}

NodeLink::PendingResponse::~PendingResponse() {
    if (link_ == nullptr) return;
    std::unique_lock lock(link_->mutex_);
    const auto call = link_->calls_.extract(call_);
    lock.unlock();
    if (call.mapped().answer) (void)link_->batches_in(*call.mapped().answer);
}

contract::Result<FromNode> NodeLink::PendingResponse::take() {
    std::unique_lock lock(link_->mutex_);
    Call& call = link_->calls_.at(call_);
    call.is_awaited = true;
    const WaitHooks* const hooks = slow_response_hooks;
    const auto slow_from = std::chrono::steady_clock::now() + SlowResponses::kSlow;
    bool is_reported = false;
    while (!call.answer && !link_->has_ended_) {
        if (hooks != nullptr && !is_reported && std::chrono::steady_clock::now() >= slow_from)
            is_reported = hooks->begin();
        if (link_->is_reading_) {
            call.changed.wait_for(lock, SlowResponses::kSlow);
        } else {
            link_->read_one(lock);
        }
    }
    if (is_reported) hooks->end();
    call.is_awaited = false;
    link_->pass_on();
    if (!call.answer) {
        return contract::fail(sqlstate::kAdminShutdown, "the node is stopping");
    }
    FromNode frame = *std::exchange(call.answer, std::nullopt);
    lock.unlock();
    if (const auto* const failed = std::get_if<ipc::Failed>(&frame.message)) {
        return std::unexpected(ipc::error_in(*failed));
    }
    return frame;
}

}  // namespace dlog::remote
