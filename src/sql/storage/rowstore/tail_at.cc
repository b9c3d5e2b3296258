#include "rowstore/tail_at.h"

#include "rowstore/overlay.h"

namespace dlog::duck {

std::vector<TailAt> TailAt::all(const StoreAt& store) {
    std::vector<TailAt> tails;
    if (store.view->has_tail_before(store.end)) tails.push_back({store, false});
    if (store.overlay) tails.push_back({store, true});
    return tails;
}

const Tail& TailAt::records() const {
    return is_overlay_ ? *store_.overlay->overlay->records() : *store_.view->tail;
}

std::int64_t TailAt::count() const {
    return is_overlay_ ? store_.overlay->count : store_.view->tail_count;
}

TailRows& TailAt::rows() const {
    return is_overlay_ ? *store_.overlay->rows : *store_.view->tail_rows;
}

StoreIndexes& TailAt::indexes() const {
    return is_overlay_ ? *store_.overlay->indexes : *store_.view->indexes;
}

std::optional<Tail::Version> TailAt::find(std::string_view key) const {
    if (is_overlay_) return store_.overlay->overlay->winner(key, store_.overlay->cut);
    return store_.view->tail->newest(key, store_.end);
}

void TailAt::keep_current(std::vector<Tail::Version>& versions) const {
    const OverlayAt* const above = store_.overlay.get();
    if (is_overlay_) return above->overlay->keep_winners(versions, above->cut);
    std::erase_if(versions, [&](const Tail::Version& version) {
        return !version.is_newest_before(store_.end) ||
               (above != nullptr && above->overlay->winner(version.key_text, above->cut));
    });
}

}  // namespace dlog::duck
