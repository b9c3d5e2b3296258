#include "rowstore/store_transaction.h"

#include "base/assert.h"
#include "contract/staged_log.h"

namespace dlog::duck {

using contract::TopicPtr;

std::shared_ptr<RowStore> StoreTransaction::rows_of(duckdb::ClientContext& context,
                                                    const KeyedTable& table,
                                                    std::int32_t partition) {
    const TopicPtr& topic = table.topic();
    RowStores& stores = *SessionState::of(context)->views;
    const TopicPtr committed = staged().committed(topic);
    if (committed && have_same_rows(*committed, *topic))
        return stores.of(context, table, partition);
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

void StoreTransaction::remember(const TopicPtr& topic, const StoreState& state) {
    DLOG_ASSERT(seen(*topic, state.partition) == nullptr, topic->name);
    seen_.emplace(Partition(topic->id, state.partition), std::pair(topic, state));
}

void StoreTransaction::update_stores(RowStores& stores) {
    for (const TopicPtr& topic : staged().dropped()) stores.forget(*topic);
    for (const contract::Appended& place : staged().appended()) {
        auto* const changed = find_changes(place.topic_id);
        if (changed == nullptr) continue;
        auto& [topic, changes] = *changed;
        if (const auto store = stores.find(*topic, place.partition))
            store->add_written({.place = place, .records = changes.take_written()});
    }
}

void StoreTransaction::discard_stores() {
    for (const auto& [partition, own] : std::exchange(own_stores_, {})) own.second->discard();
}

}  // namespace dlog::duck
