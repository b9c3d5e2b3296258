#include "tables/write_set.h"

#include <utility>

#include "base/assert.h"

namespace dlog::duck {

namespace {

/// True if the row was inserted and deleted in the same transaction.
bool needs_no_record(const RowChange& change) {
    return change.expected == contract::kNoRecord && !change.value;
}

}  // namespace

void Changes::add(std::vector<RowChange> changes) {
    DLOG_ASSERT(taken_ == 0, taken_);
    if (step_ > 0 && (undos_.empty() || undos_.back().step != step_))
        undos_.push_back({.step = step_, .size = changes_.size()});
    for (RowChange& change : changes) {
        // Grow first: a failed allocation must not leave an index entry without its change.
        if (changes_.size() == changes_.capacity()) changes_.reserve(2 * changes_.size() + 1);
        if (change.misplaced) {
            DLOG_ASSERT(!change.value);
            if (misplaced_places_.try_emplace({*change.misplaced, change.key}, changes_.size())
                    .second)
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
    DLOG_ASSERT(step == 0 || step >= step_, step, step_);
    step_ = step;
    if (step == 0) undos_.clear();
}

void Changes::roll_back_to(std::uint64_t step) {
    for (; !undos_.empty() && undos_.back().step >= step; undos_.pop_back()) {
        for (auto& [place, value] : undos_.back().values) changes_[place].value = std::move(value);
        for (; changes_.size() > undos_.back().size; changes_.pop_back()) {
            const RowChange& last = changes_.back();
            if (last.misplaced)
                misplaced_places_.erase({*last.misplaced, last.key});
            else
                places_.erase(last.key);
        }
    }
}

const RowChange* Changes::find(const std::string& key,
                               std::optional<std::int32_t> misplaced) const {
    if (misplaced) {
        const auto place = misplaced_places_.find({*misplaced, key});
        return place == misplaced_places_.end() ? nullptr : &changes_[place->second];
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
                           .partition = change.misplaced,
                           .timestamp_ms = change.timestamp_ms,
                           .key = change.key,
                           .value = change.value,
                           .expected = change.expected});
    }
    return records;
}

std::vector<RowChange> Changes::take_written() {
    DLOG_ASSERT(taken_ == changes_.size(), taken_, changes_.size());
    places_.clear();
    misplaced_places_.clear();
    std::erase_if(changes_, needs_no_record);
    return std::exchange(changes_, {});
}

}  // namespace dlog::duck
