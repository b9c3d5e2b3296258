/// The frames between a node and the process of its SQL engine: a head of 24 bytes, a message of
/// schema/, and bytes that nobody parses on the way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"
#include "ipc/messages/log.h"
#include "ipc/messages/node.h"
#include "ipc/messages/sessions.h"
#include "protocol/record_variant.h"
#include "protocol/writer.h"

namespace dlog::ipc {

/// The messages from the node to the engine.
using ToEngine = std::variant<Advance, OpenPostgres, OpenStatement, Interrupt, CloseSession,
                              AskCopies, Failed, Done, Truth, TopicList, RangeList, OffsetList,
                              Batches, CopyPiece, Recall, Appended, LockList, SessionList, RoleList,
                              RightList, WarningList, AskActivity, OpenRequest>;
/// The messages from the engine to the node.
using ToNode =
    std::variant<Piece, Interrupted, Copies, Started, Failed, ListTopics, FindTopic, MayKnow,
                 FindRanges, FindOffsets, CheckMark, ReadOn, EndRead, CheckWrite, WriteRecords,
                 EndWrite, CreateTopic, DropTopic, AlterTopic, TruncateTopic, FindCopy, ReadCopy,
                 EndCopy, FreeSlot, Returned, TableUsage, ColumnUsage, Charge, TakeLock,
                 ReleaseLock, ReleaseLocks, ListLocks, ListSessions, SignalSession, PrepareToNotify,
                 SetListening, ListRoles, ListGrants, ListRights, StageAccess, CommitAccess,
                 ActivityList, CheckPrivilege>;

constexpr std::size_t kHeadBytes = 24;
/// Large enough for every request that a client may send.
constexpr std::size_t kMessageBytesMost = std::size_t{128} << 20;
constexpr std::size_t kPayloadBytesMost = std::size_t{1} << 30;

/// In place of a session's number: the engine reads records to keep its tables up to date.
constexpr std::int64_t kKeeperSession = -1;

/// The frame's addressee. Answers have the numbers of their questions.
struct Address {
    std::int64_t session = 0;
    std::int64_t call = 0;
};

struct Head {
    std::uint32_t message_bytes = 0;
    std::uint32_t payload_bytes = 0;
    Address address;
};

/// Returns nothing if no frame begins so. `bytes` are kHeadBytes.
[[nodiscard]] std::optional<Head> parse_head(ByteView bytes);

/// Writes the head over the first kHeadBytes of a frame.
void write_head(MutableBytes frame, const Head& head);

/// Returns the head and the message, one of a variant, of a frame that carries `payload_bytes`
/// more. The error: a field of the message is too long.
template <class Messages>
[[nodiscard]] protocol::Result<Buffer> encode_frame(const Address& address, const Messages& message,
                                                    std::size_t payload_bytes) {
    protocol::Writer writer;
    for (std::size_t i = 0; i < kHeadBytes; i += sizeof(std::uint64_t)) {
        writer.write(std::uint64_t{0});
    }
    DLOG_TRY(protocol::write_record(writer, message));
    Buffer frame = writer.take();
    const std::size_t message_bytes = frame.size() - kHeadBytes;
    if (message_bytes > kMessageBytesMost || payload_bytes > kPayloadBytesMost) {
        return std::unexpected(protocol::Error{.fault = protocol::Fault::kTooLong});
    }
    write_head(frame.mutable_view(), {.message_bytes = static_cast<std::uint32_t>(message_bytes),
                                      .payload_bytes = static_cast<std::uint32_t>(payload_bytes),
                                      .address = address});
    return frame;
}

/// A frame that came. The message may view `bytes`.
template <class Messages>
struct Frame {
    Address address;
    Messages message;
    Buffer bytes;
    Buffer payload;
};

/// Returns nothing if the bytes, which follow the head, are no message of this direction.
template <class Messages>
[[nodiscard]] std::optional<Frame<Messages>> parse_frame(const Head& head, Buffer bytes,
                                                         Buffer payload) {
    auto message = protocol::read_record<Messages>(bytes.view());
    if (!message) return std::nullopt;
    return Frame<Messages>{.address = head.address,
                           .message = *std::move(message),
                           .bytes = std::move(bytes),
                           .payload = std::move(payload)};
}

}  // namespace dlog::ipc
