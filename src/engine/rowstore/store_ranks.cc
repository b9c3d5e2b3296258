#include "rowstore/store_ranks.h"

#include <algorithm>
#include <string>

#include "base/bytes.h"
#include "base/siphash.h"
#include "duck/result_reader.h"
#include "rowstore/row_index.h"
#include "rowstore/store_files.h"
#include "rowstore/store_table.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {

using duckdb::FlatVector;

StoreRanks::Key StoreRanks::key_of(std::string_view text) {
    // These hashes depend on the per-process secret, so an attacker cannot choose colliding keys.
    static const Key secret{hash_of("low half"), hash_of("high half")};
    const auto [low, high] = SipHash<2, 4>::wide(as_bytes(text), secret.first, secret.second);
    return {low, high};
}

Rank StoreRanks::rank_of(const contract::Record& record) const {
    RankInput input{.offset = record.offset, .timestamp_ms = record.timestamp_ms};
    if (record.value.data() != nullptr) input.value = record.value;
    for (const contract::Header& header : record.headers)
        if (header.name == strategy_.source) input.header = header.value.value_or("");
    return dlog::rank_of(strategy_, input);
}

void StoreRanks::load(duckdb::Connection& connection, const StoreState& view) {
    const std::lock_guard lock(mutex_);
    ranks_.clear();
    unmerged_.clear();
    run(connection,
        "CREATE TABLE IF NOT EXISTS " + view.path_of("ranks") + "(pos BIGINT, score UBIGINT)");
    ResultReader rows(connection.SendQuery("SELECT key, score FROM " + view.path_of("base") +
                                           " JOIN " + view.path_of("ranks") + " USING (pos)"));
    while (const auto chunk = rows.next()) {
        for (duckdb::idx_t row = 0; row < chunk->size(); ++row)
            ranks_[key_of(bytes_at(chunk->data[0], row))] =
                FlatVector::GetData<Rank>(chunk->data[1])[row];
    }
}

std::vector<contract::Record> StoreRanks::take(std::span<const contract::Record> records) {
    std::vector<contract::Record> winners;
    const std::lock_guard lock(mutex_);
    for (const contract::Record& record : records) {
        if (record.key.data() == nullptr) continue;
        const auto stand_in = escaped_key(record.key);
        const Key key = key_of(stand_in ? *stand_in : record.key);
        const Rank rank = rank_of(record);
        const auto held = ranks_.find(key);
        const bool is_deletion = record.value.data() == nullptr;
        if (held != ranks_.end() && !replaces_winner(is_deletion, rank, held->second)) continue;
        winners.push_back(record);
        if (rank == kLowestRank) {
            ranks_.erase(key);
            continue;
        }
        ranks_[key] = rank;
        unmerged_.push_back({.offset = record.offset, .rank = rank});
    }
    return winners;
}

void StoreRanks::write(duckdb::Connection& connection, const StoreState& view,
                       std::int64_t base_count) const {
    std::unique_lock lock(mutex_);
    const std::vector<Unmerged> merged(
        unmerged_.begin(), std::ranges::lower_bound(unmerged_, view.end, {}, &Unmerged::offset));
    lock.unlock();
    // Stale entries for replaced rows are harmless, so delete them only when they outnumber the
    // current rows.
    const std::string path = view.path_of("ranks");
    const auto stored = run(connection, "SELECT count(*) FROM " + path);
    if (stored->GetValue<std::int64_t>(0, 0) > 2 * base_count)
        run(connection, "DELETE FROM " + path + " WHERE pos NOT IN (SELECT pos FROM " +
                            view.path_of("base") + ")");
    if (merged.empty()) return;
    connection.context->RunFunctionInTransaction([&] {
        StoreTable table(*connection.context, view.database, "ranks");
        StoreTable::Appender to(table);
        duckdb::DataChunk rows;
        rows.Initialize(*connection.context,
                        {duckdb::LogicalType::BIGINT, duckdb::LogicalType::UBIGINT});
        for (const Unmerged& one : merged) {
            FlatVector::GetData<std::int64_t>(rows.data[0])[rows.size()] = one.offset;
            FlatVector::GetData<Rank>(rows.data[1])[rows.size()] = one.rank;
            rows.SetCardinality(rows.size() + 1);
            if (rows.size() < STANDARD_VECTOR_SIZE && &one != &merged.back()) continue;
            to.append(rows);
            rows.Reset();
        }
        to.finish();
    });
}

void StoreRanks::note_merged(std::int64_t end) {
    const std::lock_guard lock(mutex_);
    std::erase_if(unmerged_, [&](const Unmerged& one) { return one.offset < end; });
}

}  // namespace dlog::duck
