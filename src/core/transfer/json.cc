/// JSON encoding of topic definitions and cluster states. A name or value that is not UTF-8 is
/// written as {"base64": "..."}, so settings are lists of pairs instead of objects.
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json_cursor.h"
#include "base/text.h"
#include "crypto/digest/base64.h"
#include "metadata/copy_origin.h"
#include "metadata/topic_name.h"
#include "transfer/cluster_state.h"
#include "transfer/topics.h"

namespace dlog::transfer {

using nlohmann::json;

namespace {

constexpr std::int64_t kStateVersion = 1;
constexpr std::size_t kJsonBytesMax = 64 << 20;
/// Deeper than any document that this file writes.
constexpr std::size_t kDepthMax = 16;
/// More partitions than any cluster allows for one topic.
constexpr std::int64_t kPartitionsMax = 1'000'000;

// The functions below write JSON.

json text_json(std::string_view text) {
    if (is_utf8(text)) return text;
    return json::object({{"base64", digest::to_base64(as_bytes(text))}});
}

template <class Items, class JsonOf>
json list_json(const Items& items, JsonOf json_of) {
    json list = json::array();
    for (const auto& item : items) list.push_back(json_of(item));
    return list;
}

json settings_json(const Settings& settings) {
    return list_json(settings, [](const auto& one) {
        return json::object({{"name", text_json(one.first)}, {"value", text_json(one.second)}});
    });
}

json credential_json(const Credential& one) {
    return {{"user", text_json(one.user)},
            {"mechanism", name_of(one.mechanism)},
            {"iterations", one.scram.iterations},
            {"salt", digest::to_base64(one.scram.salt)},
            {"stored_key", digest::to_base64(one.scram.stored_key)},
            {"server_key", digest::to_base64(one.scram.server_key)}};
}

json key_json(const SigningKey& key) {
    return {{"chain", text_json(key.chain)}, {"private_key", text_json(key.private_key)}};
}

json rule_json(const access::Rule& rule) {
    return {{"permission", name_of(rule.permission)},
            {"operation", name_of(rule.operation)},
            {"resource_type", name_of(rule.resource_type)},
            {"pattern_type", name_of(rule.pattern_type)},
            {"resource_name", text_json(rule.resource_name)},
            {"principal", text_json(rule.principal)},
            {"host", text_json(rule.host)}};
}

json role_json(const client::Role& role) {
    return {{"name", text_json(role.name)}, {"members", list_json(role.members, text_json)}};
}

json quota_json(const client::Quota& quota) {
    const auto part_json = [](const auto& part) {
        return json::object({{"type", text_json(part.first)},
                             {"name", part.second ? text_json(*part.second) : json()}});
    };
    const auto value_json = [](const auto& one) {
        return json::object({{"name", text_json(one.first)}, {"value", one.second}});
    };
    return {{"entity", list_json(quota.entity, part_json)},
            {"values", list_json(quota.values, value_json)}};
}

json group_json(const std::pair<const std::string, Settings>& group) {
    return {{"group", text_json(group.first)}, {"settings", settings_json(group.second)}};
}

json subscription_json(const std::pair<const std::string, Settings>& one) {
    return {{"subscription", text_json(one.first)}, {"settings", settings_json(one.second)}};
}

json tenant_json(const std::pair<const std::string, Settings>& one) {
    return {{"tenant", text_json(one.first)}, {"settings", settings_json(one.second)}};
}

// The code below parses JSON.

/// Remembers the first missing or invalid member, and continues with empty values.
class JsonReader {
  public:
    explicit JsonReader(std::string_view text) {
        if (text.size() <= kJsonBytesMax && json_depth(text) <= kDepthMax)
            root_ = json::parse(text, nullptr, /*allow_exceptions=*/false);
        if (!root_.is_object()) fault_ = "it is not a JSON object";
    }

    [[nodiscard]] const json& root() const { return root_; }
    [[nodiscard]] const std::string& fault() const { return fault_; }
    void fail(std::string_view name) {
        if (fault_.empty())
            fault_ = "its member \"" + std::string(name) + "\" is missing or invalid";
    }

    /// Returns null if there is no such member.
    [[nodiscard]] const json& member(const json& object, std::string_view name) const {
        const auto found = object.find(name);
        return found == object.end() ? null_ : *found;
    }

    std::string text_of(const json& value, std::string_view name) {
        if (value.is_string()) return value.get<std::string>();
        const json& encoded = member(value, "base64");
        const auto bytes =
            encoded.is_string() ? digest::from_base64(encoded.get<std::string>()) : std::nullopt;
        if (!bytes) fail(name);
        return bytes ? std::string(as_text(*bytes)) : std::string();
    }
    std::string text(const json& object, std::string_view name) {
        return text_of(member(object, name), name);
    }

    std::int64_t integer(const json& object, std::string_view name, std::int64_t least,
                         std::int64_t most) {
        const json& value = member(object, name);
        const bool fits = value.is_number_integer() &&
                          value.get<double>() >= static_cast<double>(least) &&
                          value.get<double>() <= static_cast<double>(most);
        if (!fits) fail(name);
        return fits ? value.get<std::int64_t>() : least;
    }

    /// `parse` returns an optional.
    template <class Parse>
    auto parsed(const json& object, std::string_view name, Parse parse) {
        auto value = parse(text(object, name));
        if (!value) fail(name);
        return value.value_or(typename decltype(value)::value_type());
    }

    template <class Read>
    auto list(const json& object, std::string_view name, Read read) {
        std::vector<decltype(read(*this, object))> items;
        const json& value = member(object, name);
        if (!value.is_array()) fail(name);
        for (std::size_t i = 0; fault_.empty() && i < value.size(); ++i) {
            items.push_back(read(*this, value[i]));
        }
        return items;
    }

  private:
    json root_;
    const json null_;
    std::string fault_;
};

Settings read_settings(JsonReader& reader, const json& object, std::string_view name) {
    const auto pairs = reader.list(object, name, [](JsonReader& in, const json& one) {
        return std::pair(in.text(one, "name"), in.text(one, "value"));
    });
    return {pairs.begin(), pairs.end()};
}

CatalogFields read_catalog_fields(JsonReader& reader, const json& object) {
    const auto read_start = [](JsonReader& in, const json& one) {
        const std::int64_t start = one.is_number_integer() ? one.get<std::int64_t>() : -1;
        if (start < 0) in.fail("start_offsets");
        return Offset(start);
    };
    const json& is_visible = reader.member(object, "visible");
    if (!is_visible.is_boolean()) reader.fail("visible");
    return {.time = HybridTime(reader.integer(object, "time", 0, kHybridTimeMax.value - 1)),
            .is_visible = is_visible == true,
            .first_name = reader.text(object, "first_name"),
            .owner = reader.text(object, "owner"),
            .start_offsets = reader.list(object, "start_offsets", read_start)};
}

Credential read_credential(JsonReader& reader, const json& one) {
    return {.user = reader.text(one, "user"),
            .mechanism = reader.parsed(one, "mechanism", sasl::scram_mechanism),
            .scram = {.salt = reader.parsed(one, "salt", digest::from_base64),
                      .stored_key = reader.parsed(one, "stored_key", digest::from_base64),
                      .server_key = reader.parsed(one, "server_key", digest::from_base64),
                      .iterations = static_cast<std::uint32_t>(
                          reader.integer(one, "iterations", 1, INT32_MAX))}};
}

SigningKey read_key(JsonReader& reader, const json& one) {
    return {.chain = reader.text(one, "chain"), .private_key = reader.text(one, "private_key")};
}

template <auto first, auto second>
std::optional<decltype(first)> one_of(std::string_view name) {
    if (name == name_of(first)) return first;
    return name == name_of(second) ? std::optional(second) : std::nullopt;
}

access::Rule read_rule(JsonReader& reader, const json& one) {
    using access::PatternType;
    using access::Permission;
    return {.resource_type = reader.parsed(one, "resource_type", access::parse_resource_type),
            .pattern_type = reader.parsed(one, "pattern_type",
                                          one_of<PatternType::kLiteral, PatternType::kPrefixed>),
            .resource_name = reader.text(one, "resource_name"),
            .principal = reader.text(one, "principal"),
            .host = reader.text(one, "host"),
            .operation = reader.parsed(one, "operation", access::parse_operation),
            .permission =
                reader.parsed(one, "permission", one_of<Permission::kAllow, Permission::kDeny>)};
}

std::string read_text(JsonReader& reader, const json& one) {
    return reader.text_of(one, "a string in a list");
}

client::Role read_role(JsonReader& reader, const json& one) {
    return {.name = reader.text(one, "name"), .members = reader.list(one, "members", read_text)};
}

client::Quota read_quota(JsonReader& reader, const json& quota) {
    const auto read_part = [](JsonReader& in, const json& part) {
        std::pair<std::string, std::optional<std::string>> found(in.text(part, "type"),
                                                                 std::nullopt);
        if (!in.member(part, "name").is_null()) found.second = in.text(part, "name");
        return found;
    };
    const auto read_value = [](JsonReader& in, const json& one) {
        const json& value = in.member(one, "value");
        const bool is_number = value.is_number() && std::isfinite(value.get<double>());
        if (!is_number) in.fail("value");
        return std::pair(in.text(one, "name"), is_number ? value.get<double>() : 0.0);
    };
    return {.entity = reader.list(quota, "entity", read_part),
            .values = reader.list(quota, "values", read_value)};
}

std::pair<std::string, Settings> read_subscription(JsonReader& reader, const json& one) {
    return {reader.text(one, "subscription"), read_settings(reader, one, "settings")};
}

std::pair<std::string, Settings> read_tenant(JsonReader& reader, const json& one) {
    return {reader.text(one, "tenant"), read_settings(reader, one, "settings")};
}

std::pair<std::string, Settings> read_group(JsonReader& reader, const json& one) {
    return {reader.text(one, "group"), read_settings(reader, one, "settings")};
}

}  // namespace

std::string definition_json(const TopicDefinition& definition) {
    json object = {{"name", text_json(definition.name)},
                   {"id", metadata::topic_id_hex(definition.id)},
                   {"partitions", definition.partition_count},
                   {"replication_factor", definition.replication_factor},
                   {"settings", settings_json(definition.settings)},
                   {"inherited", settings_json(definition.inherited)}};
    if (const auto& fields = definition.catalog) {
        object["catalog"] = {{"time", fields->time.value},
                             {"visible", fields->is_visible},
                             {"first_name", text_json(fields->first_name)},
                             {"owner", text_json(fields->owner)},
                             {"start_offsets", list_json(fields->start_offsets, [](Offset start) {
                                  return start.value;
                              })}};
    }
    return object.dump();
}

Result<TopicDefinition> parse_definition(std::string_view text) {
    JsonReader reader(text);
    const json& root = reader.root();
    TopicDefinition definition{
        .name = reader.text(root, "name"),
        .id = reader.parsed(root, "id", metadata::parse_topic_id_hex),
        .partition_count =
            static_cast<std::int32_t>(reader.integer(root, "partitions", 1, kPartitionsMax)),
        .replication_factor =
            static_cast<std::int16_t>(reader.integer(root, "replication_factor", -1, INT16_MAX)),
        .settings = read_settings(reader, root, "settings"),
        .inherited = read_settings(reader, root, "inherited")};
    if (root.contains("catalog")) definition.catalog = read_catalog_fields(reader, root["catalog"]);
    // Only a forged backup has this setting, which would expose another topic's remote records.
    definition.settings.erase("remote.source");
    // Validate the topic name, because callers use it in file names.
    if (!metadata::check_topic_name(definition.name)) reader.fail("name");
    if (reader.fault().empty()) return definition;
    return refused("the topic definition is corrupt: " + reader.fault());
}

std::string cluster_state_json(const ClusterState& state) {
    json object = {{"version", kStateVersion},
                   {"cluster_id", text_json(state.cluster_id)},
                   {"notes", list_json(state.notes, text_json)}};
    if (state.credentials) object["credentials"] = list_json(*state.credentials, credential_json);
    if (state.signing_keys) object["signing_keys"] = list_json(*state.signing_keys, key_json);
    if (state.rules) object["rules"] = list_json(*state.rules, rule_json);
    if (state.roles) object["roles"] = list_json(*state.roles, role_json);
    if (state.quotas) object["quotas"] = list_json(*state.quotas, quota_json);
    if (state.node_settings) object["node_settings"] = settings_json(*state.node_settings);
    if (state.group_settings)
        object["group_settings"] = list_json(*state.group_settings, group_json);
    if (state.client_metrics && !state.client_metrics->empty())
        object["client_metrics"] = list_json(*state.client_metrics, subscription_json);
    if (state.tenants && !state.tenants->empty())
        object["tenants"] = list_json(*state.tenants, tenant_json);
    return object.dump(2) + '\n';
}

Result<ClusterState> parse_cluster_state(std::string_view text) {
    JsonReader reader(text);
    const json& root = reader.root();
    if (reader.integer(root, "version", 1, INT32_MAX) > kStateVersion) {
        return refused("the cluster state was written by a newer version of DLog");
    }
    ClusterState state{.cluster_id = reader.text(root, "cluster_id"),
                       .notes = reader.list(root, "notes", read_text)};
    const auto read_part = [&](auto& part, std::string_view name, auto read) {
        if (root.contains(name)) part = reader.list(root, name, read);
    };
    read_part(state.credentials, "credentials", read_credential);
    read_part(state.signing_keys, "signing_keys", read_key);
    read_part(state.rules, "rules", read_rule);
    read_part(state.roles, "roles", read_role);
    read_part(state.quotas, "quotas", read_quota);
    if (root.contains("node_settings")) {
        state.node_settings = read_settings(reader, root, "node_settings");
    }
    if (root.contains("group_settings")) {
        const auto groups = reader.list(root, "group_settings", read_group);
        state.group_settings.emplace(groups.begin(), groups.end());
    }
    if (root.contains("tenants")) {
        const auto tenants = reader.list(root, "tenants", read_tenant);
        state.tenants.emplace(tenants.begin(), tenants.end());
    }
    if (root.contains("client_metrics")) {
        const auto subscriptions = reader.list(root, "client_metrics", read_subscription);
        state.client_metrics.emplace(subscriptions.begin(), subscriptions.end());
    }
    if (reader.fault().empty()) return state;
    return refused("the cluster state is corrupt: " + reader.fault());
}

}  // namespace dlog::transfer
