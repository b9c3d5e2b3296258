#include "kafka/compatibility.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <vector>

#include "kafka/api_table.h"
#include "metadata/topic_config.h"
#include "protocol/api.h"

namespace dlog::kafka {

namespace {

constexpr std::string_view kHead =
    "# Kafka compatibility\n\nDLog implements the Kafka protocol, so Kafka clients and tools work "
    "with it. This page\nlists the supported APIs, their versions, and the topic settings. A "
    "client gets the\nsame API list in the response to its first request, ApiVersions.\n\nThis "
    "page is generated from `src/core/servers/kafka/api_table.cc` "
    "and\n`src/core/cluster/metadata/settings/topic_config_table.cc`. A test checks that it is up "
    "to "
    "date, "
    "and\n`DLOG_RENEW_DOCS=1 build/release/src/test_kafka` regenerates it.\n\n## APIs\n\nMessages "
    "are defined as in Apache Kafka 4. The last column lists differences from Kafka.\n\n| key | "
    "API | versions | differences |\n| --- | --- | --- | --- |\n";

constexpr std::string_view kNotServed =
    "\n## APIs that are not supported\n\nIf a client sends one of these requests, or a version "
    "that is not in the table above,\nthe node closes the connection and logs a warning, as Kafka "
    "does. The exception is\nApiVersions, which returns UNSUPPORTED_VERSION and the supported "
    "versions (KIP-511).\n\n| feature | APIs | reason |\n| --- | --- | --- |\n";

constexpr std::string_view kBehindApis =
    "\n"
    "## Renamed, dropped and truncated tables\n"
    "\n"
    "To Kafka clients, SQL's RENAME is a deletion and a creation, DROP is a deletion, and UNDROP "
    "is\n"
    "a creation. Committed offsets of the old name are deleted. The topic keeps its id and its\n"
    "records, and a client that uses the id needs the ACLs of the new name. An open transaction "
    "still\n"
    "ends in the topic that it wrote to, not in a later one with that name.\n"
    "\n"
    "A dropped topic is in no listing, its id is unknown, and it rejects Produce and Fetch. Names "
    "of the\n"
    "form `dlog-hidden-ID` are reserved. TRUNCATE of a log advances its start offset, like "
    "DeleteRecords.\n"
    "While DDL commits, AlterConfigs and CreatePartitions on its topics, and CreateTopics of its "
    "new\n"
    "names, fail with the retriable CONCURRENT_TRANSACTIONS, AlterConfigs only after 3 seconds. "
    "As in\n"
    "Kafka, a running consumer may keep its position when another topic takes the name, so\n"
    "restart it.\n"
    "\n## Record batches\n\nMessage format 2 only, as in Kafka 4: formats 0 and 1 are rejected "
    "with INVALID_RECORD.\nBatches may be compressed with gzip, snappy (raw or xerial framing), "
    "lz4 or zstd.\nCompressed records are validated like uncompressed ones, in bounded "
    "memory.\n\n## Topic settings\n\n| name | default | notes |\n| --- | --- | --- |\n";

/// APIs that are unsupported for the same reason. An API belongs to the first family with an entry
/// of `parts` that occurs in the API's name.
struct Family {
    std::string_view what;
    std::vector<std::string_view> parts;
    std::string_view why;
};

const std::vector<Family>& families() {
    static const std::vector<Family> kFamilies = {
        {"Share coordinator",
         {"Share"},
         "Internal to Kafka. The group coordinator stores this state."},
        {"Topology descriptions", {"Streams"}, "Not implemented yet."},
        {"Transactions", {"Txn", "Transaction"}, "Not implemented yet."},
        {"Authentication and ACLs",
         {"Sasl", "Acls", "DelegationToken", "Scram"},
         "Not implemented yet."},
        {"Inter-broker and controller APIs", {""}, "DLog nodes use their own RPC protocol."},
    };
    return kFamilies;
}

const Family& family_of(std::string_view api) {
    return *std::ranges::find_if(families(), [&](const Family& family) {
        return std::ranges::any_of(family.parts,
                                   [&](std::string_view part) { return api.contains(part); });
    });
}

void append_missing(std::string& out) {
    std::map<const Family*, std::string> missing;  // in the order of families()
    for (const protocol::ApiInfo& api : protocol::all_apis()) {
        if (api.is_removed() || find_api(static_cast<std::int16_t>(api.key)) != nullptr) continue;
        std::string& names = missing[&family_of(api.name)];
        names.append(names.empty() ? "" : ", ").append(api.name);
    }
    for (const auto& [family, names] : missing) {
        out.append("| ").append(family->what).append(" | ").append(names);
        out.append(" | ").append(family->why).append(" |\n");
    }
}

void append_api(std::string& out, const ApiEntry& api) {
    out.append("| ").append(std::to_string(api.key)).append(" | ").append(api.name).append(" | ");
    out.append(std::to_string(api.version_min));
    if (api.version_max != api.version_min) {
        out.append("-").append(std::to_string(api.version_max));
    }
    if (api.advertised_min() != api.version_min) {
        out.append(" (advertised from ").append(std::to_string(api.advertised_min())).append(")");
    }
    out.append(" | ").append(api.limits).append(" |\n");
}

void append_setting(std::string& out, const metadata::TopicConfigDefinition& entry) {
    const metadata::ConfigDefinition& definition = entry.definition;
    out.append("| `").append(definition.name).append("` | `").append(definition.default_value);
    out.append("` | ").append(definition.documentation);
    if (!definition.refused.empty()) {
        const std::size_t equals = definition.refused.find('=');
        const std::string_view word = definition.refused.substr(0, equals);
        out.append(" Not supported: ");
        out.append(word == "*" ? "other values" : "`" + std::string(word) + "`");
        out.append(", because ");
        out.append(definition.refused.substr(equals + 1)).append(".");
    }
    out.append(" |\n");
}

}  // namespace

std::string compatibility_markdown() {
    std::string out(kHead);
    for (const ApiEntry& api : api_table()) append_api(out, api);
    out.append(kNotServed);
    append_missing(out);
    out.append(kBehindApis);
    for (const metadata::TopicConfigDefinition& entry : metadata::topic_config_table()) {
        if (!entry.is_hidden) append_setting(out, entry);
    }
    return out;
}

}  // namespace dlog::kafka
