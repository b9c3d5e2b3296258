#include "contract/untimed_cuts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/result.h"
#include "base/sqlstate.h"

namespace dlog::contract {

void UntimedCuts::note_read(const TopicPtr& topic, std::span<const OffsetRange> cuts) {
    if (!std::ranges::all_of(cuts, &OffsetRange::has_commit_times)) read_[topic->id] = topic;
}

Result<UntimedCuts::Cuts> UntimedCuts::cut_with(std::span<const TopicPtr> topics, Topics others) {
    for (const TopicPtr& topic : topics) others.erase(topic->id);
    for (;;) {
        std::vector<TopicPtr> all(topics.begin(), topics.end());
        for (const auto& [id, topic] : others) all.push_back(topic);
        Result<TopicCuts> found = log_.ranges(all);
        if (found) {
            Cuts cuts;
            for (std::size_t i = 0; i < all.size(); ++i) cuts[all[i]->id] = std::move(found->at(i));
            return cuts;
        }
        DLOG_TRY_ASSIGN(const std::vector<TopicPtr> listed, log_.topics());
        std::set<std::string> readable;
        for (const TopicPtr& topic : listed)
            if (topic->is_readable) readable.insert(topic->id);
        const auto is_gone = [&](const auto& other) { return !readable.contains(other.first); };
        std::erase_if(read_, is_gone);
        if (std::erase_if(others, is_gone) == 0) return std::unexpected(std::move(found).error());
    }
}

Result<TopicCuts> UntimedCuts::latest(std::span<const TopicPtr> topics) {
    TopicCuts cuts;
    if (read_.empty()) {
        DLOG_TRY_ASSIGN(cuts, log_.ranges(topics));
    } else {
        DLOG_TRY_ASSIGN(const Cuts found, cut_with(topics, read_));
        for (const TopicPtr& topic : topics) cuts.push_back(found.at(topic->id));
    }
    for (std::size_t i = 0; i < topics.size(); ++i) note_read(topics[i], cuts.at(i));
    return cuts;
}

Result<UntimedCuts::Cuts> UntimedCuts::cut_keyed_tables(std::span<const TopicPtr> topics) {
    DLOG_TRY_ASSIGN(const std::vector<TopicPtr> listed, log_.topics());
    Topics others = read_;
    for (const TopicPtr& topic : listed)
        if (topic->is_keyed() && topic->is_readable) others[topic->id] = topic;
    Result<Cuts> all = cut_with(topics, std::move(others));
    if (all) return all;
    // One unavailable table must not fail the transactions that do not need it.
    DLOG_TRY_ASSIGN(Cuts own, cut_with(topics, {}));
    failure_ = std::move(all).error();
    return own;
}

Result<TopicCuts> UntimedCuts::lasting(std::span<const TopicPtr> topics) {
    if (!lasting_) {
        DLOG_TRY_ASSIGN(lasting_, cut_keyed_tables(topics));
    }
    std::vector<TopicPtr> missing;
    for (const TopicPtr& topic : topics) {
        const auto known = lasting_->find(topic->id);
        if (known != lasting_->end() && std::ssize(known->second) == topic->partition_count)
            continue;
        if (topic->is_keyed() && (failure_ || known != lasting_->end()))
            return fail(sqlstate::kSerializationFailure,
                        "could not include table \"" + topic->name +
                            "\" in the transaction's snapshot: " +
                            (failure_ ? failure_->message : "it has new partitions"),
                        "Retry the transaction. After dlog cluster upgrade, a transaction depends "
                        "only on its own tables.");
        missing.push_back(topic);
    }
    if (!missing.empty()) {
        DLOG_TRY_ASSIGN(Cuts late, cut_with(missing, {}));
        for (auto& [id, cuts] : late) (*lasting_)[id] = std::move(cuts);
    }
    TopicCuts cuts;
    for (const TopicPtr& topic : topics)
        note_read(topic, cuts.emplace_back(lasting_->at(topic->id)));
    return cuts;
}

void UntimedCuts::renew() {
    lasting_.reset();
    failure_.reset();
}

}  // namespace dlog::contract
