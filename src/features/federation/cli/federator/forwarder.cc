#include "federation/cli/federator/forwarder.h"

#include <utility>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/consumer/record_cursor.h"
#include "port/spawn.h"

namespace dlog::federator {

namespace {

constexpr Duration kMaintenanceInterval = seconds(10);
/// After a longer gap between fetches, the outbox may have been replaced.
constexpr Duration kUnwatchedMax = milliseconds(500);
constexpr char kSettingUp[] = "set up the outbox";
/// More than the runs that can be pending have rejected.
constexpr std::int64_t kRecentRejectedMax = 10'000;
constexpr char kForwarding[] = "forward the outbox";

}  // namespace

Forwarder::Forwarder(Driver& driver, client::Cluster& cluster,
                     std::optional<OutboxResumption> resumption)
    : driver_(driver),
      member_(driver.member()),
      cluster_(cluster),
      topics_{member_.config().genesis->topic},
      resumption_(resumption) {}

Task<void> Forwarder::run() {
    while (!driver_.stopping.is_raised()) {
        if (member_.name().empty() && epoch_ != member_.outbox_epoch()) {
            co_await close_outbox();
            continue;
        }
        if (!member_.wants_run()) {
            co_await driver_.changed.wait();
            continue;
        }
        if (epoch_ != member_.outbox_epoch()) {
            epoch_ = member_.outbox_epoch();
            charter_ = member_.state()->charter;
            position_ = member_.state()->members.at(member_.name()).outbox;
        }
        client::Fetcher fetcher(cluster_, {.wait_max = milliseconds(200),
                                           .isolation = client::Isolation::kReadCommitted});
        const auto followed = co_await follow(&fetcher);
        co_await fetcher.close();
        if (!driver_.record_result(kForwarding, followed))
            static_cast<void>(co_await driver_.pause(seconds(1)));
    }
}

Task<bool> Forwarder::await_capacity() {
    while (!driver_.stopping.is_raised() && epoch_ == member_.outbox_epoch()) {
        if (member_.wants_run()) co_return true;
        co_await driver_.changed.wait();
    }
    co_return false;
}

Task<Result<TopicId>> Forwarder::repair_outbox() {
    driver_.record_result(kSettingUp, co_await set_up_outbox(cluster_, charter_, true));
    cluster_.forget_topic(topics_.outbox());
    DLOG_CO_TRY_ASSIGN(const auto info,
                       co_await cluster_.shape_of(topics_.outbox(), cluster_.default_deadline()));
    // Partition 0 is still forwarded, so that a mistake does not stop everything.
    Result<void> is_whole;
    if (info->partitions.size() != 1) {
        is_whole = fatal("only partition 0 of " + topics_.outbox() + " is forwarded");
    }
    driver_.record_result("forward all partitions", is_whole);
    co_return info->id;
}

Task<Result<bool>> Forwarder::outbox_matches(chain::OutboxPosition position) {
    const Offset next(position.next_offset);
    const std::string outbox = topics_.outbox();
    DLOG_CO_TRY_ASSIGN(const Offset start,
                       co_await offset_at(cluster_, outbox, client::kEarliestOffset));
    if (start >= next) co_return start == next;
    DLOG_CO_TRY_ASSIGN(const Offset end,
                       co_await offset_at(cluster_, outbox, client::kLatestOffset));
    if (end < next) co_return false;
    DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                       co_await client::fetch_once(&cluster_, topics_.outbox(), 0, next - 1));
    client::RecordCursor cursor(fetched);
    DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
    co_return record != nullptr && record->offset == next - 1 &&
        chain::has_fingerprint(*record, position.last_record);
}

Task<Result<Offset>> Forwarder::find_start() {
    DLOG_CO_TRY_ASSIGN(const bool is_intact, co_await outbox_matches(position_));
    const Offset agreed(position_.next_offset);
    if (!resumable_ && resumption_ && resumption_->agreed == agreed) resumable_ = position_;
    is_resuming_ = !is_intact && position_ == resumable_;
    if (is_intact) co_return agreed;
    if (is_resuming_) {
        driver_.ports().log.warn("resuming the outbox at --outbox-from",
                                 {{"offset", resumption_->resume}});
        co_return resumption_->resume;
    }
    const std::string number = std::to_string(agreed.value);
    co_return fatal(
        "the federation has the records of " + topics_.outbox() + " below offset " + number +
        ", but the topic was restored, recreated or trimmed since. Start again with "
        "--outbox-from " +
        number + ":OFFSET, where OFFSET is that of its first record that the federation lacks");
}

Task<void> Forwarder::close_outbox() {
    const chain::StatePtr state = member_.state();
    const std::int64_t epoch = member_.outbox_epoch();
    // An older state may be from before this process became a member.
    const std::int64_t age_ms = driver_.now().wall.ms - state->time_ms;
    const bool is_recent = age_ms <= state->charter->idle_ms + state->charter->clock_drift_ms;
    if ((is_recent || !member_.last_rejection().empty()) && !member_.has_peer_ahead()) {
        if (driver_.record_result(kSettingUp,
                                  co_await set_up_outbox(cluster_, state->charter, false)))
            epoch_ = epoch;
    }
    if (epoch_ != epoch) static_cast<void>(co_await driver_.pause(milliseconds(200)));
}

Task<Result<chain::RunBuilder::Skipped>> Forwarder::read_rejected(Offset first, Offset end) {
    chain::RunBuilder::Skipped skipped;
    for (Offset next = first; next < end;) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await client::fetch_once(&cluster_, topics_.rejected(), 0, next));
        if (fetched.error) co_return unexpected(*fetched.error);
        client::RecordCursor cursor(fetched);
        for (auto record = cursor.next(); record && *record != nullptr; record = cursor.next()) {
            if (const auto origin = chain::RunBuilder::origin_of(**record))
                skipped[origin->first] = origin->second;
            if ((*record)->offset + 1 >= end) break;
            // A record may be 32 MiB, and consensus shares this thread.
            co_await port::yield(driver_.ports().spawn);
        }
        next = fetched.next_offset;
    }
    co_return skipped;
}

Task<Result<void>> Forwarder::load_rejected(Offset from) {
    const std::string topic = topics_.rejected();
    DLOG_CO_TRY_ASSIGN(const Offset start,
                       co_await offset_at(cluster_, topic, client::kEarliestOffset));
    DLOG_CO_TRY_ASSIGN(
        const auto range,
        co_await range_of(cluster_, topic, mirror_source_for(member_.state()->chain_id)));
    chain::RunBuilder::Skipped skipped;
    // Reads backwards in steps that double, since most of the topic is about agreed records.
    const Offset oldest = std::max(start, range.end - kRecentRejectedMax);
    for (Offset end = range.end; end > oldest;) {
        const Offset first = std::max(oldest, end - (range.end.value - end.value + 1));
        DLOG_CO_TRY_ASSIGN(auto older, co_await read_rejected(first, std::exchange(end, first)));
        skipped.merge(older);
        if (!skipped.empty() && skipped.begin()->first < from) break;
    }
    skipped_ = std::move(skipped);
    co_return {};
}

Task<Result<void>> Forwarder::check_backlog() {
    const std::string outbox = topics_.outbox();
    std::vector<std::int32_t> partitions = {0};
    DLOG_CO_TRY_ASSIGN(const auto written, co_await client::list_offsets(
                                               cluster_, outbox, std::move(partitions),
                                               client::kLatestOffset, cluster_.default_deadline()));
    DLOG_CO_TRY_ASSIGN(const Offset stable,
                       co_await offset_at(cluster_, outbox, client::kLatestOffset));
    const bool is_blocked = stable < written.at(0).offset;
    if (std::exchange(blocked_at_, is_blocked ? stable : kNoOffset) != stable || !is_blocked)
        co_return {};
    co_return fatal("a transaction at offset " + std::to_string(stable.value) + " of " + outbox +
                    " has been open for more than 10 s: see `dlog txn list`");
}

/// Deletes the agreed records but the last, by which `outbox_matches` recognizes the outbox.
Task<Result<void>> Forwarder::trim() {
    const auto& members = member_.stored_state()->members;
    const auto own = members.find(member_.name());
    if (own == members.end() || own->second.outbox.next_offset == trimmed_) co_return {};
    const chain::OutboxPosition agreed = own->second.outbox;
    DLOG_CO_TRY_ASSIGN(const bool is_intact, co_await outbox_matches(agreed));
    if (!is_intact) co_return {};
    DLOG_CO_TRY(co_await client::delete_records(cluster_, topics_.outbox(), 0,
                                                Offset(agreed.next_offset - 1),
                                                cluster_.default_deadline()));
    trimmed_ = agreed.next_offset;
    skipped_->erase(skipped_->begin(), skipped_->lower_bound(Offset(trimmed_)));
    co_return {};
}

Task<Result<void>> Forwarder::follow(client::Fetcher* fetcher) {
    DLOG_CO_TRY_ASSIGN(const TopicId id, co_await repair_outbox());
    DLOG_CO_TRY_ASSIGN(const Offset start, co_await find_start());
    if (!skipped_) DLOG_CO_TRY(co_await load_rejected(start));
    fetcher->assign(topics_.outbox(), 0, start);
    port::Clock& clock = driver_.ports().clock;
    Instant polled_at = clock.now();
    for (Instant maintain_at = polled_at + kMaintenanceInterval; co_await await_capacity();) {
        DLOG_CO_TRY_ASSIGN(const auto polled, co_await fetcher->poll(cluster_.default_deadline()));
        const client::TopicInfoPtr info = cluster_.known_topic(topics_.outbox());
        if (info != nullptr && info->id != id) co_return {};
        if (clock.now() > std::exchange(polled_at, clock.now()) + kUnwatchedMax && !is_resuming_) {
            DLOG_CO_TRY_ASSIGN(const bool is_intact, co_await outbox_matches(position_));
            if (!is_intact) co_return {};
        }
        for (const client::Fetched& fetched : polled) DLOG_CO_TRY(co_await forward(&fetched));
        driver_.record_result(kForwarding, {});
        if (clock.now() < maintain_at) continue;
        maintain_at = clock.now() + kMaintenanceInterval;
        DLOG_CO_TRY_ASSIGN(const TopicId present, co_await repair_outbox());
        if (present != id) co_return {};
        driver_.record_result("forward the latest records", co_await check_backlog());
        driver_.record_result("delete agreed records from the outbox", co_await trim());
    }
    co_return {};
}

Task<Result<void>> Forwarder::forward(const client::Fetched* fetched) {
    Offset from = fetched->from;
    for (std::size_t next = 0; next < fetched->batches.size() && co_await await_capacity();) {
        chain::RunBuilder builder(charter_, scratch_, &*skipped_);
        for (; next < fetched->batches.size(); ++next) {
            const auto is_added = builder.add(fetched->batches[next], from);
            if (!is_added) co_return fatal(is_added.error());
            if (!*is_added) break;
        }
        if (builder.is_empty()) continue;
        DLOG_CO_TRY(co_await submit(&builder));
        from = Offset(position_.next_offset);
        // Consensus shares this thread.
        if (next < fetched->batches.size()) co_await port::yield(driver_.ports().spawn);
    }
    if (fetched->error) co_return unexpected(*fetched->error);
    co_return {};
}

Task<Result<void>> Forwarder::submit(const chain::RunBuilder* builder) {
    if (const auto& rejected = builder->rejected(); !rejected.empty()) {
        std::vector<Buffer> batches;
        for (const auto& one : rejected) batches.push_back(one.batch);
        // After an error, only the topic tells which of them it has.
        auto skipped = *std::exchange(skipped_, std::nullopt);
        DLOG_CO_TRY(co_await append_at_end(cluster_, topics_.rejected(),
                                           mirror_source_for(member_.state()->chain_id),
                                           chain::concatenate(batches)));
        for (const auto& one : rejected) skipped[one.offset] = one.fingerprint;
        skipped_ = std::move(skipped);
        driver_.ports().log.warn("moved records from the outbox to the topic of rejected records",
                                 {{"count", rejected.size()},
                                  {"first_offset", rejected.front().offset},
                                  {"reason", rejected.front().reason}});
    }
    chain::Run run = builder->finish();
    position_ = run.head.outbox;
    is_resuming_ = false;
    driver_.step(member::Forward{epoch_, std::move(run)});
    co_return {};
}

}  // namespace dlog::federator
