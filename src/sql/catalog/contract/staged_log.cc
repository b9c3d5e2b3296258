#include "contract/staged_log.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/cluster_time.h"
#include "schema/dependencies.h"

namespace dlog::contract {
namespace {

/// Leaves room for a suffix in a topic name, which has at most 249 characters.
constexpr std::size_t kNameStemMax = 200;
constexpr std::int64_t kNoOffset = std::numeric_limits<std::int64_t>::max();

Error too_many_rows(const std::string& action, std::string hint) {
    return {.sqlstate = sqlstate::kProgramLimitExceeded,
            .message = "cannot " + action + ": this transaction has inserted too many rows",
            .detail =
                "Rows of tables without a PRIMARY KEY are buffered up to a limit. Further rows are "
                "sent to the log and become visible at COMMIT.",
            .hint = std::move(hint)};
}

Error unreadable(const Topic& topic) {
    return too_many_rows("read \"" + topic.name + '"', "COMMIT first.");
}

/// The parts of a topic's metadata that determine the result of a statement.
auto definition_of(const Topic& topic) {
    return std::tie(topic.version, topic.fields, topic.dropped, topic.partition_count,
                    topic.constraints, topic.indexes, topic.view, topic.sequence, topic.secrecy,
                    topic.comments, topic.view_columns, topic.live.error, topic.object,
                    topic.subjects.digest);
}

/// An earlier definition has its own cuts, because they start at its own offsets.
std::string snapshot_key(const Topic& topic) {
    return is_past(topic) ? topic.id + '@' + std::to_string(topic.defined_ns) : topic.id;
}

/// Reads the committed records of a range, then the transaction's own records.
class JoinedCursor : public Cursor {
  public:
    JoinedCursor(std::unique_ptr<Cursor> committed, Result<RecordsPtr> own)
        : committed_(std::move(committed)), own_(std::move(own)) {}

    Result<RecordsPtr> next() override {
        if (committed_) {
            DLOG_TRY_ASSIGN(RecordsPtr records, committed_->next());
            if (records) return records;
            committed_.reset();
        }
        return std::exchange(own_, RecordsPtr());
    }

  private:
    std::unique_ptr<Cursor> committed_;  ///< null if there are none left
    Result<RecordsPtr> own_;
};

class StagedWriter : public Writer {
  public:
    explicit StagedWriter(StagedLog& log) : log_(log) {}

    Result<void> add(std::vector<NewRecord> records) override {
        for (const NewRecord& record : records) DLOG_TRY(log_.check_write(record.topic));
        std::ranges::move(records, std::back_inserter(records_));
        return {};
    }
    Result<void> commit() override {
        DLOG_TRY(log_.add(std::exchange(records_, {}), true));
        log_.show_added();
        return {};
    }

  private:
    StagedLog& log_;
    std::vector<NewRecord> records_;
};

}  // namespace

// ---- Topics

Result<std::vector<TopicPtr>> StagedLog::topics() {
    DLOG_TRY_ASSIGN(std::vector<TopicPtr> all, log_->topics());
    const std::lock_guard lock(mutex_);
    staged_.overlay(all);
    return all;
}

Result<TopicPtr> StagedLog::find(std::string_view name) {
    const std::lock_guard lock(mutex_);
    if (TopicPtr own = staged_.find_name(name, nullptr); own && own->name == name) return own;
    if (const auto known = found_.find(name); known != found_.end()) {
        const TopicPtr topic = known->second.topic;
        DLOG_TRY_ASSIGN(const bool is_kept,
                        known->second.has_expired ? keeps_definition(*topic) : true);
        known->second.has_expired = false;
        if (is_kept) return staged_.find_name(name, topic);
        std::erase_if(found_, [&](const auto& one) { return one.second.topic == topic; });
    }
    DLOG_TRY_ASSIGN(TopicPtr topic, log_->find(name));
    if (topic) {
        // If the topic is already cached under another spelling, keep the cached columns.
        topic = found_.try_emplace(topic->name, topic).first->second.topic;
        if (topic->name != name) found_.emplace(name, FoundTopic{topic});
    }
    return staged_.find_name(name, topic);
}

bool StagedLog::was_missing(std::string_view name) {
    const std::lock_guard lock(mutex_);
    return staged_.all().empty() && !found_.contains(name) && log_->was_missing(name);
}

Result<std::vector<TopicPtr>> StagedLog::dropped_topics() {
    DLOG_TRY_ASSIGN(std::vector<TopicPtr> all, log_->dropped_topics());
    const std::lock_guard lock(mutex_);
    std::erase_if(all, [&](const TopicPtr& topic) { return staged_.find(topic->id) != nullptr; });
    return all;
}

void StagedLog::forget(std::string_view name) {
    const std::lock_guard lock(mutex_);
    std::erase_if(found_, [&](const auto& known) { return known.second.topic->name == name; });
}

void StagedLog::expire_topics() {
    const std::lock_guard lock(mutex_);
    for (auto& [name, known] : found_) known.has_expired = true;
}

std::vector<TopicPtr> StagedLog::kept_topics() {
    const std::lock_guard lock(mutex_);
    std::vector<TopicPtr> topics;
    for (const auto& [name, known] : found_) {
        const std::string& id = known.topic->id;
        if (!known.has_expired || writable_.contains(id) || staged_.find(id) != nullptr)
            topics.push_back(known.topic);
    }
    return topics;
}

bool StagedLog::is_definition_fixed(const Topic& topic) {
    const std::lock_guard lock(mutex_);
    const auto written = writable_.find(topic.id);
    return staged_.find(topic.id) != nullptr ||
           (written != writable_.end() && written->second < present_step());
}

Result<bool> StagedLog::keeps_definition(const Topic& known) {
    if (staged_.find(known.id) != nullptr) return true;
    DLOG_TRY_ASSIGN(const TopicPtr now, log_->find(known.name));
    const bool exists = now && now->id == known.id;
    if (!writable_.contains(known.id)) return exists && definition_of(*now) == definition_of(known);
    // The transaction's rows have the old columns, which newer committed rows may lack.
    const auto stays = [&](const Field& field) {
        const Field* const same = now->find_member(field.member());
        return same != nullptr && same->type == field.type;
    };
    if (!exists || (now->version == known.version && std::ranges::all_of(known.fields, stays)))
        return true;
    return std::unexpected(outdated_definition(known.name));
}

TopicPtr StagedLog::committed(const TopicPtr& topic) {
    const std::lock_guard lock(mutex_);
    const StagedTopic* const staged = staged_.find(snapshot_key(*topic));
    return staged == nullptr ? topic : staged->committed;
}

Result<StagedTopic> StagedLog::entry_for(const TopicPtr& topic) const {
    const StagedTopic* const staged = staged_.find(topic->id);
    if (staged != nullptr && !staged->is_dropped) return *staged;
    if (staged == nullptr && !staged_.hides(*topic) && !StagedTopic::is_new(*topic))
        return StagedTopic{.committed = topic, .now = topic};
    return fail(sqlstate::kUndefinedTable, "relation \"" + topic->name + "\" does not exist");
}

void StagedLog::put(StagedTopic topic) {
    staged_.put(std::move(topic), present_step());
    ++version_;
}

TopicPtr StagedLog::in_log(const StagedTopic& topic) const {
    const auto made = made_.find(topic.now->id);
    return made == made_.end() ? topic.committed : made->second;
}

bool StagedLog::occupies(std::string_view name) const {
    return std::ranges::any_of(staged_.all(), [&](const StagedTopic& topic) {
        const TopicPtr there = in_log(topic);
        return there && there->address() == name;
    });
}

Result<void> StagedLog::check_new(const StagedTopic& topic) {
    NewTopic wanted = topic.to_create();
    const Result<void> checked = log_->check_create(wanted);
    if (checked || checked.error().sqlstate != sqlstate::kDuplicateTable || !occupies(wanted.name))
        return checked;
    // The name is still in use, so the log checked privileges but not settings. Check those under
    // an unused name.
    wanted.name = wanted.name.substr(0, kNameStemMax) + "__unused";
    const Result<void> other = log_->check_create(wanted);
    return other || other.error().sqlstate != sqlstate::kInvalidParameterValue ? Result<void>()
                                                                               : other;
}

Result<void> StagedLog::check_create(const NewTopic& topic) {
    DLOG_TRY(check_setting_sizes(
        {.fields = topic.fields, .settings = topic.settings, .dropped = topic.dropped}));
    const std::lock_guard lock(mutex_);
    if (const TopicPtr own = staged_.find_name(topic.name, nullptr); own && own->name == topic.name)
        return fail(sqlstate::kDuplicateTable, "relation \"" + topic.name + "\" already exists");
    return check_new(StagedTopic::of(topic));
}

Result<void> StagedLog::create(NewTopic topic) {
    DLOG_TRY(check_create(topic));
    const std::lock_guard lock(mutex_);
    put(StagedTopic::of(std::move(topic)));
    return {};
}

Result<void> StagedLog::check_drop(const TopicPtr& topic) {
    const std::lock_guard lock(mutex_);
    DLOG_TRY_ASSIGN(const StagedTopic staged, entry_for(topic));
    return staged.committed ? log_->check_drop(staged.committed) : Result<void>();
}

Result<void> StagedLog::remove(const TopicPtr& topic, bool is_purged) {
    DLOG_TRY(check_drop(topic));
    const std::lock_guard lock(mutex_);
    DLOG_TRY_ASSIGN(StagedTopic staged, entry_for(topic));
    staged.is_dropped = true;
    staged.is_purged = is_purged || !staged.committed;
    put(std::move(staged));
    return {};
}

Result<void> StagedLog::drop(const TopicPtr& topic) {
    return remove(topic, false);
}

Result<void> StagedLog::purge(const TopicPtr& topic) {
    return remove(topic, true);
}

Result<void> StagedLog::stage_name(StagedTopic topic, const std::string& name) {
    const TopicPtr own = staged_.find_name(name, nullptr);
    const Result<void> unused = log_->check_create({.name = name, .fields = {}, .settings = {}});
    const bool is_taken = !unused && unused.error().sqlstate == sqlstate::kDuplicateTable;
    if ((own && own->name == name) || (is_taken && !occupies(name)))
        return fail(sqlstate::kDuplicateTable, "relation \"" + name + "\" already exists");
    topic.rename(name);
    DLOG_TRY(topic.committed ? log_->check_change({.topic = topic.committed, .name = name})
                             : check_new(topic));
    put(std::move(topic));
    return {};
}

Result<void> StagedLog::rename(const TopicPtr& topic, const std::string& name) {
    DLOG_TRY_ASSIGN(const std::vector<TopicPtr> others, topics());
    const std::lock_guard lock(mutex_);
    DLOG_TRY_ASSIGN(StagedTopic staged, entry_for(topic));
    const schema::Renames renames = {{staged.now->name, name}};
    DLOG_TRY(stage_name(std::move(staged), name));
    for (const TopicPtr& other : others) {
        const auto settings =
            schema::settings_after(renames, other->dependencies, other->live.inputs);
        if (settings.empty()) continue;
        DLOG_TRY_ASSIGN(StagedTopic dependent, entry_for(other));
        dependent.follow_rename(settings);
        put(std::move(dependent));
    }
    return {};
}

Result<void> StagedLog::restore(const TopicPtr& topic, const std::string& name) {
    const std::lock_guard lock(mutex_);
    DLOG_ASSERT(staged_.find(topic->id) == nullptr, topic->name);
    // The caller probably means the topic that this transaction drops, not an older one.
    for (const StagedTopic& other : staged_.all())
        if (other.is_dropped && !other.is_purged && other.now->name == topic->name)
            return fail(sqlstate::kActiveSqlTransaction,
                        "cannot restore \"" + topic->name + "\" in the transaction that drops it",
                        "Use ROLLBACK.");
    return stage_name({.committed = topic, .now = topic}, name);
}

Result<void> StagedLog::set_owner(const TopicPtr& topic, const std::string& owner) {
    const std::lock_guard lock(mutex_);
    DLOG_TRY_ASSIGN(StagedTopic staged, entry_for(topic));
    // A new topic is not in the log yet, so only the role is checked, under an empty name.
    const TopicPtr checked = staged.committed ? staged.committed : std::make_shared<Topic>();
    DLOG_TRY(log_->check_change({.topic = checked, .owner = owner}));
    auto owned = std::make_shared<Topic>(*staged.now);
    owned->owner = owner;
    staged.now = std::move(owned);
    put(std::move(staged));
    return {};
}

bool StagedLog::note_locked(const Topic& topic) {
    const std::lock_guard lock(mutex_);
    return locked_ends_.try_emplace(topic.id, LockedEnds{.step = present_step()}).second;
}

Result<void> StagedLog::check_alter(const TopicPtr& topic, TopicChange change) {
    DLOG_TRY(check_setting_sizes(change));
    const std::lock_guard lock(mutex_);
    DLOG_TRY_ASSIGN(StagedTopic staged, entry_for(topic));
    staged.alter(change);
    if (!staged.committed) return check_new(staged);
    if (staged.committed->log_name.empty())
        return log_->check_alter(staged.committed, staged.change);
    // Only the change that restores a hidden topic can alter it.
    return log_->check_change(
        {.topic = staged.committed, .name = staged.now->name, .alteration = staged.change});
}

Result<void> StagedLog::alter(const TopicPtr& topic, TopicChange change) {
    DLOG_TRY(check_alter(topic, change));
    const std::lock_guard lock(mutex_);
    DLOG_TRY_ASSIGN(StagedTopic staged, entry_for(topic));
    const bool was_keyed = staged.now->is_keyed();
    staged.alter(change);
    if (staged.now->is_keyed() && !was_keyed) staged.first_batch = batch_count_;
    put(std::move(staged));
    return {};
}

Result<std::vector<NewRecord>> StagedLog::give_row_ids(const TopicPtr& topic, bool is_optional) {
    std::vector<NewRecord> appended;
    std::unique_lock lock(mutex_);
    is_optional = is_optional && staged_.find(topic->id) == nullptr;
    if (const auto own = own_.find(topic->id); own != own_.end()) {
        if (own->second.has_sent)
            return std::unexpected(
                too_many_rows("change rows of \"" + topic->name + '"', "COMMIT first."));
        appended = own->second.held.copy(first_batch(*topic));
    }
    lock.unlock();
    DLOG_TRY(alter(topic, {.settings = {{"model", "table"}}}));
    lock.lock();
    StagedTopic staged = *staged_.find(topic->id);
    staged.is_change_optional = is_optional;
    put(std::move(staged));
    return appended;
}

Result<void> StagedLog::truncate(const TopicPtr& topic) {
    const std::lock_guard lock(mutex_);
    DLOG_TRY_ASSIGN(StagedTopic staged, entry_for(topic));
    if (staged.now->is_keyed())
        return fail(sqlstate::kFeatureNotSupported,
                    "cannot truncate a table with a PRIMARY KEY here: use DELETE");
    if (const auto own = own_.find(topic->id); own != own_.end() && own->second.has_sent)
        return std::unexpected(too_many_rows("truncate \"" + topic->name + '"', "COMMIT first."));
    // No record precedes offset 0, so this only checks privileges and the topic's settings.
    // For a topic that is still hidden, COMMIT does that.
    if (staged.committed && staged.committed->log_name.empty())
        DLOG_TRY(log_->delete_before({.topic = topic, .ends = {0}}));
    DLOG_TRY(fix_ranges({&topic, 1}));
    DLOG_TRY(check_truncation(*log_, topic, snapshots_.at(topic->id).committed));
    staged.is_truncated = true;
    staged.first_batch = batch_count_;
    put(std::move(staged));
    return {};
}

Result<void> StagedLog::delete_before(const TopicEnds& /*ends*/) {
    return fail(sqlstate::kFeatureNotSupported,
                "cannot delete records up to an offset in a transaction");
}

std::vector<TopicPtr> StagedLog::dropped() {
    const std::lock_guard lock(mutex_);
    std::vector<TopicPtr> topics;
    for (const StagedTopic& topic : staged_.all())
        if (topic.is_dropped && topic.committed) topics.push_back(topic.committed);
    return topics;
}

// ---- Reading

Result<void> StagedLog::fix_ranges(std::span<const TopicPtr> topics) {
    std::vector<TopicPtr> asked;
    for (const TopicPtr& topic : topics) {
        if (snapshots_.contains(snapshot_key(*topic))) continue;
        if (StagedTopic::is_new(*topic))
            snapshots_[topic->id].committed.assign(static_cast<std::size_t>(topic->partition_count),
                                                   {.record_count = 0});
        else
            asked.push_back(topic);
    }
    if (asked.empty()) return {};
    DLOG_TRY_ASSIGN(auto answers, cut_source_ ? cut_source_(asked) : log_->ranges(asked));
    DLOG_ASSERT(answers.size() == asked.size(), answers.size(), asked.size());
    for (std::size_t i = 0; i < asked.size(); ++i) {
        snapshots_[snapshot_key(*asked[i])].committed = std::move(answers[i]);
        if (is_past(*asked[i])) continue;
        const auto locked = locked_ends_.find(asked[i]->id);
        if (locked != locked_ends_.end() && locked->second.ends.empty())
            locked->second.ends = ends_of(asked[i]).ends;
        const auto [first, is_new] = first_ends_.try_emplace(asked[i]->id);
        if (is_new || first->second.is_disregarded)
            first->second = {.ends = ends_of(asked[i]).ends, .step = present_step()};
    }
    return {};
}

Result<void> StagedLog::take_snapshot(std::span<const TopicPtr> topics) {
    const std::lock_guard lock(mutex_);
    return fix_ranges(topics);
}

void StagedLog::drop_snapshots() {
    const std::lock_guard lock(mutex_);
    std::erase_if(snapshots_, [&](const auto& snapshot) {
        const StagedTopic* const staged = staged_.find(snapshot.first);
        return staged == nullptr || !staged->is_truncated;
    });
    ++version_;
}

void StagedLog::disregard_snapshots(Step step) {
    const std::lock_guard lock(mutex_);
    for (auto& [id, first] : first_ends_)
        if (first.step >= step) first.is_disregarded = true;
}

bool StagedLog::has_snapshot(const Topic& topic) {
    const std::lock_guard lock(mutex_);
    return snapshots_.contains(snapshot_key(topic));
}

bool StagedLog::has_any_snapshot() {
    const std::lock_guard lock(mutex_);
    return !snapshots_.empty() || !first_ends_.empty();
}

const StagedLog::OwnRecords* StagedLog::readable_records(const Topic& topic) const {
    const auto own = own_.find(topic.id);
    if (own == own_.end() || topic.is_keyed() || is_past(topic)) return nullptr;
    return own->second.held.has_shown() || own->second.is_unreadable ? &own->second : nullptr;
}

std::uint64_t StagedLog::first_batch(const Topic& topic) const {
    const StagedTopic* const staged = staged_.find(topic.id);
    return staged == nullptr ? 0 : staged->first_batch;
}

Result<const std::vector<OffsetRange>*> StagedLog::shown_ranges(const TopicPtr& topic) {
    DLOG_TRY(fix_ranges({&topic, 1}));
    const std::string key = snapshot_key(*topic);
    TopicSnapshot& snapshot = snapshots_.at(key);
    const StagedTopic* const staged = staged_.find(key);
    const bool is_truncated = staged != nullptr && staged->is_truncated;
    const OwnRecords* const own = readable_records(*topic);
    if (own == nullptr && !is_truncated) return &snapshot.committed;
    if (own != nullptr && own->is_unreadable) return std::unexpected(unreadable(*topic));
    if (snapshot.version == version_) return &snapshot.shown;
    snapshot.shown = snapshot.committed;
    std::vector<std::int64_t> counts(snapshot.shown.size());
    if (own != nullptr) counts = own->held.count(first_batch(*topic), counts.size());
    for (std::size_t i = 0; i < counts.size(); ++i) {
        OffsetRange& range = snapshot.shown[i];
        if (is_truncated) {
            range.first = range.end;
            range.record_count = 0;
            range.excluded = {};
        }
        range.end += counts[i];
        if (range.record_count) *range.record_count += counts[i];
    }
    snapshot.version = version_;
    return &snapshot.shown;
}

Result<const std::vector<OffsetRange>*> StagedLog::ranges_of(const TopicPtr& topic) {
    const std::lock_guard lock(mutex_);
    return shown_ranges(topic);
}

Result<TopicCuts> StagedLog::ranges(std::span<const TopicPtr> topics) {
    const std::lock_guard lock(mutex_);
    DLOG_TRY(fix_ranges(topics));
    TopicCuts all;
    for (const TopicPtr& topic : topics) {
        DLOG_TRY_ASSIGN(const auto* const shown, shown_ranges(topic));
        all.push_back(*shown);
    }
    return all;
}

TopicEnds StagedLog::ends_of(const TopicPtr& topic) const {
    return {.topic = topic, .ends = stable_ends(snapshots_.at(topic->id).committed)};
}

std::vector<std::int64_t> StagedLog::stable_ends_of(const Topic& topic) {
    const std::lock_guard lock(mutex_);
    return stable_ends(snapshots_.at(snapshot_key(topic)).committed);
}

std::vector<std::int64_t> StagedLog::first_ends(const Topic& topic) {
    const std::lock_guard lock(mutex_);
    const auto found = first_ends_.find(topic.id);
    return found == first_ends_.end() ? std::vector<std::int64_t>() : found->second.ends;
}

std::uint64_t StagedLog::version() {
    const std::lock_guard lock(mutex_);
    return version_;
}

Result<std::vector<std::int64_t>> StagedLog::first_at(const TopicPtr& topic,
                                                      std::int64_t timestamp_ms) {
    std::vector<std::int64_t> offsets(static_cast<std::size_t>(topic->partition_count));
    if (!StagedTopic::is_new(*topic)) {
        DLOG_TRY_ASSIGN(offsets, log_->first_at(topic, timestamp_ms));
    }
    const std::lock_guard lock(mutex_);
    const OwnRecords* const own = readable_records(*topic);
    if (own == nullptr) return offsets;
    DLOG_TRY(fix_ranges({&topic, 1}));
    const std::vector<OffsetRange>& cuts = snapshots_.at(topic->id).committed;
    for (std::size_t i = 0; i < std::min(offsets.size(), cuts.size()); ++i) {
        // Past the snapshot, the log's offsets refer to records that this transaction cannot see.
        if (offsets[i] < cuts[i].end) continue;
        offsets[i] = cuts[i].end;
        const RecordsPtr records = own->held.read(first_batch(*topic), static_cast<std::int32_t>(i),
                                                  cuts[i].end, {.end = kNoOffset});
        if (!records) continue;
        const auto is_late = [&](const Record& one) { return one.timestamp_ms >= timestamp_ms; };
        offsets[i] += std::ranges::find_if(records->all(), is_late) - records->all().begin();
    }
    return offsets;
}

std::unique_ptr<Cursor> StagedLog::read(Scan scan) {
    std::unique_lock lock(mutex_);
    const OwnRecords* const own = readable_records(*scan.topic);
    const auto snapshot = snapshots_.find(scan.topic->id);
    if (own == nullptr || snapshot == snapshots_.end()) {
        if (StagedTopic::is_new(*scan.topic))
            return std::make_unique<JoinedCursor>(nullptr, RecordsPtr());
        lock.unlock();
        return log_->read(std::move(scan));
    }
    if (own->is_unreadable)
        return std::make_unique<JoinedCursor>(nullptr, std::unexpected(unreadable(*scan.topic)));
    const std::int64_t base =
        snapshot->second.committed.at(static_cast<std::size_t>(scan.partition)).end;
    RecordsPtr records = own->held.read(first_batch(*scan.topic), scan.partition, base, scan.range);
    lock.unlock();
    if (scan.range.first >= base)
        return std::make_unique<JoinedCursor>(nullptr, std::move(records));
    scan.range = scan.range.part(scan.range.first, std::min(scan.range.end, base));
    return std::make_unique<JoinedCursor>(log_->read(std::move(scan)), std::move(records));
}

Result<bool> StagedLog::still_has(const TopicPtr& topic, std::int32_t partition,
                                  const ReadMark& read) {
    if (StagedTopic::is_new(*topic)) return true;
    return log_->still_has(topic, partition, read);
}

std::unique_ptr<TableCopy> StagedLog::find_copy(const TopicPtr& topic, const std::string& version,
                                                std::int64_t least) {
    return StagedTopic::is_new(*topic) ? nullptr : log_->find_copy(topic, version, least);
}

// ---- Writing

std::unique_ptr<Writer> StagedLog::write() {
    return std::make_unique<StagedWriter>(*this);
}

Writer& StagedLog::writer() {
    if (!writer_) writer_ = log_->write();
    return *writer_;
}

Result<void> StagedLog::send(std::vector<NewRecord> records) {
    for (auto run = records.begin(); run != records.end();) {
        const auto end = std::find_if(
            run, records.end(), [&](const NewRecord& next) { return next.topic != run->topic; });
        sent_counts_[run->topic->id] += end - run;
        run = end;
    }
    return writer().add(std::move(records));
}

Result<void> StagedLog::check_right(const TopicPtr& topic) {
    if (writable_.contains(topic->id)) return {};
    // This trial write only checks privileges and is never committed. The check is by name, so the
    // topic need not exist.
    const Result<void> checked = log_->write()->add({{.topic = topic}});
    if (!checked && (checked.error().sqlstate == sqlstate::kInsufficientPrivilege ||
                     !StagedTopic::is_new(*topic)))
        return checked;
    writable_.emplace(topic->id, present_step());
    return {};
}

Result<void> StagedLog::check_write(const TopicPtr& topic) {
    const std::lock_guard lock(mutex_);
    return check_right(topic);
}

Result<void> StagedLog::add(std::vector<NewRecord> records, bool may_be_read) {
    const std::lock_guard lock(mutex_);
    if (!may_be_read && staged_.all().empty()) return send(std::move(records));
    while (!records.empty()) {
        const auto end = std::ranges::find_if(records, [&](const NewRecord& record) {
            return record.topic != records.front().topic;
        });
        std::vector<NewRecord> rest(std::make_move_iterator(end),
                                    std::make_move_iterator(records.end()));
        records.erase(end, records.end());
        DLOG_TRY(hold(std::exchange(records, std::move(rest)), may_be_read));
    }
    return make_room();
}

Result<void> StagedLog::hold(std::vector<NewRecord> records, bool may_be_read) {
    const TopicPtr topic = records.front().topic;
    DLOG_TRY(check_right(topic));
    OwnRecords& own = own_.try_emplace(topic->id, topic).first->second;
    own.held.add({.records = std::move(records),
                  .time_ms = cluster_time_us() / 1000,
                  .step = present_step(),
                  .number = batch_count_++});
    const bool is_needed =
        has_savepoints_ || (!own.has_sent && (may_be_read || StagedTopic::is_new(*topic)));
    return is_needed ? Result<void>() : send_early(own);
}

Result<void> StagedLog::make_room() {
    for (;;) {
        std::size_t bytes = 0;
        OwnRecords* largest = nullptr;
        for (auto& [id, own] : own_) {
            bytes += own.held.bytes();
            if (largest == nullptr || own.held.bytes() > largest->held.bytes()) largest = &own;
        }
        if (bytes <= held_bytes_max_) return {};
        DLOG_TRY(send_early(*largest));
    }
}

Result<void> StagedLog::send_early(OwnRecords& own) {
    const StagedTopic* const staged = staged_.find(own.topic->id);
    const bool is_dropped = staged != nullptr && staged->is_dropped;
    TopicPtr target = staged == nullptr ? own.topic : in_log(*staged);
    if (!target && !is_dropped) {
        // A rollback to a savepoint may still undo later alterations, so COMMIT applies them.
        DLOG_TRY_ASSIGN(target, make(own.topic->id, staged->created));
    }
    own.has_sent = true;
    own.is_unreadable = own.is_unreadable || own.held.has_shown();
    std::vector<BufferedRecords::Batch> batches = own.held.take();
    DLOG_ASSERT(!batches.empty(), own.topic->name);
    SentSteps steps = sent_.value_or(SentSteps{.least = last_step_});
    for (const BufferedRecords::Batch& batch : batches)
        steps.least = std::min(steps.least, batch.step);
    // A failed write may lose any of these records, so mark them such that no savepoint rollback
    // can retain them.
    sent_ = SentSteps{.least = steps.least, .most = last_step_};
    for (BufferedRecords::Batch& batch : batches) {
        const bool is_void = is_dropped || batch.number < first_batch(*own.topic);
        // A discarded batch counts as sent up to the latest savepoint, because a rollback to a
        // savepoint could need its records again.
        steps.most = std::max(steps.most, is_void ? last_step_ : batch.step);
        if (is_void) continue;
        if (batch.records.front().topic != target)
            for (NewRecord& record : batch.records) record.topic = target;
        DLOG_TRY(send(std::move(batch.records)));
    }
    sent_ = steps;
    return {};
}

Result<TopicPtr> StagedLog::make(const std::string& id, NewTopic topic) {
    DLOG_TRY_ASSIGN(TopicPtr hidden, log_->create_hidden(std::move(topic)));
    return made_[id] = std::move(hidden);
}

void StagedLog::show_added() {
    const std::lock_guard lock(mutex_);
    for (auto& [id, own] : own_) {
        own.held.show();
        own.is_unreadable = own.has_sent;
    }
    ++version_;
}

bool StagedLog::has_changes() {
    const std::lock_guard lock(mutex_);
    return writer_ || !staged_.all().empty() || !access_steps_.empty() ||
           std::ranges::any_of(own_, [](const auto& own) { return !own.second.held.is_empty(); });
}

std::span<const Appended> StagedLog::appended() const {
    return writer_ ? writer_->appended() : std::span<const Appended>();
}

// ---- Savepoints and rollback

Step StagedLog::set_savepoint() {
    const std::lock_guard lock(mutex_);
    has_savepoints_ = true;
    return ++last_step_;
}

Step StagedLog::step() {
    const std::lock_guard lock(mutex_);
    return present_step();
}

void StagedLog::release_savepoints() {
    const std::lock_guard lock(mutex_);
    has_savepoints_ = false;
    staged_.forget_history();
}

Result<void> StagedLog::roll_back_to(Step step) {
    const std::lock_guard lock(mutex_);
    DLOG_ASSERT(has_savepoints_ && 0 < step && step <= last_step_, step, last_step_);
    if (sent_ && sent_->most >= step) {
        if (sent_->least < step)
            return std::unexpected(too_many_rows("roll back to the savepoint",
                                                 "Use ROLLBACK to undo the whole transaction."));
        take_back();
    }
    staged_.roll_back_to(step);
    std::erase_if(access_steps_, [&](Step one) { return one >= step; });
    std::erase_if(writable_, [&](const auto& topic) { return topic.second >= step; });
    std::erase_if(locked_ends_, [&](const auto& topic) { return topic.second.step >= step; });
    for (auto& [id, own] : own_) own.held.roll_back_to(step);
    std::erase_if(
        own_, [](const auto& own) { return own.second.held.is_empty() && !own.second.has_sent; });
    ++version_;
    return {};
}

void StagedLog::take_back() {
    writer_.reset();
    sent_.reset();
    sent_counts_.clear();
    for (auto& [id, own] : own_) own.has_sent = own.is_unreadable = false;
    // Errors are ignored, because the log deletes an abandoned hidden topic itself.
    for (const auto& [id, topic] : std::exchange(made_, {})) (void)log_->drop(topic);
}

void StagedLog::roll_back() {
    const std::lock_guard lock(mutex_);
    take_back();
}

}  // namespace dlog::contract
