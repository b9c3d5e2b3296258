#include "metadata/catalog/hidden_names.h"

#include "base/ascii.h"
#include "metadata/copy_origin.h"

namespace dlog::metadata {

namespace {

/// It has no '.' or '_', so a reserved name collides with no other name.
constexpr std::string_view kHiddenPrefix = "dlog-hidden-";

}  // namespace

std::string hidden_name(TopicId id) {
    return std::string(kHiddenPrefix) + topic_id_hex(id);
}

std::optional<TopicId> hidden_topic_id(std::string_view name) {
    if (!equal_ignoring_case(name.substr(0, kHiddenPrefix.size()), kHiddenPrefix)) return {};
    return parse_topic_id_hex(name.substr(kHiddenPrefix.size()));
}

}  // namespace dlog::metadata
