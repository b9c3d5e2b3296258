#include "contract/testing_log.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/key_partition.h"
#include "base/reserved_name.h"
#include "base/result.h"
#include "base/row_id.h"
#include "contract/row_id_cursor.h"
#include "contract/topic_name.h"
#include "schema/dependencies.h"

namespace dlog::contract {
namespace {

constexpr std::size_t kRecordsAtOnce = 1000;

Error topic_exists(const std::string& name) {
    return {.sqlstate = "42P07", .message = "topic \"" + name + "\" already exists"};
}

std::string hidden_name(const Topic& topic) {
    return "__hidden-" + topic.id;
}

std::string new_id() {
    static std::atomic<int> made = 0;
    return "testing-" + std::to_string(++made);
}

}  // namespace

std::int32_t route(const Topic& topic, std::string_view key) {
    return (topic.is_keyless_table() ? partition_for_row_id : partition_for_key)(
        as_bytes(key), topic.partition_count);
}

/// Returns the key or the row id by which a record replaces others.
std::optional<std::string> identity_of(const Topic& topic, const NewRecord& record,
                                       std::int64_t offset) {
    if (!topic.is_keyless_table() || is_row_id(record.key.value_or(""))) return record.key;
    return row_id(*record.partition, offset);
}

bool is_deletion(const Topic& topic, const NewRecord& record) {
    return !record.value && (!topic.is_keyless_table() || is_row_id(record.key.value_or("")));
}

/// Returns the records that were in the range when the cursor was opened.
class TestingCursor : public Cursor {
  public:
    TestingCursor(TestingLog& log, std::vector<TestingLog::StoredPtr> records)
        : log_(log), records_(std::move(records)) {}

    Result<RecordsPtr> next() override {
        const std::size_t count = std::min(kRecordsAtOnce, records_.size() - next_);
        if (count == 0) return RecordsPtr();
        auto piece = std::make_shared<Piece>();
        piece->held.assign(records_.begin() + static_cast<std::ptrdiff_t>(next_),
                           records_.begin() + static_cast<std::ptrdiff_t>(next_ + count));
        for (const auto& record : piece->held) piece->views.push_back(record->view);
        piece->show();
        next_ += count;
        log_.records_read_ += static_cast<std::int64_t>(count);
        return RecordsPtr(std::move(piece));
    }

  private:
    struct Piece : Records {
        std::vector<TestingLog::StoredPtr> held;
        std::vector<Record> views;
        void show() { records_ = views; }
    };

    TestingLog& log_;
    std::vector<TestingLog::StoredPtr> records_;
    std::size_t next_ = 0;
};

class TestingWriter : public Writer {
  public:
    explicit TestingWriter(TestingLog& log) : log_(log) {}

    Result<void> add(std::vector<NewRecord> records) override {
        log_.greatest_write_ = std::max<std::size_t>(log_.greatest_write_, records.size());
        std::lock_guard lock(log_.mutex_);
        for (NewRecord& record : records) {
            const auto state = log_.state_locked(*record.topic);
            if (!state) return std::unexpected(state.error());
            records_.push_back(std::move(record));
        }
        return {};
    }

    Result<void> change_catalog(std::vector<CatalogChange> changes) override {
        changes_ = std::move(changes);
        return {};
    }

    Result<void> commit() override { return commit_if_unchanged({}); }

    Result<void> commit_if_unchanged(std::span<const TopicEnds> read) override {
        std::lock_guard lock(log_.mutex_);
        for (const auto& [topic, ends] : read) {
            const auto state = log_.current_locked(*topic);
            if (!state ||
                !std::ranges::equal((*state)->partitions, ends, {}, &TestingLog::Partition::end))
                return std::unexpected(Error{.sqlstate = "40001", .message = "it has changed"});
        }
        DLOG_TRY(log_.check_changes_locked(changes_));
        if (auto checked = log_.check_locked(records_); !checked) return checked;
        std::map<std::string, std::int32_t> counts;
        for (const auto& stored : log_.append_locked(std::exchange(records_, {})))
            note(*stored, counts[stored->source.topic->id]++);
        log_.apply_changes_locked(std::exchange(changes_, {}));
        return {};
    }

    std::span<const Appended> appended() const override { return appended_; }

  private:
    void note(const TestingLog::Stored& stored, std::int32_t position) {
        const std::string& id = stored.source.topic->id;
        auto run = std::ranges::find_if(appended_, [&](const Appended& one) {
            return one.topic_id == id && one.partition == *stored.source.partition;
        });
        if (run == appended_.end())
            run = appended_.insert(run, {.topic_id = id,
                                         .partition = *stored.source.partition,
                                         .first = stored.view.offset,
                                         .epoch = stored.epoch});
        run->timestamps_ms.push_back(stored.view.timestamp_ms);
        run->positions.push_back(position);
    }

    TestingLog& log_;
    std::vector<NewRecord> records_;
    std::vector<CatalogChange> changes_;
    std::vector<Appended> appended_;
};

void TestingLog::add_topic(Topic topic) {
    std::lock_guard lock(mutex_);
    State state;
    if (topic.id.empty()) topic.id = new_id();
    state.partitions.resize(static_cast<std::size_t>(topic.partition_count));
    state.topic = std::make_shared<const Topic>(std::move(topic));
    topics_.insert_or_assign(state.topic->name, std::move(state));
}

void TestingLog::append(std::string_view topic, std::int32_t partition,
                        std::vector<NewRecord> records, std::int64_t producer) {
    std::lock_guard lock(mutex_);
    for (NewRecord& record : records) {
        record.topic = topics_.find(topic)->second.topic;
        record.partition = partition;
    }
    if (producer != kNoTransaction && !open_.contains(producer))
        open_[producer] = std::make_shared<Transaction>(Transaction{.producer = producer});
    append_locked(std::move(records), producer == kNoTransaction ? nullptr : open_.at(producer));
}

void TestingLog::append(std::string_view topic, std::int32_t partition, std::string value,
                        std::int64_t producer) {
    std::vector<NewRecord> records(1);
    records.front().value = std::move(value);
    append(topic, partition, std::move(records), producer);
}

void TestingLog::commit(std::int64_t producer, bool has_markers) {
    end_transaction(producer, false, has_markers);
}

void TestingLog::abort(std::int64_t producer) {
    end_transaction(producer, true, true);
}

void TestingLog::end_transaction(std::int64_t producer, bool is_aborted, bool has_markers) {
    std::lock_guard lock(mutex_);
    const TransactionPtr transaction = open_.at(producer);
    open_.erase(producer);
    transaction->is_aborted = is_aborted;
    transaction->end_ns = tick_locked();
    if (!has_markers) return;
    for (auto& [name, state] : topics_)
        for (Partition& partition : state.partitions)
            for (const auto& [first, one] : partition.transactions)
                if (one == transaction) partition.ends[tick_locked()] = ++partition.end;
}

std::int64_t TestingLog::tick_locked() {
    const std::chrono::nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
    return clock_ns_ = std::max<std::int64_t>(clock_ns_ + 1, now.count());
}

std::int64_t TestingLog::now_ns() {
    std::lock_guard lock(mutex_);
    // SQL's timestamps have microseconds, so this one has a microsecond to itself.
    const std::int64_t now = (tick_locked() / 1000 + 1) * 1000;
    while (tick_locked() < now + 1000) {
    }
    return now;
}

void TestingLog::compact(std::string_view topic, std::int32_t partition, std::int64_t end) {
    std::lock_guard lock(mutex_);
    auto& cleaned = topics_.find(topic)->second.partitions[static_cast<std::size_t>(partition)];
    const auto row_of = [&](const StoredPtr& record) {
        return identity_of(*topics_.find(topic)->second.topic, record->source, record->view.offset);
    };
    std::map<std::optional<std::string>, std::int64_t> latest;
    for (const StoredPtr& record : cleaned.records)
        if (record->view.offset < end && record->is_committed())
            latest[row_of(record)] = record->view.offset;
    std::erase_if(cleaned.records, [&](const StoredPtr& record) {
        const auto found = latest.find(row_of(record));
        return found != latest.end() && record->view.offset < found->second;
    });
    cleaned.compacted_end = std::max(cleaned.compacted_end, end);
}

void TestingLog::lose_timestamps(std::int64_t from_ns, std::int64_t to_ns) {
    std::lock_guard lock(mutex_);
    gap_ns_ = {from_ns, to_ns};
}

void TestingLog::mark_copied(std::string_view topic) {
    std::lock_guard lock(mutex_);
    topics_.find(topic)->second.is_copied = true;
}

void TestingLog::set_available(std::string_view topic, bool is_available) {
    std::lock_guard lock(mutex_);
    topics_.find(topic)->second.is_available = is_available;
}

void TestingLog::erase(std::string_view topic, std::int32_t partition, std::int64_t offset) {
    std::lock_guard lock(mutex_);
    std::erase_if(
        topics_.find(topic)->second.partitions[static_cast<std::size_t>(partition)].records,
        [&](const StoredPtr& record) { return record->view.offset == offset; });
}

void TestingLog::lose_end(std::string_view topic, std::int32_t partition, std::int64_t end) {
    std::lock_guard lock(mutex_);
    auto& lost = topics_.find(topic)->second.partitions[static_cast<std::size_t>(partition)];
    std::erase_if(lost.records,
                  [&](const StoredPtr& record) { return record->view.offset >= end; });
    lost.end = end;
    for (auto& [time, then] : lost.ends) then = std::min(then, end);
    lost.transactions.erase(lost.transactions.lower_bound(end), lost.transactions.end());
    ++epoch_;
}

void TestingLog::forbid(std::string_view topic) {
    std::lock_guard lock(mutex_);
    forbidden_.emplace(topic);
    const auto known = topics_.find(topic);
    if (known == topics_.end()) return;
    auto unreadable = std::make_shared<Topic>(*known->second.topic);
    unreadable->is_readable = false;
    known->second.topic = std::move(unreadable);
}

std::vector<NewRecord> TestingLog::records(std::string_view topic) {
    std::lock_guard lock(mutex_);
    std::vector<NewRecord> all;
    for (const Partition& partition : topics_.find(topic)->second.partitions)
        for (const auto& record : partition.records) all.push_back(record->source);
    return all;
}

std::map<std::string, std::string> TestingLog::settings(std::string_view topic) {
    std::lock_guard lock(mutex_);
    return topics_.find(topic)->second.settings;
}

std::vector<TestingLog::StoredPtr> TestingLog::append_locked(std::vector<NewRecord> records,
                                                             const TransactionPtr& transaction) {
    const std::int64_t time_ns = tick_locked();
    std::vector<StoredPtr> appended;
    for (NewRecord& record : records) {
        const auto found = topics_.find(record.topic->address());
        if (found == topics_.end()) continue;
        auto& partitions = found->second.partitions;
        const auto count = static_cast<std::int32_t>(partitions.size());
        if (!record.partition)
            record.partition = record.key ? route(*found->second.topic, *record.key)
                                          : static_cast<std::int32_t>(next_partition_++ % count);
        Partition& partition = partitions[static_cast<std::size_t>(*record.partition)];
        if (!record.timestamp_ms) record.timestamp_ms = kStartMs + partition.end * 1000;

        auto stored = std::make_shared<Stored>();
        stored->epoch = epoch_;
        stored->source = std::move(record);
        for (const auto& [name, value] : stored->source.headers)
            stored->headers.push_back(
                {name, value ? std::optional<std::string_view>(*value) : std::nullopt});
        stored->view.offset = partition.end++;
        partition.ends[time_ns] = partition.end;
        if (transaction) {
            stored->transaction = transaction;
            stored->view.producer = transaction->producer;
            const auto is_own = [&](const auto& one) { return one.second == transaction; };
            if (std::ranges::none_of(partition.transactions, is_own))
                partition.transactions.emplace(stored->view.offset, transaction);
        }
        stored->view.timestamp_ms = *stored->source.timestamp_ms;
        if (stored->source.key) stored->view.key = *stored->source.key;
        if (stored->source.value) stored->view.value = *stored->source.value;
        stored->view.headers = stored->headers;
        appended.push_back(partition.records.emplace_back(std::move(stored)));
    }
    return appended;
}

Result<void> TestingLog::check_locked(const std::vector<NewRecord>& records) {
    // By topic, partition and key.
    std::map<std::pair<std::string, std::int32_t>, std::map<std::string, std::int64_t>> newest;
    for (const NewRecord& record : records) {
        DLOG_TRY(current_locked(*record.topic));
        const auto topic = topics_.find(record.topic->address());
        if (!record.expected || topic == topics_.end()) continue;
        const auto& partitions = topic->second.partitions;
        const std::string key = record.key.value_or("");
        const Topic& table = *topic->second.topic;
        const std::int32_t number = record.partition.value_or(route(table, key));
        const auto [known, is_new] = newest.try_emplace({topic->first, number});
        auto& keys = known->second;
        if (is_new) {
            for (const auto& stored : partitions.at(static_cast<std::size_t>(number)).records)
                if (const auto row = identity_of(table, stored->source, stored->view.offset);
                    row && !stored->is_aborted())
                    keys[*row] =
                        is_deletion(table, stored->source) ? kNoRecord : stored->view.offset;
        }
        const auto found = keys.find(key);
        if ((found == keys.end() ? kNoRecord : found->second) != *record.expected)
            return std::unexpected(
                Error{.sqlstate = "40001", .message = "the newest record of the key is another"});
    }
    return {};
}

Result<std::vector<std::int64_t>> TestingLog::find_latest(const Topic& topic,
                                                          std::span<const std::string> keys) {
    std::lock_guard lock(mutex_);
    const auto state = state_locked(topic);
    if (!state) return std::unexpected(state.error());
    if (keys.empty()) return {};
    std::map<std::string_view, std::int64_t> latest;
    for (const std::string& key : keys) latest.emplace(key, kNoRecord);
    const Topic& table = *(*state)->topic;
    for (const Partition& partition : (*state)->partitions) {
        for (const auto& stored : partition.records) {
            const NewRecord& record = stored->source;
            const auto row = identity_of(table, record, stored->view.offset);
            const auto found = row ? latest.find(*row) : latest.end();
            if (found != latest.end() && stored->is_committed() &&
                route(table, *row) == record.partition)
                found->second = is_deletion(table, record) ? kNoRecord : stored->view.offset;
        }
    }
    std::vector<std::int64_t> offsets;
    for (const std::string& key : keys) offsets.push_back(latest.at(key));
    return offsets;
}

TestingLog::State* TestingLog::find_locked(const Topic& topic) {
    const auto named = topics_.find(topic.address());
    if (named != topics_.end() && (topic.id.empty() || named->second.topic->id == topic.id))
        return &named->second;
    for (auto& [name, state] : topics_)
        if (state.topic->id == topic.id) return &state;
    return nullptr;
}

Result<TestingLog::State*> TestingLog::state_locked(const Topic& topic) {
    if (forbidden_.contains(topic.name))
        return fail("42501", "not allowed for topic \"" + topic.name + '"');
    if (State* const state = find_locked(topic)) return state;
    return std::unexpected(outdated_definition(topic.name));
}

Result<TestingLog::State*> TestingLog::current_locked(const Topic& topic) {
    DLOG_TRY_ASSIGN(State* const state, state_locked(topic));
    if (topic.version == kAnyVersion || topic.version == state->topic->version) return state;
    return std::unexpected(outdated_definition(topic.name));
}

Result<std::vector<TopicPtr>> TestingLog::topics() {
    std::lock_guard lock(mutex_);
    std::vector<TopicPtr> all;
    for (const auto& [name, state] : topics_)
        if (state.topic->log_name.empty()) all.push_back(state.topic);
    return all;
}

Result<std::vector<TopicPtr>> TestingLog::dropped_topics() {
    std::lock_guard lock(mutex_);
    std::vector<TopicPtr> all;
    for (const auto& [name, state] : topics_)
        if (!state.topic->log_name.empty() && !state.history.empty()) all.push_back(state.topic);
    return all;
}

Result<TopicPtr> TestingLog::find(std::string_view name) {
    std::lock_guard lock(mutex_);
    const auto found =
        topics_.find(name_of_topic(topics_, name, [](std::string_view) { return true; }));
    return found == topics_.end() ? TopicPtr() : found->second.topic;
}

Result<TopicPtr> TestingLog::find_at(std::string_view name, std::int64_t time_ns) {
    std::lock_guard lock(mutex_);
    std::map<std::string, TopicPtr, std::less<>> visible;
    for (const auto& [address, state] : topics_) {
        TopicPtr then;
        for (const TopicPtr& earlier : state.history)
            if (earlier->defined_ns <= time_ns) then = earlier;
        if (state.topic->defined_ns <= time_ns) then = state.topic;
        if (!then || !then->log_name.empty()) continue;
        if (then != state.topic) {
            auto past = std::make_shared<Topic>(*then);
            past->version = kAnyVersion;
            if (address != past->name) past->log_name = address;
            then = std::move(past);
        }
        if (name == std::string(kReservedNamePrefix) + then->id) return then;
        visible.emplace(then->name, then);
    }
    const auto found = visible.find(name_of_topic(visible, name, [](auto&&) { return true; }));
    return found == visible.end() ? TopicPtr() : found->second;
}

OffsetRange TestingLog::cut_of(const Partition& partition, std::int64_t time_ns) const {
    const auto later = partition.ends.upper_bound(time_ns);
    const std::int64_t end = later == partition.ends.begin() ? 0 : std::prev(later)->second;
    OffsetRange cut{.first = partition.first,
                    .end = std::max(partition.first, end),
                    .compacted_end = partition.compacted_end};
    std::vector<ExcludedTransaction> excluded;
    for (const auto& [first, transaction] : partition.transactions)
        if (first < cut.end && transaction->end_ns > time_ns)
            excluded.push_back({.first = first, .producer = transaction->producer});
    cut.excluded = ExcludedTransactions(std::move(excluded));
    const auto after = std::ranges::lower_bound(
        partition.records, cut.end, {}, [](const StoredPtr& one) { return one->view.offset; });
    if (partition.transactions.empty()) cut.record_count = after - partition.records.begin();
    if (after != partition.records.begin()) cut.epoch = (*std::prev(after))->epoch;
    return cut;
}

Result<TopicCuts> TestingLog::cuts_locked(std::span<const TopicPtr> topics, std::int64_t time_ns) {
    ++calls_of_ranges_;
    TopicCuts all;
    for (const TopicPtr& topic : topics) {
        DLOG_TRY_ASSIGN(const State* const state, current_locked(*topic));
        if (!state->is_available) return fail("57P03", '"' + topic->name + "\" has no leader");
        auto& cuts = all.emplace_back();
        for (const Partition& partition : state->partitions)
            cuts.emplace_back(cut_of(partition, time_ns)).has_commit_times = !state->is_copied;
        for (std::size_t i = 0; i < topic->start_offsets.size(); ++i) {
            OffsetRange& cut = cuts.at(i);
            cut = cut.part(std::clamp(topic->start_offsets[i], cut.first, cut.end), cut.end);
        }
    }
    return all;
}

Result<TopicCuts> TestingLog::ranges(std::span<const TopicPtr> topics) {
    std::lock_guard lock(mutex_);
    return cuts_locked(topics, tick_locked());
}

Result<SnapshotRanges> TestingLog::ranges_at(std::span<const TopicPtr> topics,
                                             const std::optional<Snapshot>& snapshot) {
    ++calls_of_ranges_at_;
    std::lock_guard lock(mutex_);
    std::int64_t time_ns = tick_locked();
    if (snapshot) time_ns = std::min(time_ns, snapshot->time_ns);
    if (gap_ns_.first <= time_ns && time_ns < gap_ns_.second)
        return fail(sqlstate::kSnapshotTooOld, "the timestamps around that time are lost");
    DLOG_TRY_ASSIGN(TopicCuts cuts, cuts_locked(topics, time_ns));
    return SnapshotRanges{.snapshot = {.time_ns = time_ns}, .ranges = std::move(cuts)};
}

Result<std::vector<std::int64_t>> TestingLog::first_at(const TopicPtr& topic,
                                                       std::int64_t timestamp_ms) {
    std::lock_guard lock(mutex_);
    const auto state = state_locked(*topic);
    if (!state) return std::unexpected(state.error());
    std::vector<std::int64_t> offsets;
    for (const Partition& partition : (*state)->partitions) {
        const auto found = std::ranges::find_if(partition.records, [&](const StoredPtr& record) {
            return record->view.timestamp_ms >= timestamp_ms;
        });
        offsets.push_back(found == partition.records.end() ? partition.end : (*found)->view.offset);
    }
    return offsets;
}

std::unique_ptr<Cursor> TestingLog::read(Scan scan) {
    std::lock_guard lock(mutex_);
    std::vector<StoredPtr> chosen;
    if (const State* const state = find_locked(*scan.topic)) {
        for (const auto& record :
             state->partitions[static_cast<std::size_t>(scan.partition)].records) {
            if (record->view.offset >= scan.range.end) break;
            // Like a node, this stops at an open transaction unless the range excludes some.
            const bool is_shown = scan.range.shows(record->view.offset, record->view.producer);
            const bool is_open = !record->is_committed() && !record->is_aborted();
            if (is_open && scan.range.excluded.empty()) break;
            if (scan.range.first <= record->view.offset && is_shown && record->is_committed())
                chosen.push_back(record);
        }
    }
    return with_row_ids(std::make_unique<TestingCursor>(*this, std::move(chosen)), scan);
}

Result<bool> TestingLog::still_has(const TopicPtr& topic, std::int32_t partition,
                                   const ReadMark& read) {
    std::lock_guard lock(mutex_);
    const auto state = state_locked(*topic);
    if (!state) return std::unexpected(state.error());
    if (read.end == 0) return true;
    const Partition& now = (*state)->partitions[static_cast<std::size_t>(partition)];
    const auto [first, last] = std::ranges::equal_range(
        now.records, read.epoch, {}, [](const StoredPtr& record) { return record->epoch; });
    if (first == last) return false;
    return read.end <= (last == now.records.end() ? now.end : (*last)->view.offset);
}

std::unique_ptr<Writer> TestingLog::write() {
    return std::make_unique<TestingWriter>(*this);
}

TopicPtr TestingLog::create_locked(NewTopic topic, bool is_hidden) {
    State state;
    const auto partitions = topic.settings.extract("partitions");
    const std::int32_t count = partitions ? std::stoi(partitions.mapped()) : 1;
    state.partitions.resize(static_cast<std::size_t>(count));
    state.settings = std::move(topic.settings);
    Topic created{.name = topic.name, .partition_count = count, .id = new_id()};
    created.live.is_own = true;
    created.defined_ns = tick_locked();
    if (is_hidden) created.log_name = hidden_name(created);
    const auto made = std::make_shared<const Topic>(
        changed_topic(std::move(created), {.fields = std::move(topic.fields),
                                           .settings = state.settings,
                                           .dropped = std::move(topic.dropped)}));
    state.topic = made;
    topics_.emplace(made->address(), std::move(state));
    return made;
}

Result<void> TestingLog::create(NewTopic topic) {
    std::lock_guard lock(mutex_);
    if (topics_.contains(topic.name)) return std::unexpected(topic_exists(topic.name));
    create_locked(std::move(topic), false);
    return {};
}

Result<TopicPtr> TestingLog::create_hidden(NewTopic topic) {
    std::lock_guard lock(mutex_);
    return create_locked(std::move(topic), true);
}

Result<void> TestingLog::drop(const TopicPtr& topic) {
    std::lock_guard lock(mutex_);
    DLOG_TRY(state_locked(*topic));
    topics_.erase(topic->address());
    return {};
}

Result<void> TestingLog::alter(const TopicPtr& topic, TopicChange change) {
    std::lock_guard lock(mutex_);
    DLOG_TRY_ASSIGN(const State* const state, state_locked(*topic));
    tick_locked();
    const CatalogChange one{.topic = state->topic, .alteration = std::move(change)};
    apply_changes_locked({&one, 1});
    return {};
}

Result<void> TestingLog::check_changes_locked(std::span<const CatalogChange> changes) {
    std::set<std::string> freed;
    for (const CatalogChange& change : changes) {
        DLOG_TRY(current_locked(*change.topic));
        if (change.name || change.removal != CatalogChange::Removal::kNone)
            freed.insert(change.topic->address());
    }
    for (const CatalogChange& change : changes)
        if (change.name && topics_.contains(*change.name) && freed.erase(*change.name) == 0)
            return std::unexpected(topic_exists(*change.name));
    return {};
}

void TestingLog::follow_renames_locked(std::span<const CatalogChange> changes) {
    schema::Renames renames;
    for (const CatalogChange& change : changes)
        if (change.name && change.topic->log_name.empty())
            renames[change.topic->name] = *change.name;
    for (auto& [name, state] : topics_) {
        const Topic& topic = *state.topic;
        const auto settings =
            schema::settings_after(renames, topic.dependencies, topic.live.inputs);
        if (settings.empty() || !topic.log_name.empty()) continue;
        Topic changed = changed_topic(topic, {.settings = settings});
        ++changed.version;
        changed.defined_ns = clock_ns_;
        state.history.push_back(std::exchange(state.topic, std::make_shared<Topic>(changed)));
    }
}

void TestingLog::apply_changes_locked(std::span<const CatalogChange> changes) {
    follow_renames_locked(changes);
    // All topics leave the map first, because they may exchange names.
    std::vector<State> states;
    for (const CatalogChange& change : changes) {
        State state = std::move(topics_.extract(change.topic->address()).mapped());
        if (change.removal == CatalogChange::Removal::kPurge) continue;
        Topic changed = changed_topic(*state.topic, change.alteration);
        if (change.alteration.settings.contains("cleanup.policy")) ++changed.cleanup_generation;
        if (change.name) {
            changed.name = *change.name;
            changed.log_name.clear();
        }
        if (change.removal == CatalogChange::Removal::kDrop)
            changed.log_name = hidden_name(changed);
        if (!change.start_offsets.empty()) changed.start_offsets = change.start_offsets;
        changed.owner = change.owner.value_or(changed.owner);
        ++changed.version;
        changed.defined_ns = clock_ns_;
        state.history.push_back(state.topic);
        state.topic = std::make_shared<const Topic>(std::move(changed));
        states.push_back(std::move(state));
    }
    for (State& state : states)
        topics_.emplace(std::string(state.topic->address()), std::move(state));
}

Result<void> TestingLog::delete_before(const TopicEnds& ends) {
    std::lock_guard lock(mutex_);
    const auto state = state_locked(*ends.topic);
    if (!state) return std::unexpected(state.error());
    for (std::size_t i = 0; i < ends.ends.size(); ++i) {
        Partition& partition = (*state)->partitions.at(i);
        partition.first = std::max(partition.first, ends.ends[i]);
        std::erase_if(partition.records,
                      [&](const StoredPtr& record) { return record->view.offset < ends.ends[i]; });
    }
    return {};
}

Result<void> TestingLog::check_create(const NewTopic& topic) {
    std::lock_guard lock(mutex_);
    if (topics_.contains(topic.name)) return std::unexpected(topic_exists(topic.name));
    return {};
}

Result<void> TestingLog::check_drop(const TopicPtr& topic) {
    std::lock_guard lock(mutex_);
    if (const auto state = state_locked(*topic); !state) return std::unexpected(state.error());
    return {};
}

Result<void> TestingLog::check_alter(const TopicPtr& topic, TopicChange /*change*/) {
    return TestingLog::check_drop(topic);
}

}  // namespace dlog::contract
