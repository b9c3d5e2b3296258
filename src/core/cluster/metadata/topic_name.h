/// Rules for topic names.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace dlog::metadata {

/// Kafka's limit; it leaves room for "-<partition>" and a suffix in a file name of 255 bytes.
inline constexpr std::size_t kTopicNameLengthMax = 249;

/// Returns an error message if `name` is not a legal topic name.
[[nodiscard]] std::expected<void, std::string> check_topic_name(std::string_view name);

/// Also rejects the names that are reserved for hidden topics.
[[nodiscard]] std::expected<void, std::string> check_name_for_new_topic(std::string_view name);

}  // namespace dlog::metadata
