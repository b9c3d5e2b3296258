/// Commits a `StagedLog`: its records and its changes of definitions, atomically.
///
/// 1. Create the new topics, hidden (`create_topics`). No other session can see them.
/// 2. Pass the records to the writer, addressed to the topics as the log has them (`add_records`).
/// 3. Pass one `CatalogChange` for each staged topic, with the version that the transaction saw. It
///    also gives the hidden topics their names.
/// 4. Commit the writer. It fails with 40001 if a definition is outdated, if a name was taken
///    meanwhile, or if a concurrent write conflicts (`unchanged`).
///
/// Invariants:
/// - Nothing is visible before step 4, and everything after it.
/// - After a failure `roll_back` deletes the hidden topics, unless the outcome is unknown (08007).
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/node.h"
#include "contract/staged_log.h"

namespace dlog::contract {
namespace {

/// If compaction keeps the record with the highest rank (such as a timestamp), an update could rank
/// below the old record and be ignored. So each update is preceded by a tombstone, which resets the
/// key's rank and carries the expected offset.
std::vector<NewRecord> with_deletions(std::vector<NewRecord> records) {
    const auto could_lose = [](const NewRecord& record) {
        return record.topic->strategy.is_ranked() && record.value &&
               record.expected.value_or(kNoRecord) != kNoRecord;
    };
    if (std::ranges::none_of(records, could_lose)) return records;
    std::vector<NewRecord> all;
    for (NewRecord& record : records) {
        if (could_lose(record)) {
            all.push_back({.topic = record.topic,
                           .partition = record.partition,
                           .key = record.key,
                           .expected = std::exchange(record.expected, std::nullopt)});
        }
        all.push_back(std::move(record));
    }
    return all;
}

/// Replaces the topic's reserved name, which means nothing to the user.
void show_name(const Topic& topic, Error& error) {
    if (topic.log_name.empty()) return;
    for (std::string* const text : {&error.message, &error.detail, &error.hint})
        for (auto at = text->find(topic.log_name); at != std::string::npos;
             at = text->find(topic.log_name, at + topic.name.size()))
            text->replace(at, topic.log_name.size(), topic.name);
}

}  // namespace

bool outdates_rows(const Topic& before, const Topic& after) {
    const auto stays = [&](const Field& field) {
        const Field* const now = after.find_member(field.member());
        return now != nullptr && now->type == field.type && now->generation == field.generation &&
               now->domain == field.domain;
    };
    const auto asks_more = [&](const Field& field) {
        const Field* const was = before.find_member(field.member());
        return was == nullptr ? field.is_required || field.is_stored || !field.default_value.empty()
                              : field.is_required && !was->is_required;
    };
    return before.constraints != after.constraints || (before.is_stream() && !after.is_stream()) ||
           before.has_primary_key() != after.has_primary_key() ||
           !std::ranges::all_of(before.fields, stays) ||
           std::ranges::any_of(after.fields, asks_more);
}

/// One commit attempt. No other thread may use the `StagedLog` while it runs.
class StagedLog::Commit {
  public:
    Commit(StagedLog& staged, const CommitRequest& request) : staged_(staged), request_(request) {}

    Result<void> run() {
        DLOG_TRY(create_topics());
        DLOG_TRY(add_records());
        if (std::vector<CatalogChange> changes = catalog_changes(); !changes.empty())
            DLOG_TRY(staged_.writer().change_catalog(std::move(changes)));
        if (const auto count = static_cast<std::int32_t>(staged_.access_steps_.size()); count > 0)
            DLOG_TRY(staged_.writer().change_access(count));
        DLOG_TRY(commit_writer());
        staged_.made_.clear();
        return {};
    }

  private:
    std::span<const StagedTopic> all() const { return staged_.staged_.all(); }

    Result<void> create_topics() {
        for (const StagedTopic& topic : all()) {
            if (topic.is_dropped || staged_.in_log(topic)) continue;
            DLOG_TRY(staged_.make(topic.now->id, topic.to_create()));
            // The topic has its final definition, so no alteration remains.
            StagedTopic complete = topic;
            complete.change = {};
            staged_.staged_.put(std::move(complete), 0);
        }
        return {};
    }

    /// All records must belong to one topic.
    Result<void> add(std::vector<NewRecord> records) {
        const TopicPtr topic = records.front().topic;
        DLOG_ASSERT(records.back().topic->id == topic->id, topic->name);
        if (const StagedTopic* const staged = staged_.staged_.find(topic->id)) {
            if (staged->is_dropped) return {};
            const TopicPtr target = staged_.in_log(*staged);
            const bool is_keyed = target->is_keyed();
            for (NewRecord& record : records) {
                record.topic = target;
                // Only compacted topics support conditional writes. For others, `unchanged` detects
                // conflicts.
                if (!is_keyed) record.expected.reset();
            }
        }
        return staged_.send(std::move(records));
    }

    Result<void> add_records() {
        for (auto& [id, own] : staged_.own_) {
            for (BufferedRecords::Batch& batch : own.held.take())
                if (batch.number >= staged_.first_batch(*own.topic))
                    DLOG_TRY(add(std::move(batch.records)));
        }
        for (auto records = request_.more(); !records.empty(); records = request_.more())
            DLOG_TRY(add(with_deletions(std::move(records))));
        return {};
    }

    /// Returns nothing if the topic stays as it is.
    std::optional<CatalogChange> change_of(const StagedTopic& topic) const {
        using enum CatalogChange::Removal;
        const TopicPtr there = staged_.in_log(topic);
        if (!there) return std::nullopt;
        if (topic.is_dropped) {
            const bool is_hidden = !there->log_name.empty();
            if (is_hidden && !topic.is_purged) return std::nullopt;
            return CatalogChange{.topic = there, .removal = topic.is_purged ? kPurge : kDrop};
        }
        const Topic& now = *topic.now;
        const bool is_omitted =
            topic.is_change_optional && !staged_.sent_counts_.contains(there->id);
        CatalogChange change{.topic = there,
                             .alteration = is_omitted ? TopicChange() : topic.change};
        if (there->address() != now.name) change.name = now.name;
        if (!now.owner.empty() && now.owner != there->owner) change.owner = now.owner;
        if (topic.committed && topic.is_truncated)
            change.start_offsets = staged_.ends_of(there).ends;
        if (!change.name && !change.owner && change.start_offsets.empty() &&
            (is_omitted || !topic.is_altered()))
            return std::nullopt;
        return change;
    }

    std::vector<CatalogChange> catalog_changes() const {
        std::vector<CatalogChange> changes;
        for (const StagedTopic& topic : all())
            if (auto change = change_of(topic)) changes.push_back(*std::move(change));
        return changes;
    }

    /// Returns the snapshot end offsets of topics that must have no concurrent writes, which Kafka
    /// producers can make despite any lock. If the transaction has read a topic and then drops it,
    /// such rows would be lost. Any snapshot may be the source of what it writes, so the first one
    /// counts. An alteration has checked the rows that it found after taking its lock, or those of
    /// the snapshot that an earlier truncation has fixed.
    std::vector<TopicEnds> unchanged() const {
        std::map<std::string, TopicEnds> topics;
        const auto since_first = [&](const TopicPtr& topic) {
            const auto first = staged_.first_ends_.find(topic->id);
            if (first != staged_.first_ends_.end())
                topics.emplace(topic->id, TopicEnds{topic, first->second.ends});
        };
        for (const TopicPtr& topic : request_.unchanged) since_first(topic);
        for (const StagedTopic& topic : all()) {
            if (!topic.committed || !request_.was_read(*topic.now)) continue;
            if (!topic.is_dropped && !outdates_rows(*topic.committed, *topic.now)) continue;
            const auto locked = staged_.locked_ends_.find(topic.now->id);
            if (topic.is_dropped || locked == staged_.locked_ends_.end())
                since_first(topic.committed);
            else if (!locked->second.ends.empty())
                topics.emplace(topic.now->id, TopicEnds{topic.committed, locked->second.ends});
            else if (topic.is_truncated)
                topics.emplace(topic.now->id, staged_.ends_of(topic.committed));
        }
        for (const TopicEnds& since : request_.unchanged_since)
            if (!StagedTopic::is_new(*since.topic)) topics.emplace(since.topic->id, since);
        std::vector<TopicEnds> ends;
        for (auto& [id, topic] : topics) ends.push_back(std::move(topic));
        return ends;
    }

    Result<void> commit_writer() {
        const std::vector<TopicEnds> read = unchanged();
        if (!staged_.writer_ && read.empty()) return {};
        Writer& writer = staged_.writer();
        Result<void> committed = read.empty() ? writer.commit() : writer.commit_if_unchanged(read);
        // The new topics may be committed, so they must not be deleted.
        if (!committed && committed.error().sqlstate == sqlstate::kTransactionResolutionUnknown)
            staged_.made_.clear();
        return committed;
    }

    StagedLog& staged_;
    const CommitRequest& request_;
};

Result<std::vector<Error>> StagedLog::change_access(AccessChange change) {
    const std::lock_guard lock(mutex_);
    DLOG_ASSERT(log_->node() != nullptr);
    change.earlier_count = static_cast<std::int32_t>(access_steps_.size());
    Result<std::vector<Error>> warnings = log_->node()->stage_access(change);
    if (warnings) access_steps_.push_back(present_step());
    return warnings;
}

std::int32_t StagedLog::access_change_count() {
    const std::lock_guard lock(mutex_);
    return static_cast<std::int32_t>(access_steps_.size());
}

Result<void> StagedLog::commit(const CommitRequest& request) {
    // Runs without the mutex, because the request's callbacks may read from this log.
    Result<void> committed = Commit(*this, request).run();
    if (committed) return {};
    // A failed commit deletes its hidden topics, so the log can no longer translate their names.
    for (const auto& [id, topic] : made_) show_name(*topic, committed.error());
    if (committed.error().sqlstate != sqlstate::kDuplicateTable) return committed;
    // The name was free for the statement. Its next run decides, which IF NOT EXISTS relies on.
    return fail(sqlstate::kSerializationFailure,
                "could not serialize access: " + committed.error().message,
                "Run the transaction again.");
}

}  // namespace dlog::contract
