#include "graphs/engine/graph_links.h"

#include <functional>
#include <map>
#include <string_view>

#include "rowstore/store_table.h"

namespace dlog::duck {
namespace {

std::uint64_t hash_of_id(std::int64_t id) {
    return hash_of({reinterpret_cast<const char*>(&id), sizeof(id)});
}

}  // namespace

GraphLinks::GraphLinks(duckdb::QueryResult& rows) {
    std::map<std::string, std::uint32_t, std::less<>> numbers;
    while (const auto chunk = rows.Fetch()) {
        const auto* const ids = duckdb::FlatVector::GetData<std::int64_t>(chunk->data[0]);
        const auto* const from = duckdb::FlatVector::GetData<std::int64_t>(chunk->data[2]);
        const auto* const to = duckdb::FlatVector::GetData<std::int64_t>(chunk->data[3]);
        for (duckdb::idx_t row = 0; row < chunk->size(); ++row) {
            const std::string_view type = bytes_at(chunk->data[1], row);
            auto known = numbers.find(type);
            if (known == numbers.end()) {
                known = numbers.emplace(type, static_cast<std::uint32_t>(numbers.size())).first;
                type_names_.emplace_back(type);
            }
            types_.push_back(known->second);
            links_.push_back({.id = ids[row], .from = from[row], .to = to[row]});
        }
    }
    by_from_ = index_of(&cypher::Link::from);
    by_to_ = index_of(&cypher::Link::to);
}

RowIndex GraphLinks::index_of(End end) const {
    std::vector<RowIndex::Entry> entries;
    entries.reserve(links_.size());
    for (const cypher::Link& link : links_)
        entries.push_back({.hash = static_cast<std::uint32_t>(hash_of_id(link.*end)),
                           .row = static_cast<std::uint32_t>(entries.size())});
    return RowIndex(entries);
}

std::vector<cypher::Link> GraphLinks::follow(std::span<const std::int64_t> nodes,
                                             const cypher::Hop& hop) const {
    std::vector<cypher::Link> found;
    std::vector<std::int64_t> places;
    const auto add = [&](const RowIndex& index, End end, std::int64_t node) {
        places.clear();
        static_cast<void>(index.find(hash_of_id(node), SIZE_MAX, places));
        for (const std::int64_t place : places) {
            const auto at = static_cast<std::size_t>(place);
            if (links_[at].*end == node && hop.has_type(type_names_[types_[at]]))
                found.push_back(links_[at]);
        }
    };
    for (const std::int64_t node : nodes) {
        if (hop.direction != cypher::Direction::kLeft) add(*by_from_, &cypher::Link::from, node);
        if (hop.direction != cypher::Direction::kRight) add(*by_to_, &cypher::Link::to, node);
    }
    return found;
}

}  // namespace dlog::duck
