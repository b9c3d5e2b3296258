#include "kafka/internal_topics.h"

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <variant>

#include "base/system_topics.h"
#include "coordination/group/decoded_record.h"
#include "coordination/runtime/partition_of.h"
#include "coordination/transaction/records.h"
#include "kafka/request.h"

namespace dlog::kafka {

namespace {

/// Returns an error message if the records of `id` belong in another partition.
std::expected<void, std::string> check_place(std::string_view what, std::string_view id,
                                             std::int32_t partition, std::int32_t partition_count) {
    const std::int32_t right = coordinators::partition_of(id, partition_count);
    if (right == partition) return {};
    return std::unexpected("its " + std::string(what) + " belongs to partition " +
                           std::to_string(right));
}

/// Like the function above, for a record of __consumer_offsets.
std::expected<void, std::string> check_place(const coordination::DecodedRecord& record,
                                             std::int32_t partition, std::int32_t partition_count) {
    const std::string* group_id = nullptr;
    const auto find_group = [&](const auto& decoded) {
        if constexpr (requires { decoded.key.group; }) group_id = &decoded.key.group;
        if constexpr (requires { decoded.key.group_id; }) group_id = &decoded.key.group_id;
    };
    std::visit(find_group, record);
    if (group_id == nullptr) return {};
    return check_place("group", *group_id, partition, partition_count);
}

/// Returns an error message if the record is not valid for this internal topic.
std::expected<void, std::string> check_record(const node::TopicView& topic, std::int32_t partition,
                                              const record::Record& record) {
    // A tombstone is harmless in any partition, and can delete records written before this check
    // existed.
    if (!record.value) return {};
    const ByteView key = record.key.value_or(ByteView{});
    if (topic.topic->name == kTransactionsTopicName) {
        const auto decoded = coordination::transaction::decode_record(key, record.value);
        if (!decoded) return std::unexpected(decoded.error());
        return check_place("transactional id", decoded->transactional_id, partition,
                           topic.partition_count());
    }
    if (topic.topic->name != kOffsetsTopicName) {
        return std::unexpected("this node does not use the internal topic " + topic.topic->name);
    }
    const auto decoded = coordination::decode_record(key, record.value);
    if (!decoded) return std::unexpected(decoded.error());
    return check_place(*decoded, partition, topic.partition_count());
}

}  // namespace

bool may_change_internal_topics(const Request& request) {
    return request.client_id == "__admin_client";
}

bool is_protected(const node::TopicView& topic, bool may_change_internal) {
    return topic.is_internal && (!may_change_internal || topic.topic->name == kTiersTopicName);
}

std::optional<std::string> check_internal_record(const node::TopicView& topic,
                                                 std::int32_t partition,
                                                 const record::Record& record) {
    const auto checked = check_record(topic, partition, record);
    if (checked) return std::nullopt;
    return "The record is not valid for this topic: " + checked.error() + ".";
}

}  // namespace dlog::kafka
