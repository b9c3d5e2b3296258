#include "contract/staged_topics.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/lookup.h"
#include "base/parse_number.h"
#include "base/rank.h"
#include "contract/topic_name.h"

namespace dlog::contract {
namespace {

/// The prefix of provisional ids, which no real topic id has.
constexpr const char* kNewId = "staged-";

/// The log derives the model from the columns unless a setting names it.
Topic with_model(Topic topic) {
    const bool is_plain = topic.model.empty() || topic.model == "log" || topic.model == "table";
    if (is_plain) topic.model = topic.is_keyed() ? "table" : "log";
    return topic;
}

}  // namespace

StagedTopic StagedTopic::of(NewTopic topic) {
    // Ids must be unique in the process, because sessions share caches keyed by topic id.
    static std::atomic<std::uint64_t> made = 0;
    Topic now = changed_topic(
        {.name = topic.name, .id = kNewId + std::to_string(++made)},
        {.fields = topic.fields, .settings = topic.settings, .dropped = topic.dropped});
    now.authors = value_or_empty(topic.settings, "sql.authors");
    const std::string_view partitions = value_or_empty(topic.settings, "partitions");
    now.partition_count = std::max(parse_prefix(partitions, now.partition_count), 1);
    const auto setting = [&](std::string_view name) {
        return value_or_empty(topic.settings, std::string(name));
    };
    now.strategy = parse_strategy(setting(kStrategySetting), setting(kStrategyHeaderSetting),
                                  setting(kStrategyFieldSetting), setting(kStrategyRuleSetting))
                       .value_or(CompactionStrategy());
    const bool is_compacted = value_or_empty(topic.settings, "cleanup.policy").contains("compact");
    if (value_or_empty(topic.settings, "columns") == "never" || (is_compacted && !now.is_keyed()))
        now.columns = ColumnPolicy::kNever;
    return {.now = std::make_shared<const Topic>(with_model(std::move(now))),
            .created = std::move(topic)};
}

bool StagedTopic::is_new(const Topic& topic) {
    return topic.id.starts_with(kNewId);
}

void StagedTopic::alter(const TopicChange& more) {
    is_change_optional = false;
    if (more.fields) {
        change.fields = more.fields;
        change.dropped = more.dropped;
    }
    for (const auto& [name, value] : more.settings) change.settings[name] = value;
    now = std::make_shared<const Topic>(with_model(changed_topic(*now, more)));
}

void StagedTopic::rename(std::string name) {
    Topic renamed = *now;
    if (committed)
        renamed.log_name = committed->address() == name ? "" : committed->address();
    else
        created.name = name;
    renamed.name = std::move(name);
    now = std::make_shared<const Topic>(std::move(renamed));
}

void StagedTopic::follow_rename(const std::map<std::string, std::string>& settings) {
    for (const auto& [name, value] : settings)
        if (committed == nullptr || change.settings.contains(name)) change.settings[name] = value;
    now = std::make_shared<const Topic>(changed_topic(*now, {.settings = settings}));
}

NewTopic StagedTopic::to_create() const {
    DLOG_ASSERT(committed == nullptr, now->name);
    NewTopic topic = created;
    if (change.fields) {
        topic.fields = *change.fields;
        topic.dropped = change.dropped;
    }
    for (const auto& [name, value] : change.settings) {
        topic.settings[name] = value;
        if (value.empty()) topic.settings.erase(name);
    }
    return topic;
}

const StagedTopic* StagedTopics::find(std::string_view id) const {
    const auto found = std::ranges::find_if(
        topics_, [&](const StagedTopic& topic) { return topic.now->id == id; });
    return found == topics_.end() ? nullptr : &*found;
}

void StagedTopics::put(StagedTopic topic, Step step) {
    const StagedTopic* const known = find(topic.now->id);
    const auto place = known ? static_cast<std::size_t>(known - topics_.data()) : topics_.size();
    if (step > 0) history_.push_back({step, place, known ? std::optional(*known) : std::nullopt});
    if (known == nullptr) topics_.emplace_back();
    topics_[place] = std::move(topic);
}

void StagedTopics::roll_back_to(Step step) {
    for (; !history_.empty() && history_.back().step >= step; history_.pop_back()) {
        Earlier& earlier = history_.back();
        DLOG_ASSERT(earlier.topic || earlier.place + 1 == topics_.size(), earlier.place);
        if (earlier.topic)
            topics_[earlier.place] = *std::move(earlier.topic);
        else
            topics_.pop_back();
    }
}

bool StagedTopics::hides(const Topic& committed) const {
    return std::ranges::any_of(topics_, [&](const StagedTopic& topic) {
        return topic.now->id == committed.id || topic.now->name == committed.name;
    });
}

TopicPtr StagedTopics::find_name(std::string_view name, const TopicPtr& committed) const {
    if (topics_.empty()) return committed;
    std::map<std::string, TopicPtr, std::less<>> similar;
    if (committed && !hides(*committed)) similar.emplace(committed->name, committed);
    for (const StagedTopic& topic : topics_)
        if (!topic.is_dropped && equal_ignoring_case(topic.now->name, name))
            similar.emplace(topic.now->name, topic.now);
    const auto found = similar.find(name_of_topic(similar, name, [](auto&&) { return true; }));
    return found == similar.end() ? nullptr : found->second;
}

void StagedTopics::overlay(std::vector<TopicPtr>& topics) const {
    if (topics_.empty()) return;
    std::map<std::string, TopicPtr> by_name;
    for (const TopicPtr& topic : topics)
        if (!hides(*topic)) by_name[topic->name] = topic;
    for (const StagedTopic& topic : topics_) {
        if (topic.is_dropped) continue;
        by_name[topic.now->name] = topic.now;
        // Copy `is_readable` from the topic listing, the only source that reports whether the user
        // may read a topic.
        const auto listed = std::ranges::find(topics, topic.now->id, &Topic::id);
        if (listed == topics.end() || (*listed)->is_readable) continue;
        auto unreadable = std::make_shared<Topic>(*topic.now);
        unreadable->is_readable = false;
        by_name[topic.now->name] = std::move(unreadable);
    }
    topics.clear();
    for (auto& [name, topic] : by_name) topics.push_back(std::move(topic));
}

}  // namespace dlog::contract
