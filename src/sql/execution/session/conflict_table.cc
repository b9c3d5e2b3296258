#include "session/conflict_table.h"

#include <atomic>
#include <map>
#include <random>
#include <set>
#include <utility>

#include "base/hex.h"
#include "base/sqlstate.h"
#include "crypto/digest/hash.h"
#include "ddl/table.h"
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
/// several entries, called lanes, and a session writes one that nobody else has locked, so
/// sessions that reference the same key do not wait. A session that removes the key writes all.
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

/// All values of an encrypted table share one entry, because hashes of them would outlast `forget`.
bool is_encrypted_table(ClientContext& context, const std::string& table) {
    const contract::TopicPtr topic = value_or_raise(log_of(context).find(table));
    return topic && !topic->secrecy.empty();
}

std::set<std::string> buckets_of(ClientContext& context, const std::string& table,
                                 const schema::Constraint& foreign_key, const Keys& keys) {
    if (is_encrypted_table(context, table) || is_encrypted_table(context, foreign_key.table))
        return {foreign_key.name + " all."};
    std::set<std::string> buckets;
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

/// Locks and changes entries of one conflict table. Requires an active transaction.
class EntryWriter {
  public:
    EntryWriter(ClientContext& context, const std::string& table)
        : context_(context),
          table_(find_conflict_table(context, table)),
          transaction_(LogTransaction::of(context, table_.ParentCatalog())) {}

    /// Returns the entries that another transaction has locked, which requires `kSkip`. Too many
    /// entries stay unlocked, so that two bulk loads cannot deadlock.
    std::set<std::string> lock(const std::vector<std::string>& entries, contract::LockWait wait) {
        TransactionLocks& locks = transaction_.locks();
        if (!locks.has_capacity(*table_.topic(), entries.size())) return {};
        const auto grants = locks.lock_rows(transaction_, table_.topic(), {.wait = wait}, entries);
        std::set<std::string> busy;
        for (std::size_t i = 0; i < entries.size(); ++i) {
            if (!grants[i].is_granted) busy.insert(entries[i]);
            if (grants[i].latest) latest_[entries[i]] = *grants[i].latest;
        }
        return busy;
    }

    /// Locks one lane of each bucket, and returns those entries.
    Entries lock_lanes(std::set<std::string> buckets, unsigned own_lane) {
        const auto entry_of = [&](const std::string& bucket, unsigned step) {
            return bucket + std::to_string((own_lane + step) % kLanes);
        };
        Entries locked;
        for (unsigned step = 0; step < kLanes; ++step)
            std::erase_if(buckets, [&](const std::string& bucket) {
                return transaction_.locks().holds(*table_.topic(), entry_of(bucket, step)) &&
                       locked.emplace(entry_of(bucket, step), true).second;
            });
        // After trying all lanes, wait for the session's own.
        for (unsigned step = 0; !buckets.empty(); ++step) {
            std::vector<std::string> entries;
            for (const std::string& bucket : buckets) entries.push_back(entry_of(bucket, step));
            const auto busy = lock(
                entries, step < kLanes ? contract::LockWait::kSkip : contract::LockWait::kBlock);
            std::erase_if(buckets, [&](const std::string& bucket) {
                return !busy.contains(entry_of(bucket, step)) &&
                       locked.emplace(entry_of(bucket, step), true).second;
            });
        }
        return locked;
    }

    /// Rejects the statement as stale if it adds an entry that existed when it was locked.
    void expect_new(const Entries& entries) const {
        for (const auto& [entry, latest] : latest_)
            if (entries.at(entry) && latest != contract::kNoRecord) reject_stale();
    }

    void write(const Entries& entries) {
        if (transaction_.can_renew_snapshot()) transaction_.read_latest();
        std::vector<std::string_view> keys;
        for (const auto& [entry, is_there] : entries) keys.push_back(entry);
        std::map<std::string, std::int64_t, std::less<>> offsets;
        const auto place = [&](RowPart part) {
            return table_.sources().size() + static_cast<duckdb::idx_t>(part);
        };
        open_lookup(context_, table_, {place(RowPart::kKey), place(RowPart::kOffset)})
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
            const auto latest = latest_.find(entry);
            if (latest != latest_.end() && latest->second != made.expected) reject_stale();
        }
        transaction_.changes(table_.topic()).add(std::move(changes));
    }

  private:
    [[noreturn]] void reject_stale() const { transaction_.locks().reject_stale(*table_.topic()); }

    ClientContext& context_;
    KeyedTable& table_;
    LogTransaction& transaction_;
    /// The latest offset of each entry that this object has locked.
    std::map<std::string, std::int64_t> latest_;
};

void change(ClientContext& context, const std::string& table, const Entries& entries,
            bool must_be_new = false) {
    if (entries.empty()) return;
    context.RunFunctionInTransaction([&] {
        EntryWriter writer(context, table);
        std::vector<std::string> names;
        for (const auto& [entry, is_there] : entries) names.push_back(entry);
        writer.lock(names, contract::LockWait::kBlock);
        if (must_be_new && SessionState::of(context)->statement.can_restart)
            writer.expect_new(entries);
        writer.write(entries);
    });
}

}  // namespace

void claim_keys(ClientContext& context, const std::string& table, const std::string& constraint,
                const Keys& added, const Keys& removed, bool has_conflict_clause) {
    Entries entries;
    if (is_encrypted_table(context, table)) {
        if (!added.empty()) entries[constraint + " all"] = true;
        return change(context, table, entries, has_conflict_clause);
    }
    const auto entry_of = [&](const Key& key) {
        const digest::Bytes hash = key_digest(key);
        return constraint + ' ' + hex(ByteView(hash).first(kHashBytes));
    };
    for (const Key& key : removed) entries[entry_of(key)] = false;
    for (const Key& key : added) entries[entry_of(key)] = true;
    change(context, table, entries, has_conflict_clause);
}

void claim_references(ClientContext& context, const std::string& table,
                      const schema::Constraint& foreign_key, const Keys& keys) {
    const unsigned lane = context.registered_state->GetOrCreate<Lane>("dlog_lane")->number;
    const std::set<std::string> buckets = buckets_of(context, table, foreign_key, keys);
    context.RunFunctionInTransaction([&] {
        EntryWriter writer(context, table);
        writer.write(writer.lock_lanes(buckets, lane));
    });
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
