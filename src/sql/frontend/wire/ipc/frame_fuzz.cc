/// Fuzzes frames from the engine: each must be rejected, or be safe to inspect and re-encode to the
/// same message.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "wire/ipc/frame.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/node_messages.h"
#include "wire/ipc/session_messages.h"

using namespace dlog;
using namespace dlog::ipc;

namespace {

void check(const Head& head, Buffer bytes, const Buffer& payload) {
    const auto frame = parse_frame<ToNode>(head, std::move(bytes), payload);
    if (!frame) return;
    if (const auto* const piece = std::get_if<Piece>(&frame->message)) {
        const auto answer = answer_in(*piece, payload);
        DLOG_ASSERT(!answer || answer->statement_timeout >= Duration{});
    }
    if (const auto* const told = std::get_if<Returned>(&frame->message)) {
        const auto returned = returned_in(*told, payload);
        DLOG_ASSERT(!returned || std::min(returned->worked, returned->statement_timeout).ns >= 0);
    }
    if (const auto* const failed = std::get_if<Failed>(&frame->message)) {
        DLOG_ASSERT(error_in(*failed).sqlstate.size() == 5);
    }
    if (const auto* const told = std::get_if<ActivityList>(&frame->message)) {
        for (const auto& one : told->sessions) {
            DLOG_ASSERT(activity_in(one).statement.size() <= contract::Activity::kTextBytesMax);
        }
    }
    const auto sent = encode_frame(frame->address, frame->message, payload.size());
    DLOG_ASSERT(sent.has_value());
    const auto again =
        parse_frame<ToNode>(head, sent->slice(kHeadBytes, sent->size() - kHeadBytes), payload);
    DLOG_ASSERT(again.has_value());
    DLOG_ASSERT(again->message.index() == frame->message.index());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    ByteView rest(data, size);
    while (rest.size() >= kHeadBytes) {
        const auto head = parse_head(rest.first(kHeadBytes));
        rest = rest.subspan(kHeadBytes);
        // Without a valid header, treat the rest as a message.
        const std::size_t message =
            std::min<std::size_t>(head ? head->message_bytes : rest.size(), rest.size());
        const std::size_t payload =
            std::min<std::size_t>(head ? head->payload_bytes : 0, rest.size() - message);
        check(head.value_or(Head()), Buffer::copy_of(rest.first(message)),
              Buffer::copy_of(rest.subspan(message, payload)));
        rest = rest.subspan(message + payload);
    }
    return 0;
}
