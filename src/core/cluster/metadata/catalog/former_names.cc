#include "metadata/catalog/former_names.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "metadata/state.h"

namespace dlog::metadata {

namespace {

/// Not a valid topic name.
constexpr std::string_view kEveryFormerName = "*";
/// A record's framing, node id and time.
constexpr std::size_t kFormerNameRecordBytes = 40;

using FormerNames = std::map<std::string, HybridTime>;

HybridTime stored_name_time(const ConfigMap& stored, std::string_view name) {
    const auto found = stored.find(name);
    return HybridTime(found == stored.end() ? 0 : parse_integer(found->second).value_or(0));
}

void add_former_name(FormerNames& names, const std::string& name, HybridTime until) {
    HybridTime& time = names[name];
    time = std::max(time, until);
}

/// A topic keeps its first and its present name, but those in between expire with its history.
void add_replaced_names(FormerNames& names, const State& state, const FinishRecord& finish) {
    const auto pending = state.pending_changes().find(finish.change_id);
    if (pending == state.pending_changes().end()) return;
    for (const auto& [id, next] : pending->second->topics) {
        const TopicPtr topic = state.topic(id);
        if (topic == nullptr || topic->catalog.current.visibility == Visibility::kNew) continue;
        const std::string& name = topic->catalog.current.name;
        if (name == next.definition.name || name == topic->catalog.first_name) continue;
        add_former_name(names, name, HybridTime(finish.time));
    }
}

FormerNames find_former_names(const State& state, HybridTime now,
                              const std::vector<Record>& records) {
    FormerNames names;
    for (const Record& record : records) {
        const auto* const finish = std::get_if<FinishRecord>(&record);
        if (finish != nullptr && finish->is_committed) {
            now = HybridTime(finish->time);
            add_replaced_names(names, state, *finish);
        }
        const auto* const removal = std::get_if<RemoveTopicRecord>(&record);
        const TopicPtr topic = removal == nullptr ? nullptr : state.topic(removal->topic_id);
        if (topic == nullptr || topic->catalog.current.visibility == Visibility::kNew) continue;
        const CatalogEntry& entry = topic->catalog;
        const HybridTime until =
            std::max(entry.current.time, entry.is_hidden() ? HybridTime{} : now);
        add_former_name(names, entry.first_name, until);
        add_former_name(names, entry.current.name, until);
    }
    return names;
}

void evict_former_names(FormerNames& names) {
    std::vector<std::pair<HybridTime, std::string>> by_time;
    for (const auto& [name, time] : names) {
        if (name != kEveryFormerName) by_time.emplace_back(time, name);
    }
    std::ranges::sort(by_time, std::greater());
    std::size_t bytes = 0;
    for (const auto& [time, name] : by_time) {
        bytes += kFormerNameRecordBytes + name.size();
        if (bytes <= kFormerNamesBytesMax) continue;
        names.erase(name);
        add_former_name(names, std::string(kEveryFormerName), time);
    }
}

}  // namespace

void record_former_names(const State& state, HybridTime now, std::vector<Record>& records) {
    FormerNames names = find_former_names(state, now, records);
    if (names.empty()) return;
    const ConfigMap& stored = state.broker_configs(kFormerNamesNode);
    for (const auto& [name, unused] : stored) {
        add_former_name(names, name, stored_name_time(stored, name));
    }
    evict_former_names(names);
    const auto store = [&](const std::string& name, std::optional<std::string> value) {
        BrokerConfigRecord record;
        record.node_id = kFormerNamesNode.value;
        record.name = name;
        record.value = std::move(value);
        records.emplace_back(std::move(record));
    };
    for (const auto& [name, unused] : stored) {
        if (!names.contains(name)) store(name, std::nullopt);
    }
    for (const auto& [name, time] : names) {
        if (time != stored_name_time(stored, name)) store(name, std::to_string(time.value));
    }
}

HybridTime name_known_since(const State& state, std::string_view name) {
    const ConfigMap& stored = state.broker_configs(kFormerNamesNode);
    return std::max(stored_name_time(stored, name), stored_name_time(stored, kEveryFormerName));
}

}  // namespace dlog::metadata
