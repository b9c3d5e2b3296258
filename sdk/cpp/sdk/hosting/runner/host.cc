#include "sdk/hosting/runner/host.h"

#include <algorithm>
#include <map>
#include <utility>

#include "actors/format.h"
#include "base/result.h"
#include "port/spawn.h"

namespace dlog::hosting {

using port::Task;

Host::Host(const port::Ports& ports, HostConfig config, Environment& environment)
    : ports_(ports),
      config_(std::move(config)),
      environment_(environment),
      cluster_(ports, config_.cluster),
      member_(
          cluster_,
          {.group = config_.settings.type + actors::kHostsSuffix,
           .assignors = client::OfferedAssignors::kCooperativeSticky,
           .session_timeout = config_.session_timeout,
           .heartbeat_interval = std::min(seconds(1), Duration{config_.session_timeout.ns / 3})},
          *this) {}

Task<client::Result<void>> Host::run() {
    member_.subscribe({config_.settings.type});
    member_.start();
    ports_.spawn.spawn(watch(gate_.enter()));
    while (!result_) static_cast<void>(co_await changed_.wait());
    co_await port::yield(ports_.spawn);  // The member may have called `stop`.
    co_await release(shards(), config_.cluster.request_timeout);
    static_cast<void>(co_await member_.leave(ports_.clock.now() + config_.session_timeout));
    cluster_.close();
    while (gate_.held() > 0) static_cast<void>(co_await gate_.left().wait());
    co_await port::yield(ports_.spawn);
    co_return *result_;
}

void Host::stop(client::Result<void> result) {
    if (!result_) result_ = std::move(result);
    changed_.notify_all();
}

std::vector<std::int32_t> Host::shards() const {
    std::vector<std::int32_t> numbers;
    for (const Slot& slot : slots_) {
        if (slot.is_assigned) numbers.push_back(slot.shard);
    }
    std::ranges::sort(numbers);
    return numbers;
}

Task<void> Host::assigned(client::TopicPartitions added) {
    if (result_) co_return;
    std::erase_if(slots_, [](const Slot& slot) { return slot.has_ended; });
    for (const std::int32_t shard : added[config_.settings.type])
        ports_.spawn.spawn(serve(&slots_.emplace_back(*this, shard), gate_.enter()));
}

Task<void> Host::serve(Slot* slot, [[maybe_unused]] port::Gate::Hold hold) {
    if (auto ended = co_await slot->runner.run(); !ended) stop(std::move(ended));
    co_await port::yield(ports_.spawn);  // The runner may have been resumed by its own `stop`.
    slot->has_ended = true;
    changed_.notify_all();
}

Task<void> Host::revoked(client::TopicPartitions partitions) {
    return release(partitions[config_.settings.type], config_.cluster.request_timeout);
}

Task<void> Host::lost(client::TopicPartitions partitions) {
    return release(partitions[config_.settings.type], {});
}

/// A runner that takes longer than `patience` cannot do harm, because the next host fences it.
Task<void> Host::release(std::vector<std::int32_t> numbers, Duration patience) {
    const auto is_pending = [&](const Slot& slot) {
        return !slot.has_ended && std::ranges::count(numbers, slot.shard) > 0;
    };
    for (Slot& slot : slots_) {
        if (!is_pending(slot)) continue;
        slot.is_assigned = false;
        if (patience.ns > 0) slot.runner.stop();
    }
    const Instant deadline = ports_.clock.now() + patience;
    while (std::ranges::any_of(slots_, is_pending) && ports_.clock.now() < deadline)
        static_cast<void>(co_await changed_.wait_until(ports_.clock, deadline));
    for (Slot& slot : slots_) {
        if (is_pending(slot)) slot.runner.abort();
    }
}

void Host::failed(client::Error error) {
    using enum protocol::ErrorCode;
    if (error.code == kGroupAuthorizationFailed || error.code == kTopicAuthorizationFailed ||
        error.code == kInvalidSessionTimeout || error.code == kInconsistentGroupProtocol) {
        return stop(unexpected(std::move(error)));
    }
    environment_.warn("the group of " + config_.settings.type + " has failed: " + error.text());
}

/// Commits the positions for tools that show consumer lag, and checks the topics' ids.
Task<void> Host::watch([[maybe_unused]] port::Gate::Hold hold) {
    const std::string& type = config_.settings.type;
    std::map<std::int32_t, std::int64_t> published;
    for (std::uint64_t second = 1;; ++second) {
        const Instant until = ports_.clock.now() + seconds(1);
        while (!result_ && co_await changed_.wait_until(ports_.clock, until)) {
        }
        if (result_) co_return;
        std::map<std::int32_t, std::int64_t> positions;
        std::vector<client::CommittedOffset> offsets;
        for (const Slot& slot : slots_) {
            const auto offset = slot.runner.next_offset();
            if (!slot.is_assigned || !offset) continue;
            positions[slot.shard] = *offset;
            offsets.push_back({type, slot.shard, Offset{*offset}, ""});
        }
        if (positions != published && co_await member_.commit(offsets, until + seconds(1)))
            published = std::move(positions);
        if (second % 5 != 0 || result_) continue;
        const auto identity = co_await identify_type(cluster_, type);
        for (Slot& slot : slots_) {
            if (identity) slot.runner.compare(*identity);
        }
    }
}

}  // namespace dlog::hosting
