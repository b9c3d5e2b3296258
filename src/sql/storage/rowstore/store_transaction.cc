#include "rowstore/store_transaction.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "contract/staged_log.h"
#include "duck/errors.h"

namespace dlog::duck {

using contract::TopicPtr;

KeyedTable& bound_table(duckdb::ClientContext& context, const char* function) {
    const auto session = SessionState::of(context);
    if (!session || session->bound_table == nullptr)
        raise(sqlstate::kUndefinedFunction,
              std::string("function ") + function + "() does not exist");
    return *session->bound_table;
}

std::shared_ptr<RowStore> StoreTransaction::rows_of(duckdb::ClientContext& context,
                                                    const KeyedTable& table,
                                                    std::int32_t partition) {
    const TopicPtr& topic = table.topic();
    RowStores& stores = *SessionState::of(context)->views;
    const TopicPtr committed = staged().committed(topic);
    if (contract::is_past(*topic)) {
        // An earlier definition must not replace the shared row store.
        auto shared = stores.find(*topic, partition);
        if (shared && !shared->is_broken()) return shared;
    } else if (committed && have_same_rows(*committed, *topic)) {
        return stores.of(context, table, partition);
    }
    const Partition place(topic->id, partition);
    for (auto [at, end] = own_stores_.equal_range(place); at != end; ++at) {
        const auto& [known, store] = at->second;
        if (have_same_rows(*known, *topic) && !store->is_broken()) return store;
    }
    auto store = stores.make_unshared(context, table, partition);
    own_stores_.emplace(place, std::pair(topic, store));
    return store;
}

const StoreState* StoreTransaction::seen(const contract::Topic& topic,
                                         std::int32_t partition) const {
    for (auto [at, end] = seen_.equal_range({topic.id, partition}); at != end; ++at)
        if (have_same_rows(*at->second.first, topic)) return &at->second.second;
    return nullptr;
}

void StoreTransaction::remember(duckdb::ClientContext& client, const TopicPtr& topic,
                                const StoreState& state) {
    DLOG_ASSERT(seen(*topic, state.partition) == nullptr, topic->name);
    auto& database = duckdb::Catalog::GetCatalog(client, state.database).GetAttached();
    duckdb::Transaction::Get(client, database);
    databases_.push_back(&database);
    seen_.emplace(Partition(topic->id, state.partition), std::pair(topic, state));
}

std::shared_ptr<const OverlayAt> StoreTransaction::seen_overlay(
    const StoreState& view, const contract::OffsetRange& cut) const {
    for (const auto& [of, overlay] : overlays_)
        if (of == &view && overlay->cut.end == cut.end && overlay->cut.excluded == cut.excluded)
            return overlay;
    return nullptr;
}

void StoreTransaction::remember_overlay(const StoreState& view,
                                        std::shared_ptr<OverlayAt> overlay) {
    overlay->number = std::ssize(overlays_);
    overlays_.emplace_back(&view, std::move(overlay));
}

std::shared_ptr<const OverlayAt> StoreTransaction::overlay(std::int64_t number) const {
    return overlays_.at(static_cast<std::size_t>(number)).second;
}

/// DuckDB's transaction on a row store pins `base`, which the next merge replaces. It has only
/// read, so it can end here, and the next read begins a new one.
void StoreTransaction::forget_stores() {
    overlays_.clear();
    seen_.clear();
    duckdb::MetaTransaction& all = context.lock()->ActiveTransaction();
    for (duckdb::AttachedDatabase* const database : std::exchange(databases_, {})) {
        auto transaction = all.TryGetTransaction(*database);
        if (!transaction) continue;
        all.RemoveTransaction(*database);
        database->GetTransactionManager().RollbackTransaction(*transaction);
    }
}

void StoreTransaction::update_stores(RowStores& stores) {
    for (const TopicPtr& topic : staged().dropped()) stores.forget(*topic);
    std::map<std::string, std::vector<const contract::Appended*>> places;
    for (const contract::Appended& place : staged().appended())
        places[place.topic_id].push_back(&place);
    for (const auto& [topic_id, partitions] : places) {
        auto* const changed = find_changes(topic_id);
        if (changed == nullptr) continue;
        auto& [topic, changes] = *changed;
        std::vector<RowChange> written = changes.take_written();
        std::size_t count = 0;
        for (const contract::Appended* const place : partitions) count += place->positions.size();
        // The positions also count any records that were written without the write set.
        if (count != written.size()) continue;
        for (const contract::Appended* const place : partitions) {
            const auto store = stores.find(*topic, place->partition);
            if (!store) continue;
            WrittenRun run{.place = *place, .records = {}};
            for (const std::int32_t position : place->positions)
                run.records.push_back(std::move(written.at(static_cast<std::size_t>(position))));
            store->add_written(std::move(run));
        }
    }
}

void StoreTransaction::discard_stores() {
    for (const auto& [partition, own] : std::exchange(own_stores_, {})) own.second->discard();
}

}  // namespace dlog::duck
