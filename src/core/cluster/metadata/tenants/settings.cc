#include "metadata/tenants/settings.h"

#include <algorithm>
#include <vector>

#include "base/assert.h"
#include "base/split.h"
#include "base/trim.h"
#include "metadata/state.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {

namespace {

constexpr char kLowerBoundPrefix[] = "topic.min.";
constexpr char kUpperBoundPrefix[] = "topic.max.";
constexpr char kDeniedSettings[] = "topic.settings.denied";

constexpr ConfigDefinition limit_definition(std::string_view name, std::string_view default_value,
                                            std::string_view documentation,
                                            std::int64_t minimum = -1) {
    return {name, ConfigType::kLong, default_value, documentation, minimum, std::int64_t{1} << 56};
}

constexpr ConfigDefinition kTenantConfigTable[] = {
    limit_definition("disk.bytes", "10737418240",
                     "The size of the topics on the nodes' disks, with all replicas."),
    limit_definition("topics.max", "500", "Topics, including all SQL objects."),
    limit_definition("partitions.max", "1000", "Partitions of all topics."),
    limit_definition("views.max", "20",
                     "Materialized views, continuous queries, WebAssembly functions and triggers."),
    limit_definition("users.max", "100", "Users and roles."),
    limit_definition("acls.max", "2000",
                     "ACLs and role memberships. An ACL with a condition counts as 100."),
    limit_definition("metadata.bytes", "1048576",
                     "The size of topic definitions, group settings, ACLs and delegation tokens."),
    limit_definition("groups.bytes", "67108864",
                     "The memory of groups, committed offsets and transactional ids."),
    limit_definition(
        "producers.max", "100000",
        "Idempotent producers, counted for each partition until producer.id.expiration.ms."),
    limit_definition("changes.per.second", "10",
                     "DDL and other audited changes on each node. Beyond a burst of 10 seconds, "
                     "they are delayed.",
                     1),
    limit_definition("connections.max", "200",
                     "Client connections per node. 0 admits no new ones."),
    limit_definition("sql.engines.max", "4",
                     "SQL engines per node. Users with the same privileges share one.", 1),
    limit_definition("sql.cpu.percent", "100",
                     "The CPU time of the engines on one node, in percent of one core.", 5),
    limit_definition("sql.memory.bytes", "268435456", "The memory of each engine.", 64 << 20),
    limit_definition("sql.spill.bytes", "2147483648", "The spill files of each engine."),
    limit_definition("topic.max.compression.zstd.level", "9", "Higher levels cost much CPU time."),
    limit_definition("topic.max.file.delete.delay.ms", "60000",
                     "Deleted segments do not count toward disk.bytes."),
    limit_definition("topic.max.max.message.bytes", "33554432",
                     "Larger batches delay other clients."),
    limit_definition("topic.min.index.interval.bytes", "1024",
                     "Indexes do not count toward disk.bytes."),
    limit_definition("topic.min.segment.index.bytes", "4096", "A full index starts a new segment."),
    limit_definition("topic.min.segment.ms", "60000", "Each segment costs files and memory."),
    {kDeniedSettings, ConfigType::kList, "internal.segment.bytes,remote.storage.enable",
     "Topic settings that must keep their default."},
};

const ConfigDefinition* find_tenant_config(std::string_view name) {
    const auto* const found = std::ranges::find(kTenantConfigTable, name, &ConfigDefinition::name);
    return found == std::end(kTenantConfigTable) ? nullptr : found;
}

/// Returns an empty string for a bound that is not set.
std::string_view tenant_value(const State& state, std::string_view tenant, std::string_view name) {
    if (const auto own = state.tenants().find(tenant); own != state.tenants().end()) {
        if (const auto found = own->second.find(name); found != own->second.end())
            return found->second;
    }
    const ConfigDefinition* const definition = find_tenant_config(name);
    return definition == nullptr ? "" : definition->default_value;
}

}  // namespace

std::span<const ConfigDefinition> tenant_config_table() {
    return kTenantConfigTable;
}

std::expected<void, std::string> check_tenant_config(std::string_view name,
                                                     std::string_view value) {
    if (name == kDeniedSettings) {
        for (const std::string_view word : split_at(value, ',')) {
            if (!trim(word).empty() && find_topic_config(trim(word)) == nullptr)
                return std::unexpected("There is no topic setting " + std::string(word) + '.');
        }
        return {};
    }
    if (const ConfigDefinition* const known = find_tenant_config(name))
        return check_config(*known, value);
    std::vector<std::string> names;
    for (const ConfigDefinition& one : kTenantConfigTable) names.emplace_back(one.name);
    for (const TopicConfigDefinition& one : topic_config_table()) {
        if (one.definition.type != ConfigType::kInt && one.definition.type != ConfigType::kLong)
            continue;
        for (const char* const prefix : {kLowerBoundPrefix, kUpperBoundPrefix})
            names.push_back(prefix + std::string(one.definition.name));
    }
    if (std::ranges::count(names, name) > 0)
        return check_config(limit_definition(name, "", ""), value);
    return std::unexpected(unknown_config_text("tenant", name, names));
}

std::int64_t tenant_limit(const State& state, std::string_view tenant, std::string_view name) {
    const auto limit = parse_integer(tenant_value(state, tenant, name));
    DLOG_ASSERT(limit.has_value(), name);
    return *limit < 0 ? INT64_MAX : *limit;
}

std::string tenant_limit_error(const State& state, std::string_view tenant, std::string_view name) {
    return "The tenant " + std::string(tenant) + ' ' + std::string(kTenantLimitText) +
           std::string(name) + '=' + std::string(tenant_value(state, tenant, name)) +
           ". An operator can change it with `dlog tenant alter`.";
}

std::string find_violated_bound(const State& state, std::string_view tenant,
                                const std::string& name, std::string_view value) {
    const TopicConfigDefinition* const entry = find_topic_config(name);
    if (entry == nullptr) return {};
    for (const std::string_view denied :
         split_at(tenant_value(state, tenant, kDeniedSettings), ','))
        if (trim(denied) == name && value != entry->definition.default_value)
            return kDeniedSettings;
    auto number = parse_integer(value);
    if (!number) return {};
    // Except for compression levels, a negative value means "unlimited".
    if (*number < 0 && !name.ends_with(".level")) number = INT64_MAX;
    const auto bound = [&](const char* prefix) {
        return parse_integer(tenant_value(state, tenant, prefix + name)).value_or(-1);
    };
    if (const auto least = bound(kLowerBoundPrefix); least >= 0 && *number < least)
        return kLowerBoundPrefix + name;
    if (const auto most = bound(kUpperBoundPrefix); most >= 0 && *number > most)
        return kUpperBoundPrefix + name;
    return {};
}

}  // namespace dlog::metadata
