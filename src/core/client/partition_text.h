/// Formats partition names for messages.
#pragma once

#include <concepts>
#include <string>
#include <string_view>

#include "client/error.h"
#include "record/error.h"

namespace dlog::client {

/// "orders partition 3"
[[nodiscard]] std::string partition_text(std::string_view topic, std::integral auto partition) {
    return std::string(topic) + " partition " + std::to_string(partition);
}

/// Returns the error for a corrupt batch or record in the partition.
[[nodiscard]] inline Error unreadable(std::string_view topic, std::integral auto partition,
                                      record::Error error) {
    return {
        .kind = ErrorKind::kCorrupt,
        .detail = partition_text(topic, partition) + ": " + std::string(record::error_text(error))};
}

}  // namespace dlog::client
