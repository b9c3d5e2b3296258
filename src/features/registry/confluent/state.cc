#include "registry/confluent/state.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "base/assert.h"

namespace dlog::confluent {

namespace {

/// The memory of the map nodes for one version or setting.
constexpr std::size_t kEntryBytes = 1024;

template <class Map, class Key>
const typename Map::mapped_type* find_in(const Map& map, const Key& key) {
    const auto found = map.find(key);
    return found == map.end() ? nullptr : &found->second;
}

}  // namespace

std::size_t cost_of(std::string_view subject, const Schema& schema) {
    return kEntryBytes + 2 * subject.size() + schema.size_bytes();
}

bool State::apply(const Record& record) {
    return std::visit([this](const auto& one) { return apply_one(one); }, record);
}

bool State::apply_one(const VersionRecord& record) {
    const std::pair version(record.subject, record.version);
    const IdEntry* const holder = record.schema ? find_id(record.id) : nullptr;
    if (holder != nullptr && holder->schema->fingerprint != record.schema->fingerprint) {
        const bool replaces_holder = holder->versions == std::set{version};
        if (!replaces_holder) return false;
    }
    remove(record.subject, record.version);
    if (record.schema == nullptr) return true;
    IdEntry& entry = ids_[record.id];
    if (entry.schema == nullptr) entry.schema = record.schema;
    entry.versions.insert(version);
    ids_by_fingerprint_.emplace(entry.schema->fingerprint, record.id);
    Subject& subject = subjects_[record.subject];
    subject.versions[record.version] = {record.version, record.id, record.is_deleted, entry.schema,
                                        record.owner};
    subject.size_bytes += cost_of(record.subject, *entry.schema);
    charge(record.owner, cost_of(record.subject, *entry.schema));
    return apply_one(MaxIdRecord{record.id});
}

void State::remove(const std::string& name, std::int32_t number) {
    const Version* const version = find_version(name, number);
    if (version == nullptr) return;
    const std::size_t cost = cost_of(name, *version->schema);
    const auto entry = ids_.find(version->id);
    DLOG_ASSERT(entry != ids_.end(), version->id);
    refund(version->owner, cost);
    entry->second.versions.erase({name, number});
    if (entry->second.versions.empty()) {
        ids_by_fingerprint_.erase({version->schema->fingerprint, version->id});
        ids_.erase(entry);
    }
    Subject& subject = subjects_.at(name);
    subject.versions.erase(number);
    subject.size_bytes -= cost;
    if (subject.versions.empty()) subjects_.erase(name);
}

bool State::apply_one(const DeleteSubjectRecord& record) {
    const auto subject = subjects_.find(record.subject);
    if (subject == subjects_.end()) return true;
    for (auto& [number, version] : subject->second.versions) {
        if (number <= record.version) version.is_deleted = true;
    }
    return true;
}

bool State::apply_one(const ClearSubjectRecord& record) {
    std::vector<std::pair<std::string, std::int32_t>> cleared;
    for (const auto& [name, subject] : subjects_) {
        if (record.subject != kGlobal && record.subject != name) continue;
        for (const auto& [number, version] : subject.versions) {
            if (version.is_deleted) cleared.emplace_back(name, number);
        }
    }
    for (const auto& [name, number] : cleared) remove(name, number);
    return true;
}

template <class Value>
void State::set(ByName<Value>& settings, ByName<std::string>& owners, const std::string& subject,
                const std::optional<Value>& value, const std::string& owner) {
    const std::size_t cost = kEntryBytes + 2 * subject.size();
    if (settings.erase(subject) > 0) refund(owners.extract(subject).mapped(), cost);
    if (!value) return;
    settings.emplace(subject, *value);
    owners.emplace(subject, owner);
    charge(owner, cost);
}

void State::charge(const std::string& owner, std::size_t cost) {
    size_bytes_ += cost;
    bytes_by_owner_[owner] += cost;
}

void State::refund(const std::string& owner, std::size_t cost) {
    DLOG_ASSERT(size_bytes_of(owner) >= cost, owner, cost);
    size_bytes_ -= cost;
    if ((bytes_by_owner_[owner] -= cost) == 0) bytes_by_owner_.erase(owner);
}

std::size_t State::size_bytes_of(std::string_view owner) const {
    const std::size_t* const found = find_in(bytes_by_owner_, owner);
    return found == nullptr ? 0 : *found;
}

bool State::apply_one(const ConfigRecord& record) {
    set(configs_, config_owners_, record.subject, record.config, record.owner);
    return true;
}

bool State::apply_one(const ModeRecord& record) {
    set(modes_, mode_owners_, record.subject, record.mode, record.owner);
    return true;
}

bool State::apply_one(const MaxIdRecord& record) {
    max_id_ = std::max(max_id_, record.id);
    return true;
}

const Subject* State::find_subject(std::string_view name) const {
    return find_in(subjects_, name);
}

const Version* State::find_version(std::string_view subject, std::int32_t number) const {
    const Subject* const found = find_subject(subject);
    return found == nullptr ? nullptr : find_in(found->versions, number);
}

const IdEntry* State::find_id(std::int32_t id) const {
    return find_in(ids_, id);
}

std::optional<std::int32_t> State::id_of(const Schema& schema, const std::string& prefix) const {
    for (auto found = ids_by_fingerprint_.lower_bound({schema.fingerprint, 0});
         found != ids_by_fingerprint_.end() && found->first == schema.fingerprint; ++found) {
        const auto& versions = ids_.at(found->second).versions;
        const auto first = versions.lower_bound({prefix, 0});
        if (first != versions.end() && first->first.starts_with(prefix)) return found->second;
    }
    return {};
}

Config State::config_of(std::string_view subject) const {
    Config config{.compatibility = "BACKWARD"};
    for (const std::string_view scope : {kGlobal, subject}) {
        const Config* const own = find_in(configs_, scope);
        if (own == nullptr) continue;
        if (own->compatibility) config.compatibility = own->compatibility;
        if (own->normalize) config.normalize = own->normalize;
        if (!own->unsupported.empty()) config.unsupported = own->unsupported;
    }
    return config;
}

std::string State::mode_of(std::string_view subject) const {
    const std::string* const global = find_in(modes_, kGlobal);
    const std::string* const own = find_in(modes_, subject);
    if (global != nullptr && (own == nullptr || *global == "READONLY_OVERRIDE")) return *global;
    return own != nullptr ? *own : "READWRITE";
}

}  // namespace dlog::confluent
