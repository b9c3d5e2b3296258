#include "transfer/inventory.h"

#include <cstddef>
#include <functional>
#include <set>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "crypto/digest/base64.h"
#include "crypto/digest/hash.h"

namespace dlog::transfer {

namespace {

/// Tenants choose names, and must not be able to match the id of another item.
constexpr std::size_t kItemHashBytes = 15;

using ItemName = std::vector<std::string_view>;
using NameFilter = std::function<bool(const ItemName&)>;

std::string item_id(char kind, const ItemName& name) {
    std::string text;
    for (const std::string_view field : name)
        text.append(std::to_string(field.size())).append(":").append(field);
    const digest::Bytes hash = digest::hash_of(digest::Hash::kSha256, as_bytes(text));
    return kind + digest::to_base64(ByteView(hash).first(kItemHashBytes));
}

void filter_part(std::vector<Credential>& credentials, const NameFilter& keeps) {
    std::erase_if(credentials, [&](const Credential& one) {
        return !keeps({one.user, name_of(one.mechanism)});
    });
}

void filter_part(std::vector<access::Rule>& rules, const NameFilter& keeps) {
    std::erase_if(rules, [&](const access::Rule& rule) {
        return !keeps({name_of(rule.permission), name_of(rule.operation),
                       name_of(rule.resource_type), name_of(rule.pattern_type), rule.resource_name,
                       rule.principal, rule.host});
    });
}

void filter_part(std::vector<client::Role>& roles, const NameFilter& keeps) {
    std::erase_if(roles, [&](const client::Role& role) { return !keeps({role.name}); });
    for (client::Role& role : roles)
        std::erase_if(role.members,
                      [&](const auto& member) { return !keeps({role.name, member}); });
}

void filter_part(std::vector<client::Quota>& quotas, const NameFilter& keeps) {
    for (client::Quota& quota : quotas) {
        std::set<std::string> entity;
        for (const auto& [type, name] : quota.entity)
            entity.insert(name ? type + '=' + *name : type);
        std::erase_if(quota.values, [&](const auto& value) {
            ItemName name(entity.begin(), entity.end());
            name.push_back(value.first);
            return !keeps(name);
        });
    }
}

void filter_part(std::map<std::string, Settings>& owners, const NameFilter& keeps) {
    for (auto& [owner, settings] : owners)
        std::erase_if(settings,
                      [&](const auto& setting) { return !keeps({owner, setting.first}); });
}

/// Removes the items whose ids `keeps` rejects. Returns the kinds of the parts that are set.
std::string filter_items(ClusterState& state,
                         const std::function<bool(const std::string&)>& keeps) {
    std::string kinds;
    const auto filter = [&](char kind, auto& part) {
        if (!part) return;
        kinds += kind;
        filter_part(*part, [&](const ItemName& name) { return keeps(item_id(kind, name)); });
    };
    filter('u', state.credentials);
    filter('a', state.rules);
    filter('r', state.roles);
    filter('q', state.quotas);
    filter('g', state.group_settings);
    filter('m', state.client_metrics);
    filter('t', state.tenants);
    return kinds;
}

}  // namespace

Inventory reconcile(Inventory inventory, ClusterState source, ClusterState target) {
    Inventory next;
    filter_items(source, [&](const std::string& id) {
        next[id] = inventory[id];
        return true;
    });
    const std::string known_kinds = filter_items(target, [&](const std::string& id) {
        if (inventory.contains(id)) next[id] = true;
        return true;
    });
    for (const auto& item : inventory)
        if (!known_kinds.contains(item.first[0])) next.insert(item);
    return next;
}

ClusterState copied_part(ClusterState target, const Inventory& inventory) {
    filter_items(target, [&](const std::string& id) { return inventory.contains(id); });
    return target;
}

}  // namespace dlog::transfer
