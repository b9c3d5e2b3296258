#include "remote/remote_log.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/row_id_cursor.h"
#include "remote/decoding_cursor.h"
#include "remote/remote_cursor.h"
#include "remote/remote_writer.h"
#include "remote/request.h"
#include "wire/ipc/log_messages.h"

namespace dlog::remote {

namespace {

/// The maximum number of topics cached per session.
constexpr std::size_t kKnownMax = 1000;

/// A copy of a table file from another node, streamed in chunks.
class RemoteCopy final : public contract::TableCopy {
  public:
    RemoteCopy(NodeLink& link, std::int64_t session, std::int64_t number)
        : link_(link), session_(session), number_(number) {}
    RemoteCopy(const RemoteCopy&) = delete;
    RemoteCopy& operator=(const RemoteCopy&) = delete;
    ~RemoteCopy() override {
        ipc::EndCopy end;
        end.copy = number_;
        link_.tell(session_, end);
    }

    contract::Result<std::optional<std::string_view>> next() override {
        ipc::ReadCopy question;
        question.copy = number_;
        DLOG_TRY_ASSIGN(Notice<ipc::CopyPiece> told,
                        ask<ipc::CopyPiece>(link_, session_, question));
        if (told.message.is_end) return std::nullopt;
        piece_ = std::move(told.payload);
        return as_text(piece_.view());
    }

  private:
    NodeLink& link_;
    const std::int64_t session_;
    const std::int64_t number_;
    Buffer piece_;
};

template <class Response>
contract::Result<Notice<Response>> ask_create(NodeLink& link, std::int64_t session,
                                              const contract::NewTopic& topic, bool is_check) {
    const std::string schema = ipc::schema_text(topic.fields, topic.dropped);
    ipc::CreateTopic question;
    question.is_check = is_check;
    question.is_hidden = std::is_same_v<Response, ipc::TopicList>;
    question.name = topic.name;
    question.schema = as_bytes(schema);
    for (const auto& [name, value] : topic.settings) question.settings.push_back({name, value});
    return ask<Response>(link, session, question);
}

/// The node does not know a TRUNCATE that the transaction has not committed.
void apply_start_offset(const contract::Topic& topic, std::size_t partition,
                        contract::OffsetRange& range) {
    if (partition >= topic.start_offsets.size()) return;
    const std::int64_t first = std::min(topic.start_offsets[partition], range.end);
    if (first <= range.first) return;
    range.first = first;
    range.record_count = first == range.end ? std::optional<std::int64_t>(0) : std::nullopt;
}

void apply_start_offsets(std::span<const contract::TopicPtr> topics, contract::TopicCuts& cuts) {
    for (std::size_t i = 0; i < topics.size(); ++i) {
        for (std::size_t k = 0; k < cuts[i].size(); ++k)
            apply_start_offset(*topics[i], k, cuts[i][k]);
    }
}

/// Like `Log::first_at`, but reads the records from the start offset of this definition on.
contract::Result<std::int64_t> scan_for_time(contract::Log& log, contract::Topic definition,
                                             std::int32_t partition, std::int64_t timestamp_ms) {
    definition.version = contract::kAnyVersion;
    const auto topic = std::make_shared<const contract::Topic>(std::move(definition));
    DLOG_TRY_ASSIGN(contract::OffsetRange range, log.range_of(topic, partition));
    range.first = std::min(topic->start_offsets.at(static_cast<std::size_t>(partition)), range.end);
    range.record_count.reset();
    const auto cursor = log.read({.topic = topic, .partition = partition, .range = range});
    for (;;) {
        DLOG_TRY_ASSIGN(const contract::RecordsPtr records, cursor->next());
        if (!records) return range.end;
        for (const contract::Record& record : records->all()) {
            if (record.timestamp_ms >= timestamp_ms) return record.offset;
        }
    }
}

contract::Result<void> ask_drop(NodeLink& link, std::int64_t session, const contract::Topic& topic,
                                bool is_check) {
    ipc::DropTopic question;
    question.is_check = is_check;
    question.name = topic.address();
    DLOG_TRY(ask<ipc::Done>(link, session, question));
    return {};
}

contract::Result<void> ask_alter(NodeLink& link, std::int64_t session, const contract::Topic& topic,
                                 contract::TopicChange change, bool is_check) {
    if (change.fields) change.settings["schema"] = ipc::schema_text(*change.fields, change.dropped);
    ipc::AlterTopic question;
    question.is_check = is_check;
    question.topic = topic.address();
    for (const auto& [name, value] : change.settings)
        question.settings.push_back({name, as_bytes(value)});
    DLOG_TRY(ask<ipc::Done>(link, session, question));
    return {};
}

/// Returns the partition's present range, also if the table has changed or was renamed since.
contract::Result<contract::OffsetRange> present_range(contract::Log& log,
                                                      const contract::Scan& scan) {
    if (auto range = log.range_of(scan.topic, scan.partition)) return range;
    DLOG_TRY_ASSIGN(std::vector<contract::TopicPtr> topics, log.topics());
    DLOG_TRY_ASSIGN(const std::vector<contract::TopicPtr> dropped, log.dropped_topics());
    topics.insert(topics.end(), dropped.begin(), dropped.end());
    const auto found = std::ranges::find(topics, scan.topic->id, &contract::Topic::id);
    auto topic = std::make_shared<contract::Topic>(found == topics.end() ? *scan.topic : **found);
    topic->version = contract::kAnyVersion;
    return log.range_of(std::move(topic), scan.partition);
}

/// Scans a log. Fails if compaction has passed the range's `compacted_end`, as after ADD PRIMARY
/// KEY, and may have removed records. Transaction markers leave gaps too, so only the partition's
/// leader can tell.
class CompactionCheckCursor final : public contract::Cursor {
  public:
    CompactionCheckCursor(contract::Log& log, contract::Scan scan,
                          std::unique_ptr<contract::Cursor> records)
        : log_(log),
          scan_(std::move(scan)),
          records_(std::move(records)),
          next_(scan_.range.first) {}

    contract::Result<contract::RecordsPtr> next() override {
        DLOG_TRY_ASSIGN(contract::RecordsPtr records, records_->next());
        const contract::OffsetRange& range = scan_.range;
        // Each batch is checked, because a reader with a LIMIT does not get to the end.
        const std::int64_t end = records ? records->all().back().offset + 1 : range.end;
        const std::int64_t first = std::exchange(next_, end);
        const std::int64_t count = records ? std::ssize(records->all()) : 0;
        count_ += count;
        if (count == end - first || count_ == range.record_count) return records;
        DLOG_TRY_ASSIGN(const contract::OffsetRange now, present_range(log_, scan_));
        if (now.compacted_end <= std::max(first, range.compacted_end)) return records;
        return contract::fail(
            sqlstate::kSnapshotTooOld,
            "snapshot too old: compaction has removed records of \"" + scan_.topic->name +
                "\" before they were read",
            "Run the transaction again, or use a later point in AT. The topic setting "
            "min.compaction.lag.ms controls how long superseded records are kept.");
    }

  private:
    contract::Log& log_;
    const contract::Scan scan_;
    const std::unique_ptr<contract::Cursor> records_;
    std::int64_t next_;
    std::int64_t count_ = 0;
};

}  // namespace

contract::Result<std::vector<contract::TopicPtr>> RemoteLog::topics() {
    {
        const std::lock_guard lock(mutex_);
        if (listed_ && listed_->first == trusted_version_) return listed_->second;
    }
    DLOG_TRY_ASSIGN(const auto told, ask<ipc::TopicList>(link_, session_, ipc::ListTopics()));
    is_metered_ = told.message.is_metered;
    bool is_lasting = true;
    std::vector<contract::TopicPtr> topics = complete_topics(told.message, &is_lasting);
    const auto is_plain = [](const contract::TopicPtr& topic) { return topic->secrecy.empty(); };
    const std::lock_guard lock(mutex_);
    listed_.reset();
    // As in `find`, encrypted topics are not cached.
    if (is_lasting && topics.size() <= kKnownMax && std::ranges::all_of(topics, is_plain))
        listed_.emplace(told.message.version, topics);
    return topics;
}

std::optional<RemoteLog::KnownTopic> RemoteLog::known(std::string_view name) {
    const std::lock_guard lock(mutex_);
    const auto found = known_.find(name);
    if (found == known_.end() || found->second.version != trusted_version_) return std::nullopt;
    return found->second;
}

bool RemoteLog::was_missing(std::string_view name) {
    const std::lock_guard lock(mutex_);
    const auto found = missing_.find(name);
    return found != missing_.end() && found->second == trusted_version_;
}

contract::Result<contract::TopicPtr> RemoteLog::find(std::string_view name) {
    if (const auto topic = known(name)) return topic->topic;
    ipc::FindTopic question;
    question.name = name;
    DLOG_TRY_ASSIGN(const auto told, ask<ipc::TopicList>(link_, session_, question));
    is_metered_ = told.message.is_metered;
    if (told.message.topics.empty()) {
        const std::lock_guard lock(mutex_);
        if (missing_.size() >= kKnownMax) missing_.clear();
        missing_.insert_or_assign(std::string(name), told.message.version);
        return nullptr;
    }
    const ipc::TopicList::TopicData& found = told.message.topics.front();
    bool is_lasting = true;
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, complete_topic(found, &is_lasting));
    const std::lock_guard lock(mutex_);
    // Do not cache encrypted topics: their values can become unreadable without a version change.
    if (known_.size() >= kKnownMax || !topic->secrecy.empty()) known_.clear();
    if (topic->secrecy.empty() && is_lasting) {
        known_.insert_or_assign(std::string(name), KnownTopic{.version = told.message.version,
                                                              .topic = topic,
                                                              .is_writable = found.is_writable});
    }
    return topic;
}

contract::Result<contract::TopicPtr> RemoteLog::find_at(std::string_view name,
                                                        std::int64_t time_ns) {
    ipc::FindTopic request;
    request.name = name;
    request.time = std::max<std::int64_t>(time_ns, 0);
    DLOG_TRY_ASSIGN(const auto response, ask<ipc::TopicList>(link_, session_, request));
    if (response.message.topics.empty()) return nullptr;
    return complete_topic(response.message.topics.front());
}

contract::Result<std::vector<contract::TopicPtr>> RemoteLog::dropped_topics() {
    ipc::ListTopics request;
    request.is_dropped = true;
    DLOG_TRY_ASSIGN(const auto response, ask<ipc::TopicList>(link_, session_, request));
    return complete_topics(response.message);
}

contract::Result<bool> RemoteLog::may_know(std::string_view name) {
    ipc::MayKnow question;
    question.name = name;
    DLOG_TRY_ASSIGN(const auto told, ask<ipc::Truth>(link_, session_, question));
    return told.message.is_true;
}

contract::Result<bool> RemoteLog::is_granted(std::string_view user, contract::Privilege privilege,
                                             std::string_view topic) {
    ipc::CheckPrivilege request;
    request.user = user;
    request.privilege = static_cast<std::int8_t>(privilege);
    request.topic = topic;
    DLOG_TRY_ASSIGN(const auto response, ask<ipc::Truth>(link_, session_, request));
    return response.message.is_true;
}

contract::Result<void> RemoteLog::check_current(const contract::Topic& topic) {
    if (monotonic_now() < metadata_lease_end_.load()) return {};
    ipc::CheckCurrent request;
    request.topic = topic.address();
    DLOG_TRY_ASSIGN(const auto response, ask<ipc::Number>(link_, session_, request));
    metadata_lease_end_ = Instant{response.message.value};
    return {};
}

contract::Result<void> RemoteLog::await_drops() {
    DLOG_TRY(ask<ipc::Done>(link_, session_, ipc::AwaitDrops()));
    return {};
}

bool RemoteLog::has_read(std::span<const contract::TopicPtr> topics) {
    const std::int64_t version = trusted_version_;
    if (version < 0 || pages_.latest_topics_version() > version) return false;
    const std::lock_guard lock(mutex_);
    return std::ranges::all_of(topics, [&](const contract::TopicPtr& topic) {
        const auto found = read_.find(topic->id);
        return found != read_.end() && found->second == std::pair(version, topic->version);
    });
}

void RemoteLog::note_read(std::span<const contract::TopicPtr> topics,
                          std::int64_t metadata_version) {
    const std::lock_guard lock(mutex_);
    if (read_.size() >= kKnownMax) read_.clear();
    for (const contract::TopicPtr& topic : topics)
        read_[topic->id] = {metadata_version, topic->version};
}

void RemoteLog::pin(std::string topic_id, std::vector<contract::OffsetRange> cuts) {
    const std::lock_guard lock(mutex_);
    pinned_[std::move(topic_id)] = std::move(cuts);
    has_pins_ = true;
}

void RemoteLog::unpin(const std::string& topic_id) {
    const std::lock_guard lock(mutex_);
    pinned_.erase(topic_id);
}

contract::Result<std::vector<std::vector<contract::OffsetRange>>> RemoteLog::ranges(
    std::span<const contract::TopicPtr> topics) {
    if (has_pins_ && topics.size() == 1) {
        const std::lock_guard lock(mutex_);
        if (const auto pinned = pinned_.find(topics[0]->id); pinned != pinned_.end()) {
            contract::TopicCuts cuts{pinned->second};
            cuts[0].resize(static_cast<std::size_t>(topics[0]->partition_count));
            return cuts;
        }
    }
    if (auto shown = pages_.ranges(topics); shown && has_read(topics)) {
        apply_start_offsets(topics, *shown);
        return *std::move(shown);
    }
    DLOG_TRY_ASSIGN(contract::SnapshotRanges cuts, request_ranges(topics, {}));
    return std::move(cuts.ranges);
}

contract::Result<contract::SnapshotRanges> RemoteLog::ranges_at(
    std::span<const contract::TopicPtr> topics, const std::optional<contract::Snapshot>& snapshot) {
    ipc::FindRanges request;
    request.needs_snapshot = true;
    if (snapshot) {
        // A negative time would request a new snapshot. No commit precedes the timestamp 1.
        request.snapshot_time = snapshot->time_ns < 0 ? 1 : snapshot->time_ns;
        request.unpolled_nodes = snapshot->unpolled_nodes;
    }
    return request_ranges(topics, std::move(request));
}

contract::Result<contract::OffsetRange> RemoteLog::range_of(const contract::TopicPtr& topic,
                                                            std::int32_t partition) {
    if (auto shown = pages_.range_of(*topic, partition); shown && has_read({&topic, 1})) {
        apply_start_offset(*topic, static_cast<std::size_t>(partition), *shown);
        return *shown;
    }
    ipc::FindRanges request;
    request.partition = partition;
    DLOG_TRY_ASSIGN(const auto cuts, request_ranges({&topic, 1}, std::move(request)));
    return cuts.ranges.at(0).at(static_cast<std::size_t>(partition));
}

contract::Result<contract::SnapshotRanges> RemoteLog::request_ranges(
    std::span<const contract::TopicPtr> topics, ipc::FindRanges request) {
    // The node rejects a repeated topic.
    std::map<std::string_view, std::size_t> places;
    for (const contract::TopicPtr& topic : topics) {
        if (!places.try_emplace(topic->id, places.size()).second) continue;
        request.topics.push_back(topic->address());
        request.ids.push_back(topic->id);
        request.versions.push_back(topic->version);
    }
    const std::int64_t metadata_version = trusted_version_;
    const auto response = ask<ipc::RangeList>(link_, session_, request);
    if (!response) {
        forget_topics();
        return std::unexpected(response.error());
    }
    if (!response->message.has_pending_change) note_read(topics, metadata_version);
    contract::SnapshotRanges cuts = ipc::ranges_in(response->message);
    contract::TopicCuts distinct = std::exchange(cuts.ranges, {});
    distinct.resize(places.size());
    for (const contract::TopicPtr& topic : topics) {
        // The topic may have gained partitions since the statement started.
        cuts.ranges.emplace_back(distinct[places.at(topic->id)])
            .resize(static_cast<std::size_t>(topic->partition_count));
    }
    apply_start_offsets(topics, cuts.ranges);
    return cuts;
}

contract::Result<std::vector<std::int64_t>> RemoteLog::first_at(const contract::TopicPtr& topic,
                                                                std::int64_t timestamp_ms) {
    ipc::FindOffsets question;
    question.topic = topic->address();
    question.topic_id = topic->id;
    question.timestamp_ms = timestamp_ms;
    DLOG_TRY_ASSIGN(auto told, ask<ipc::OffsetList>(link_, session_, question));
    std::vector<std::int64_t> offsets = std::move(told.message.offsets);
    offsets.resize(static_cast<std::size_t>(topic->partition_count));
    // The leader also searches truncated records, because a reader's definition may precede a
    // TRUNCATE. If it has found one that this definition hides too, the search continues here.
    for (std::size_t i = 0; i < std::min(offsets.size(), topic->start_offsets.size()); ++i) {
        if (offsets[i] >= topic->start_offsets[i]) continue;
        DLOG_TRY_ASSIGN(offsets[i],
                        scan_for_time(*this, *topic, static_cast<std::int32_t>(i), timestamp_ms));
    }
    return offsets;
}

std::unique_ptr<contract::Cursor> RemoteLog::read(contract::Scan scan) {
    auto cursor = open_cursor(link_, session_, ++last_number_, scan);
    // Row stores watch compaction themselves.
    if (scan.must_be_complete && !scan.topic->is_keyed() && scan.range.compacted_end != INT64_MAX)
        cursor = std::make_unique<CompactionCheckCursor>(*this, scan, std::move(cursor));
    if (!may_need_decoding(*scan.topic)) return contract::with_row_ids(std::move(cursor), scan);
    const auto find_current =
        [this, topic = scan.topic]() -> contract::Result<decoding::TopicSchemasPtr> {
        DLOG_TRY_ASSIGN(const auto now, request_subjects(topic->id, topic->subjects, true));
        if (now.digest != topic->subjects.digest) forget_topics();
        return now.schemas;
    };
    return contract::with_row_ids(decode_records(std::move(cursor), scan, find_current), scan);
}

contract::Result<bool> RemoteLog::still_has(const contract::TopicPtr& topic, std::int32_t partition,
                                            const contract::ReadMark& read) {
    if (read.end == 0) return true;
    ipc::CheckMark question;
    question.topic = topic->address();
    question.topic_id = topic->id;
    question.partition = partition;
    question.end = read.end;
    question.epoch = read.epoch;
    DLOG_TRY_ASSIGN(const auto told, ask<ipc::Truth>(link_, session_, question));
    return told.message.is_true;
}

contract::Result<contract::CommitTimes> RemoteLog::commit_times(const contract::TopicPtr& topic,
                                                                std::int32_t partition,
                                                                std::int64_t from) {
    ipc::FindCommitTimes request;
    request.topic = topic->address();
    request.topic_id = topic->id;
    request.partition = partition;
    request.from = from;
    DLOG_TRY_ASSIGN(const auto response, ask<ipc::CommitTimeList>(link_, session_, request));
    contract::CommitTimes times;
    for (const auto& [end, time_ns, is_exact] : response.message.runs)
        times.runs.push_back({end, time_ns, is_exact});
    for (const auto& [producer, first, marker, time_ns] : response.message.transactions)
        times.transactions.push_back({producer, first, marker, time_ns});
    return times;
}

std::unique_ptr<contract::TableCopy> RemoteLog::find_copy(const contract::TopicPtr& topic,
                                                          const std::string& version,
                                                          std::int64_t least) {
    const std::int64_t number = ++last_number_;
    ipc::FindCopy question;
    question.copy = number;
    question.topic = topic->address();
    question.topic_id = topic->id;
    question.version = version;
    question.least = least;
    const auto told = ask<ipc::Truth>(link_, session_, question);
    if (!told || !told->message.is_true) return nullptr;
    return std::make_unique<RemoteCopy>(link_, session_, number);
}

void RemoteLog::charge(std::int64_t bytes) {
    if (!is_metered_) return;
    ipc::Charge question;
    question.bytes = bytes;
    // Ignore the error: if the session has ended, its statement is interrupted anyway.
    (void)ask<ipc::Done>(link_, session_, question);
}

std::unique_ptr<contract::Writer> RemoteLog::write() {
    const auto may_write = [this](const contract::Topic& topic) {
        const auto told = known(topic.address());
        return told && told->is_writable;
    };
    const auto has_new_schemas = [this](const contract::Topic& topic) {
        if (const auto told = known(topic.address()); told && told->topic->id == topic.id)
            return told->topic->subjects.digest != topic.subjects.digest;
        // The write itself reports a topic that is gone.
        const auto now = request_subjects(topic.id, topic.subjects, false);
        return now && now->digest != topic.subjects.digest;
    };
    const std::lock_guard lock(mutex_);
    return open_writer(link_, session_, ++last_number_,
                       {.may_write = may_write,
                        .forget_topics = [this] { forget_topics(); },
                        .has_new_schemas = has_new_schemas,
                        .acquire_lock = std::exchange(acquire_lock_, {})});
}

void RemoteLog::lock_at_commit(Acquire acquire) {
    const std::lock_guard lock(mutex_);
    acquire_lock_ = std::move(acquire);
}

std::shared_ptr<contract::Locks> RemoteLog::begin_locks() {
    return waits_.begin ? open_locks(link_, session_, ++last_number_, waits_) : nullptr;
}

contract::Result<void> RemoteLog::create(contract::NewTopic topic) {
    forget_topics();
    DLOG_TRY(ask_create<ipc::Done>(link_, session_, topic, false));
    return {};
}

contract::Result<contract::TopicPtr> RemoteLog::create_hidden(contract::NewTopic topic) {
    DLOG_TRY_ASSIGN(const auto response, ask_create<ipc::TopicList>(link_, session_, topic, false));
    if (response.message.topics.empty())
        return std::unexpected(contract::outdated_definition(topic.name));
    return complete_topic(response.message.topics.front());
}

contract::Result<void> RemoteLog::check_change(const contract::CatalogChange& change) {
    contract::CatalogChange copy = change;
    ipc::WriteRecords request;
    request.is_check = true;
    ipc::add_change(request, copy);
    DLOG_TRY(ask<ipc::Done>(link_, session_, request));
    return {};
}

contract::Result<void> RemoteLog::check_create(const contract::NewTopic& topic) {
    DLOG_TRY(ask_create<ipc::Done>(link_, session_, topic, true));
    return {};
}

contract::Result<void> RemoteLog::drop(const contract::TopicPtr& topic) {
    forget_topics();
    return ask_drop(link_, session_, *topic, false);
}

contract::Result<void> RemoteLog::check_drop(const contract::TopicPtr& topic) {
    return ask_drop(link_, session_, *topic, true);
}

contract::Result<void> RemoteLog::alter(const contract::TopicPtr& topic,
                                        contract::TopicChange change) {
    forget_topics();
    return ask_alter(link_, session_, *topic, std::move(change), false);
}

contract::Result<void> RemoteLog::check_alter(const contract::TopicPtr& topic,
                                              contract::TopicChange change) {
    return ask_alter(link_, session_, *topic, std::move(change), true);
}

contract::Result<void> RemoteLog::delete_before(const contract::TopicEnds& ends) {
    // Invalidate the cache, so that the next ranges come from the leaders, not stale shared memory.
    forget_topics();
    ipc::TruncateTopic question;
    question.name = ends.topic->address();
    question.id = ends.topic->id;
    question.ends = ends.ends;
    DLOG_TRY(ask<ipc::Done>(link_, session_, question));
    return {};
}

}  // namespace dlog::remote
