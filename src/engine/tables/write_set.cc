#include "tables/write_set.h"

#include <utility>

#include "base/assert.h"

namespace dlog::duck {

namespace {

/// The row was made and deleted in the same transaction.
bool needs_no_record(const RowChange& change) {
    return change.expected == contract::kNoRecord && !change.value;
}

}  // namespace

void Changes::add(std::vector<RowChange> changes) {
    DLOG_ASSERT(taken_ == 0, taken_);
    if (step_ > 0 && (undos_.empty() || undos_.back().step != step_))
        undos_.push_back({.step = step_, .size = changes_.size()});
    for (RowChange& change : changes) {
        if (change.stray) {
            DLOG_ASSERT(!change.value);
            if (stray_places_.try_emplace({*change.stray, change.key}, changes_.size()).second)
                changes_.push_back(std::move(change));
            continue;
        }
        const auto [place, is_new] = places_.try_emplace(change.key, changes_.size());
        if (is_new) {
            changes_.push_back(std::move(change));
            continue;
        }
        std::optional<std::string>& value = changes_[place->second].value;
        if (step_ > 0 && place->second < undos_.back().size)
            undos_.back().values.try_emplace(place->second, std::move(value));
        value = std::move(change.value);
    }
}

void Changes::set_step(std::uint64_t step) {
    step_ = step;
    if (step == 0) undos_.clear();
}

void Changes::roll_back_to(std::uint64_t step) {
    for (; !undos_.empty() && undos_.back().step >= step; undos_.pop_back()) {
        for (auto& [place, value] : undos_.back().values) changes_[place].value = std::move(value);
        for (; changes_.size() > undos_.back().size; changes_.pop_back()) {
            const RowChange& last = changes_.back();
            if (last.stray)
                stray_places_.erase({*last.stray, last.key});
            else
                places_.erase(last.key);
        }
    }
}

const RowChange* Changes::find(const std::string& key, std::optional<std::int32_t> stray) const {
    if (stray) {
        const auto place = stray_places_.find({*stray, key});
        return place == stray_places_.end() ? nullptr : &changes_[place->second];
    }
    const auto place = places_.find(key);
    return place == places_.end() ? nullptr : &changes_[place->second];
}

std::vector<contract::NewRecord> Changes::take(const contract::TopicPtr& topic) {
    constexpr std::size_t kAtOnce = 10000;
    std::vector<contract::NewRecord> records;
    for (; taken_ < changes_.size() && records.size() < kAtOnce; ++taken_) {
        const RowChange& change = changes_[taken_];
        if (needs_no_record(change)) continue;
        records.push_back({.topic = topic,
                           .partition = change.stray,
                           .key = change.key,
                           .value = change.value,
                           .expected = change.expected});
    }
    return records;
}

std::vector<RowChange> Changes::take_written() {
    DLOG_ASSERT(taken_ == changes_.size(), taken_, changes_.size());
    places_.clear();
    stray_places_.clear();
    std::erase_if(changes_, needs_no_record);
    return std::exchange(changes_, {});
}

}  // namespace dlog::duck
