#include "duck/changes.h"

#include <utility>

#include "base/assert.h"

namespace dlog::duck {

namespace {

/// The row was made and deleted in the same transaction.
bool needs_no_record(const RowChange& change) {
    return change.expected == engine::kNoRecord && !change.value;
}

}  // namespace

void Changes::add(std::vector<RowChange> changes) {
    DLOG_ASSERT(taken_ == 0, taken_);
    for (RowChange& change : changes) {
        const auto [place, is_new] = places_.try_emplace(change.key, changes_.size());
        if (is_new)
            changes_.push_back(std::move(change));
        else
            changes_[place->second].value = std::move(change.value);
    }
}

const RowChange* Changes::find(const std::string& key) const {
    const auto place = places_.find(key);
    return place == places_.end() ? nullptr : &changes_[place->second];
}

std::vector<engine::NewRecord> Changes::take(const engine::TopicPtr& topic) {
    constexpr std::size_t kAtOnce = 10000;
    std::vector<engine::NewRecord> records;
    for (; taken_ < changes_.size() && records.size() < kAtOnce; ++taken_) {
        const RowChange& change = changes_[taken_];
        if (needs_no_record(change)) continue;
        records.push_back({.topic = topic,
                           .key = change.key,
                           .value = change.value,
                           .expected = change.expected});
    }
    return records;
}

std::vector<RowChange> Changes::take_written() {
    DLOG_ASSERT(taken_ == changes_.size(), taken_, changes_.size());
    places_.clear();
    std::erase_if(changes_, needs_no_record);
    return std::exchange(changes_, {});
}

}  // namespace dlog::duck
