#include "cli/records/value_hashes.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "client/admin/admin.h"
#include "client/consumer/fetcher.h"
#include "client/partition_text.h"
#include "record/reader.h"
#include "schema/constraints.h"

namespace dlog::cli {
namespace {

/// The constraints to search for. An empty set means all, including dropped ones.
using ConstraintNames = std::set<std::string, std::less<>>;

/// Whether a record key in the batch has a hash for one of these constraints. A key is a
/// constraint's name, a space, and either a hash or "all" (session/conflict_table.cc).
record::Result<bool> has_hashed_key(ByteView batch, const ConstraintNames& names) {
    record::ReaderScratch scratch;
    DLOG_TRY_ASSIGN(auto reader, record::BatchReader::open(batch, scratch));
    if (reader.header().is_control()) return false;
    for (record::Record entry;;) {
        DLOG_TRY_ASSIGN(const bool has_entry, reader.next(entry));
        if (!has_entry) return false;
        const std::string_view key = as_text(entry.key.value_or(ByteView()));
        const std::size_t space = key.rfind(' ');
        if (space == key.npos || key.substr(space).starts_with(" all")) continue;
        if (names.empty() || names.contains(key.substr(0, space))) return true;
    }
}

port::Task<client::Result<bool>> scan_for_hashes(Session& session, client::Fetcher* fetcher,
                                                 ConstraintNames names) {
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const auto parts, co_await fetcher->poll(session.deadline()));
        for (const client::Fetched& part : parts) {
            if (part.error) co_return unexpected(*part.error);
            for (const ByteView batch : part.batches) {
                const auto found = has_hashed_key(batch, names);
                if (!found) co_return unexpected(client::unreadable(part.topic, 0, found.error()));
                if (*found) co_return true;
            }
            if (part.next_offset >= part.high_watermark) co_return false;
        }
    }
}

port::Task<client::Result<bool>> has_value_hashes(Session& session, std::string topic,
                                                  ConstraintNames names) {
    const auto shape = co_await session.cluster.shape_of(topic, session.deadline());
    if (!shape && shape.error().code == protocol::ErrorCode::kUnknownTopicOrPartition)
        co_return false;
    DLOG_CO_TRY_ASSIGN(const auto starts,
                       co_await client::list_offsets(session.cluster, topic, std::vector(1, 0),
                                                     client::kEarliestOffset, session.deadline()));
    client::Fetcher fetcher(session.cluster, {.wait_max = Duration()});
    fetcher.assign(topic, 0, starts.at(0).offset);
    auto found = co_await scan_for_hashes(session, &fetcher, std::move(names));
    co_await fetcher.close();
    co_return found;
}

/// Returns the constraints on the table's values, grouped by the table whose conflict table holds
/// their entries.
std::map<std::string, ConstraintNames> constraints_on(const std::string& table,
                                                      std::string_view setting) {
    std::map<std::string, ConstraintNames> found;
    const auto constraints = schema::parse_constraints(setting);
    if (!constraints) return found;
    for (const schema::Constraint& one : *constraints) {
        if (one.is_unique || one.kind == schema::ConstraintKind::kForeignKey) found[table] = {};
        if (one.kind == schema::ConstraintKind::kReferencedBy && one.table != table)
            found[one.table].insert(one.name);
    }
    return found;
}

}  // namespace

port::Task<client::Result<std::string>> find_value_hashes(Session& session, std::string topic) {
    const client::ConfigTarget target{.name = topic};
    auto described =
        co_await client::describe_settings(session.cluster, target, session.deadline());
    // Only a dropped table has the name.
    if (!described && described.error().code == protocol::ErrorCode::kUnknownTopicOrPartition)
        co_return std::string();
    DLOG_CO_TRY_ASSIGN(const auto settings, std::move(described));
    const auto setting =
        std::ranges::find(settings, schema::kConstraintsSetting, &client::Setting::name);
    if (setting == settings.end()) co_return std::string();
    for (const auto& [table, names] : constraints_on(topic, setting->value.value_or(""))) {
        const std::string conflict_table = table + std::string(schema::kConflictTableEnding);
        DLOG_CO_TRY_ASSIGN(const bool is_found,
                           co_await has_value_hashes(session, conflict_table, names));
        if (is_found) co_return table;
    }
    co_return std::string();
}

}  // namespace dlog::cli
