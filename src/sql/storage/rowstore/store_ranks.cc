#include "rowstore/store_ranks.h"

#include <algorithm>
#include <map>
#include <string>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/siphash.h"
#include "base/sorted.h"
#include "cel/rules/rank_rule.h"
#include "duck/result_reader.h"
#include "rowstore/row_index.h"
#include "rowstore/row_lookup.h"
#include "rowstore/store_files.h"
#include "rowstore/store_table.h"
#include "rowstore/tail.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {

using duckdb::FlatVector;

CompactionStrategy compiled_strategy(const CompactionStrategy& strategy) {
    auto compiled = rules::compile_strategy(strategy);
    if (compiled) return *std::move(compiled);
    throw duckdb::InvalidInputException("compaction.strategy.rule is invalid: %s",
                                        compiled.error());
}

Rank rank_of_record(const CompactionStrategy& strategy, const contract::Record& record) {
    RankInput input{.offset = record.offset, .timestamp_ms = record.timestamp_ms};
    // Compaction does not decode values.
    const std::string_view stored = record.decoding ? record.decoding->stored_value : record.value;
    if (stored.data() != nullptr) input.value = stored;
    std::vector<RankHeader> headers;
    for (const contract::Header& header : record.headers) {
        if (header.name == strategy.source) input.header = header.value.value_or("");
        if (strategy.rule) headers.push_back({header.name, header.value});
    }
    input.headers = headers;
    return dlog::rank_of(strategy, input);
}

std::vector<Rank> find_row_ranks(duckdb::ClientContext& context, const KeyedTable& table,
                                 const StoreAt& store, std::span<const std::string_view> keys) {
    DLOG_ASSERT(!store.overlay && table.topic()->strategy.is_ranked());
    const StoreState& view = *store.view;
    std::vector<Rank> ranks(keys.size(), kLowestRank);
    std::map<std::string_view, Rank*> merged;
    for (std::size_t i = 0; i < keys.size(); ++i) {
        if (const auto version = view.tail->newest(keys[i], store.end))
            ranks[i] = version->rank;
        else
            merged.emplace(keys[i], &ranks[i]);
    }
    std::vector<std::string_view> merged_keys;
    for (const auto& [key, rank] : merged) merged_keys.push_back(key);
    std::map<std::int64_t, Rank*> by_offset;
    RowLookup lookup(context, table, {&store, 1},
                     {view.place_of(RowPart::kKey), view.place_of(RowPart::kOffset)});
    lookup.include_invalid_keys();
    lookup.search_keys(std::move(merged_keys), [&](duckdb::DataChunk& rows, duckdb::idx_t row) {
        by_offset.emplace(FlatVector::GetData<std::int64_t>(rows.data[1])[row],
                          merged.at(bytes_at(rows.data[0], row)));
    });
    if (by_offset.empty()) return ranks;

    const auto use = [&](duckdb::DataChunk& rows) {
        for (duckdb::idx_t row = 0; row < rows.size(); ++row) {
            const auto found = by_offset.find(FlatVector::GetData<std::int64_t>(rows.data[0])[row]);
            if (found != by_offset.end())
                *found->second = FlatVector::GetData<Rank>(rows.data[1])[row];
        }
    };
    StoreTable stored(context, view.database, "ranks");
    const auto index = view.indexes->of(context, stored, 0, Making::kAtOnce);
    std::vector<std::int64_t> places;
    const auto find = [&](const auto& row) {
        const std::int64_t offset = row.first;
        return index->find(hash_of({reinterpret_cast<const char*>(&offset), sizeof(offset)}),
                           SIZE_MAX, places);
    };
    if (index && std::ranges::all_of(by_offset, find)) {
        sort_unique(places);
        stored.fetch(places, {0, 1}, use);
    } else {
        stored.scan({0, 1}, use);
    }
    return ranks;
}

StoreRanks::Key StoreRanks::key_of(std::string_view text) {
    // These hashes depend on the per-process secret, so an attacker cannot choose colliding keys.
    static const Key secret{hash_of("low half"), hash_of("high half")};
    const auto [low, high] = SipHash<2, 4>::wide(as_bytes(text), secret.first, secret.second);
    return {low, high};
}

void StoreRanks::load(duckdb::Connection& connection, const StoreState& view) {
    ranks_.clear();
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

void StoreRanks::take(std::span<const contract::Record> records, Tail& tail) {
    for (const contract::Record& record : records) {
        if (record.key.data() == nullptr) continue;
        const auto stand_in = escaped_key(record.key);
        const Key key = key_of(stand_in ? *stand_in : record.key);
        const Rank rank = rank_of_record(strategy_, record);
        const auto held = ranks_.find(key);
        const bool is_deletion = record.value.data() == nullptr;
        if (held != ranks_.end() && !replaces_winner(is_deletion, rank, held->second)) continue;
        tail.append(record, rank);
        if (rank == kLowestRank)
            ranks_.erase(key);
        else
            ranks_[key] = rank;
    }
}

void StoreRanks::write(duckdb::Connection& connection, const StoreState& view) {
    std::vector<std::pair<std::int64_t, Rank>> merged;
    for (std::int64_t place = 0; place < view.tail_count; ++place) {
        const Tail::Version version = view.tail->at(place);
        if (version.rank != kLowestRank) merged.emplace_back(version.record.offset, version.rank);
    }
    // Stale entries for expired versions are harmless, so delete them only when they outnumber the
    // others.
    const std::string path = view.path_of("ranks");
    const std::string versions = "(SELECT pos FROM " + view.path_of("base") +
                                 " UNION ALL SELECT pos FROM " + view.path_of("hist") + ')';
    const auto counts =
        run(connection, "SELECT count(*), (SELECT count(*) FROM " + versions + ") FROM " + path);
    if (counts->GetValue<std::int64_t>(0, 0) > 2 * counts->GetValue<std::int64_t>(1, 0))
        run(connection, "DELETE FROM " + path + " WHERE pos NOT IN " + versions);
    if (merged.empty()) return;
    connection.context->RunFunctionInTransaction([&] {
        StoreTable table(*connection.context, view.database, "ranks");
        StoreTable::Appender to(table);
        duckdb::DataChunk rows;
        rows.Initialize(*connection.context,
                        {duckdb::LogicalType::BIGINT, duckdb::LogicalType::UBIGINT});
        for (const auto& one : merged) {
            FlatVector::GetData<std::int64_t>(rows.data[0])[rows.size()] = one.first;
            FlatVector::GetData<Rank>(rows.data[1])[rows.size()] = one.second;
            rows.SetCardinality(rows.size() + 1);
            if (rows.size() < STANDARD_VECTOR_SIZE && &one != &merged.back()) continue;
            to.append(rows);
            rows.Reset();
        }
        to.finish();
    });
}

}  // namespace dlog::duck
