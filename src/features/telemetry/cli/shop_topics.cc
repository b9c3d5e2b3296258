#include "telemetry/cli/shop_topics.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/quotes.h"
#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/first_value.h"
#include "cli/session.h"
#include "client/admin/admin.h"
#include "client/admin/groups.h"
#include "schema/comments.h"
#include "telemetry/cli/shop.h"
#include "telemetry/tables.h"

namespace dlog::cli {

namespace {

/// This table comment marks a topic as the demo's. It is set when the topic is created.
constexpr std::string_view kDemoComment = "Created by dlog demo";
constexpr std::string_view kShopGroups[] = {kShippingGroup, kBillingGroup, kReportsGroup};
constexpr telemetry::Table kShopSignals[] = {telemetry::Table::kTraces, telemetry::Table::kLogs,
                                             telemetry::Table::kMetrics};

enum class Ownership : std::uint8_t { kMissing, kDemo, kOther };

schema::Comment demo_comment() {
    return {.kind = "table", .name = "", .text = std::string(kDemoComment)};
}

bool is_demo_mark(const client::Setting& setting) {
    if (setting.name != schema::kCommentsSetting || !setting.value) return false;
    const auto comments = schema::parse_comments(*setting.value);
    return comments && std::ranges::count(*comments, demo_comment()) > 0;
}

port::Task<client::Result<Ownership>> topic_ownership(Session* session, std::string_view topic) {
    const auto settings = co_await client::describe_settings(
        session->cluster, {.name = std::string(topic)}, session->deadline());
    if (settings)
        co_return std::ranges::any_of(*settings, is_demo_mark) ? Ownership::kDemo
                                                               : Ownership::kOther;
    if (settings.error().code == protocol::ErrorCode::kUnknownTopicOrPartition)
        co_return Ownership::kMissing;
    co_return unexpected(settings.error());
}

/// The node writes real telemetry to the same topics, even if the demo has created them.
port::Task<client::Result<Ownership>> signal_ownership(Session* session, client::SqlSession* sql,
                                                       telemetry::Table signal) {
    const std::string_view topic = telemetry::topic_of(signal);
    DLOG_CO_TRY_ASSIGN(const Ownership ownership, co_await topic_ownership(session, topic));
    if (ownership != Ownership::kDemo) co_return ownership;
    DLOG_CO_TRY_ASSIGN(
        const auto other,
        co_await first_value(sql, "SELECT 1 FROM " + std::string(topic) +
                                      " WHERE _key IS DISTINCT FROM " +
                                      in_quotes(kShopTelemetryKey, '\'') + " LIMIT 1"));
    co_return other ? Ownership::kOther : Ownership::kDemo;
}

/// A group is the demo's unless it has read another topic.
port::Task<client::Result<bool>> is_demo_group(Session* session, std::string_view group) {
    DLOG_CO_TRY_ASSIGN(const auto offsets,
                       co_await client::committed_offsets(session->cluster, std::string(group),
                                                          session->deadline()));
    co_return std::ranges::all_of(offsets,
                                  [](const auto& one) { return one.topic == kShopOrders; });
}

client::Error name_is_taken(std::string_view kind, std::string_view name) {
    return {.kind = client::ErrorKind::kRefused,
            .detail = "the demo needs the name of the " + std::string(kind) + ' ' +
                      std::string(name) +
                      ", which it did not create: free that name, or use another node"};
}

port::Task<client::Result<void>> create_signal(Session* session, telemetry::Table signal) {
    std::vector<client::NewTopic> topics;
    topics.push_back({.name = std::string(telemetry::topic_of(signal)),
                      .partition_count = 1,
                      .configs = telemetry::settings_of(signal)});
    topics[0].configs.emplace_back(schema::kCommentsSetting,
                                   schema::comments_text({demo_comment()}));
    DLOG_CO_TRY_ASSIGN(
        const auto outcomes,
        co_await client::create_topics(session->cluster, std::move(topics), session->deadline()));
    co_return outcomes.at(0).result;
}

}  // namespace

port::Task<client::Result<ShopTopics>> create_shop(Session* session, client::SqlSession* sql) {
    ShopTopics topics;
    std::string statements;
    for (const ShopTable& table : shop_tables()) {
        DLOG_CO_TRY_ASSIGN(const Ownership ownership,
                           co_await topic_ownership(session, table.name));
        if (ownership == Ownership::kOther)
            co_return unexpected(name_is_taken("topic", table.name));
        topics.insert(table.name);
        if (ownership == Ownership::kDemo) continue;
        statements += std::string(table.statements) + "; COMMENT ON " + std::string(table.kind) +
                      ' ' + std::string(table.name) + " IS " + in_quotes(kDemoComment, '\'') + ';';
    }
    for (const std::string_view group : kShopGroups) {
        DLOG_CO_TRY_ASSIGN(const bool is_own, co_await is_demo_group(session, group));
        if (!is_own) co_return unexpected(name_is_taken("consumer group", group));
    }
    // One transaction, so that an interrupted run leaves no table without its comment.
    if (!statements.empty())
        DLOG_CO_TRY(co_await first_value(sql, "BEGIN;" + statements + "COMMIT"));
    for (const telemetry::Table signal : kShopSignals) {
        const std::string_view topic = telemetry::topic_of(signal);
        DLOG_CO_TRY_ASSIGN(const Ownership ownership,
                           co_await signal_ownership(session, sql, signal));
        if (ownership == Ownership::kOther) {
            static_cast<void>(
                tell(kOk, std::string(topic) + " is in use, so the demo does not write to it"));
            continue;
        }
        if (ownership == Ownership::kMissing) DLOG_CO_TRY(co_await create_signal(session, signal));
        topics.insert(topic);
    }
    co_return topics;
}

port::Task<client::Result<ShopTopics>> remove_shop(Session* session, client::SqlSession* sql) {
    ShopTopics topics;
    std::string statements;
    for (const ShopTable& table : shop_tables()) {
        DLOG_CO_TRY_ASSIGN(const Ownership ownership,
                           co_await topic_ownership(session, table.name));
        if (ownership != Ownership::kDemo) continue;
        topics.insert(table.name);
        statements.insert(0, "DROP " + std::string(table.kind) + ' ' + std::string(table.name) +
                                 (table.kind == "TABLE" ? " PURGE;" : ";"));
    }
    // The commit fails if real telemetry arrives between the check of its topic and the DROP.
    DLOG_CO_TRY(co_await first_value(sql, "BEGIN"));
    for (const telemetry::Table signal : kShopSignals) {
        const std::string_view topic = telemetry::topic_of(signal);
        DLOG_CO_TRY_ASSIGN(const Ownership ownership,
                           co_await signal_ownership(session, sql, signal));
        if (ownership == Ownership::kOther)
            static_cast<void>(tell(kOk, std::string(topic) + " is in use, so it is kept"));
        if (ownership != Ownership::kDemo) continue;
        topics.insert(topic);
        statements += "DROP TABLE " + std::string(topic) + " PURGE;";
    }
    if (topics.empty()) co_return topics;
    std::vector<std::string> groups;
    for (const std::string_view group : kShopGroups) {
        DLOG_CO_TRY_ASSIGN(const bool is_own, co_await is_demo_group(session, group));
        if (is_own && topics.contains(kShopOrders)) groups.emplace_back(group);
    }
    DLOG_CO_TRY(co_await first_value(sql, statements + "COMMIT"));
    for (const std::string& group : groups) {
        // A run that was killed has members until their session timeout. Its offsets are gone.
        const auto deleted =
            co_await client::delete_group(session->cluster, group, session->deadline());
        if (!deleted && deleted.error().code != protocol::ErrorCode::kGroupIdNotFound &&
            deleted.error().code != protocol::ErrorCode::kNonEmptyGroup)
            co_return unexpected(deleted.error());
    }
    co_return topics;
}

}  // namespace dlog::cli
