#include "metadata/topic_name.h"

#include <algorithm>

#include "access/tenant.h"
#include "base/ascii.h"
#include "base/assert.h"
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
    // Such a topic would prevent the brokers from creating the internal one.
    if (const std::string key = collision_key(name); key != name && is_system_topic(key)) {
        return std::unexpected("The name " + std::string(name) + " collides with " + key +
                               ", which is an internal topic.");
    }
    return {};
}

std::expected<void, std::string> check_name_for_new_topic(std::string_view name) {
    // Such a topic could prevent a mirror from creating its journal or inventory.
    if ((!name.starts_with(kMirrorJournalPrefix) && collision_key(name).starts_with("__mirror_")) ||
        name.starts_with("__mirror.users_")) {
        return std::unexpected("The name " + std::string(name) + " is reserved for mirrors.");
    }
    if (!is_hidden_name(name)) return check_topic_name(name);
    return std::unexpected("The name " + std::string(name) + " is reserved for a hidden topic.");
}

bool may_collide(std::string_view name) {
    return name.find_first_of("._") != std::string_view::npos;
}

std::string collision_key(std::string_view name) {
    std::string key(name);
    // Otherwise a tenant could detect or take a name outside its namespace, such as `acme__x`.
    const auto prefix_size = std::ssize(access::in_tenant(access::tenant_of(name)));
    std::replace(key.begin() + prefix_size, key.end(), '.', '_');
    DLOG_ASSERT(key.size() == name.size(), key.size());
    return key;
}

}  // namespace dlog::metadata
