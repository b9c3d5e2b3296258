#include "node/topic_authors.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "access/caller_text.h"
#include "access/rules.h"
#include "base/system_topics.h"
#include "metadata/config_definition.h"
#include "metadata/copy_origin.h"
#include "node/core.h"
#include "schema/descriptor_settings.h"
#include "schema/live.h"
#include "schema/object.h"
#include "schema/pipeline.h"

namespace dlog::node {

namespace {

bool is_super_caller(const Core& core, const access::Caller& caller) {
    return access::is_super_user(
        core.view->state().rules().without_rules(core.config.access, caller));
}

/// A verified topic's checkpoints (signed Merkle roots) carry a log name, the origin. A client that
/// could choose the origin could make the cluster sign conflicting checkpoints for another log.
bool names_origin(const metadata::NewTopic& topic) {
    bool has_origin = false;
    bool is_verified = false;
    for (const auto& [name, value] : topic.configs) {
        if (!value) continue;
        has_origin |= name == metadata::kMirrorOriginSetting && !value->empty();
        is_verified |= name == "verification" && metadata::parse_boolean(*value).value_or(true);
    }
    return has_origin && is_verified;
}

/// The first database ends the rule that every name connects to the default one, which can lock out
/// the clients of all other users.
bool is_first_database(const Core& core, const metadata::NewTopic& topic) {
    const auto is_database = [](const auto& setting) {
        const std::optional<std::string_view> value = setting.second;
        return setting.first == schema::kObjectSetting &&
               schema::object_kind(value.value_or("")) == "database";
    };
    return std::ranges::any_of(topic.configs, is_database) &&
           std::ranges::none_of(core.view->topics(), [&](const auto& other) {
               return other.second->topic->name.ends_with("..") &&
                      schema::object_kind(other.second->descriptor().object) == "database";
           });
}

std::string stored_caller(const Core& core, const access::Caller& caller) {
    return access::caller_text(caller, core.view->state().rules());
}

}  // namespace

metadata::Author author_of(const Core& core, const access::Caller& caller) {
    const access::Rules& rules = core.view->state().rules();
    // In a cluster without ACLs every client is an administrator, so record the node's owner as the
    // author. Otherwise creating the first ACL would break all existing views.
    const bool is_open = rules.size() == 0 && core.config.access.is_open_without_rules;
    return {.user = stored_caller(
                core, is_open ? access::Caller{.principal = {}, .is_owner = true} : caller),
            .may_add_others = rules.may(core.config.access, caller, access::Operation::kDescribe,
                                        access::ResourceType::kCluster, access::kClusterName),
            .is_super = is_open || is_super_caller(core, caller),
            .is_owner = caller.is_owner};
}

bool authorize_settings(const Core& core, const access::Caller& caller, metadata::NewTopic& topic) {
    if (topic.name.starts_with(kMirrorJournalPrefix) &&
        !core.view->state().rules().may(core.config.access, caller, access::Operation::kWrite,
                                        access::ResourceType::kTopic, topic.name)) {
        return false;
    }
    if (is_first_database(core, topic) &&
        !core.view->state().rules().may(core.config.access, caller, access::Operation::kCreate,
                                        access::ResourceType::kCluster, access::kClusterName)) {
        return false;
    }
    std::erase_if(topic.configs, [](const auto& config) {
        return config.second == "" && schema::is_descriptor_setting(config.first);
    });
    const auto has = [&](std::string_view name) {
        return std::ranges::any_of(topic.configs,
                                   [&](const auto& config) { return config.first == name; });
    };
    const bool names_owner = has(schema::kLiveOwnerSetting) || has(schema::kPipelineOwnerSetting);
    if (!names_owner && has(schema::kPipelineSetting)) {
        topic.configs.emplace_back(schema::kPipelineOwnerSetting, stored_caller(core, caller));
    }
    if (!names_owner && has(schema::kLiveQuerySetting)) {
        topic.configs.emplace_back(schema::kLiveOwnerSetting, stored_caller(core, caller));
    }
    return !(names_owner || names_origin(topic)) || is_super_caller(core, caller);
}

}  // namespace dlog::node
