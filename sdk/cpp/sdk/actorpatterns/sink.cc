#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "base/result.h"
#include "dlog/actor.h"
#include "dlog/reactive.h"
#include "sdk/convert.h"

namespace dlog::reactive::detail {

namespace {

Result<Output> converted(const std::function<Result<Output>()>& convert) {
    try {
        return convert();
    } catch (const std::exception& thrown) {
        return unexpected(sdk::error_of(ErrorKind::kBadRequest,
                                        std::string("cannot convert an item: ") + thrown.what()));
    } catch (...) {
        return unexpected(sdk::error_of(ErrorKind::kBadRequest, "cannot convert an item"));
    }
}

/// The publisher's thread hands records to the producer. The sink's thread flushes them, and only
/// then acknowledges them and requests more.
class ProducerSink final : public Sink {
  public:
    ProducerSink(Client& client, Producer producer, std::string topic, std::int64_t limit,
                 std::vector<std::string> bounded)
        : client_(client),
          producer_(std::move(producer)),
          topic_(std::move(topic)),
          limit_(limit),
          bounded_(std::move(bounded)) {}
    ~ProducerSink() override {
        end(nullptr);
        // A publisher can drop the last reference within `cancel`, the thread's last action.
        if (thread_.get_id() == std::this_thread::get_id()) thread_.detach();
    }

    /// Returns how many more items the destination accepts now.
    [[nodiscard]] Result<std::int64_t> capacity() const {
        std::int64_t free = limit_;
        for (const std::string& type : bounded_) {
            DLOG_TRY_ASSIGN(const auto lags, mailbox_lag(client_, type));
            for (const std::int64_t lag : lags) free = std::min(free, limit_ - lag);
        }
        return free;
    }

    void start(std::shared_ptr<Subscription> subscription) override {
        std::unique_lock lock(mutex_);
        if (thread_.joinable() || has_ended_) return lock.unlock(), subscription->cancel();  // §2.5
        thread_ = std::jthread([this, subscription] {
            finish(drain(*subscription));
            subscription->cancel();
        });
    }

    void write(const std::function<Result<Output>()>& convert, const Record* source) override {
        if (const std::lock_guard lock(mutex_); has_ended_) return;
        const Result<Output> output = converted(convert);
        if (!output) return end(&output.error());
        const Result<void> sent =
            producer_.send({.topic = topic_,
                            .key = output->key ? *output->key : Bytes(),
                            .value = output->value ? *output->value : Bytes()});
        if (!sent) return end(&sent.error());
        const std::lock_guard lock(mutex_);
        ++sent_;
        if (source) sources_[{std::string(source->topic), source->partition}] = source->offset;
        changed_.notify_all();
    }

    void end(const Error* error) override {
        const std::lock_guard lock(mutex_);
        if (std::exchange(has_ended_, true)) return;
        if (error != nullptr) error_ = *error;
        is_finished_ = !thread_.joinable();
        changed_.notify_all();
    }

    Result<std::int64_t> wait() override {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [&] { return is_finished_; });
        if (error_) return unexpected(*error_);
        return written_;
    }

  private:
    [[nodiscard]] Result<void> drain(Subscription& subscription) {
        const std::int64_t window = bounded_.empty() ? limit_ : std::min<std::int64_t>(limit_, 500);
        for (std::int64_t requested = 0;;) {
            // Half a window is requested at a time, because measuring the capacity costs requests.
            if (const std::int64_t open = requested - written_; open <= window / 2) {
                const Result<std::int64_t> free = capacity();
                if (!free && !free.error().is_retriable) end(&free.error());
                const std::int64_t more = std::min(window, free.value_or(0)) - open;
                if (more > 0) requested += more, subscription.request(more);
            }
            std::unique_lock lock(mutex_);
            changed_.wait_for(lock, std::chrono::milliseconds(100),
                              [&] { return sent_ > written_ || has_ended_; });
            const std::int64_t sent = sent_;
            const bool has_ended = has_ended_;
            const auto sources = std::exchange(sources_, {});
            lock.unlock();
            // The producer's delivery timeout ends this wait earlier.
            if (sent > written_) DLOG_TRY(producer_.flush(std::chrono::hours(1)));
            written_ = sent;
            for (const auto& [key, offset] : sources) {
                Record source;
                source.topic = key.first, source.partition = key.second, source.offset = offset;
                subscription.acknowledge(source);
            }
            if (has_ended) return {};
        }
    }

    void finish(const Result<void>& outcome) {
        const std::lock_guard lock(mutex_);
        if (!outcome) error_ = outcome.error();
        has_ended_ = is_finished_ = true;
        changed_.notify_all();
    }

    Client& client_;
    Producer producer_;
    const std::string topic_;
    const std::int64_t limit_;
    const std::vector<std::string> bounded_;
    std::int64_t written_ = 0;  ///< Only the sink's thread uses this before `is_finished_`.

    std::mutex mutex_;
    std::condition_variable changed_;
    std::int64_t sent_ = 0;
    std::map<std::pair<std::string, std::int32_t>, std::int64_t> sources_;
    bool has_ended_ = false;
    bool is_finished_ = false;
    std::optional<Error> error_;
    std::jthread thread_;
};

}  // namespace

Result<std::unique_ptr<Sink>> open_sink(Client& client, std::string topic, std::int64_t limit,
                                        std::vector<std::string> bounded) {
    if (limit < 1 || limit > INT32_MAX) {
        return unexpected(sdk::error_of(
            ErrorKind::kBadRequest,
            "window and max_lag must be from 1 to 2147483647, not " + std::to_string(limit)));
    }
    DLOG_TRY_ASSIGN(Producer producer, client.producer({.may_create_topics = false}));
    auto sink = std::make_unique<ProducerSink>(client, std::move(producer), std::move(topic), limit,
                                               std::move(bounded));
    DLOG_TRY(sink->capacity());  // A missing type must fail here, where the caller sees it.
    return sink;
}

}  // namespace dlog::reactive::detail
