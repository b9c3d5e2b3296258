#include "base/row_id.h"

#include "base/key_partition.h"
#include "base/parse_number.h"

namespace dlog {

std::string row_id(std::int32_t partition, std::string_view origin) {
    return std::string(kRowIdPrefix).append(std::to_string(partition)).append(":").append(origin);
}

std::string row_id(std::int32_t partition, std::int64_t offset) {
    return row_id(partition, std::to_string(offset));
}

std::optional<std::int64_t> offset_in_row_id(std::string_view key) {
    if (!is_row_id(key)) return std::nullopt;
    return parse_as<std::int64_t>(key.substr(key.rfind(':') + 1));
}

std::int32_t partition_for_row_id(ByteView key, std::int32_t partition_count) {
    const std::string_view text = as_text(key);
    const std::int32_t named =
        is_row_id(text) ? parse_prefix(text.substr(kRowIdPrefix.size()), -1) : -1;
    return 0 <= named && named < partition_count ? named : partition_for_key(key, partition_count);
}

}  // namespace dlog
