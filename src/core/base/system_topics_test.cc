#include "base/system_topics.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog {
namespace {

/// Returns the names of the rows that satisfy `is_wanted`, each followed by a space.
std::string system_topics_where(bool (*is_wanted)(const SystemTopic&)) {
    std::string names;
    for (const SystemTopic& row : kSystemTopics) {
        if (is_wanted(topic_properties(row.name))) names.append(row.name).append(" ");
    }
    return names;
}

// `control::ensure_topic` also asserts this for each topic that a node creates.
TEST_CASE("each system topic that DLog creates is in the table") {
    for (const std::string_view name :
         {kMetadataTopicName, kOffsetsTopicName, kTransactionsTopicName, kAuditTopicName,
          kAutopilotTopicName, kCheckpointsTopicName, kTiersTopicName, kPendingSpansTopicName,
          kNotificationsTopicName, kSchemasTopicName, kTunnelTopicName}) {
        CHECK(topic_properties(name).name == name);
    }
    CHECK(topic_properties("__mirror.source.1").name == kMirrorJournalPrefix);
    CHECK(topic_properties("__mirror.users.source").name == kMirrorInventoryPrefix);
}

TEST_CASE("no row of the system topics hides a later one") {
    for (const SystemTopic& row : kSystemTopics) CHECK(topic_properties(row.name).name == row.name);
}

TEST_CASE("a name that only resembles a system topic's is a user's topic") {
    for (const char* const name : {"", "orders", "__other", "__audit2", "__mirror", "a..__audit"}) {
        CAPTURE(name);
        CHECK_FALSE(is_system_topic(name));
        CHECK_FALSE(is_written_by_nodes(name));
        CHECK(topic_properties(name).access == SystemTopic::kAcls);
        CHECK(topic_properties(name).is_copied);
    }
}

TEST_CASE("the system topics keep their access rules, and two of them are copied") {
    CHECK(system_topics_where([](const SystemTopic& row) { return row.is_internal; }) ==
          "__cluster_metadata __consumer_offsets __transaction_state __audit __autopilot "
          "__checkpoints __tiers __share_group_state ");
    CHECK(system_topics_where([](const SystemTopic& row) {
              return is_for_super_users(row.name);
          }) == "__cluster_metadata __audit __autopilot __pending_spans ");
    CHECK(system_topics_where([](const SystemTopic& row) {
              return row.access == SystemTopic::kClusterAlter;
          }) == "_dlog_tunnel __mirror.users. ");
    CHECK(system_topics_where([](const SystemTopic& row) { return row.is_copied; }) ==
          "_schemas _dlog_tunnel ");
}

}  // namespace
}  // namespace dlog
