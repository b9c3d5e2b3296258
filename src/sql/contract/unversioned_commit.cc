/// The part of `StagedLog::commit` for a cluster below the catalog's feature level, whose log
/// changes topics one at a time. It accepts only transactions that need nothing undone but the
/// creation of topics: either they write to existing topics, or they change them.
#include <algorithm>
#include <tuple>

#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/staged_log.h"

namespace dlog::contract {
namespace {

auto sql_settings_of(const Topic& topic) {
    return std::tie(topic.id, topic.fields, topic.dropped, topic.model, topic.view, topic.indexes,
                    topic.constraints, topic.comments, topic.sequence, topic.clustering,
                    topic.authors);
}

/// Preserves `sql.authors`. The change may restore definitions from `seen` that the topic has since
/// lost, and the current user would otherwise become their author.
TopicChange with_authors(const Topic& seen, TopicChange change) {
    const bool writes_sql = change.fields || change.settings.contains("view");
    if (writes_sql && !seen.authors.empty()) change.settings.emplace("sql.authors", seen.authors);
    return change;
}

std::unexpected<Error> needs_upgrade(const std::string& change) {
    return fail(sqlstate::kFeatureNotSupported,
                "cannot " + change + " at the cluster's present feature level",
                "Run dlog cluster upgrade when all nodes have this release.");
}

}  // namespace

Result<void> StagedLog::expect_catalog(const std::string& change) {
    DLOG_TRY_ASSIGN(const bool is_possible, log_->has_catalog());
    return is_possible ? Result<void>() : needs_upgrade(change);
}

Result<void> StagedLog::check_unmixed(const Topic& written) const {
    const auto changed = std::ranges::find_if(staged_.all(), &StagedTopic::is_existing);
    if (changed == staged_.all().end() || StagedTopic::is_new(written)) return {};
    return needs_upgrade("change \"" + changed->now->name + "\" and write rows to \"" +
                         written.name + "\" in one transaction");
}

Result<void> StagedLog::check_feature_level(std::span<const TopicPtr> written) {
    DLOG_TRY_ASSIGN(const bool is_versioned, log_->has_catalog());
    if (is_versioned) return {};
    const std::lock_guard lock(mutex_);
    const auto is_kept = [&](const Topic& topic) {
        const StagedTopic* const staged = staged_.find(topic.id);
        return staged == nullptr || !staged->is_dropped;
    };
    for (const TopicPtr& topic : written)
        if (is_kept(*topic)) DLOG_TRY(check_unmixed(*topic));
    for (const auto& [id, own] : own_) {
        const Topic& topic = *own.topic;
        if (StagedTopic::is_new(topic)) continue;
        const auto counts =
            own.held.count(first_batch(topic), static_cast<std::size_t>(topic.partition_count));
        if (own.has_sent || (is_kept(topic) && std::ranges::max(counts) > 0))
            DLOG_TRY(check_unmixed(topic));
    }
    return {};
}

Result<void> StagedLog::check_unversioned() {
    if (!staged_.all().empty()) log_->forget_topics();
    for (const StagedTopic& topic : staged_.all()) {
        // A rollback to a savepoint can undo the name under which a new topic was created early.
        if (const TopicPtr there = in_log(topic); there && there->name != topic.now->name)
            return needs_upgrade("rename \"" + there->name + '"');
        if (!topic.committed) continue;
        DLOG_TRY_ASSIGN(const TopicPtr now, log_->find(topic.committed->name));
        if (!now || sql_settings_of(*now) != sql_settings_of(*topic.committed))
            return std::unexpected(outdated_definition(topic.committed->name));
    }
    return {};
}

Result<void> StagedLog::check_unversioned_write(const Topic& topic, bool checks_constraints) {
    DLOG_TRY(check_unmixed(topic));
    if (!checks_constraints || StagedTopic::is_new(topic)) return {};
    DLOG_TRY_ASSIGN(const TopicPtr now, log_->find(topic.name));
    if (now && now->id == topic.id && outdates_rows(topic, *now))
        return std::unexpected(outdated_definition(topic.name));
    return {};
}

Result<void> StagedLog::apply_unversioned() {
    std::vector<TopicPtr> dropped;
    bool has_changed = false;
    // Once an existing topic may refer to the new ones, a failure must leave those in place.
    const auto applied = [&](Result<void> change) {
        if (!change && has_changed) {
            made_.clear();
            change.error().detail = "The transaction's earlier changes of tables remain in effect.";
        }
        has_changed = true;
        return change;
    };
    for (const StagedTopic& topic : staged_.all()) {
        const TopicPtr there = in_log(topic);
        if (topic.is_dropped) {
            if (there) dropped.push_back(there);
            continue;
        }
        if (topic.committed && topic.is_truncated)
            DLOG_TRY(applied(log_->delete_before(ends_of(there))));
        if (topic.is_altered())
            DLOG_TRY(applied(log_->alter(there, with_authors(*there, topic.change))));
    }
    for (const TopicPtr& topic : dropped) DLOG_TRY(applied(log_->drop(topic)));
    return {};
}

}  // namespace dlog::contract
