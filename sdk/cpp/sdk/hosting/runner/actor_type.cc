#include "sdk/hosting/runner/actor_type.h"

#include <algorithm>
#include <set>

#include "actors/format.h"
#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/compaction_strategy.h"
#include "crypto/digest/base64.h"
#include "protocol/messages/metadata.h"
#include "schema/column_type.h"
#include "schema/columns.h"
#include "sdk/hosting/message.h"
#include "sdk/hosting/runner/tables.h"

namespace dlog::hosting {

using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::int32_t kShardsDefault = 8;
constexpr std::int32_t kShardsMax = 128;
/// A row holds the state, the timers and the queue, and escaping can expand the last two.
constexpr char kRecordBytesMax[] = "16777216";
/// A mirror copies the topics that have a schema at one snapshot with the tables. The column also
/// marks a mailbox, and only a user who may configure the topic can add it.
constexpr char kMailboxMark[] = R"("$Spawn")";
constexpr char kMailboxSchema[] = R"("$Spawn" JSON)";
constexpr char kStateColumns[] =
    "actor_id TEXT PRIMARY KEY, actor_version INTEGER, actor_due BIGINT, actor_runtime JSON";
constexpr char kShardColumns[] =
    "shard INTEGER PRIMARY KEY, next_offset BIGINT, host TEXT, status TEXT, error TEXT, "
    "starts INTEGER, restarts BIGINT, dead_letters BIGINT, active INTEGER, mailbox_id TEXT";

Task<client::Result<client::SettingValues>> settings_of(client::Cluster* cluster,
                                                        std::string topic) {
    return client::describe_table_settings(
        *cluster, std::move(topic), {"schema", "encryption", "cleanup.policy", "partitioning"},
        cluster->default_deadline());
}

Task<client::Result<void>> check_topic(client::Cluster* cluster, std::string type,
                                       std::string topic) {
    DLOG_CO_TRY_ASSIGN(auto settings, co_await settings_of(cluster, topic));
    if (!settings["encryption"].empty() && settings["encryption"] != "none") {
        co_return client::refused(
            topic +
            " is encrypted, but actors copy messages and state between their topics, "
            "so `dlog forget` would not erase them; keep erasable data in another "
            "topic, and send actors its key");
    }
    if (settings["partitioning"] == "range") {
        co_return client::refused(
            topic + " has partitioning=range, but an actor type needs fixed partitions");
    }
    if (topic == type && settings["cleanup.policy"].contains("compact"))
        co_return client::refused(type +
                                  " is compacted, so it would lose messages; choose another name");
    if (topic == type && !settings["schema"].contains(kMailboxMark)) {
        co_return client::refused("the topic " + type +
                                  " is not a mailbox, or cannot be read; choose " +
                                  "another name, or set its schema to '" + kMailboxSchema + "'");
    }
    co_return {};
}

/// Returns the topic's partitions. A new topic may reach the other nodes a moment later.
Task<client::Result<std::int32_t>> await_topic(client::Cluster* cluster, std::string topic) {
    const Instant deadline = cluster->default_deadline();
    for (;;) {
        const auto found = co_await identify_topic(*cluster, topic);
        if (found) co_return found->partitions;
        if (!found.error().is_retriable() || !co_await cluster->wait(kRemoteRetryPause, deadline))
            co_return unexpected(found.error());
    }
}

Task<client::Result<std::int32_t>> ensure_log(client::Cluster* cluster,
                                              const std::set<std::string>* existing,
                                              client::NewTopic topic) {
    if (!existing->contains(topic.name)) {
        DLOG_CO_TRY_ASSIGN(const auto outcomes,
                           co_await client::create_topics(*cluster, std::vector(1, topic),
                                                          cluster->default_deadline()));
        for (const auto& [name, result] : outcomes) {
            if (!result && result.error().code != ErrorCode::kTopicAlreadyExists)
                co_return unexpected(result.error());
        }
    }
    co_return co_await await_topic(cluster, topic.name);
}

Task<client::Result<void>> ensure_table(client::Cluster* cluster,
                                        const std::set<std::string>* existing, std::string table,
                                        std::string columns, std::int32_t partitions) {
    const std::string count = std::to_string(partitions);
    if (!existing->contains(table)) {
        // A first key that looks like Kafka Connect's would otherwise set the table's key format.
        DLOG_CO_TRY(co_await run_ddl(
            cluster, "CREATE TABLE IF NOT EXISTS " + in_quotes(table, '"') + " (" + columns +
                         ") WITH (partitions = " + count + R"(, "max.message.bytes" = ')" +
                         kRecordBytesMax + R"(', "key.format" = 'plain', )" +
                         R"("schema.undeclared.members" = 'keep'))"));
    }
    DLOG_CO_TRY_ASSIGN(const std::int32_t found, co_await await_topic(cluster, table));
    if (found == partitions) co_return {};
    co_return client::refused(table + " has " + std::to_string(found) + " partitions, but needs " +
                              count);
}

std::string type_name(std::string_view type) {
    const auto parsed = schema::parse_type(type);
    const std::string name = upper_ascii(type);
    if (name == "TEXT" || name == "STRING") return "VARCHAR";
    if (name == "TIMESTAMP WITH TIME ZONE") return "TIMESTAMPTZ";
    const bool is_number = parsed && (parsed->kind == schema::TypeKind::kInteger ||
                                      parsed->kind == schema::TypeKind::kFloat ||
                                      parsed->kind == schema::TypeKind::kBoolean);
    return is_number ? parsed->name : name;
}

/// A field is a JSON member, which RENAME COLUMN does not change. Returns whether it has a column.
client::Result<bool> has_column(const schema::Schema& schema, const std::string& table,
                                const std::string& field, const std::string& type) {
    for (const schema::Column& column : schema.columns) {
        if (column.member() != field) continue;
        // Rows are loaded through the columns, so another type would convert the values.
        if (type_name(column.type) == type_name(type)) return true;
        return client::refused(
            "the field " + field + " needs a column of type " + type + ", but " + table + " has " +
            column.type +
            "; give the field a new name and convert it in upgrade(), or alter the column");
    }
    for (const schema::Column& column : schema.columns) {
        if (!equal_ignoring_case(column.name, field) &&
            !equal_ignoring_case(column.member(), field))
            continue;
        return client::refused(
            "the field " + field + " does not match the column " + column.name + " of " + table +
            ", whose values are in the JSON member " + column.member() +
            "; rename a field only in the struct, with a new name and upgrade()");
    }
    for (const auto& [id, member] : schema.dropped) {
        if (member != field) continue;
        return client::refused("the column " + field + " of " + table +
                               " was dropped; give the field a new name");
    }
    return false;
}

}  // namespace

Task<client::Result<TopicIdentity>> identify_topic(client::Cluster& cluster, std::string topic) {
    constexpr std::int32_t kWriteOperation = 1 << 4;
    protocol::MetadataRequest request;
    request.topics->push_back({.name = topic});
    request.allow_auto_topic_creation = false;
    request.include_topic_authorized_operations = true;
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await cluster.call_any(std::move(request), cluster.default_deadline()));
    for (const auto& found : response->topics) {
        if (found.error_code != ErrorCode::kNone)
            co_return unexpected(client::broker_error(found.error_code, "topic " + topic));
        std::string id;
        for (const std::uint64_t half : {found.topic_id.high, found.topic_id.low}) {
            for (int shift = 56; shift >= 0; shift -= 8) id += static_cast<char>(half >> shift);
        }
        id = digest::to_base64(as_bytes(id));
        co_return TopicIdentity{
            .partitions = std::max(1, static_cast<std::int32_t>(found.partitions.size())),
            .id = response->cluster_id.value_or("") + '/' + id.substr(0, id.find('=')),
            .is_writable = (found.topic_authorized_operations & kWriteOperation) != 0};
    }
    co_return unexpected(client::Error{.kind = client::ErrorKind::kBadResponse,
                                       .detail = "Metadata: no entry for topic " + topic});
}

Task<client::Result<TopicIdentity>> identify_type(client::Cluster& cluster, std::string type) {
    DLOG_CO_TRY_ASSIGN(TopicIdentity all, co_await identify_topic(cluster, type));
    for (const char* const suffix : {actors::kStateSuffix, actors::kShardsSuffix}) {
        DLOG_CO_TRY_ASSIGN(const auto table, co_await identify_topic(cluster, type + suffix));
        all.id += ' ' + table.id;
    }
    co_return all;
}

Task<client::Result<void>> run_ddl(client::Cluster* cluster, std::string statement) {
    const Instant deadline = cluster->default_deadline();
    SqlTables tables(*cluster);
    for (;;) {
        const auto done = co_await tables.query(statement);
        if (done) co_return {};
        if (!done.error().is_retriable() || !co_await cluster->wait(kRemoteRetryPause, deadline))
            co_return unexpected(done.error());
    }
}

Task<client::Result<bool>> is_mailbox(client::Cluster& cluster, std::string topic) {
    DLOG_CO_TRY_ASSIGN(auto settings, co_await settings_of(&cluster, topic));
    co_return is_type_name(topic) && settings["schema"].contains(kMailboxMark);
}

Task<client::Result<std::int32_t>> create_type(client::Cluster& cluster, std::string type,
                                               std::int32_t partitions) {
    if (const auto problem = address_problem(type, "key")) co_return client::refused(*problem);
    if (partitions < 0 || partitions > kShardsMax)
        co_return client::refused("an actor type has 1 to 128 partitions");
    DLOG_CO_TRY_ASSIGN(const auto topics, co_await cluster.all_topics(cluster.default_deadline()));
    std::set<std::string> existing;
    for (const auto& topic : topics) existing.insert(topic->name);
    const std::string state = type + actors::kStateSuffix;
    const std::string shards = type + actors::kShardsSuffix;
    client::NewTopic replies{.name = type + actors::kRepliesSuffix,
                             .configs = {{"retention.ms", "3600000"}}};
    client::NewTopic dead{.name = type + actors::kDeadSuffix,
                          .configs = {{"retention.ms", "-1"},
                                      {"retention.bytes", "-1"},
                                      {"schema", kMailboxSchema},
                                      {"max.message.bytes", kRecordBytesMax}}};
    for (const std::string& topic : {type, state, replies.name, dead.name}) {
        if (existing.contains(topic)) DLOG_CO_TRY(co_await check_topic(&cluster, type, topic));
    }
    // With compression, a few small batches could expand beyond a host's memory.
    const client::NewTopic mailbox{.name = type,
                                   .partition_count = partitions > 0 ? partitions : kShardsDefault,
                                   .configs = {{"schema", kMailboxSchema},
                                               {"compression.type", "uncompressed"},
                                               {"max.decompressed.message.bytes", "4194304"}}};
    DLOG_CO_TRY_ASSIGN(const std::int32_t count, co_await ensure_log(&cluster, &existing, mailbox));
    if ((partitions > 0 && count != partitions) || count > kShardsMax) {
        co_return client::refused("the mailbox " + type + " has " + std::to_string(count) +
                                  " partitions; expected " +
                                  (partitions > 0 ? std::to_string(partitions) : "128 at most"));
    }
    replies.partition_count = dead.partition_count = count;
    DLOG_CO_TRY(co_await ensure_log(&cluster, &existing, dead));
    DLOG_CO_TRY(co_await ensure_log(&cluster, &existing, replies));
    DLOG_CO_TRY(co_await ensure_table(&cluster, &existing, state, kStateColumns, count));
    DLOG_CO_TRY(co_await ensure_table(&cluster, &existing, shards, kShardColumns, 1));
    if (existing.contains(shards) && !(existing.contains(type) && existing.contains(state))) {
        // After a restore of only some topics, the new ones would otherwise pass for copies.
        DLOG_CO_TRY(co_await run_ddl(
            &cluster, "UPDATE " + in_quotes(shards, '"') +
                          " SET error = NULL, mailbox_id = " + in_quotes(kUntrusted, '\'')));
    }
    co_return count;
}

Task<client::Result<void>> check_settings(client::Cluster& cluster, std::string type) {
    for (const char* suffix :
         {"", actors::kStateSuffix, actors::kRepliesSuffix, actors::kDeadSuffix})
        DLOG_CO_TRY(co_await check_topic(&cluster, type, type + suffix));
    co_return {};
}

Task<client::Result<Columns>> check_columns(client::Cluster& cluster, std::string type,
                                            Columns columns) {
    const std::string table = type + actors::kStateSuffix;
    DLOG_CO_TRY_ASSIGN(auto settings, co_await settings_of(&cluster, table));
    const schema::Schema found =
        schema::parse_schema(settings["schema"]).value_or(schema::Schema());
    if (!has_column(found, table, "actor_runtime", "JSON").value_or(false))
        co_return client::refused(table + " does not belong to an actor type, or cannot be read");
    Columns missing;
    for (const auto& column : columns) {
        DLOG_CO_TRY_ASSIGN(const bool exists,
                           has_column(found, table, column.first, column.second));
        if (!exists) missing.push_back(column);
    }
    co_return missing;
}

Task<client::Result<void>> add_columns(client::Cluster& cluster, std::string type,
                                       Columns columns) {
    DLOG_CO_TRY_ASSIGN(const Columns missing, co_await check_columns(cluster, type, columns));
    if (missing.empty()) co_return {};
    const std::string additions = joined(missing, ", ", [](const auto& column) {
        return "ADD COLUMN IF NOT EXISTS " + in_quotes(column.first, '"') + ' ' + column.second;
    });
    co_return co_await run_ddl(
        &cluster, "ALTER TABLE " + in_quotes(type + actors::kStateSuffix, '"') + ' ' + additions);
}

}  // namespace dlog::hosting
