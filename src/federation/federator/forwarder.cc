#include "federator/forwarder.h"

#include <utility>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/consumer/record_cursor.h"

namespace dlog::federator {

namespace {

constexpr Duration kMaintenanceInterval = seconds(10);
constexpr char kForwarding[] = "forward the outbox";

}  // namespace

Forwarder::Forwarder(Driver& driver, client::Cluster& cluster, std::optional<Offset> resume_offset)
    : driver_(driver),
      member_(driver.member()),
      cluster_(cluster),
      topics_{member_.config().genesis->topic},
      resume_offset_(resume_offset) {}

Task<void> Forwarder::run() {
    while (!driver_.stopping.is_raised()) {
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
        if (!driver_.note(kForwarding, followed))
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

Task<Result<TopicId>> Forwarder::check_outbox() {
    cluster_.forget_topic(topics_.outbox());
    DLOG_CO_TRY_ASSIGN(const auto info,
                       co_await cluster_.shape_of(topics_.outbox(), cluster_.default_deadline()));
    // Partition 0 is still forwarded, so that a mistake does not stop everything.
    Result<void> is_whole;
    if (info->partitions.size() != 1) {
        is_whole = fatal("only partition 0 of " + topics_.outbox() + " is forwarded");
    }
    driver_.note("forward all partitions", is_whole);
    co_return info->id;
}

Task<Result<bool>> Forwarder::matches(chain::OutboxPosition position) {
    const Offset next(position.next_offset);
    const std::vector<std::int32_t> partitions = {0};
    const auto list = [&](Timestamp time) {
        return client::list_offsets(cluster_, topics_.outbox(), partitions, time,
                                    cluster_.default_deadline(), client::Isolation::kReadCommitted);
    };
    DLOG_CO_TRY_ASSIGN(const auto start, co_await list(client::kEarliestOffset));
    if (start.at(0).offset >= next) co_return start.at(0).offset == next;
    DLOG_CO_TRY_ASSIGN(const auto end, co_await list(client::kLatestOffset));
    if (end.at(0).offset < next) co_return false;
    DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                       co_await client::fetch_once(&cluster_, topics_.outbox(), 0, next - 1));
    client::RecordCursor cursor(fetched);
    DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
    co_return record != nullptr&& chain::leaf_of(*record) == position.last_record;
}

Task<Result<Offset>> Forwarder::find_start() {
    DLOG_CO_TRY_ASSIGN(const bool is_intact, co_await matches(position_));
    if (is_intact) co_return Offset(position_.next_offset);
    if (resume_offset_) co_return *resume_offset_;
    co_return fatal("the federation has the records of " + topics_.outbox() + " below offset " +
                    std::to_string(position_.next_offset) +
                    ", but the topic was restored, recreated or trimmed since. Start again with "
                    "--outbox-from and the offset of its first record that the federation lacks");
}

/// Deletes the agreed records but the last, by which `matches` recognizes the outbox.
Task<Result<void>> Forwarder::trim() {
    const auto& members = member_.stored_state()->members;
    const auto own = members.find(member_.name());
    if (own == members.end() || own->second.outbox.next_offset == trimmed_) co_return {};
    const chain::OutboxPosition agreed = own->second.outbox;
    DLOG_CO_TRY_ASSIGN(const bool is_intact, co_await matches(agreed));
    if (!is_intact) co_return {};
    DLOG_CO_TRY(co_await client::delete_records(cluster_, topics_.outbox(), 0,
                                                Offset(agreed.next_offset - 1),
                                                cluster_.default_deadline()));
    trimmed_ = agreed.next_offset;
    co_return {};
}

Task<Result<void>> Forwarder::follow(client::Fetcher* fetcher) {
    DLOG_CO_TRY(co_await set_up_outbox(cluster_, topics_));
    DLOG_CO_TRY_ASSIGN(const TopicId id, co_await check_outbox());
    // With the rule on the outbox, a producer learns of a violation at once.
    std::vector<client::SettingChange> rule = {{"rule", std::nullopt}};
    if (charter_->rule) rule[0].value = charter_->rule->text();
    driver_.note("set the outbox's rule",
                 co_await client::alter_settings(cluster_, {.name = topics_.outbox()}, rule, false,
                                                 cluster_.default_deadline()));
    DLOG_CO_TRY_ASSIGN(const Offset start, co_await find_start());
    fetcher->assign(topics_.outbox(), 0, start);
    port::Clock& clock = driver_.ports().clock;
    for (Instant maintain_at = clock.now() + kMaintenanceInterval; co_await await_capacity();) {
        DLOG_CO_TRY_ASSIGN(const auto polled, co_await fetcher->poll(cluster_.default_deadline()));
        const client::TopicInfoPtr info = cluster_.known_topic(topics_.outbox());
        if (info != nullptr && info->id != id) co_return {};
        for (const client::Fetched& fetched : polled) DLOG_CO_TRY(co_await forward(&fetched));
        driver_.note(kForwarding, {});
        if (clock.now() < maintain_at) continue;
        maintain_at = clock.now() + kMaintenanceInterval;
        DLOG_CO_TRY(co_await check_outbox());
        driver_.note("delete agreed records from the outbox", co_await trim());
    }
    co_return {};
}

Task<Result<void>> Forwarder::forward(const client::Fetched* fetched) {
    Offset from = fetched->from;
    for (std::size_t next = 0; next < fetched->batches.size() && co_await await_capacity();) {
        chain::RunBuilder builder(charter_, scratch_);
        for (; next < fetched->batches.size(); ++next) {
            const auto is_added = builder.add(fetched->batches[next], from);
            if (!is_added) co_return fatal(is_added.error());
            if (!*is_added) break;
        }
        if (builder.is_empty()) continue;
        DLOG_CO_TRY(co_await submit(&builder));
        from = Offset(position_.next_offset);
    }
    if (fetched->error) co_return unexpected(*fetched->error);
    co_return {};
}

Task<Result<void>> Forwarder::submit(const chain::RunBuilder* builder) {
    if (const auto& rejected = builder->rejected(); !rejected.empty()) {
        std::vector<Buffer> batches;
        for (const auto& one : rejected) batches.push_back(one.batch);
        DLOG_CO_TRY(co_await append_at_end(cluster_, topics_.rejected(),
                                           source_of(member_.state()->chain_id),
                                           chain::concatenate(batches)));
        driver_.ports().log.warn("moved records from the outbox to the topic of rejected records",
                                 {{"count", rejected.size()},
                                  {"first_offset", rejected.front().offset},
                                  {"reason", rejected.front().reason}});
    }
    chain::Run run = builder->finish();
    position_ = run.head.outbox;
    driver_.step(member::Forward{epoch_, std::move(run)});
    co_return {};
}

}  // namespace dlog::federator
