/// Commits a `StagedLog`. The log writes records atomically across topics, but creates, alters and
/// drops topics one at a time. The commit therefore makes reversible changes before it writes the
/// records, and irreversible changes afterwards:
///
/// 1. Validate (`check_definitions`). Claim each topic to be altered or dropped, which excludes
///    other commits in this process. Fail with 40001 if a claim is taken, or if a staged topic's
///    definition has changed since the transaction read it.
/// 2. Make the reversible changes (`prepare`). Create new topics, and apply each alteration that
///    has an inverse, recording the inverse for rollback.
/// 3. Write the records in one log transaction (`write_records`). Fail with 40001 if a concurrent
///    write or schema change conflicts with it. This is the commit point. If there are no records,
///    the commit point is the first change that succeeds in step 4.
/// 4. Make the irreversible changes (`finish`): truncations, the remaining alterations, then drops.
/// 5. Create replacements (`replace`), which are new topics that reuse a name freed in step 4, and
///    write their records in a second log transaction. If the transaction read the dropped topic,
///    these rows may derive from it, so step 3 also saved them in a spare topic, dropped last.
///
/// Invariants:
/// - A crash between two steps loses no committed row, but can leave the schema changes incomplete.
/// - Before the commit point, no new row is visible and `roll_back` can undo every change. The undo
///   is best effort: a new topic that it fails to drop remains, empty.
/// - After the commit point (`is_decided_`), nothing is undone. A later failure is reported as a
///   partial commit (40003), and the error names any spare topics.
/// - If the outcome of step 3 is unknown (08007), the records may be committed, so step 2 is not
///   undone. Steps 4 and 5 do not run.
#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/staged_log.h"

namespace dlog::contract {
namespace {

Error concurrent_change(const Topic& topic) {
    return {.sqlstate = sqlstate::kSerializationFailure,
            .message = "could not serialize access: another transaction has altered or dropped \"" +
                       topic.name + '"',
            .hint = "Run the transaction again."};
}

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

/// Returns the settings whose current values are available from a `Topic`.
std::map<std::string, std::string> known_settings(const Topic& topic) {
    return {{"model", topic.model},
            {"view", topic.view},
            {"indexes", topic.indexes},
            {"constraints", topic.constraints},
            {"comments", topic.comments},
            {"sequence", topic.sequence},
            {"clustering.columns", topic.clustering}};
}

/// Preserves `sql.authors`. The change may restore definitions from `seen` that the topic has since
/// lost, and the current user would otherwise become their author.
TopicChange with_authors(const Topic& seen, TopicChange change) {
    const bool writes_sql = change.fields || change.settings.contains("view");
    if (writes_sql && !seen.authors.empty()) change.settings.emplace("sql.authors", seen.authors);
    return change;
}

/// Returns the inverse of the change, or `nullopt` if it is irreversible. Adding a primary key is
/// irreversible, because it hides the existing rows until their keyed replacements are committed.
std::optional<TopicChange> revert_of(const Topic& topic, const TopicChange& change) {
    if (changed_topic(topic, change).is_keyed() != topic.is_keyed()) return std::nullopt;
    const auto known = known_settings(topic);
    TopicChange revert{.dropped = topic.dropped};
    if (change.fields) revert.fields = topic.fields;
    for (const auto& [name, value] : change.settings) {
        if (!known.contains(name)) return std::nullopt;
        revert.settings[name] = known.at(name);
    }
    return with_authors(topic, std::move(revert));
}

/// Whether rows written under the definition `before` may be invalid under `after`.
bool outdates_rows(const Topic& before, const Topic& after) {
    const auto stays = [&](const Field& field) {
        const Field* const now = after.find_member(field.member());
        return now != nullptr && now->type == field.type;
    };
    const auto asks_more = [&](const Field& field) {
        const Field* const was = before.find_member(field.member());
        return was == nullptr ? field.is_required || !field.default_value.empty()
                              : field.is_required && !was->is_required;
    };
    return before.constraints != after.constraints || before.is_keyed() != after.is_keyed() ||
           !std::ranges::all_of(before.fields, stays) ||
           std::ranges::any_of(after.fields, asks_more);
}

/// Process-wide locks on the topics that a commit alters or drops. The log has no compare-and-set
/// for settings, so two concurrent commits would otherwise both pass validation.
class Claims {
  public:
    Claims() = default;
    Claims(const Claims&) = delete;
    Claims& operator=(const Claims&) = delete;
    ~Claims() {
        if (own_.empty()) return;
        const std::lock_guard lock(all().mutex);
        for (const std::string& id : own_) all().ids.erase(id);
    }

    /// Returns false if another commit has claimed the topic.
    [[nodiscard]] bool take(const Topic& topic) {
        const std::lock_guard lock(all().mutex);
        if (!all().ids.insert(topic.id).second) return false;
        own_.push_back(topic.id);
        return true;
    }

  private:
    struct All {
        std::mutex mutex;
        std::set<std::string> ids;
    };
    static All& all() {
        static All claims;
        return claims;
    }

    std::vector<std::string> own_;
};

}  // namespace

/// One commit attempt. No other thread may use the `StagedLog` while it runs.
class StagedLog::Commit {
  public:
    Commit(StagedLog& staged, const CommitRequest& request)
        : staged_(staged), log_(*staged.log_), request_(request) {}

    Result<void> run() {
        DLOG_TRY(check_definitions());
        for (const StagedTopic& topic : all())
            if (!topic.is_dropped) DLOG_TRY(prepare(topic));
        DLOG_TRY(write_records());
        Result<void> finished = finish();
        if (finished || !is_decided_) return finished;
        return std::unexpected(partly_committed(finished.error()));
    }

  private:
    /// A new topic that reuses the name of a topic that this transaction drops.
    struct Replacement {
        std::vector<NewRecord> records;
        TopicPtr spare;  ///< Holds the new rows during the commit; may be null.
    };

    std::span<const StagedTopic> all() const { return staged_.staged_.all(); }

    Result<void> check_definitions() {
        for (const StagedTopic& topic : all()) {
            const bool changes = topic.is_dropped || topic.is_altered();
            if (topic.committed && changes && !claims_.take(*topic.committed))
                return std::unexpected(concurrent_change(*topic.committed));
        }
        if (!all().empty()) log_.forget_topics();
        for (const StagedTopic& topic : all()) {
            if (!topic.committed) continue;
            const Topic& seen = *topic.committed;
            DLOG_TRY_ASSIGN(const TopicPtr now, log_.find(seen.name));
            if (!now || now->id != seen.id || now->fields != seen.fields ||
                now->dropped != seen.dropped || known_settings(*now) != known_settings(seen))
                return std::unexpected(concurrent_change(seen));
        }
        return {};
    }

    /// Fails with 40001 if a concurrent schema change may have invalidated the rows to be written.
    Result<void> check_constraints(const Topic& topic) {
        if (!request_.checks_constraints || staged_.staged_.find(topic.id) != nullptr) return {};
        DLOG_TRY_ASSIGN(const TopicPtr now, log_.find(topic.name));
        if (now && now->id == topic.id && outdates_rows(topic, *now))
            return std::unexpected(concurrent_change(topic));
        return {};
    }

    Result<void> prepare(const StagedTopic& topic) {
        if (staged_.replaced_by(topic) != nullptr) {
            replacements_.try_emplace(topic.now->id);
            return {};
        }
        const TopicPtr there = staged_.in_log(topic);
        if (!there) {
            DLOG_TRY(staged_.make(topic.now->id, topic.to_create()));
            return {};
        }
        if (!topic.is_altered()) return {};
        auto revert = revert_of(*there, topic.change);
        if (!revert) {
            late_changes_.push_back(&topic);
            return {};
        }
        DLOG_TRY(log_.alter(there, with_authors(*there, topic.change)));
        staged_.reverts_.emplace_back(there, *std::move(revert));
        return {};
    }

    /// Saves a replacement topic's records for step 5. Returns the temporary topic that holds a
    /// durable copy of them, or null if none is needed.
    Result<TopicPtr> keep_for_later(const StagedTopic& topic,
                                    const std::vector<NewRecord>& records) {
        Replacement& replacement = replacements_.at(topic.now->id);
        replacement.records.insert(replacement.records.end(), records.begin(), records.end());
        if (replacement.spare || !request_.was_read(*staged_.replaced_by(topic)->now))
            return replacement.spare;
        NewTopic spare = topic.to_create();
        spare.name = spare_name(topic);
        // Omit these settings, which would duplicate index and constraint names.
        for (const char* const name : {"indexes", "constraints"}) spare.settings.erase(name);
        if (Result<void> checked = log_.check_create(spare); !checked) {
            checked.error().hint = "COMMIT keeps the new rows of \"" + topic.now->name +
                                   "\" in \"" + spare.name + "\" while it replaces the table.";
            return std::unexpected(std::move(checked).error());
        }
        DLOG_TRY_ASSIGN(replacement.spare,
                        staged_.make("spare-" + topic.now->id, std::move(spare)));
        return replacement.spare;
    }

    static void address(std::vector<NewRecord>& records, const TopicPtr& topic) {
        const bool is_keyed = topic->is_keyed();
        for (NewRecord& record : records) {
            record.topic = topic;
            // Only compacted topics support conditional writes. For others, `unchanged()` detects
            // conflicts.
            if (!is_keyed) record.expected.reset();
        }
    }

    /// All records must belong to one topic.
    Result<void> write(std::vector<NewRecord> records) {
        const TopicPtr& topic = records.front().topic;
        DLOG_ASSERT(records.back().topic->id == topic->id, topic->name);
        if (const StagedTopic* const staged = staged_.staged_.find(topic->id)) {
            if (staged->is_dropped) return {};
            TopicPtr target = staged_.in_log(*staged);
            if (!target) {
                DLOG_TRY_ASSIGN(target, keep_for_later(*staged, records));
            }
            if (!target) return {};
            address(records, target);
        }
        return staged_.writer().add(std::move(records));
    }

    /// Returns the snapshot end offsets of topics that must have no concurrent writes. If the
    /// transaction has read a topic and then drops or alters it, such rows would be lost or
    /// invalid. Any snapshot may be the source of what it writes, so the first one counts.
    std::vector<TopicEnds> unchanged() const {
        std::map<std::string, TopicPtr> topics;
        for (const TopicPtr& topic : request_.unchanged) topics.emplace(topic->id, topic);
        for (const StagedTopic& topic : all()) {
            if (!topic.committed || !request_.was_read(*topic.now)) continue;
            if (topic.is_dropped || outdates_rows(*topic.committed, *topic.now))
                topics.emplace(topic.now->id, topic.committed);
        }
        std::vector<TopicEnds> ends;
        for (const auto& [id, topic] : topics)
            if (const auto first = staged_.first_ends_.find(id); first != staged_.first_ends_.end())
                ends.push_back({.topic = topic, .ends = first->second.ends});
        for (const TopicEnds& since : request_.unchanged_since)
            if (!topics.contains(since.topic->id) && !StagedTopic::is_new(*since.topic))
                ends.push_back(since);
        return ends;
    }

    Result<void> write_records() {
        for (auto& [id, own] : staged_.own_) {
            DLOG_TRY(check_constraints(*own.topic));
            for (BufferedRecords::Batch& batch : own.held.take())
                if (batch.number >= staged_.first_batch(*own.topic))
                    DLOG_TRY(write(std::move(batch.records)));
        }
        for (auto records = request_.more(); !records.empty(); records = request_.more()) {
            records = with_deletions(std::move(records));
            DLOG_TRY(check_constraints(*records.front().topic));
            DLOG_TRY(write(std::move(records)));
        }
        const bool has_records = staged_.writer_ != nullptr;
        const std::vector<TopicEnds> read = unchanged();
        if (!has_records && read.empty()) return {};
        Writer& writer = staged_.writer();
        const Result<void> committed =
            read.empty() ? writer.commit() : writer.commit_if_unchanged(read);
        // If the outcome is unknown, the new topics may contain rows and must not be dropped.
        if (has_records &&
            (committed || committed.error().sqlstate == sqlstate::kTransactionResolutionUnknown))
            decide();
        return committed;
    }

    /// Marks the commit point: nothing is rolled back after this.
    void decide() {
        is_decided_ = true;
        made_.merge(staged_.made_);
        staged_.reverts_.clear();
    }

    Result<void> decided_by(Result<void> step) {
        if (step) decide();
        return step;
    }

    TopicPtr in_log(const StagedTopic& topic) const {
        const auto made = made_.find(topic.now->id);
        return made == made_.end() ? staged_.in_log(topic) : made->second;
    }

    Result<void> finish() {
        for (const StagedTopic& topic : all())
            if (topic.committed && topic.is_truncated && !topic.is_dropped)
                DLOG_TRY(decided_by(log_.delete_before(staged_.ends_of(topic.committed))));
        for (const StagedTopic* const topic : late_changes_)
            DLOG_TRY(
                decided_by(log_.alter(in_log(*topic), with_authors(*topic->now, topic->change))));
        for (const StagedTopic& topic : all())
            if (const TopicPtr there = topic.is_dropped ? in_log(topic) : nullptr)
                DLOG_TRY(decided_by(log_.drop(there)));
        decide();
        return replacements_.empty() ? Result<void>() : replace();
    }

    Result<void> replace() {
        const std::unique_ptr<Writer> writer = log_.write();
        for (auto& [id, replacement] : replacements_) {
            DLOG_TRY_ASSIGN(const TopicPtr made,
                            staged_.make(id, staged_.staged_.find(id)->to_create()));
            decide();
            address(replacement.records, made);
            DLOG_TRY(writer->add(std::move(replacement.records)));
        }
        DLOG_TRY(writer->commit());
        // The transaction is complete even if a temporary (spare) topic cannot be dropped.
        for (const auto& [id, replacement] : replacements_)
            if (replacement.spare) (void)log_.drop(replacement.spare);
        return {};
    }

    Error partly_committed(const Error& cause) const {
        Error error{.sqlstate = sqlstate::kStatementCompletionUnknown,
                    .message = "the transaction was only partially committed: " + cause.message,
                    .detail = "Some tables were not truncated, altered, dropped or replaced."};
        for (const auto& [id, replacement] : replacements_)
            if (replacement.spare)
                error.detail += " The topic " + replacement.spare->name + " has the new rows.";
        return error;
    }

    StagedLog& staged_;
    Log& log_;
    const CommitRequest& request_;
    Claims claims_;
    std::vector<const StagedTopic*> late_changes_;
    // Keyed by the id of the staged topic.
    std::map<std::string, Replacement> replacements_;
    std::map<std::string, TopicPtr> made_;  ///< created topics that a rollback no longer drops
    bool is_decided_ = false;
};

Result<void> StagedLog::commit(const CommitRequest& request) {
    // Runs without the mutex, because the request's callbacks may read from this log.
    return Commit(*this, request).run();
}

}  // namespace dlog::contract
