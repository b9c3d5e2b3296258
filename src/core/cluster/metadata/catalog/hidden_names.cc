#include "metadata/catalog/hidden_names.h"

#include "base/ascii.h"
#include "base/reserved_name.h"
#include "metadata/copy_origin.h"

namespace dlog::metadata {

std::string hidden_name(TopicId id) {
    return std::string(kReservedNamePrefix) + topic_id_hex(id);
}

std::optional<TopicId> hidden_topic_id(std::string_view name) {
    if (!equal_ignoring_case(name.substr(0, kReservedNamePrefix.size()), kReservedNamePrefix))
        return {};
    return parse_topic_id_hex(name.substr(kReservedNamePrefix.size()));
}

}  // namespace dlog::metadata
