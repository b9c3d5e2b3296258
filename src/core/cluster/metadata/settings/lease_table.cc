#include "metadata/settings/lease_table.h"

#include <string_view>

#include "base/ascii.h"
#include "base/trim.h"
#include "metadata/topic_config.h"
#include "schema/columns.h"
#include "schema/lease_table.h"

namespace dlog::metadata {

std::expected<void, std::string> check_lease_table(TopicSpec topic, const TopicConfig& config) {
    if (!topic.descriptor.holds_leases) return {};
    const auto needs = [](std::string_view what) {
        return std::unexpected("A lease table needs " + std::string(what) + '.');
    };
    if (topic.descriptor.schema != schema::parse_schema(schema::kLeaseColumns) ||
        topic.descriptor.model() != schema::Model::kTable)
        return needs("exactly the columns that `dlog lease create-table` gives it");
    if (!config.cleanup_compact || config.cleanup_delete) return needs("cleanup.policy=compact");
    if (config.write_caching) return needs("write.caching=false");
    if (config.unclean_leader_election) return needs("unclean.leader.election.enable=false");
    if (config.encrypts_values) return needs("encryption=none");
    for (const char* const name : {"compaction.strategy", "constraints", "external.definition",
                                   "format", "key.format", "live.query", "rule", "sequence"}) {
        if (topic.find(name))
            return std::unexpected("A lease table cannot have the setting " + std::string(name) +
                                   '.');
    }
    return {};
}

}  // namespace dlog::metadata
