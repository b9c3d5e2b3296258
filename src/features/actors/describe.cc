#include "actors/describe.h"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "actors/topics.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/key_partition.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/time_text.h"
#include "client/admin/groups.h"
#include "client/key_reader.h"
#include "client/sql_session.h"

namespace dlog::actors {

using client::Result;
using port::Task;

namespace {

/// Up to this many offsets, lag is counted in messages. Otherwise a trailing transaction marker
/// would look like a message that is never processed.
constexpr std::int64_t kCountedLagMax = 1000;

Task<Result<client::GroupDescription>> describe_hosts(client::Cluster* cluster, std::string type) {
    auto group =
        co_await client::describe_group(*cluster, type + kHostsSuffix, cluster->default_deadline());
    if (!group && group.error().code == protocol::ErrorCode::kGroupIdNotFound)
        co_return client::GroupDescription();
    co_return group;
}

/// `stored` is the status in the shard's row, which a host that dies cannot update.
std::string shard_status(const std::string& stored, const client::GroupDescription* group,
                         const std::string& type, std::int32_t shard) {
    if (stored == "failed") return stored;
    if (group == nullptr) return "unknown";
    for (const client::MemberDescription& member : group->members) {
        const auto assigned = member.assigned.find(type);
        if (assigned != member.assigned.end() && std::ranges::count(assigned->second, shard) > 0)
            return stored == "running" ? stored : "starting";
    }
    return group->members.empty() || group->state == "Stable" ? "unassigned" : "rebalancing";
}

Task<Result<std::int64_t>> count_lag(client::Cluster* cluster, PartitionRange range, Offset next) {
    range.start = std::max(range.start, next);
    if (range.start >= range.end) co_return 0;
    if (range.end.since(range.start) > kCountedLagMax) co_return range.end.since(range.start);
    // Records behind an open transaction cannot be read yet.
    std::int64_t lag = range.end.since(std::max(range.start, range.stable_end));
    DLOG_CO_TRY(co_await scan(*cluster, range, [&lag](const record::Record&) { ++lag; }));
    co_return lag;
}

struct StoredRow {
    std::string json;
    /// Why the record does not fit its table. SQL reads the values of such a row as NULL.
    std::string error;
};

Task<Result<std::optional<StoredRow>>> read_actor_row(client::Cluster* cluster, std::string table,
                                                      std::string key) {
    DLOG_CO_TRY_ASSIGN(const auto session,
                       co_await client::SqlSession::open(cluster, cluster->default_deadline(),
                                                         cluster->config().request_timeout));
    const std::vector<std::optional<std::string>> values(1, key);
    DLOG_CO_TRY(co_await session->ask("SELECT dlog_row(_dlog_table, _rest), _error FROM " +
                                          in_quotes(table, '"') + " AS _dlog_table WHERE _key = $1",
                                      values));
    for (std::optional<StoredRow> stored;;) {
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await session->next());
        if (std::holds_alternative<client::SqlReady>(message)) co_return stored;
        if (const auto* const failure = std::get_if<client::SqlFailure>(&message))
            co_return unexpected(client::error_of(*failure));
        const auto* const row = std::get_if<client::SqlRow>(&message);
        if (row == nullptr || row->values.size() != 2) continue;
        const std::string error(row->values[1].value_or(""));
        // A record in another partition is not the actor's row.
        if (error.starts_with(kWrongPartitionError)) continue;
        stored = StoredRow{std::string(row->values[0].value_or("")), error};
    }
}

/// Describes all shards, or only that of `key`.
Task<Result<TypeDescription>> describe_shards(client::Cluster* cluster, std::string type,
                                              std::optional<std::string> key) {
    DLOG_CO_TRY_ASSIGN(const std::int32_t count, co_await count_shards(*cluster, type));
    const auto group = co_await describe_hosts(cluster, type);
    if (!group && group.error().code != protocol::ErrorCode::kGroupAuthorizationFailed)
        co_return unexpected(group.error());
    TypeDescription description{.name = type};
    if (group) description.hosts = group->members.size();
    std::vector<std::string> keys;
    for (std::int32_t number = 0; number < count; ++number) {
        if (key && number != partition_for_key(as_bytes(*key), count)) continue;
        description.shards.push_back({.number = number});
        keys.push_back(std::to_string(number));
    }
    client::KeyReader reader(*cluster, type + kShardsSuffix);
    DLOG_CO_TRY_ASSIGN(const auto entries,
                       co_await reader.get(keys, std::nullopt, cluster->default_deadline()));
    std::map<std::string, std::string> rows;
    for (const client::KeyEntry& entry : entries) rows[entry.key] = entry.value;
    DLOG_CO_TRY_ASSIGN(const auto ranges, co_await ranges_of(*cluster, type));
    for (Shard& shard : description.shards) {
        const Members row(rows[std::to_string(shard.number)]);
        shard.status =
            shard_status(row.text("status"), group ? &*group : nullptr, type, shard.number);
        shard.error = row.text("error");
        shard.host = row.text("host");
        shard.active = shard.status == "unassigned" ? 0 : row.number("active");
        shard.restarts = row.number("restarts");
        shard.dead_letters = row.number("dead_letters");
        const auto index = static_cast<std::size_t>(shard.number);
        const Offset next{row.number("next_offset")};
        if (index >= ranges.size()) continue;
        DLOG_CO_TRY_ASSIGN(shard.lag, co_await count_lag(cluster, ranges[index], next));
    }
    co_return description;
}

std::string text_or_null(std::string_view text) {
    return text.empty() ? "null" : json_string(text);
}

std::string runtime_json(const ActorRow& row) {
    const auto member = [](const auto& one) { return json_string(one.first) + ':' + one.second; };
    return '{' + joined(row.runtime.values, ",", member) + '}';
}

}  // namespace

Task<Result<std::size_t>> count_hosts(client::Cluster& cluster, std::string type) {
    DLOG_CO_TRY_ASSIGN(const auto group, co_await describe_hosts(&cluster, type));
    co_return group.members.size();
}

std::string Shard::json() const {
    return json_object({{"shard", std::to_string(number)},
                        {"status", json_string(status)},
                        {"error", text_or_null(error)},
                        {"host", text_or_null(host)},
                        {"lag", std::to_string(lag)},
                        {"active", std::to_string(active)},
                        {"restarts", std::to_string(restarts)},
                        {"dead_letters", std::to_string(dead_letters)}});
}

std::string TypeDescription::status() const {
    std::map<std::string, int> counts;
    for (const Shard& shard : shards) ++counts[shard.status];
    if (counts.size() == 1) return counts.begin()->first;
    counts.erase("running");
    return joined(counts, ", ",
                  [](const auto& one) { return std::to_string(one.second) + ' ' + one.first; });
}

std::int64_t TypeDescription::total(std::int64_t Shard::* count) const {
    // The counts come from rows that anyone may have written, so the sum must not overflow.
    std::uint64_t sum = 0;
    for (const Shard& shard : shards) sum += static_cast<std::uint64_t>(shard.*count);
    return static_cast<std::int64_t>(sum);
}

std::string TypeDescription::json() const {
    return json_object({{"name", json_string(name)},
                        {"status", json_string(status())},
                        {"hosts", hosts ? std::to_string(*hosts) : "null"},
                        {"lag", std::to_string(total(&Shard::lag))},
                        {"restarts", std::to_string(total(&Shard::restarts))},
                        {"dead_letters", std::to_string(total(&Shard::dead_letters))},
                        {"shards", json_array(shards, [](const Shard& s) { return s.json(); })}});
}

Task<Result<TypeDescription>> describe_type(client::Cluster& cluster, std::string type) {
    return describe_shards(&cluster, std::move(type), std::nullopt);
}

std::string Change::json() const {
    return json_object({{"offset", std::to_string(offset.value)},
                        {"time", json_string(utc_text(time))},
                        {"deleted", json_bool(is_deletion)},
                        {"state", row ? row->fields : "null"},
                        {"version", row ? std::to_string(row->version) : "null"},
                        {"runtime", row ? runtime_json(*row) : "{}"}});
}

std::string ActorDescription::json() const {
    return json_object({{"type", json_string(type)},
                        {"key", json_string(key)},
                        {"shard", shard.json()},
                        {"state", row ? row->fields : "null"},
                        {"version", row ? std::to_string(row->version) : "null"},
                        {"runtime", row ? runtime_json(*row) : "{}"}});
}

Task<Result<ActorDescription>> describe_actor(client::Cluster& cluster, std::string type,
                                              std::string key) {
    DLOG_CO_TRY_ASSIGN(const auto placed, co_await describe_shards(&cluster, type, key));
    ActorDescription actor{.type = type, .key = key, .shard = placed.shards.at(0)};
    DLOG_CO_TRY_ASSIGN(auto stored, co_await read_actor_row(&cluster, type + kStateSuffix, key));
    if (!stored) co_return actor;
    actor.row = parse_actor_row(stored->json);
    std::string& error = stored->error;
    if (!actor.row || !Members(stored->json).json("actor_runtime", "{}").starts_with('{'))
        error = "it or its actor_runtime is not a JSON object";
    if (error.empty()) co_return actor;
    co_return unexpected(client::Error{.kind = client::ErrorKind::kRefused,
                                       .detail = "the actor's row in " + type + kStateSuffix +
                                                 " is invalid: " + error +
                                                 "; `--history` shows its earlier states"});
}

Task<Result<std::deque<Change>>> read_history(client::Cluster& cluster, std::string type,
                                              std::string key, std::size_t limit) {
    DLOG_CO_TRY(co_await count_shards(cluster, type));
    DLOG_CO_TRY_ASSIGN(const auto ranges, co_await ranges_of(cluster, type + kStateSuffix));
    const auto partition = static_cast<std::size_t>(
        partition_for_key(as_bytes(key), static_cast<std::int32_t>(ranges.size())));
    std::deque<Change> changes;
    const auto add = [&](const record::Record& record) {
        if (!record.key || as_text(*record.key) != key) return;
        Change change{.offset = record.offset,
                      .time = record.timestamp,
                      .row = parse_actor_row(as_text(record.value.value_or(ByteView()))),
                      .is_deletion = !record.value};
        // A host rewrites the row, or its tombstone, even if a handler has changed nothing.
        const bool is_repeated = changes.empty()
                                     ? change.is_deletion
                                     : change.row == changes.back().row &&
                                           change.is_deletion == changes.back().is_deletion;
        if (is_repeated) return;
        changes.push_back(std::move(change));
        if (changes.size() > limit) changes.pop_front();
    };
    DLOG_CO_TRY(co_await scan(cluster, ranges.at(partition), add));
    co_return changes;
}

}  // namespace dlog::actors
