#include "metadata/settings/lease_table.h"

#include <string_view>

#include "base/ascii.h"
#include "base/trim.h"
#include "metadata/topic_config.h"
#include "schema/columns.h"
#include "schema/lease_table.h"

namespace dlog::metadata {

bool is_lease_table(const ConfigMap& topic) {
    const auto found = topic.find(schema::kLeaseTableSetting);
    return found != topic.end() && lower_ascii(trim(found->second)) == "true";
}

std::expected<void, std::string> check_lease_table(const ConfigMap& topic,
                                                   const TopicConfig& config) {
    if (!is_lease_table(topic)) return {};
    const auto needs = [](std::string_view what) {
        return std::unexpected("A lease table needs " + std::string(what) + '.');
    };
    const auto columns = topic.find(schema::kSetting);
    if (columns == topic.end() || columns->second != schema::kLeaseColumns ||
        model_of(topic) != "table")
        return needs("exactly the columns that `dlog lease create-table` gives it");
    if (!config.cleanup_compact || config.cleanup_delete) return needs("cleanup.policy=compact");
    if (config.write_caching) return needs("write.caching=false");
    if (config.unclean_leader_election) return needs("unclean.leader.election.enable=false");
    if (config.encrypts_values) return needs("encryption=none");
    for (const char* const name : {"compaction.strategy", "constraints", "external.definition",
                                   "format", "key.format", "live.query", "rule", "sequence"}) {
        if (topic.contains(name))
            return std::unexpected("A lease table cannot have the setting " + std::string(name) +
                                   '.');
    }
    return {};
}

}  // namespace dlog::metadata
