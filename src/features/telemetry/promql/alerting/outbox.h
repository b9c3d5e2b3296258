/// The message queue of one alert receiver, with its retry backoff.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "base/backoff.h"
#include "base/time.h"
#include "telemetry/promql/alerting/messages.h"

namespace dlog::alerting {

/// A bounded queue that drops its oldest messages when full. One message is in flight at a time.
class Outbox {
  public:
    static constexpr std::size_t kMessagesMax = 1'000;
    static constexpr std::size_t kBytesMax = 32 << 20;

    struct Counts {
        std::uint64_t sent = 0;
        std::uint64_t failures = 0;  ///< failed delivery attempts
        std::uint64_t dropped = 0;
    };

    void add(Instant now, Message message);
    /// Returns the earliest time at which `begin` can return a message; kNever if the queue is
    /// empty.
    [[nodiscard]] Instant next_attempt() const;
    /// Returns the message to send now, if any. Call `end` when the attempt has finished.
    [[nodiscard]] std::optional<Message> begin(Instant now);
    /// `status` is the HTTP status code, or empty if there was no response.
    void end(Instant now, std::optional<int> status);

    [[nodiscard]] std::size_t size() const { return waiting_.size() + (sending_ ? 1 : 0); }
    [[nodiscard]] const Counts& counts() const { return counts_; }

  private:
    struct Entry {
        Message message;
        Instant expires;
    };
    Entry take_first();
    void put_last(const std::string& key);
    void make_room();

    std::deque<Entry> waiting_;
    std::size_t waiting_bytes_ = 0;
    std::optional<Entry> sending_;
    Backoff backoff_;
    Instant not_before_{INT64_MIN};
    Counts counts_;
};

}  // namespace dlog::alerting
