/// `ActorRef`: sends messages to actors, and matches replies to requests.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "actors/format.h"
#include "actors/topics.h"
#include "base/hex.h"
#include "base/key_partition.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/consumer/fetcher.h"
#include "client/consumer/record_cursor.h"
#include "client/producer/producer.h"
#include "dlog/actor.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "sdk/actor_host.h"
#include "sdk/core.h"
#include "sdk/hosting/message.h"
#include "sdk/rows_core.h"

namespace dlog::sdk {

struct ActorAddress {
    Ref<Core> core;
    std::string type;
    std::string key;
    ActorOptions options;
};

/// The outcome of one call, which the user's thread and the client thread share.
struct ReplySlot {
    /// The first outcome counts.
    void settle(Result<Json> result) {
        const std::lock_guard lock(mutex);
        if (!outcome) outcome = std::move(result);
        settled.notify_all();
    }
    /// Returns false if the call has ended, so that its message must not be sent.
    bool begin_sending() {
        const std::lock_guard lock(mutex);
        return is_sent = !outcome && monotonic_now() < deadline;
    }
    /// Settles a call that has no outcome, at its deadline or when the client closes.
    void give_up(ErrorKind kind) {
        const std::lock_guard lock(mutex);
        if (outcome) return;
        std::string text(kind == ErrorKind::kClosed ? Core::kClosedText : "the call timed out");
        text += is_sent ? "; the message may still take effect" : "; the message was not sent";
        if (is_sent && kind == ErrorKind::kTimedOut)
            text += ". " + (problem.empty() ? "Check that a host is running" : problem);
        outcome = std::unexpected(Error{.kind = kind,
                                        .is_retriable = !is_sent && kind == ErrorKind::kTimedOut,
                                        .is_unknown = is_sent,
                                        .text = text});
        settled.notify_all();
    }
    void note(const std::string& text) {
        const std::lock_guard lock(mutex);
        problem = text;
    }

    Instant deadline;
    std::mutex mutex;
    std::condition_variable settled;
    std::optional<Result<Json>> outcome;
    bool is_sent = false;
    std::string problem;  ///< the last failure to read replies, which explains a timeout
};

namespace {

struct ActorCall {
    ~ActorCall() { slot->give_up(ErrorKind::kClosed); }

    std::shared_ptr<ReplySlot> slot;
    std::string key;
    std::string value;
    bool wants_reply = false;
    std::string request = {};
    /// "PARTITION/OFFSET" of the message, once the broker has acknowledged it.
    std::string position = {};
    /// The replies that arrived before that, by the position that they claim.
    std::map<std::string, std::string> early = {};
};
using ActorCallPtr = std::unique_ptr<ActorCall>;

Result<Json> result_of_reply(std::string_view value) {
    const std::optional<actors::Reply> reply = actors::parse_reply(value);
    if (reply && !reply->result && reply->error_code == "rejected")
        return std::unexpected(error_of(ErrorKind::kRejected, reply->error_message));
    if (reply && !reply->result) {
        return std::unexpected(
            error_of(ErrorKind::kDeadLetter, reply->error_code + ": " + reply->error_message));
    }
    Result<Json> result = Json::parse(reply ? *reply->result : "");
    if (result) return result;
    return std::unexpected(Error{
        .kind = ErrorKind::kBadResponse, .is_unknown = true, .text = "the reply is malformed"});
}

Result<std::vector<std::int64_t>> measure_lag(Core& core, const std::string& type) {
    using Ranges = std::vector<actors::PartitionRange>;
    const std::string table = in_quotes(type + actors::kShardsSuffix, '"');
    DLOG_TRY_ASSIGN(QueryRows rows, look_up(&core, "SELECT shard, next_offset FROM " + table, {}));
    std::map<std::int64_t, std::int64_t> positions;
    while (rows.next()) positions[rows.get<std::int64_t>(0)] = rows.get<std::int64_t>(1);
    if (!rows.is_complete()) return std::unexpected(rows.error());
    DLOG_TRY_ASSIGN(const Ranges ranges, core.call<Ranges>([&](client::Cluster& cluster, Instant) {
        return actors::ranges_of(cluster, type);
    }));
    std::vector<std::int64_t> lags;
    for (const actors::PartitionRange& range : ranges) {
        const std::int64_t end = range.end.value;
        lags.push_back(end - std::clamp<std::int64_t>(positions[range.partition], 0, end));
    }
    return lags;
}

/// The producer and the reader of replies that a client's references to one actor type share. It
/// has its own connections, because its waiting fetch would delay those of the client's consumers.
class ActorCaller final : public Part, private client::DeliveryListener {
  public:
    ActorCaller(Core& core, std::string type, std::string reply_to)
        : core_(core), type_(std::move(type)), reply_to_(std::move(reply_to)) {}

    /// Runs on the user's thread. It measures the lag only when this client's own messages may have
    /// reached the bound.
    Result<void> admit(const std::string& key, std::int64_t max_lag, Instant deadline);

    /// Runs on the client thread.
    static port::Task<void> accept(Ref<ActorCaller> self, ActorCallPtr call) {
        self->queue_.push_back(std::move(call));
        self->changed_.notify_all();
        if (!self->is_running_.exchange(true)) co_await self->serve();
    }

    void end() override {
        is_ending_ = true;
        if (cluster_) cluster_->close();
        if (producer_) core_.ports().spawn.spawn(close_producer(gate_.enter()));
        changed_.notify_all();
    }
    bool has_ended() override { return !is_running_; }
    void silence() override {}
    void abandon() override {
        queue_.clear();
        sent_.clear();
    }

  private:
    port::Task<void> serve();
    port::Task<void> close_producer(port::Gate::Hold /*hold*/) { co_await producer_->close(); }
    port::Task<client::Result<void>> prepare(bool wants_reply);
    port::Task<client::Result<void>> seek(std::vector<std::int32_t> partitions, Timestamp where);
    port::Task<void> send(ActorCallPtr call);
    port::Task<void> listen(port::Gate::Hold hold);
    void match(const record::Record& reply);
    void delivered(const client::Delivery& delivery) override;
    void settle(std::uint64_t tag, Result<Json> result);

    Core& core_;
    const std::string type_;
    const std::string reply_to_;
    std::atomic<bool> is_running_ = false;

    std::mutex mutex_;
    /// For each shard: the last measurement, plus the messages that have been sent since.
    std::vector<std::int64_t> lags_;
    std::vector<std::int64_t> admitted_;

    // The client thread owns the members below.
    std::optional<client::Cluster> cluster_;
    std::optional<client::Producer> producer_;
    std::optional<client::Fetcher> fetcher_;
    std::deque<ActorCallPtr> queue_;
    std::map<std::uint64_t, ActorCallPtr> sent_;              ///< by tag
    std::map<std::string, std::uint64_t, std::less<>> tags_;  ///< by request id
    std::uint64_t next_tag_ = 0;
    bool has_type_ = false;
    bool is_listening_ = false;
    bool is_ending_ = false;
    port::Notifier changed_;
    port::Gate gate_;
};

Result<void> ActorCaller::admit(const std::string& key, std::int64_t max_lag, Instant deadline) {
    constexpr RetryPolicy kLagRetry{milliseconds(5), milliseconds(250)};
    for (Duration delay = {};; delay = kLagRetry.after(delay)) {
        std::unique_lock lock(mutex_);
        const auto count = static_cast<std::int32_t>(lags_.size());
        const auto shard = count == 0 ? 0 : partition_for_key(as_bytes(key), count);
        if (count > 0 && lags_[shard] < max_lag) {
            ++lags_[shard];
            ++admitted_[shard];
            return {};
        }
        const Duration left = deadline - monotonic_now();
        if (delay.ns > 0 && left.ns <= 0) {
            return std::unexpected(Error{.kind = ErrorKind::kMailboxFull,
                                         .is_retriable = true,
                                         .text = "shard " + std::to_string(shard) + " of " + type_ +
                                                 " lags by " + std::to_string(lags_[shard]) +
                                                 "; max_lag is " + std::to_string(max_lag)});
        }
        lock.unlock();
        std::this_thread::sleep_for(std::chrono::nanoseconds(std::min(delay, left).ns));
        lock.lock();
        std::vector<std::int64_t> before = admitted_;
        lock.unlock();
        DLOG_TRY_ASSIGN(const std::vector<std::int64_t> lags, measure_lag(core_, type_));
        lock.lock();
        // The measurement may have missed the messages that other threads sent meanwhile.
        lags_ = lags;
        admitted_.resize(lags.size());
        before.resize(lags.size());
        for (std::size_t i = 0; i < lags.size(); ++i) lags_[i] += admitted_[i] - before[i];
    }
}

port::Task<void> ActorCaller::serve() {
    cluster_.emplace(core_.cluster().ports(), core_.cluster().config());
    producer_.emplace(
        *cluster_,
        client::ProducerConfig{
            .linger = {}, .delivery_timeout = core_.request_timeout(), .may_create_topics = false},
        static_cast<client::DeliveryListener&>(*this));
    fetcher_.emplace(*cluster_,
                     client::FetcherConfig{.isolation = client::Isolation::kReadCommitted});
    producer_->start();
    while (!is_ending_) {
        if (queue_.empty()) {
            static_cast<void>(co_await changed_.wait());
            continue;
        }
        ActorCallPtr call = std::move(queue_.front());
        queue_.pop_front();
        co_await send(std::move(call));
    }
    co_await port::yield(core_.ports().spawn);  // `end` has to return first.
    co_await fetcher_->close();
    while (gate_.held() > 0) static_cast<void>(co_await gate_.left().wait());
    co_await port::yield(core_.ports().spawn);
    abandon();
    fetcher_.reset();
    producer_.reset();
    cluster_.reset();
    is_running_ = false;
}

/// Starts reading at the end of the reply topic before the first request is sent.
port::Task<client::Result<void>> ActorCaller::prepare(bool wants_reply) {
    if (!has_type_) DLOG_CO_TRY(co_await actors::count_shards(*cluster_, type_));
    has_type_ = true;
    if (!wants_reply || is_listening_) co_return {};
    DLOG_CO_TRY_ASSIGN(const auto topic,
                       co_await cluster_->shape_of(reply_to_, cluster_->default_deadline()));
    DLOG_CO_TRY(co_await seek(topic->partition_numbers(), client::kLatestOffset));
    is_listening_ = true;
    core_.ports().spawn.spawn(listen(gate_.enter()));
    co_return {};
}

port::Task<client::Result<void>> ActorCaller::seek(std::vector<std::int32_t> partitions,
                                                   Timestamp where) {
    DLOG_CO_TRY_ASSIGN(const auto offsets,
                       co_await client::list_offsets(*cluster_, reply_to_, std::move(partitions),
                                                     where, cluster_->default_deadline(),
                                                     client::Isolation::kReadCommitted));
    for (const auto& each : offsets) fetcher_->assign(reply_to_, each.partition, each.offset);
    co_return {};
}

port::Task<void> ActorCaller::send(ActorCallPtr call) {
    if (monotonic_now() >= call->slot->deadline)
        co_return call->slot->give_up(ErrorKind::kTimedOut);
    client::Result<void> done = co_await prepare(call->wants_reply);
    if (!done) co_return call->slot->settle(std::unexpected(public_error(done.error())));
    if (!call->slot->begin_sending()) co_return call->slot->give_up(ErrorKind::kTimedOut);
    const std::uint64_t tag = next_tag_++;
    const std::string key = std::move(call->key);
    const std::string value = std::move(call->value);
    const std::string request =
        call->wants_reply ? hex(random_bytes<12>(core_.ports().entropy)) : "";
    std::vector<record::RecordHeader> headers;
    if (call->wants_reply) {
        headers.push_back({as_bytes(actors::kRequestHeader), as_bytes(request)});
        if (reply_to_ != type_ + actors::kRepliesSuffix)
            headers.push_back({as_bytes("actor-reply-to"), as_bytes(reply_to_)});
        tags_[call->request = request] = tag;
    }
    sent_[tag] = std::move(call);
    done = co_await producer_->send({.topic = type_,
                                     .key = as_bytes(key),
                                     .value = as_bytes(value),
                                     .headers = headers,
                                     .tag = tag});
    if (!done) settle(tag, std::unexpected(public_error(done.error())));
}

void ActorCaller::delivered(const client::Delivery& delivery) {
    std::int64_t offset = delivery.base_offset.value;
    for (const std::uint64_t tag : delivery.tags) {
        const std::string position =
            std::to_string(delivery.partition) + '/' + std::to_string(offset++);
        const auto found = sent_.find(tag);
        if (found == sent_.end()) continue;
        ActorCall& call = *found->second;
        call.position = position;
        if (delivery.error != nullptr) {
            Error error = public_error(*delivery.error);
            error.is_unknown = delivery.is_unknown;
            error.is_retriable &= !error.is_unknown;
            settle(tag, std::unexpected(std::move(error)));
        } else if (!call.wants_reply) {
            settle(tag, Json());
        } else if (call.early.contains(position)) {
            settle(tag, result_of_reply(call.early[position]));
        }
    }
}

port::Task<void> ActorCaller::listen([[maybe_unused]] port::Gate::Hold hold) {
    Instant sweep_at;
    while (!is_ending_) {
        const auto polled = co_await fetcher_->poll(core_.ports().clock.now() + seconds(1));
        std::string problem = polled ? "" : polled.error().text();
        for (std::size_t i = 0; polled && i < polled->size(); ++i) {
            const client::Fetched& fetched = (*polled)[i];
            client::RecordCursor cursor(fetched);
            while (const record::Record* reply = cursor.next().value_or(nullptr)) match(*reply);
            if (!fetched.error) continue;
            // The topic has been created again, or retention has passed this reader.
            const bool is_lost = fetched.error->code == protocol::ErrorCode::kOffsetOutOfRange;
            if (is_lost &&
                co_await seek(std::vector(1, fetched.partition), client::kEarliestOffset))
                continue;
            if (!is_ending_) fetcher_->seek(reply_to_, fetched.partition, fetched.next_offset);
            problem = fetched.error->text();
        }
        if (!problem.empty()) {
            problem = "Cannot read " + reply_to_ + ": " + problem;
            for (const auto& [tag, call] : sent_) call->slot->note(problem);
            static_cast<void>(co_await cluster_->wait(milliseconds(100), kNever));
        }
        const Instant now = monotonic_now();
        if (now < sweep_at) continue;
        sweep_at = now + seconds(1);
        for (auto next = sent_.begin(); next != sent_.end();) {
            const auto& [tag, call] = *next++;
            if (call->slot->deadline > now) continue;
            call->slot->give_up(ErrorKind::kTimedOut);
            settle(tag, Json());
        }
    }
}

/// Any reader of the mailbox can copy a request id into a message, but not the record's position.
void ActorCaller::match(const record::Record& reply) {
    const auto tag = tags_.find(as_text(reply.key.value_or(ByteView())));
    if (tag == tags_.end()) return;
    std::string position;
    for (record::RecordHeaders rest = reply.headers; rest.count() > 0;) {
        const record::RecordHeader header = rest.next();
        if (as_text(header.key) == "actor-position" && header.value)
            position = as_text(*header.value);
    }
    ActorCall& call = *sent_.at(tag->second);
    const std::string_view value = as_text(reply.value.value_or(ByteView()));
    if (call.position.empty()) {
        call.early.emplace(position, value);
    } else if (call.position == position) {
        settle(tag->second, result_of_reply(value));
    }
}

void ActorCaller::settle(std::uint64_t tag, Result<Json> result) {
    const auto entry = sent_.extract(tag);
    if (entry.empty()) return;
    tags_.erase(entry.mapped()->request);
    entry.mapped()->slot->settle(std::move(result));
}

Result<void> begin_call(const ActorAddress& address, ActorCallPtr& call) {
    Core& core = *address.core;
    const std::string& type = address.type;
    const std::string reply_to =
        address.options.reply_to.empty() ? type + actors::kRepliesSuffix : address.options.reply_to;
    if (is_handler_thread() || core.is_own_thread()) {
        return std::unexpected(error_of(
            ErrorKind::kWouldBlock,
            "a handler or callback cannot call an ActorRef; use ActorContext::tell in a handler"));
    }
    if (const auto problem = hosting::address_problem(type, address.key))
        return std::unexpected(error_of(ErrorKind::kBadRequest, *problem));
    if (!hosting::is_reply_topic(type, reply_to) || address.options.max_lag < 0) {
        return std::unexpected(
            error_of(ErrorKind::kBadRequest,
                     "ActorOptions: max_lag cannot be negative, and reply_to must "
                     "start with " +
                         type + ".replies."));
    }
    const Ref<Part> part =
        core.named_part(reply_to, [&] { return Ref<Part>(new ActorCaller(core, type, reply_to)); });
    Ref<ActorCaller> caller(static_cast<ActorCaller*>(part.get()));
    if (caller.get() == nullptr) return {};  // The call's destructor reports the closed client.
    if (address.options.max_lag > 0)
        DLOG_TRY(caller->admit(address.key, address.options.max_lag, call->slot->deadline));
    static_cast<void>(core.run([caller, sent = std::move(call)](port::Ports&) mutable {
        return ActorCaller::accept(caller, std::move(sent));
    }));
    return {};
}

}  // namespace

}  // namespace dlog::sdk

namespace dlog {

ActorRef Client::actor(std::string_view type, std::string_view key) {
    return actor(type, key, ActorOptions());
}

ActorRef Client::actor(std::string_view type, std::string_view key, const ActorOptions& options) {
    return ActorRef(std::make_shared<sdk::ActorAddress>(
        sdk::ActorAddress{sdk::Ref(core_), std::string(type), std::string(key), options}));
}

PendingReply ActorRef::send(sdk::JsonWriter message, bool wants_reply,
                            std::optional<TimeSpan> timeout) const {
    const auto slot = std::make_shared<sdk::ReplySlot>();
    slot->deadline = sdk::monotonic_now() +
                     (timeout ? sdk::duration_of(*timeout) : address_->core->request_timeout());
    sdk::ActorCallPtr call(
        new sdk::ActorCall{slot, address_->key, std::move(message.text), wants_reply});
    if (!message.problem.empty()) {
        slot->settle(
            std::unexpected(sdk::json_error("cannot encode the message: " + message.problem)));
    } else if (Result<void> begun = sdk::begin_call(*address_, call); !begun) {
        slot->settle(std::unexpected(std::move(begun).error()));
    }
    return PendingReply(slot);
}

Result<Json> PendingReply::wait() const {
    std::unique_lock lock(slot_->mutex);
    const std::chrono::nanoseconds left((slot_->deadline - sdk::monotonic_now()).ns);
    slot_->settled.wait_for(lock, left, [this] { return slot_->outcome.has_value(); });
    lock.unlock();
    slot_->give_up(ErrorKind::kTimedOut);
    return *slot_->outcome;
}

Error PendingReply::misfit(const Error& cause) {
    return sdk::error_of(
        ErrorKind::kBadResponse,
        std::string("the message took effect, but its reply does not fit: ") + cause.text.c_str());
}

Result<std::vector<std::int64_t>> mailbox_lag(Client& client, std::string_view type) {
    return sdk::measure_lag(sdk::ClientAccess::core_of(client), std::string(type));
}

}  // namespace dlog
