#include "telemetry/promql/alerting/outbox.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"

namespace dlog::alerting {

namespace {

constexpr RetryPolicy kDeliveryRetry{milliseconds(250), seconds(30)};

}  // namespace

void Outbox::add(Instant now, Message message) {
    waiting_bytes_ += message.body->size();
    const Instant expires = now + message.lifetime;
    waiting_.push_back({std::move(message), expires});
    make_room();
}

Instant Outbox::next_attempt() const {
    return waiting_.empty() ? kNever : not_before_;
}

std::optional<Message> Outbox::begin(Instant now) {
    DLOG_ASSERT(!sending_);
    while (now >= not_before_ && !waiting_.empty()) {
        Entry first = take_first();
        if (now < first.expires) return sending_.emplace(std::move(first)).message;
        ++counts_.dropped;
    }
    return std::nullopt;
}

void Outbox::end(Instant now, std::optional<int> status) {
    DLOG_ASSERT(sending_.has_value());
    Entry entry = *std::exchange(sending_, std::nullopt);
    const bool is_taken = status && *status / 100 == 2;
    ++(is_taken ? counts_.sent : counts_.failures);
    const bool may_pass = !status || *status >= 500 || *status == 408 || *status == 429;
    if (!may_pass) {
        if (!is_taken) ++counts_.dropped;
        backoff_.reset();
        return;
    }
    not_before_ = now + backoff_.next(kDeliveryRetry);
    const std::string key = entry.message.key;
    waiting_bytes_ += entry.message.body->size();
    waiting_.push_front(std::move(entry));
    make_room();
    if (status) put_last(key);
}

/// A receiver may fail on just one message, which must not block the messages of other rules.
void Outbox::put_last(const std::string& key) {
    std::deque<Entry> last;
    for (Entry& entry : std::exchange(waiting_, {})) {
        (entry.message.key == key ? last : waiting_).push_back(std::move(entry));
    }
    for (Entry& entry : last) waiting_.push_back(std::move(entry));
}

Outbox::Entry Outbox::take_first() {
    Entry first = std::move(waiting_.front());
    waiting_.pop_front();
    DLOG_ASSERT(waiting_bytes_ >= first.message.body->size(), waiting_bytes_);
    waiting_bytes_ -= first.message.body->size();
    return first;
}

void Outbox::make_room() {
    while (waiting_.size() > kMessagesMax || waiting_bytes_ > kBytesMax) {
        take_first();
        ++counts_.dropped;
    }
}

}  // namespace dlog::alerting
