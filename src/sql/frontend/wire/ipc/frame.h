/// Frames between a node and its SQL engine process: a 24-byte header, a message defined in
/// schema/, and an opaque payload.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"
#include "protocol/record_variant.h"
#include "protocol/writer.h"
#include "wire/ipc/messages/log.h"
#include "wire/ipc/messages/node.h"
#include "wire/ipc/messages/objects.h"
#include "wire/ipc/messages/sessions.h"

namespace dlog::ipc {

/// The messages from the node to the engine.
using ToEngine =
    std::variant<Advance, OpenPostgres, OpenStatement, Interrupt, CloseSession, CopiesRequest,
                 Failed, Done, Truth, TopicList, RangeList, OffsetList, Batches, CopyPiece, Recall,
                 Appended, LockList, SessionList, RoleList, PrivilegeList, WarningList,
                 ActivityRequest, OpenRequest, LockGrants, WatchedList, RefreshedViews, SchemaList,
                 CommitTimeList, ObjectList, ObjectBytes, Number, NotificationsTopic>;
/// The messages from the engine to the node.
using ToNode =
    std::variant<Piece, Interrupted, Copies, Started, Failed, ListTopics, FindTopic, MayKnow,
                 FindRanges, FindOffsets, CheckMark, ReadNext, EndRead, CheckWrite, WriteRecords,
                 EndWrite, CreateTopic, DropTopic, AlterTopic, TruncateTopic, FindCopy, ReadCopy,
                 EndCopy, FreeSlot, Returned, TableUsage, ColumnUsage, Charge, TakeLock,
                 ReleaseLock, ReleaseLocks, AcquireLocks, UndoLocks, ListLocks, ListSessions,
                 SignalSession, PrepareToNotify, SetListening, ListRoles, ListGrants,
                 ListPrivileges, StageAccess, ActivityList, CheckPrivilege, FindWatched,
                 RefreshViews, FindSchemas, FindCommitTimes, CheckModule, ListObjects, ReadObject,
                 CheckTarget, CreateObject, WriteObject, EndObject, GenerateValues, ChangeLease,
                 Denied, ConfirmLocks, CheckCurrent, AwaitDrops>;

constexpr std::size_t kHeadBytes = 24;
/// Large enough for every request that a client may send.
constexpr std::size_t kMessageBytesMax = std::size_t{128} << 20;
constexpr std::size_t kPayloadBytesMax = std::size_t{1} << 30;
/// The most bytes of an object that one request reads or writes.
constexpr std::size_t kObjectChunkBytesMax = std::size_t{4} << 20;

/// The pseudo session id under which the engine reads records to keep its tables up to date.
constexpr std::int64_t kMaintenanceSession = -1;

/// Routes a frame. A response carries the session and call ids of its request.
struct Address {
    std::int64_t session = 0;
    std::int64_t call = 0;
};

struct Head {
    std::uint32_t message_bytes = 0;
    std::uint32_t payload_bytes = 0;
    Address address;
};

/// Parses exactly kHeadBytes. Returns nullopt for an invalid header.
[[nodiscard]] std::optional<Head> parse_head(ByteView bytes);

/// Writes the header into the first kHeadBytes of a frame.
void write_head(MutableBytes frame, const Head& head);

/// Encodes the header and message of a frame. The caller sends the `payload_bytes` of payload after
/// it. Fails if a message field is too long.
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
    if (message_bytes > kMessageBytesMax || payload_bytes > kPayloadBytesMax) {
        return std::unexpected(protocol::Error{.fault = protocol::Fault::kTooLong});
    }
    write_head(frame.mutable_view(), {.message_bytes = static_cast<std::uint32_t>(message_bytes),
                                      .payload_bytes = static_cast<std::uint32_t>(payload_bytes),
                                      .address = address});
    return frame;
}

/// A received frame. `message` may point into `bytes`.
template <class Messages>
struct Frame {
    Address address;
    Messages message;
    Buffer bytes;
    Buffer payload;
};

/// Parses the bytes after the header. Returns nullopt unless they hold one of `Messages`.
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
