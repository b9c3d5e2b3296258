#include "session/conflict_table.h"

#include <atomic>
#include <map>
#include <random>
#include <set>
#include <utility>

#include "base/hex.h"
#include "base/sqlstate.h"
#include "ddl/table.h"
#include "digest/hash.h"
#include "duck/errors.h"
#include "duck/missing_entries.h"
#include "operators/keyed_scan.h"
#include "rowstore/store_table.h"
#include "tables/keyed_rows.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;

constexpr std::size_t kHashBytes = 12;
/// Referenced keys are hashed into buckets, which bounds the number of entries. A bucket has
/// several entries, called lanes, and each session writes only its own lane, so sessions that
/// reference the same key rarely conflict. A session that removes the key writes all lanes.
constexpr unsigned kBuckets = 1024;
constexpr unsigned kLanes = 16;

/// Maps each entry to true to write it, or to false to delete it.
using Entries = std::map<std::string, bool>;

struct Lane : duckdb::ClientContextState {
    /// Lanes are assigned round-robin, so the sessions of a connection pool get different ones.
    Lane() {
        static std::atomic<unsigned> next = std::random_device()();
        number = next++ % kLanes;
    }
    unsigned number = 0;
};

digest::Bytes key_digest(const Key& key) {
    return digest::hash_of(digest::Hash::kSha256, as_bytes(key_text(key)));
}

/// The kinds of entries that represent a table's values. An encrypted table has both kinds during a
/// rolling upgrade, so that old and new nodes detect each other's conflicts.
struct EntryKinds {
    bool has_shared = false;
    bool has_hashes = true;
};

EntryKinds entry_kinds(ClientContext& context, const std::string& table) {
    const contract::TopicPtr topic = value_or_raise(log_of(context).find(table));
    if (!topic || topic->secrecy.empty()) return {};
    return {.has_shared = true, .has_hashes = topic->needs_hashed_claims};
}

std::set<std::string> buckets_of(ClientContext& context, const std::string& table,
                                 const schema::Constraint& foreign_key, const Keys& keys) {
    std::set<std::string> buckets;
    for (const std::string& side : {table, foreign_key.table}) {
        const EntryKinds kinds = entry_kinds(context, side);
        if (kinds.has_shared) buckets.insert(foreign_key.name + " all.");
        if (!kinds.has_hashes) return buckets;
    }
    for (const Key& key : keys) {
        const digest::Bytes hash = key_digest(key);
        buckets.insert(foreign_key.name + ' ' +
                       std::to_string((hash[0] * 256U + hash[1]) % kBuckets) + '.');
    }
    return buckets;
}

KeyedTable& find_conflict_table(ClientContext& context, const std::string& table) {
    const std::string name = ddl::conflict_table_name(table);
    if (KeyedTable* const found = find_keyed_table(context, "public", name)) return *found;
    raise_missing(
        *SessionState::of(context)->log, name,
        {.sqlstate = sqlstate::kObjectNotInPrerequisiteState,
         .message = "the constraints of \"" + table + "\" require the missing topic " + name,
         .hint = "Drop one of the constraints and add it again to create the topic."},
        duckdb::optional_idx());
}

void change(ClientContext& context, const std::string& table, const Entries& entries) {
    if (entries.empty()) return;
    context.RunFunctionInTransaction([&] {
        KeyedTable& conflict_table = find_conflict_table(context, table);
        std::vector<std::string_view> keys;
        for (const auto& [entry, is_there] : entries) keys.push_back(entry);
        std::map<std::string, std::int64_t, std::less<>> offsets;
        const auto place = [&](RowPart part) {
            return conflict_table.sources().size() + static_cast<duckdb::idx_t>(part);
        };
        open_lookup(context, conflict_table, {place(RowPart::kKey), place(RowPart::kOffset)})
            .search_keys(std::move(keys), [&](duckdb::DataChunk& rows, duckdb::idx_t row) {
                offsets.emplace(bytes_at(rows.data[0], row),
                                rows.GetValue(1, row).GetValue<std::int64_t>());
            });
        std::vector<RowChange> changes;
        for (const auto& [entry, is_there] : entries) {
            RowChange& made = changes.emplace_back(RowChange{.key = entry});
            if (const auto seen = offsets.find(entry); seen != offsets.end())
                made.expected = seen->second;
            if (is_there) made.value = "{}";
        }
        LogTransaction::of(context, conflict_table.ParentCatalog())
            .changes(conflict_table.topic())
            .add(std::move(changes));
    });
}

}  // namespace

void claim_keys(ClientContext& context, const std::string& table, const std::string& constraint,
                const Keys& added, const Keys& removed) {
    const EntryKinds kinds = entry_kinds(context, table);
    Entries entries;
    if (kinds.has_shared && !added.empty()) entries[constraint + " all"] = true;
    if (!kinds.has_hashes) return change(context, table, entries);
    const auto entry_of = [&](const Key& key) {
        const digest::Bytes hash = key_digest(key);
        return constraint + ' ' + hex(ByteView(hash).first(kHashBytes));
    };
    for (const Key& key : removed) entries[entry_of(key)] = false;
    for (const Key& key : added) entries[entry_of(key)] = true;
    change(context, table, entries);
}

void claim_references(ClientContext& context, const std::string& table,
                      const schema::Constraint& foreign_key, const Keys& keys) {
    const unsigned lane = context.registered_state->GetOrCreate<Lane>("dlog_lane")->number;
    Entries entries;
    for (const std::string& bucket : buckets_of(context, table, foreign_key, keys))
        entries[bucket + std::to_string(lane)] = true;
    change(context, table, entries);
}

void claim_referenced(ClientContext& context, const std::string& table,
                      const schema::Constraint& foreign_key, const Keys& keys) {
    Entries entries;
    for (const std::string& bucket : buckets_of(context, table, foreign_key, keys)) {
        for (unsigned lane = 0; lane < kLanes; ++lane)
            entries[bucket + std::to_string(lane)] = true;
    }
    change(context, table, entries);
}

}  // namespace dlog::duck
