/// Publishers and subscribers with backpressure (docs/guides/sql/actor-patterns.md). Rule numbers
/// refer to the Reactive Streams specification 1.0.4.
///
///     auto copy = dlog::reactive::topic_subscriber<dlog::Record>(
///         client, "copies", [](const dlog::Record& record) {
///             return dlog::reactive::Output{.value = std::string(record.value.text())};
///         });
///     dlog::reactive::TopicPublisher orders(client, {"orders"}, {.group = "copier"});
///     orders.subscribe(*copy);
///     auto written = (*copy)->wait();
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dlog/actor/context.h"
#include "dlog/client.h"

namespace dlog::reactive {

/// The link from one subscriber to its publisher. Any thread may call it, and no call blocks.
class Subscription {
  public:
    virtual ~Subscription() = default;
    /// Allows `n` more items. A number below 1 ends the subscription with kBadRequest (§3.9).
    virtual void request(std::int64_t n) = 0;
    /// Ends the subscription without a final signal. Further calls do nothing.
    virtual void cancel() = 0;
    /// Marks a record and the earlier ones of its partition as processed. Only its topic, partition
    /// and offset are used. This is an addition to the specification.
    virtual void acknowledge(const Record& /*record*/) {}
};

/// Receives `on_subscribe`, the items that it has requested, and at most one final signal, one call
/// at a time. An item is valid only during `on_next`. The calls must not throw (§2.13).
template <class T>
class Subscriber {
  public:
    virtual ~Subscriber() = default;
    virtual void on_subscribe(std::shared_ptr<Subscription> subscription) = 0;
    virtual void on_next(const T& item) = 0;
    virtual void on_error(const Error& error) = 0;
    virtual void on_complete() = 0;
};

template <class T>
class Publisher {
  public:
    virtual ~Publisher() = default;
    /// Keeps the subscriber, which must not be null, until its subscription ends.
    virtual void subscribe(std::shared_ptr<Subscriber<T>> subscriber) = 0;
};

struct TopicPublisherOptions {
    /// With a consumer group, the subscribers share the partitions, and `acknowledge` commits
    /// offsets: delivery is at least once. Without one, each subscriber receives every record.
    std::string group = {};
    /// Skips the existing records of each partition that has no committed offset.
    bool starts_at_end = false;
};

/// Publishes the committed records of topics, each partition in order. It waits through outages,
/// and never completes. Each subscription has a consumer, which prefetches about 4 MiB, and a
/// thread, which makes all calls to the subscriber. Thread-safe. The client must outlive it.
class TopicPublisher final : public Publisher<Record> {
  public:
    TopicPublisher(Client& client, std::vector<std::string> topics,
                   TopicPublisherOptions options = {});
    /// Ends the subscriptions with kClosed, commits the acknowledged offsets, and waits for the
    /// threads, so a subscriber must not destroy its publisher.
    ~TopicPublisher() override;
    void subscribe(std::shared_ptr<Subscriber<Record>> subscriber) override;

  private:
    struct Core;
    std::unique_ptr<Core> core_;
};

/// A record to write. An unset key or value is null.
struct Output {
    std::optional<std::string> key = {};
    std::optional<std::string> value = {};
};

struct MailboxOptions {
    /// Items are requested only while each shard's lag stays within this many offsets, apart from
    /// what other senders add.
    std::int64_t max_lag = 1000;
    /// Later stages, whose lag limits the source too.
    std::vector<std::string> downstream = {};
};

namespace detail {

/// A `Writer` without its item type.
class Sink {
  public:
    virtual ~Sink() = default;
    virtual void start(std::shared_ptr<Subscription> subscription) = 0;
    virtual void write(const std::function<Result<Output>()>& convert, const Record* source) = 0;
    virtual void end(const Error* error) = 0;
    virtual Result<std::int64_t> wait() = 0;
};

/// `bounded` are the actor types whose lag must stay within `limit`.
[[nodiscard]] Result<std::unique_ptr<Sink>> open_sink(Client& client, std::string topic,
                                                      std::int64_t limit,
                                                      std::vector<std::string> bounded);

}  // namespace detail

/// A subscriber that writes each item as a record, in order, and requests more only when earlier
/// ones are durable. An error or an exception of the conversion, or a failed write, cancels the
/// subscription. Thread-safe. The client must outlive it.
template <class T>
class Writer final : public Subscriber<T> {
  public:
    using Convert = std::function<Result<Output>(const T&)>;
    Writer(std::unique_ptr<detail::Sink> sink, Convert convert)
        : convert_(std::move(convert)), sink_(std::move(sink)) {}

    /// Blocks until the stream ends. Returns the number of written items, or the stream's error.
    [[nodiscard]] Result<std::int64_t> wait() { return sink_->wait(); }
    /// Writes the items that have arrived, cancels the subscription, and returns like `wait`.
    [[nodiscard]] Result<std::int64_t> close() { return on_complete(), wait(); }

    void on_subscribe(std::shared_ptr<Subscription> subscription) override {
        sink_->start(std::move(subscription));
    }
    void on_next(const T& item) override {
        const Record* source = nullptr;
        if constexpr (std::is_same_v<T, Record>) source = &item;
        sink_->write([&] { return convert_(item); }, source);
    }
    void on_error(const Error& error) override { sink_->end(&error); }
    void on_complete() override { sink_->end(nullptr); }

  private:
    Convert convert_;
    std::unique_ptr<detail::Sink> sink_;
};

/// Returns a subscriber that writes to an existing topic. At most `window` items are requested and
/// not yet acknowledged by the broker.
template <class T>
[[nodiscard]] Result<std::shared_ptr<Writer<T>>> topic_subscriber(
    Client& client, std::string topic, typename Writer<T>::Convert convert,
    std::int64_t window = 500) {
    auto sink = detail::open_sink(client, std::move(topic), window, {});
    if (!sink) return std::unexpected(std::move(sink).error());
    return std::make_shared<Writer<T>>(*std::move(sink), std::move(convert));
}

/// Returns a subscriber that sends to the actors of `type`. `convert` returns a `std::pair` of an
/// actor's key and a message. Fails if a type does not exist.
template <class T, class Convert>
[[nodiscard]] Result<std::shared_ptr<Writer<T>>> mailbox_subscriber(Client& client,
                                                                    std::string type,
                                                                    Convert convert,
                                                                    MailboxOptions options = {}) {
    options.downstream.push_back(type);
    auto sink = detail::open_sink(client, type, options.max_lag, std::move(options.downstream));
    if (!sink) return std::unexpected(std::move(sink).error());
    return std::make_shared<Writer<T>>(*std::move(sink), [convert](const T& item) {
        const auto [key, message] = convert(item);
        sdk::JsonWriter out = sdk::encode_message(message);
        if (!out.problem.empty())
            return Result<Output>(std::unexpect, sdk::json_error(out.problem));
        return Result<Output>(Output{std::string(key), std::move(out.text)});
    });
}

}  // namespace dlog::reactive
