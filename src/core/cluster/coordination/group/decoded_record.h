/// Decoded records of __consumer_offsets. Client writes to that topic and coordinator replay accept
/// the same records.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <variant>

#include "base/bytes.h"
#include "coordination/messages/group_records.h"

namespace dlog::coordination {

/// A record's key and value. A tombstone has no value.
template <class Key, class Value>
struct Decoded {
    Key key;
    std::optional<Value> value;
};

/// A tombstone with an unreadable key. It is accepted so that it can delete an unreadable record.
struct TombstoneOfUnknown {};

using DecodedRecord = std::variant<
    TombstoneOfUnknown, Decoded<OffsetCommitKey, OffsetCommitValue>,
    Decoded<GroupMetadataKey, GroupMetadataValue>,
    Decoded<ConsumerGroupMetadataKey, ConsumerGroupMetadataValue>,
    Decoded<ConsumerGroupPartitionMetadataKey, ConsumerGroupPartitionMetadataValue>,
    Decoded<ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue>,
    Decoded<ConsumerGroupTargetAssignmentMetadataKey, ConsumerGroupTargetAssignmentMetadataValue>,
    Decoded<ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMemberValue>,
    Decoded<ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue>,
    Decoded<ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue>,
    Decoded<ShareGroupKey, ShareGroupValue>, Decoded<StreamsGroupKey, StreamsGroupValue>,
    Decoded<StreamsMemberKey, StreamsMemberValue>>;

/// Returns an error message if the record is unreadable. Views in the result point into `value`,
/// which is unset for a tombstone.
[[nodiscard]] std::expected<DecodedRecord, std::string> decode_record(
    ByteView key, std::optional<ByteView> value);

}  // namespace dlog::coordination
