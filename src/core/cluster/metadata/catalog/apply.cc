// The members of State that apply the catalog's records.

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "access/tenant.h"
#include "base/assert.h"
#include "metadata/catalog/access_changes.h"
#include "metadata/catalog/changes.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/catalog/history.h"
#include "metadata/catalog/stored_form.h"
#include "metadata/state.h"
#include "metadata/topic_name.h"

namespace dlog::metadata {

namespace {

/// Appends the current definition to the history, and enforces the history's limits.
void archive_definition(TopicState& topic) {
    std::vector<TopicVersion>& history = topic.catalog.history;
    history.push_back({topic.catalog.current, topic.configs});
    std::size_t kept = 0;
    std::int64_t bytes = 0;
    for (auto at = history.rbegin(); at != history.rend() && kept < kHistoryVersionsMax; ++at) {
        bytes += stored_size(at->definition, at->configs);
        if (kept > 0 && bytes > kHistoryBytesMax) break;
        ++kept;
    }
    history.erase(history.begin(), history.end() - static_cast<std::ptrdiff_t>(kept));
}

void install_definition(TopicState& topic, const TopicVersion& next, HybridTime time) {
    CatalogEntry& entry = topic.catalog;
    DLOG_ASSERT(time > entry.current.time, topic.name, time, entry.current.time);
    if (entry.current.visibility == Visibility::kNew) {
        entry.created_at = time;
        entry.creator = {};
    } else {
        archive_definition(topic);
    }
    entry.current = next.definition;
    entry.current.time = time;
    const auto policy = topic.configs.find("cleanup.policy");
    if (policy != topic.configs.end()) {
        const auto next_policy = next.configs.find(policy->first);
        if (next_policy == next.configs.end() || *next_policy != *policy)
            ++topic.cleanup_generation;
    }
    topic.configs = next.configs;
    topic.name = entry.is_hidden() ? hidden_name(topic.id) : entry.current.name;
}

}  // namespace

std::span<const FinishedChange> State::finished_changes() const {
    if (finished_changes_ == nullptr) return {};
    return *finished_changes_;
}

bool State::is_reserved(std::string_view name) const {
    return !reserved_names_.empty() && reserved_names_.contains(name);
}

void State::fold(const CatalogEntryRecord& record) {
    TopicState* const topic = change(record.topic_id);
    if (topic != nullptr && !record.versions.empty()) topic->catalog = entry_of(record);
}

void State::fold(const NextVersionRecord& record) {
    TopicState* const topic = change(record.topic_id);
    if (topic == nullptr) return;
    archive_definition(*topic);
    ++topic->catalog.current.version;
    topic->catalog.current.time = HybridTime(record.time);
    topic->catalog.current.descriptor = descriptor_in(record.descriptor);
}

void State::fold(const PrepareRecord& record) {
    if (pending_changes_.contains(record.change_id)) return;
    auto pending = std::make_shared<const PendingChange>(pending_change_of(record));
    for (const auto& [id, next] : pending->topics) {
        if (next.definition.visibility == Visibility::kVisible) {
            reserved_names_.set(next.definition.name, pending->id);
        }
        if (TopicState* const topic = change(id)) topic->catalog.pending = pending->id;
    }
    pending_changes_.set(record.change_id, std::move(pending));
}

void State::fold(const FinishRecord& record) {
    auto kept = finished_changes();
    if (kept.size() == kFinishedChangesMax) kept = kept.subspan(1);
    std::vector<FinishedChange> finished(kept.begin(), kept.end());
    finished.push_back({record.change_id, record.is_committed, HybridTime(record.time)});
    finished_changes_ = std::make_shared<const std::vector<FinishedChange>>(std::move(finished));

    const auto found = pending_changes_.find(record.change_id);
    if (found == pending_changes_.end()) return;
    const PendingChangePtr pending = found->second;
    pending_changes_.erase(record.change_id);
    for (const auto& [id, next] : pending->topics) {
        if (next.definition.visibility == Visibility::kVisible) {
            reserved_names_.erase(next.definition.name);
        }
        TopicState* const topic = change(id);
        if (topic == nullptr) continue;
        topic->catalog.pending = {};
        // Otherwise the rows of a discarded change could still pass a leader's version check.
        if (!record.is_committed) ++topic->catalog.current.version;
    }
    if (record.is_committed) commit(*pending, HybridTime(record.time));
}

void State::commit(const PendingChange& change, HybridTime time) {
    // Topics may swap names, so all of them give up their names before any takes one.
    std::vector<std::shared_ptr<TopicState>> changed;
    for (const auto& [id, next] : change.topics) {
        const TopicPtr before = topic(id);
        if (before == nullptr) continue;
        topics_.erase(before->name);
        install_definition(*changed.emplace_back(std::make_shared<TopicState>(*before)), next,
                           time);
    }
    for (const std::shared_ptr<TopicState>& after : changed) {
        names_.set(after->id, after->name);
        topics_.set(after->name, after);
    }
    DLOG_ASSERT(names_.size() == topics_.size(), names_.size(), topics_.size());
}

template <class Predicate>
void State::forget_pending_access(Predicate is_obsolete) {
    const auto all = pending_changes_;
    for (const auto& [id, pending] : all) {
        if (std::ranges::none_of(pending->access, is_obsolete)) continue;
        auto rest = std::make_shared<PendingChange>(*pending);
        std::erase_if(rest->access, is_obsolete);
        pending_changes_.set(id, std::move(rest));
    }
}

void State::forget_pending_role(const std::string& role) {
    const std::string principal = std::string(access::kRoleType) + ':' + role;
    forget_pending_access([&](const AccessRecord& record) {
        if (const auto* const acl = std::get_if<AclRecord>(&record))
            return acl->principal == principal;
        if (const auto* const member = std::get_if<RoleMemberRecord>(&record))
            return member->role == role;
        const auto* const change = std::get_if<RoleRecord>(&record);
        return change != nullptr && change->role == role;
    });
}

void State::forget_pending_user(const std::string& user) {
    forget_pending_access([&](const AccessRecord& record) {
        const auto* const credential = std::get_if<ScramCredentialRecord>(&record);
        return credential != nullptr && credential->user == user;
    });
}

void State::forget_pending_grant(const AccessRecord& removal) {
    // The many removals of one tenant must not each search the many changes of another.
    const auto may_have_it = [&](const auto& one) {
        if (one.second->access.empty()) return false;
        const std::string tenant = tenant_of_record(removal);
        const std::string other = tenant_of_record(one.second->access.front());
        return tenant.empty() || other.empty() || tenant == other;
    };
    if (std::ranges::none_of(pending_changes_, may_have_it)) return;
    AccessRecord grant = removal;
    std::visit([](auto& one) { one.is_removed = false; }, grant);
    forget_pending_access([&](const AccessRecord& record) { return record == grant; });
}

void State::forget_pending_tenant(const std::string& tenant) {
    forget_pending_access([&](const AccessRecord& record) {
        const auto* const acl = std::get_if<AclRecord>(&record);
        const auto* const member = std::get_if<RoleMemberRecord>(&record);
        return tenant_of_record(record) == tenant ||
               (acl != nullptr && access::tenant_of_principal(acl->principal) == tenant) ||
               (member != nullptr && access::tenant_of_principal(member->member) == tenant);
    });
}

void State::fold(const ExpireHistoryRecord& record) {
    TopicState* const topic = change(record.topic_id);
    if (topic == nullptr) return;
    std::erase_if(topic->catalog.history, [&](const TopicVersion& earlier) {
        return earlier.definition.version < record.first_version;
    });
}

}  // namespace dlog::metadata
