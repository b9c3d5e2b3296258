/// The partition counts are derived in the steps of Kafka Streams' StreamsPartitionAssignor:
/// 1. A repartition topic without a fixed count gets the largest count among the inputs of the
///    subtopologies that write it.
/// 2. The repartition topics of a copartition group get the count of the group's other topics.
/// 3. A subtopology has as many tasks, and its changelog topics as many partitions, as its largest
///    input has partitions.
#include "coordination/topology/topology.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/system_topics.h"

namespace dlog::topology {

namespace {

using CopartitionGroup = protocol::StreamsGroupHeartbeatRequest::CopartitionGroup;
using Counts = std::map<std::string, std::int32_t, std::less<>>;

constexpr std::size_t kNameBytesMax = 249;
constexpr std::size_t kListedNamesMax = 5;

std::string list_names(const std::set<std::string_view>& names) {
    std::string text;
    std::size_t count = 0;
    for (const std::string_view name : names) {
        if (count++ == kListedNamesMax) {
            return text + " and " + std::to_string(names.size() - kListedNamesMax) + " more";
        }
        text += (text.empty() ? "" : ", ") + std::string(name);
    }
    return text;
}

/// Returns the subtopologies so that the writers of a repartition topic precede its readers. Those
/// in or after a cycle are missing. A topic with a fixed partition count imposes no order.
std::vector<const Subtopology*> writers_first(const Topology& topology) {
    std::map<std::string_view, std::size_t> unlisted_writers;
    for (const Subtopology& one : topology.subtopologies) {
        for (const std::string& sink : one.repartition_sink_topics) ++unlisted_writers[sink];
    }
    std::vector<const Subtopology*> order;
    std::map<std::string_view, std::vector<const Subtopology*>> readers;
    std::map<const Subtopology*, std::size_t> unresolved_inputs;
    for (const Subtopology& one : topology.subtopologies) {
        for (const TopicInfo& input : one.repartition_source_topics) {
            if (input.partitions > 0) continue;
            readers[input.name].push_back(&one);
            ++unresolved_inputs[&one];
        }
        if (!unresolved_inputs.contains(&one)) order.push_back(&one);
    }
    for (std::size_t i = 0; i < order.size(); ++i) {
        for (const std::string& sink : order[i]->repartition_sink_topics) {
            if (--unlisted_writers[sink] > 0) continue;
            for (const Subtopology* const reader : readers[sink]) {
                if (--unresolved_inputs[reader] == 0) order.push_back(reader);
            }
        }
    }
    return order;
}

std::expected<void, std::string> check_subtopology(const Subtopology& one) {
    if (!one.source_topic_regex.empty()) {
        return std::unexpected(
            "subscribes to a pattern, which streams groups do not support. Name the topics, or "
            "set group.protocol=classic");
    }
    if (inputs_of(one).empty()) return std::unexpected("has no source topic");
    const auto is_invalid = [](const TopicInfo& topic) {
        return topic.partitions < 0 || topic.partitions > kTasksMax;
    };
    if (std::ranges::any_of(one.repartition_source_topics, is_invalid) ||
        std::ranges::any_of(one.state_changelog_topics, &TopicInfo::partitions)) {
        return std::unexpected("has an internal topic with an invalid partition count");
    }
    const auto are_below = [](const std::vector<std::int16_t>& indexes, std::size_t size) {
        return std::ranges::all_of(
            indexes, [&](std::int16_t index) { return index >= 0 && std::cmp_less(index, size); });
    };
    for (const CopartitionGroup& group : one.copartition_groups) {
        if (!are_below(group.source_topics, one.source_topics.size()) ||
            !are_below(group.repartition_source_topics, one.repartition_source_topics.size())) {
            return std::unexpected("has a copartition group with an unknown topic");
        }
    }
    return {};
}

std::size_t references_of(const Subtopology& one) {
    std::size_t count = one.source_topics.size() + one.repartition_sink_topics.size() +
                        one.repartition_source_topics.size() + one.state_changelog_topics.size();
    for (const auto* const list : {&one.repartition_source_topics, &one.state_changelog_topics}) {
        for (const TopicInfo& topic : *list) count += topic.topic_configs.size();
    }
    for (const CopartitionGroup& group : one.copartition_groups) {
        count += 1 + group.source_topics.size() + group.repartition_source_topics.size();
    }
    return count;
}

/// Derives the partition counts of one topology, whose source topics all exist.
class Planner {
  public:
    Planner(const Topology& topology, const PartitionCounts& existing)
        : topology_(topology), existing_(existing) {}

    std::expected<Layout, std::string> plan() && {
        count_repartition_topics();
        for (const Subtopology& one : topology_.subtopologies) {
            for (const CopartitionGroup& group : one.copartition_groups) {
                if (!copartition(one, group)) return std::unexpected(mismatch_text(one, group));
            }
        }
        Layout layout;
        std::int64_t task_count = 0;
        for (const Subtopology& one : topology_.subtopologies) {
            const std::int32_t count = largest_input(one);
            task_count += count;
            for (const std::string_view input : inputs_of(one)) {
                layout.input_partitions.emplace(input, count_of(input));
            }
            layout.tasks.push_back({.subtopology_id = one.subtopology_id,
                                    .count = count,
                                    .is_stateful = !one.state_changelog_topics.empty()});
            for (const TopicInfo& changelog : one.state_changelog_topics) {
                // An optimized topology uses a source topic as its changelog.
                if (std::ranges::count(one.source_topics, changelog.name) > 0) continue;
                counts_[changelog.name] = std::max(counts_[changelog.name], count);
            }
        }
        if (task_count > kTasksMax) {
            return std::unexpected("The topology has " + std::to_string(task_count) +
                                   " tasks, and the limit is " + std::to_string(kTasksMax) + ".");
        }
        layout.internal_partitions = std::move(counts_);
        return layout;
    }

  private:
    [[nodiscard]] std::int32_t count_of(std::string_view topic) const {
        const auto found = counts_.find(topic);
        return found == counts_.end() ? existing_(topic) : found->second;
    }
    [[nodiscard]] std::int32_t largest_input(const Subtopology& one) const {
        std::int32_t largest = 0;
        for (const std::string_view topic : inputs_of(one)) {
            largest = std::max(largest, count_of(topic));
        }
        return largest;
    }
    void count_repartition_topics() {
        for (const Subtopology& one : topology_.subtopologies) {
            for (const TopicInfo& input : one.repartition_source_topics) {
                counts_[input.name] = std::max(counts_[input.name], input.partitions);
                if (input.partitions > 0) fixed_.insert(input.name);
            }
        }
        for (const Subtopology* const one : writers_first(topology_)) {
            const std::int32_t largest = largest_input(*one);
            for (const std::string& sink : one->repartition_sink_topics) {
                const auto found = counts_.find(sink);
                if (found == counts_.end() || fixed_.contains(sink)) continue;
                found->second = std::max(found->second, largest);
            }
        }
    }
    static std::set<std::string_view> members_of(const Subtopology& one,
                                                 const CopartitionGroup& group) {
        std::set<std::string_view> names;
        for (const std::int16_t index : group.source_topics) {
            names.insert(one.source_topics.at(static_cast<std::size_t>(index)));
        }
        for (const std::int16_t index : group.repartition_source_topics) {
            names.insert(one.repartition_source_topics.at(static_cast<std::size_t>(index)).name);
        }
        return names;
    }
    /// Returns false if the group has two topics whose counts are given and differ.
    bool copartition(const Subtopology& one, const CopartitionGroup& group) {
        const std::set<std::string_view> names = members_of(one, group);
        std::int32_t given = 0;
        std::int32_t largest = 0;
        for (const std::string_view name : names) {
            const std::int32_t count = count_of(name);
            largest = std::max(largest, count);
            if (counts_.contains(name) && !fixed_.contains(name)) continue;
            if (given != 0 && given != count) return false;
            given = count;
        }
        for (const std::string_view name : names) {
            const auto found = counts_.find(name);
            if (found != counts_.end()) found->second = given == 0 ? largest : given;
        }
        return true;
    }
    static std::string mismatch_text(const Subtopology& one, const CopartitionGroup& group) {
        return "These topics are joined, so they need the same number of partitions: " +
               list_names(members_of(one, group)) + ".";
    }

    const Topology& topology_;
    const PartitionCounts& existing_;
    Counts counts_;
    std::set<std::string_view> fixed_;
};

/// Sets the status of a layout whose internal topics are missing or have other partition counts.
void compare_internal_topics(const Topology& topology, const PartitionCounts& partitions_of,
                             Layout& layout) {
    std::set<std::string_view> missing;
    for (const Subtopology& one : topology.subtopologies) {
        for (const auto* const list :
             {&one.repartition_source_topics, &one.state_changelog_topics}) {
            for (const TopicInfo& topic : *list) {
                const auto required = layout.internal_partitions.find(topic.name);
                if (required == layout.internal_partitions.end()) continue;
                const std::int32_t actual = partitions_of(topic.name);
                if (actual == 0 && missing.insert(topic.name).second)
                    layout.missing_topics.emplace_back(topic).partitions = required->second;
                if (actual == 0 || actual == required->second) continue;
                layout.missing_topics.clear();
                layout.status = {StatusCode::kIncorrectlyPartitionedTopics,
                                 "The internal topic " + topic.name + " has " +
                                     std::to_string(actual) + " partitions instead of " +
                                     std::to_string(required->second) +
                                     ". Reset the application, or use another application.id."};
                return;
            }
        }
    }
    if (missing.empty()) return;
    layout.status = {StatusCode::kMissingInternalTopics,
                     "Internal topics are missing: " + list_names(missing) + "."};
}

}  // namespace

std::vector<std::string_view> inputs_of(const Subtopology& subtopology) {
    std::vector<std::string_view> names(subtopology.source_topics.begin(),
                                        subtopology.source_topics.end());
    for (const TopicInfo& input : subtopology.repartition_source_topics) {
        names.push_back(input.name);
    }
    return names;
}

std::set<std::string_view> topics_of(const Topology& topology) {
    std::set<std::string_view> names;
    for (const Subtopology& one : topology.subtopologies) {
        for (const std::string_view input : inputs_of(one)) names.insert(input);
        names.insert(one.repartition_sink_topics.begin(), one.repartition_sink_topics.end());
        for (const TopicInfo& changelog : one.state_changelog_topics) names.insert(changelog.name);
    }
    return names;
}

std::expected<void, std::string> check_topology(const Topology& topology) {
    std::size_t references = 0;
    for (const Subtopology& one : topology.subtopologies) references += references_of(one);
    if (topology.subtopologies.size() > kSubtopologiesMax || references > kTopicReferencesMax) {
        return std::unexpected("A topology can have " + std::to_string(kSubtopologiesMax) +
                               " subtopologies, and name topics or their settings " +
                               std::to_string(kTopicReferencesMax) + " times.");
    }
    std::set<std::string_view> ids;
    std::set<std::string_view> inputs;
    for (const Subtopology& one : topology.subtopologies) {
        if (one.subtopology_id.size() > kNameBytesMax || !ids.insert(one.subtopology_id).second) {
            return std::unexpected("A subtopology id is too long or not unique.");
        }
        for (const std::string_view input : inputs_of(one)) {
            if (inputs.insert(input).second) continue;
            return std::unexpected("The topology reads a topic twice: " +
                                   std::string(input.substr(0, kNameBytesMax)));
        }
        if (const auto checked = check_subtopology(one); !checked) {
            return std::unexpected("Subtopology " + one.subtopology_id + " " + checked.error() +
                                   ".");
        }
    }
    for (const std::string_view name : topics_of(topology)) {
        if (name.empty() || name.size() > kNameBytesMax || has_system_prefix(name)) {
            return std::unexpected("A topic name is empty, too long or reserved: " +
                                   std::string(name.substr(0, kNameBytesMax)));
        }
    }
    if (writers_first(topology).size() != topology.subtopologies.size()) {
        return std::unexpected("A repartition topic has no writer, or depends on itself.");
    }
    return {};
}

Layout lay_out(const Topology& topology, const PartitionCounts& partitions_of) {
    std::set<std::string_view> missing;
    for (const Subtopology& one : topology.subtopologies) {
        for (const std::string& source : one.source_topics) {
            if (partitions_of(source) == 0) missing.insert(source);
        }
    }
    if (!missing.empty()) {
        return {.status = Status{StatusCode::kMissingSourceTopics,
                                 "Source topics are missing: " + list_names(missing) + "."}};
    }
    auto layout = Planner(topology, partitions_of).plan();
    if (!layout) {
        return {.status = Status{StatusCode::kIncorrectlyPartitionedTopics, layout.error()}};
    }
    compare_internal_topics(topology, partitions_of, *layout);
    if (layout->status) layout->tasks.clear();
    DLOG_ASSERT(layout->status || layout->missing_topics.empty());
    return *std::move(layout);
}

}  // namespace dlog::topology
