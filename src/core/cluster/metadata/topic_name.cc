#include "metadata/topic_name.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/system_topics.h"
#include "metadata/catalog/hidden_names.h"

namespace dlog::metadata {

namespace {

bool is_legal(char c) {
    return is_alphanumeric(c) || c == '.' || c == '_' || c == '-';
}

}  // namespace

std::expected<void, std::string> check_topic_name(std::string_view name) {
    if (name.empty()) return std::unexpected("A topic name cannot be empty.");
    if (name == "." || name == "..") {
        return std::unexpected("A topic name cannot be \".\" or \"..\".");
    }
    if (name.size() > kTopicNameLengthMax) {
        return std::unexpected("A topic name can have at most " +
                               std::to_string(kTopicNameLengthMax) + " characters; this one has " +
                               std::to_string(name.size()) + ".");
    }
    if (!std::ranges::all_of(name, is_legal)) {
        return std::unexpected(
            "A topic name can contain only ASCII letters, digits, '.', '_' and '-'.");
    }
    if (name == kMetadataTopicName) {
        return std::unexpected("The name " + std::string(name) +
                               " is reserved for the controller.");
    }
    return {};
}

std::expected<void, std::string> check_name_for_new_topic(std::string_view name) {
    if (!is_hidden_name(name)) return check_topic_name(name);
    return std::unexpected("The name " + std::string(name) + " is reserved for a hidden topic.");
}

}  // namespace dlog::metadata
