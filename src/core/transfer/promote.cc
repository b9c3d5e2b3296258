/// Promotes a mirror or restored topic to an ordinary topic.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "client/admin/admin.h"
#include "client/admin/transaction_admin.h"
#include "client/copies.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "record/batch.h"
#include "record/end_marker.h"
#include "transfer/describe_configs.h"
#include "transfer/requests.h"
#include "transfer/topics.h"
#include "transfer/tree_calls.h"

namespace dlog::transfer {

using port::Task;
using protocol::ErrorCode;

namespace {

/// The longest that a promotion waits for a topic's Merkle trees, which producers do not need.
constexpr Duration kTreePatience = seconds(10);

/// The state of one `promote` call. Its methods never run concurrently.
class Promotion {
  public:
    Promotion(client::Cluster& cluster, std::string topic, Instant deadline)
        : cluster_(cluster), topic_(std::move(topic)), deadline_(deadline) {}

    Task<Result<Promoted>> run() {
        DLOG_CO_TRY_ASSIGN(const Described described,
                           co_await describe_topic(cluster_, topic_, deadline_));
        source_ = value_in(described.own, client::kMirrorSourceSetting);
        if (source_.empty()) co_return Promoted{};
        outcome_.was_copy = true;
        if (!source_.ends_with(client::kPromotingEnding)) {
            source_ += client::kPromotingEnding;
            DLOG_CO_TRY(co_await set_source(source_));
        }
        DLOG_CO_TRY_ASSIGN(outcome_.copied_ends, co_await read_ends());
        DLOG_CO_TRY(co_await abort_transactions(outcome_.copied_ends));
        if (is_verified(described.own)) co_await check_trees();
        DLOG_CO_TRY(co_await set_source(std::nullopt));
        DLOG_CO_TRY(co_await await_leaders());
        co_return std::move(outcome_);
    }

  private:
    Task<Result<void>> set_source(std::optional<std::string> source) {
        const client::ConfigTarget target{.kind = client::ConfigTarget::Kind::kTopic,
                                          .name = topic_};
        std::vector<client::SettingChange> changes;
        changes.push_back({std::string(client::kMirrorSourceSetting), std::move(source)});
        const auto alter = [&] {
            return client::alter_settings(cluster_, target, changes, false, deadline_);
        };
        co_return co_await client::retry(cluster_, deadline_, alter);
    }

    Task<Result<std::vector<Result<client::CopyRange>>>> ask_leaders() {
        cluster_.forget_topic(topic_);
        DLOG_CO_TRY_ASSIGN(const auto info, co_await cluster_.shape_of(topic_, deadline_));
        std::vector<client::CopyAppend> questions;
        for (std::int32_t i = 0; i < std::ssize(info->partitions); ++i) {
            questions.push_back({.topic = topic_, .partition = i, .source = source_});
        }
        co_return co_await client::append_copies(cluster_, std::move(questions), deadline_);
    }

    /// Waits until all leaders have the new `mirror.source`, after which no mirror can append.
    /// Returns the end offsets.
    Task<Result<std::vector<Offset>>> read_ends() {
        for (Backoff backoff;;) {
            DLOG_CO_TRY_ASSIGN(const auto ranges, co_await ask_leaders());
            std::vector<Offset> ends;
            for (const Result<client::CopyRange>& range : ranges) {
                if (!range) break;
                ends.push_back(range->end);
            }
            if (ends.size() == ranges.size()) co_return ends;
            const client::Error& error = ranges[ends.size()].error();
            const bool is_late = error.code == ErrorCode::kPolicyViolation;
            if (!is_late || !co_await cluster_.pause(backoff, deadline_)) {
                co_return unexpected(error);
            }
        }
    }

    /// Appends an abort marker and advances `*end`. Returns false if the partition does not end at
    /// `*end`.
    Task<Result<bool>> append_marker(client::OpenTransaction open, Offset* end) {
        Buffer marker =
            record::build_end_marker({.producer_id = ProducerId(open.producer_id),
                                      .producer_epoch = ProducerEpoch(open.producer_epoch),
                                      .coordinator_epoch = std::max(open.coordinator_epoch, 0),
                                      .is_commit = false},
                                     cluster_.ports().clock.wall_now());
        record::set_base_offset(marker.mutable_view(), *end);
        client::CopyAppend append{.topic = topic_,
                                  .partition = open.partition,
                                  .source = source_,
                                  .from = *end,
                                  .to = *end + 1,
                                  .batches = std::move(marker)};
        DLOG_CO_TRY_ASSIGN(const client::CopyRange range,
                           co_await client::append_copy(cluster_, std::move(append), deadline_));
        if (range.end != *end + 1) co_return false;
        *end = range.end;
        co_return true;
    }

    /// No coordinator in this cluster knows the copied transactions, so they would otherwise stay
    /// open forever.
    Task<Result<void>> abort_transactions(std::vector<Offset> ends) {
        for (Backoff backoff;;) {
            const auto open = co_await client::open_transactions(cluster_, topic_, deadline_);
            if (open && open->empty()) co_return Result<void>();
            if (!open && !open.error().is_retriable()) co_return unexpected(open.error());
            for (std::size_t i = 0; open && i < open->size(); ++i) {
                const auto partition = static_cast<std::size_t>((*open)[i].partition);
                if (partition >= ends.size()) break;
                DLOG_CO_TRY_ASSIGN(const bool is_ended,
                                   co_await append_marker((*open)[i], &ends[partition]));
                if (!is_ended) break;
                ++outcome_.aborted_transactions;
            }
            if (!co_await cluster_.pause(backoff, deadline_)) {
                co_return unexpected(timed_out("the transactions of topic " + topic_));
            }
            DLOG_CO_TRY_ASSIGN(ends, co_await read_ends());
        }
    }

    Task<void> check_trees() {
        const Instant now = cluster_.ports().clock.now();
        const Instant deadline = now + std::min(kTreePatience, Duration{(deadline_ - now).ns / 2});
        for (std::int32_t i = 0; i < std::ssize(outcome_.copied_ends); ++i) {
            LeafOffer question{.place = {.topic = topic_, .partition = i}, .source = source_};
            const auto tree = co_await offer_leaves(cluster_, std::move(question), deadline);
            const std::string place = client::partition_text(topic_, i);
            if (!tree) {
                outcome_.notes.push_back("the Merkle tree of " + place +
                                         " was not checked: " + tree.error().text());
            } else if (!tree->is_complete()) {
                outcome_.notes.push_back(place + " cannot prove records from offset " +
                                         std::to_string(tree->next().value) +
                                         " on: it lacks the hashes of records that its source had "
                                         "deleted");
            }
        }
    }

    /// Waits until every leader rejects mirror appends, which means that it accepts producers.
    Task<Result<void>> await_leaders() {
        Backoff backoff;
        const auto is_open = [](const Result<client::CopyRange>& range) {
            return !range && range.error().code == ErrorCode::kPolicyViolation;
        };
        while (true) {
            DLOG_CO_TRY_ASSIGN(const auto ranges, co_await ask_leaders());
            if (std::ranges::all_of(ranges, is_open)) co_return Result<void>();
            if (!co_await cluster_.pause(backoff, deadline_)) {
                co_return unexpected(timed_out("the leaders of topic " + topic_));
            }
        }
    }

    static client::Error timed_out(std::string detail) {
        return {.kind = client::ErrorKind::kTimedOut, .detail = std::move(detail)};
    }

    client::Cluster& cluster_;
    const std::string topic_;
    const Instant deadline_;
    std::string source_;
    Promoted outcome_;
};

}  // namespace

Task<Result<Promoted>> promote(client::Cluster& cluster, std::string topic, Instant deadline) {
    Promotion promotion(cluster, std::move(topic), deadline);
    co_return co_await promotion.run();
}

}  // namespace dlog::transfer
