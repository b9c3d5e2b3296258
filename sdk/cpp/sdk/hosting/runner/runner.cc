/// The steps are those of "Rounds" in docs/formats/actors.md.
#include "sdk/hosting/runner/runner.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "actors/format.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/split.h"
#include "client/admin/admin.h"
#include "client/consumer/fetcher.h"
#include "client/consumer/record_cursor.h"
#include "client/producer/producer.h"
#include "client/producer/transactions.h"
#include "port/entropy.h"
#include "port/spawn.h"

namespace dlog::hosting {

using port::Task;
using protocol::ErrorCode;

namespace {

template <class T = void>
using Step = std::expected<T, Setback>;

/// A round waits this long for its handlers. Slower ones commit in a later round.
constexpr Duration kRoundTime = milliseconds(10);
/// An idle shard wakes at this interval to evict actors and to time handlers out.
constexpr std::int64_t kIdleMs = 250;
/// A write to a topic that has been deleted would wait for its timeout, so a check expires.
constexpr Duration kTopicCheckAge = seconds(1);
/// The limit of librdkafka. A small compressed batch can have enough headers to fill the memory.
constexpr std::int32_t kMessageHeadersMax = 100'000;

/// A broker closes the connection of a far larger request, which would pass for an outage.
constexpr std::size_t kOutputBytesMax = 16 << 20;

std::size_t size_of(const Output& output) {
    const auto size = [](const NullableBytes& bytes) { return bytes ? bytes->size() : 0; };
    std::size_t bytes = size(output.key) + size(output.value);
    for (const auto& [name, value] : output.headers) bytes += name.size() + size(value);
    return bytes;
}

/// These mean a read-only topic or a wrong clock, whatever the message.
bool is_outage(ErrorCode code) {
    return code == ErrorCode::kPolicyViolation || code == ErrorCode::kInvalidTimestamp;
}

/// Only a record's own rejection may be blamed on a message, never an unknown outcome.
bool is_rejection(ErrorCode code) {
    return is_outage(code) || code == ErrorCode::kInvalidRecord ||
           code == ErrorCode::kMessageTooLarge || code == ErrorCode::kRecordListTooLarge ||
           code == ErrorCode::kInvalidTopicException ||
           code == ErrorCode::kTopicAuthorizationFailed;
}

bool is_unusable(const client::Error& error) {
    return error.kind == client::ErrorKind::kRefused || is_rejection(error.code) ||
           error.code == ErrorCode::kUnknownTopicOrPartition;
}

std::unexpected<Setback> broken(std::string text) {
    return unexpected(Setback(Setback::Kind::kBroken, std::move(text)));
}

template <class T>
Step<T> or_broken(client::Result<T> result) {
    if (!result && is_unusable(result.error())) return broken(result.error().text());
    return result;
}

std::unexpected<Setback> rejected(const Commit& commit, const client::Error& error,
                                  const std::string& topic, bool is_whole_topic) {
    Setback setback(Setback::Kind::kRejected, "cannot write to " + topic + ": " + error.text());
    setback.code = error.code;
    setback.commit = commit;
    setback.topic = topic;
    setback.is_whole_topic = is_whole_topic;
    return unexpected(std::move(setback));
}

NullableBytes copy_of(const std::optional<ByteView>& bytes) {
    return bytes ? NullableBytes(as_text(*bytes)) : std::nullopt;
}

std::optional<ByteView> view_of(const NullableBytes& bytes) {
    return bytes ? std::optional(as_bytes(*bytes)) : std::nullopt;
}

/// In a mirror or after a restore, all three topics have other ids, but the same offsets.
bool is_consistent(const std::string& saved, const std::string& current) {
    std::set<std::string_view> ids;
    for (const std::string_view id : split_at(saved, ' ')) ids.insert(id);
    std::size_t kept = 0;
    for (const std::string_view id : split_at(current, ' ')) kept += ids.count(id);
    return saved.empty() || (ids.size() == 3 && (kept == 0 || kept == 3));
}

}  // namespace

Setback::Setback(const client::Error& error)
    : kind(Kind::kOutage), text(error.text()), code(error.code) {
    if (error.code == ErrorCode::kProducerFenced || error.code == ErrorCode::kInvalidProducerEpoch)
        kind = Kind::kFenced;
}

/// The shard's memory and connections, from one InitProducerId to the next failure. The connections
/// are its own, because a fetch that waits would delay the other shards' fetches.
class Runner::Activation final : public client::DeliveryListener,
                                 public std::enable_shared_from_this<Activation> {
  public:
    explicit Activation(Runner& runner)
        : runner_(runner),
          cluster_(runner.ports_, runner.config_.cluster),
          tables_(runner.environment_.open_tables(cluster_)),
          producer_(cluster_,
                    {.linger = seconds(1),  // The commit sends all records together.
                     .delivery_timeout = cluster_.config().request_timeout,
                     .may_create_topics = false,
                     .transactional_id = type_ + ".shard." + std::to_string(settings_.shard)},
                    *this),
          fetcher_(cluster_, {.isolation = client::Isolation::kReadCommitted}) {}

    Task<Step<>> run();
    void abort();
    Task<void> close();

    std::string mailbox_id;
    bool must_restart = false;

  private:
    struct CheckedTopic {
        std::int32_t partitions = 0;
        Instant expires_at;
    };

    [[nodiscard]] std::int64_t now() const { return clock_.wall_now().ms; }
    Task<client::Result<std::int64_t>> offset_of(std::string topic, Timestamp which,
                                                 client::Isolation isolation);
    Task<Step<>> start();
    Task<Step<std::int64_t>> check(Progress* progress);
    Task<Step<bool>> may_be_conflict(const Setback* rejection);
    Task<Step<>> review_rejection();
    Task<Step<std::int64_t>> check_mailbox(Progress* progress);

    Task<void> fetch(port::Gate::Hold hold);
    Task<Step<>> round();
    Task<Step<>> receive();
    Task<Step<Envelope>> check_addresses(Envelope envelope);
    Task<Step<>> load();
    [[nodiscard]] bool may_start() const;
    void start_attempts();
    void finish(Attempt& attempt, std::uint64_t started_in);
    void warn(const Attempt& attempt, std::string_view error);
    void end_turn();

    Task<client::Result<std::int32_t>> partitions_of(std::string topic, bool needs_mailbox);
    Task<Step<>> commit();
    Task<Step<>> write(const Commit* commit);
    Task<client::Result<void>> send(const Output* output, std::uint64_t tag);
    void delivered(const client::Delivery& delivery) override;

    Runner& runner_;
    const Settings& settings_ = runner_.settings_;
    const std::string& type_ = settings_.type;
    const std::string state_table_ = type_ + actors::kStateSuffix;
    const std::string shards_table_ = type_ + actors::kShardsSuffix;
    const std::string replies_ = type_ + actors::kRepliesSuffix;
    const std::string dead_ = type_ + actors::kDeadSuffix;
    port::Clock& clock_ = runner_.ports_.clock;
    client::Cluster cluster_;
    const std::unique_ptr<Tables> tables_;
    client::Producer producer_;
    client::Fetcher fetcher_;
    port::Gate gate_;
    std::optional<Shard> shard_;
    bool is_ending_ = false;
    bool has_turn_ = false;

    std::deque<client::Fetched> fetched_;
    std::optional<client::RecordCursor> cursor_;
    port::Notifier consumed_;
    std::uint64_t round_ = 0;
    std::size_t awaited_ = 0;  ///< the running attempts that this round has started

    std::map<std::pair<std::string, bool>, CheckedTopic> topics_;
    std::int64_t version_ = -1;  ///< the offset of the shard's row
    std::pair<std::int64_t, std::int64_t> totals_;
    /// The offsets of the transaction's rows, by tag. The last one is the shard's row.
    std::vector<std::int64_t> offsets_;
    std::optional<std::pair<client::Error, std::string>> first_failure_;
};

// The functions below start and end an activation.

Task<Step<>> Runner::Activation::run() {
    producer_.start();
    DLOG_CO_TRY(co_await start());
    DLOG_CO_TRY(co_await commit());
    runner_.has_started_ = true;
    runner_.ports_.spawn.spawn(fetch(gate_.enter()));
    while (!runner_.is_stopping_ && !must_restart) DLOG_CO_TRY(co_await round());
    is_ending_ = true;
    if (!runner_.is_stopping_) co_return {};
    shard_->release();
    co_return co_await commit();
}

/// Fences the earlier host before it reads anything, so that no commit can follow the read.
Task<Step<>> Runner::Activation::start() {
    DLOG_CO_TRY(co_await producer_.transactions().initialize(cluster_.default_deadline()));
    const std::string key = std::to_string(settings_.shard);
    DLOG_CO_TRY_ASSIGN(Rows rows, co_await tables_->rows(shards_table_, std::vector(1, key)));
    const Row row = rows.contains(key) ? rows[key] : Row{.json = "{}"};
    const auto stored = load_progress(row);
    if (!stored) co_return broken("its row in " + shards_table_ + " is invalid: " + stored.error());
    version_ = row.version;
    Progress progress = *stored;
    const Step<std::int64_t> end = co_await check(&progress);
    if (!end && end.error().kind == Setback::Kind::kBroken) {
        progress.host = settings_.host;
        progress.status = "failed";
        progress.error = bounded(end.error().text, 4096);
        // A needless write could conflict with the operator's repair.
        const Commit report{.progress = progress};
        if (progress != *stored) DLOG_CO_TRY(co_await write(&report));
    }
    if (!end) co_return unexpected(end.error());
    if (!runner_.has_started_ && progress.status == "running") ++progress.starts;
    fetcher_.assign(type_, settings_.shard, Offset{progress.next_offset});
    shard_.emplace(settings_, std::move(progress), runner_.history_, *end);
    co_return {};
}

/// Returns the end of the mailbox.
Task<Step<std::int64_t>> Runner::Activation::check(Progress* progress) {
    DLOG_CO_TRY(co_await review_rejection());
    DLOG_CO_TRY_ASSIGN(const std::int64_t end, co_await check_mailbox(progress));
    DLOG_CO_TRY(or_broken(co_await check_settings(cluster_, type_)));
    DLOG_CO_TRY(or_broken(co_await check_columns(cluster_, type_, runner_.config_.columns)));
    co_return end;
}

Task<client::Result<std::int64_t>> Runner::Activation::offset_of(std::string topic, Timestamp which,
                                                                 client::Isolation isolation) {
    DLOG_CO_TRY_ASSIGN(const auto listed, co_await client::list_offsets(
                                              cluster_, topic, std::vector(1, settings_.shard),
                                              which, cluster_.default_deadline(), isolation));
    co_return listed.at(0).offset.value;
}

/// The broker uses one error code for a failed condition and for a rule, so the table has to tell.
Task<Step<bool>> Runner::Activation::may_be_conflict(const Setback* rejection) {
    using enum client::Isolation;
    if (rejection->code != ErrorCode::kInvalidRecord) co_return false;
    if (rejection->topic != state_table_) co_return rejection->topic == shards_table_;
    DLOG_CO_TRY_ASSIGN(const auto stable,
                       co_await offset_of(state_table_, client::kLatestOffset, kReadCommitted));
    DLOG_CO_TRY_ASSIGN(const auto end,
                       co_await offset_of(state_table_, client::kLatestOffset, kReadUncommitted));
    // An open transaction of another client may have written one of the keys.
    if (stable < end) co_return true;
    std::vector<std::string> keys;
    for (const auto& [key, row] : rejection->commit.rows) keys.push_back(key);
    DLOG_CO_TRY_ASSIGN(Rows rows, co_await tables_->rows(state_table_, std::move(keys)));
    for (const auto& [key, row] : rejection->commit.rows) {
        if (rows[key].version != row.expected) co_return true;
    }
    // Such a transaction may just have been aborted, so only a repeated rejection counts.
    co_return runner_.is_row_suspect_ = !runner_.is_row_suspect_;
}

Task<Step<>> Runner::Activation::review_rejection() {
    if (!runner_.rejection_) co_return {};
    DLOG_CO_TRY_ASSIGN(const bool is_conflict, co_await may_be_conflict(&*runner_.rejection_));
    const Setback rejection = *std::exchange(runner_.rejection_, std::nullopt);
    if (is_conflict) co_return {};
    const std::string& topic = rejection.topic;
    const bool is_own = topic == state_table_ || topic == dead_ || topic == replies_;
    if ((rejection.is_whole_topic && is_own) || is_outage(rejection.code) ||
        topic == shards_table_ ||
        !runner_.history_.blame(rejection.commit, rejection.text, {topic},
                                rejection.is_whole_topic)) {
        co_return broken(rejection.text);
    }
    runner_.failures_ = 0;
    co_return {};
}

Task<Step<std::int64_t>> Runner::Activation::check_mailbox(Progress* progress) {
    constexpr auto kAll = client::Isolation::kReadUncommitted;
    DLOG_CO_TRY_ASSIGN(const auto identity, or_broken(co_await identify_type(cluster_, type_)));
    mailbox_id = identity.id;
    if (identity.partitions != settings_.shards) {
        co_return broken("the mailbox " + type_ + " now has " +
                         std::to_string(identity.partitions) +
                         " partitions, so keys map to other shards");
    }
    DLOG_CO_TRY_ASSIGN(const auto first, co_await offset_of(type_, client::kEarliestOffset, kAll));
    DLOG_CO_TRY_ASSIGN(const auto end, co_await offset_of(type_, client::kLatestOffset, kAll));
    if (progress->mailbox_id == kUntrusted && progress->status == "failed" &&
        !progress->error.empty()) {
        co_return broken(progress->error);
    }
    bool is_row_lost = false;
    if (version_ < 0 && end > 0) {
        DLOG_CO_TRY_ASSIGN(is_row_lost,
                           co_await tables_->has_had_host(state_table_, settings_.shard));
    }
    std::int64_t position = progress->next_offset;
    const std::string start = std::to_string(first);
    std::string problem;
    std::string advice;
    if (is_row_lost) {
        problem = "has had a host, but its row in " + shards_table_ + " is missing";
        advice = " The statement skips all messages; next_offset = " + start + " repeats them.";
        position = end;
    } else if (position < first || position > end) {
        problem = "has the offsets " + start + " to " + std::to_string(end) +
                  ", but the shard is at " + std::to_string(position);
        position = first;
    } else if (!is_consistent(progress->mailbox_id, mailbox_id)) {
        problem =
            "does not match its tables: only some of the three topics were restored or "
            "created again";
        advice = " If the mailbox is new, set next_offset = " + start + " instead.";
    } else {
        progress->mailbox_id = mailbox_id;
        co_return end;
    }
    progress->mailbox_id = kUntrusted;  // It must not resume merely because the mailbox has grown.
    const std::string shard = std::to_string(settings_.shard);
    co_return broken("partition " + shard + " of the mailbox " + type_ + ' ' + problem +
                     ", so messages or their effects may be lost." + advice +
                     " To accept that, run: UPDATE " + in_quotes(shards_table_, '"') +
                     " SET next_offset = " + std::to_string(position) +
                     ", mailbox_id = NULL WHERE shard = " + shard);
}

void Runner::Activation::abort() {
    const auto alive = shared_from_this();
    is_ending_ = true;
    const port::Gate::Hold hold = gate_.enter();
    cluster_.close();
    tables_->close();
    runner_.ports_.spawn.spawn([](Activation* self, port::Gate::Hold) -> Task<void> {
        co_await self->producer_.close();
    }(this, gate_.enter()));
}

Task<void> Runner::Activation::close() {
    is_ending_ = true;
    end_turn();
    // An open transaction would hide the later records of its partitions until the next activation.
    if (producer_.transactions().state().is_open() && !cluster_.is_closed())
        static_cast<void>(co_await producer_.transactions().abort(clock_.now() + seconds(2)));
    abort();
    consumed_.notify_all();
    co_await fetcher_.close();
    while (gate_.held() > 0) static_cast<void>(co_await gate_.left().wait());
    co_await port::yield(runner_.ports_.spawn);  // The last holder has to return first.
}

// The functions below run the rounds.

/// Fetches the next records while a round runs.
Task<void> Runner::Activation::fetch([[maybe_unused]] port::Gate::Hold hold) {
    while (!is_ending_) {
        if (!fetched_.empty()) {
            static_cast<void>(co_await consumed_.wait());
            continue;
        }
        auto polled = co_await fetcher_.poll(cluster_.default_deadline());
        if (!polled) polled.emplace(std::vector(1, client::Fetched{.error = polled.error()}));
        for (client::Fetched& one : *polled) {
            if (one.error || one.next_offset > one.from) fetched_.push_back(std::move(one));
        }
        if (!fetched_.empty()) runner_.changed_.notify_all();
    }
}

Task<Step<>> Runner::Activation::round() {
    port::Notifier& changed = runner_.changed_;
    if (!(may_start() && shard_->has_work()) && !shard_->has_uncommitted() &&
        (fetched_.empty() || !shard_->has_capacity())) {
        const std::int64_t ms = std::clamp<std::int64_t>(shard_->wake_at() - now(), 1, kIdleMs);
        static_cast<void>(co_await changed.wait_until(clock_, clock_.now() + milliseconds(ms)));
    }
    DLOG_CO_TRY(co_await receive());
    for (const auto& attempt : shard_->tick(now())) warn(*attempt, "the handler has timed out");
    DLOG_CO_TRY(co_await load());
    if (shard_->is_crash_looping() && !has_turn_) {
        has_turn_ = runner_.environment_.take_turn();
        if (!has_turn_) {
            co_await port::sleep_for(clock_, kRoundTime);
            co_return {};
        }
    }
    ++round_;
    awaited_ = 0;
    start_attempts();
    for (const Instant until = clock_.now() + kRoundTime; awaited_ > 0 && clock_.now() < until;)
        static_cast<void>(co_await changed.wait_until(clock_, until));
    DLOG_CO_TRY(co_await commit());
    if (!shard_->is_crash_looping() || !(shard_->is_attempting() || shard_->has_uncommitted()))
        end_turn();
    co_return {};
}

Task<Step<>> Runner::Activation::receive() {
    const std::string prefix = type_ + '/' + std::to_string(settings_.shard) + '/';
    while (!fetched_.empty() && shard_->has_capacity()) {
        if (!cursor_) cursor_.emplace(fetched_.front());
        DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor_->next());
        if (record == nullptr) {
            if (fetched_.front().error) co_return unexpected(*fetched_.front().error);
            shard_->reached(fetched_.front().next_offset.value);
            cursor_.reset();
            fetched_.pop_front();
            consumed_.notify_all();
            continue;
        }
        Envelope raw{.id = prefix + std::to_string(record->offset.value),
                     .key = copy_of(record->key),
                     .value = copy_of(record->value),
                     .offset = record->offset.value};
        if (record->headers.count() > kMessageHeadersMax)
            raw.fault = {"undecodable", "the message has more than 100,000 headers"};
        for (record::RecordHeaders rest = record->headers; rest.count() > 0 && !raw.fault;) {
            const record::RecordHeader header = rest.next();
            raw.headers.emplace_back(as_text(header.key), copy_of(header.value));
        }
        DLOG_CO_TRY_ASSIGN(Envelope envelope,
                           co_await check_addresses(open_envelope(type_, std::move(raw))));
        shard_->receive(std::move(envelope));
    }
    co_return {};
}

/// Checks the topics that the sender has named, because a rejected transaction delays all actors.
Task<Step<Envelope>> Runner::Activation::check_addresses(Envelope envelope) {
    const std::string& topic = envelope.reply_to;
    if (!envelope.request.empty() && topic != replies_ && is_reply_topic(type_, topic)) {
        const auto found = co_await partitions_of(topic, false);
        if (!found && !is_unusable(found.error())) co_return unexpected(found.error());
        if (!found)
            envelope.fault = {"bad-reply-address", topic + " does not exist, or is forbidden"};
    }
    const auto parent = envelope.system == "$Spawn" ? split_address(envelope.sender) : std::nullopt;
    if (parent && !envelope.fault) {
        const auto found = co_await partitions_of(parent->first, true);
        if (!found && !is_unusable(found.error())) co_return unexpected(found.error());
        if (!found) {
            envelope.fault = {"undecodable", "the sender's actor type " + parent->first +
                                                 " does not exist, or is forbidden"};
        }
    }
    co_return envelope;
}

Task<Step<>> Runner::Activation::load() {
    if (const std::size_t limit = shard_->scan_limit(now()); limit > 0) {
        DLOG_CO_TRY_ASSIGN(const DueKeys due,
                           co_await tables_->due(state_table_, settings_.shard, limit));
        shard_->scanned(now(), due, limit);
    }
    if (const std::vector<std::string> keys = shard_->missing(); !keys.empty()) {
        DLOG_CO_TRY_ASSIGN(const Rows rows, co_await tables_->rows(state_table_, keys));
        shard_->load(now(), keys, rows);
    }
    co_return {};
}

bool Runner::Activation::may_start() const {
    return shard_->running_count() < runner_.config_.concurrency;
}

void Runner::Activation::start_attempts() {
    while (may_start() && (has_turn_ || !shard_->is_crash_looping())) {
        const std::shared_ptr<Attempt> attempt = shard_->next_attempt(now());
        if (attempt == nullptr) return;
        ++awaited_;
        runner_.environment_.start(attempt, [weak = weak_from_this(), attempt, in = round_] {
            if (const auto self = weak.lock()) self->finish(*attempt, in);
        });
    }
}

void Runner::Activation::finish(Attempt& attempt, std::uint64_t started_in) {
    if (is_ending_) return;
    if (attempt.outcome.code == "failed") warn(attempt, attempt.outcome.text);
    shard_->finish(now(), attempt);
    if (started_in == round_) --awaited_;
    start_attempts();
    if (awaited_ == 0 || shard_->has_uncommitted()) runner_.changed_.notify_all();
}

void Runner::Activation::warn(const Attempt& attempt, std::string_view error) {
    runner_.environment_.warn(type_ + '/' + attempt.key + " failed on message " +
                              attempt.message_id + ": " + bounded(error));
}

void Runner::Activation::end_turn() {
    if (std::exchange(has_turn_, false)) runner_.environment_.end_turn();
}

// The functions below write the transactions.

/// Fails with an error that `is_unusable` if this host cannot write to the topic.
Task<client::Result<std::int32_t>> Runner::Activation::partitions_of(std::string topic,
                                                                     bool needs_mailbox) {
    const std::pair key(topic, needs_mailbox);
    const auto known = topics_.find(key);
    if (known != topics_.end() && clock_.now() < known->second.expires_at)
        co_return known->second.partitions;
    DLOG_CO_TRY_ASSIGN(const TopicIdentity identity, co_await identify_topic(cluster_, topic));
    if (!identity.is_writable)
        co_return unexpected(client::broker_error(ErrorCode::kTopicAuthorizationFailed, topic));
    if (needs_mailbox && topic != type_) {
        DLOG_CO_TRY_ASSIGN(const bool fits, co_await is_mailbox(cluster_, topic));
        if (!fits) {
            co_return client::refused(topic + " is not an actor type");
        }
    }
    if (topics_.size() > 1000) topics_.clear();
    topics_[key] = {identity.partitions, clock_.now() + kTopicCheckAge};
    co_return identity.partitions;
}

Task<Step<>> Runner::Activation::commit() {
    const std::optional<Commit> prepared = shard_->prepare(now());
    if (!prepared) co_return {};
    const Progress& progress = prepared->progress;
    const std::pair totals(progress.restarts, progress.dead_letters);
    if (std::exchange(totals_, totals) != totals && !prepared->owners.empty()) {
        // A failure that ALTER TABLE has caused is not the message's fault.
        DLOG_CO_TRY(or_broken(co_await check_columns(cluster_, type_, runner_.config_.columns)));
    }
    Step<> written = co_await write(&*prepared);
    if (!written && written.error().kind == Setback::Kind::kRejected &&
        written.error().code != ErrorCode::kInvalidRecord) {
        // A host that has lost all its privileges may first fail at the output of any message.
        topics_.clear();
        const auto own = co_await partitions_of(state_table_, false);
        if (!own && !is_unusable(own.error())) co_return unexpected(own.error());
        if (!own) co_return rejected(*prepared, own.error(), state_table_, true);
    }
    if (!written) co_return written;
    shard_->committed(*prepared, offsets_);
    runner_.next_offset_ = progress.next_offset;
    if (!prepared->owners.empty()) runner_.failures_ = 0, runner_.is_row_suspect_ = false;
    co_return {};
}

/// Leaves the offsets of the actors' rows in `offsets_`.
Task<Step<>> Runner::Activation::write(const Commit* commit) {
    std::map<std::string_view, std::int32_t> counts;
    for (const auto& [owner, output] : commit->outputs) {
        const auto count = co_await partitions_of(output.topic, output.is_message);
        if (!count && !is_unusable(count.error())) co_return unexpected(count.error());
        // A topic that is no mailbox still accepts the records that other handlers emit.
        if (!count) {
            co_return rejected(*commit, count.error(), output.topic,
                               count.error().kind != client::ErrorKind::kRefused);
        }
        counts[output.topic] = *count;
        if (size_of(output) > kOutputBytesMax) {
            const auto error =
                client::broker_error(ErrorCode::kMessageTooLarge, "a record exceeds 16 MiB");
            co_return rejected(*commit, error, output.topic, false);
        }
    }
    std::vector<Output> records;
    const auto add_row = [&](const std::string& table, std::int32_t partition, std::string key,
                             const Commit::Write& row) {
        records.push_back({table, partition, std::move(key), row.value,
                           Headers{{"dlog-expect", std::to_string(row.expected)}}});
    };
    for (const auto& [key, row] : commit->rows) add_row(state_table_, settings_.shard, key, row);
    add_row(shards_table_, 0, std::to_string(settings_.shard),
            {version_, encode_progress(commit->progress)});
    offsets_.assign(records.size(), -1);
    for (const auto& [owner, output] : commit->outputs) {
        records.push_back(output);
        if (output.partition < 0) continue;
        // A sender can name a reply topic with partitioning=range, whose partition may be sealed.
        DLOG_CO_TRY_ASSIGN(
            const client::TopicInfoPtr info,
            co_await cluster_.topic(output.topic, false, cluster_.default_deadline()));
        records.back().partition = info->ranges ? -1 : output.partition % counts[output.topic];
    }
    client::Transactions& transactions = producer_.transactions();
    client::Result<void> done = transactions.begin();
    for (std::size_t i = 0; i < records.size() && done; ++i) done = co_await send(&records[i], i);
    if (done) co_await producer_.flush();
    // A flush also ends when the producer is closed, with records still in flight.
    if (done && cluster_.is_closed()) done = unexpected(client::Error());
    if (done) done = co_await transactions.commit(cluster_.default_deadline());
    if (!done && first_failure_ && is_rejection(first_failure_->first.code)) {
        const auto& [error, topic] = *first_failure_;
        co_return rejected(*commit, error, topic,
                           error.code == ErrorCode::kTopicAuthorizationFailed);
    }
    if (!done) co_return unexpected(done.error());
    if (std::ranges::min(offsets_) < 0)
        co_return unexpected(Setback(Setback::Kind::kOutage, "a row's offset was not reported"));
    version_ = offsets_.back();
    offsets_.pop_back();
    co_return {};
}

Task<client::Result<void>> Runner::Activation::send(const Output* output, std::uint64_t tag) {
    std::vector<record::RecordHeader> headers;
    for (const auto& [name, value] : output->headers)
        headers.push_back({as_bytes(name), view_of(value)});
    co_return co_await producer_.send({.topic = output->topic,
                                       .partition = output->partition,
                                       .key = view_of(output->key),
                                       .value = view_of(output->value),
                                       .headers = headers,
                                       .tag = tag});
}

/// Only the first failure is a batch's own. The batches that still wait then fail with its error.
void Runner::Activation::delivered(const client::Delivery& delivery) {
    if (delivery.error != nullptr && !first_failure_)
        first_failure_.emplace(*delivery.error, delivery.topic);
    if (delivery.base_offset == kNoOffset) return;
    std::int64_t offset = delivery.base_offset.value;
    for (const std::uint64_t tag : delivery.tags) {
        if (tag < offsets_.size()) offsets_[tag] = offset;
        ++offset;
    }
}

// The functions below are those of the runner.

Runner::Runner(const port::Ports& ports, const HostConfig& config, Environment& environment,
               std::int32_t shard)
    : ports_(ports), config_(config), environment_(environment), settings_(config.settings) {
    settings_.shard = shard;
}

Runner::~Runner() = default;

Task<client::Result<void>> Runner::run() {
    using enum Setback::Kind;
    const std::string name = "shard " + settings_.type + '/' + std::to_string(settings_.shard);
    while (!is_stopping_) {
        activation_ = std::make_shared<Activation>(*this);
        Step<> ended = co_await activation_->run();
        co_await activation_->close();
        activation_.reset();
        if (ended || is_stopping_) continue;
        // A host that retried would keep the shard from the hosts that can run it.
        if (const ErrorCode code = ended.error().code;
            code == ErrorCode::kTransactionalIdAuthorizationFailed && !has_started_) {
            co_return unexpected(
                client::broker_error(code, "a host needs write on " + settings_.type + ".shard.*"));
        }
        const Setback::Kind kind = ended.error().kind;
        const char* const why =
            kind == kRejected ? " after a conflict or a rejected record: " : ": ";
        environment_.warn(kind == kFenced ? "another host has taken " + name
                                          : name + " restarts" + why + ended.error().text);
        if (kind == kRejected) rejection_ = std::move(ended).error();
        // The group has probably moved a fenced shard. This host should learn that before it
        // fences the other one.
        const std::int64_t first_ms = kind == kRejected ? 10 : kind == kOutage ? 100 : 2000;
        const RetryPolicy policy{milliseconds(first_ms), seconds(10)};
        Random random(ports_.entropy.next());
        const Instant until = ports_.clock.now() + with_jitter(policy.pause(failures_++), random);
        while (!is_stopping_ && co_await changed_.wait_until(ports_.clock, until)) {
        }
    }
    co_return {};
}

void Runner::stop() {
    is_stopping_ = true;
    changed_.notify_all();
}

void Runner::abort() {
    is_stopping_ = true;
    if (activation_ != nullptr) activation_->abort();
    changed_.notify_all();
}

/// A fetch would continue at its old offset in a topic that was created again.
void Runner::compare(const TopicIdentity& identity) {
    if (activation_ == nullptr || activation_->mailbox_id.empty()) return;
    if (identity.partitions != settings_.shards || identity.id != activation_->mailbox_id)
        activation_->must_restart = true;
}

}  // namespace dlog::hosting
