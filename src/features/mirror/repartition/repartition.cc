#include "mirror/repartition/repartition.h"

#include <algorithm>
#include <deque>
#include <numeric>
#include <optional>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/split.h"
#include "client/admin/admin.h"
#include "client/admin/groups.h"
#include "client/copies.h"
#include "client/producer/producer.h"
#include "client/producer/transactions.h"
#include "metadata/config_definition.h"
#include "metadata/copy_origin.h"
#include "mirror/fence.h"
#include "mirror/repartition/source.h"
#include "mirror/repartition/target.h"
#include "port/clock.h"
#include "record/expectation.h"
#include "schema/constraints.h"
#include "schema/metric_packs.h"
#include "transfer/describe_configs.h"
#include "transfer/requests.h"
#include "transfer/topics.h"

namespace dlog::repartition {

using client::Result;
using port::Task;
using transfer::refused;
using transfer::value_in;

namespace {

constexpr std::size_t kTransactionBytes = 8 << 20;
/// The old topic is fenced once at most this many offsets remain to be copied.
constexpr std::int64_t kCaughtUpOffsets = 1000;
constexpr const char* kBeginAgain =
    "\n  if no client has written to the copy, delete it and start again";

using Offsets = std::vector<Offset>;

/// The old topic and the new one, after the new one has been created.
struct Topics {
    transfer::TopicDefinition source;
    TopicId target_id;
    /// The `mirror.source` value that makes the old topic read-only at the cutover.
    client::MirrorOrigin fence;
    /// True if an earlier run has set `fence`. The new topic may since be in use, with its own
    /// settings.
    bool is_fenced = false;
};

Task<Result<Offsets>> list_all(client::Cluster* cluster, std::string topic, std::int32_t count,
                               Timestamp which, client::Isolation isolation) {
    std::vector<std::int32_t> partitions(static_cast<std::size_t>(count));
    std::iota(partitions.begin(), partitions.end(), 0);
    DLOG_CO_TRY_ASSIGN(const auto listed,
                       co_await client::list_offsets(*cluster, std::move(topic), partitions, which,
                                                     cluster->default_deadline(), isolation));
    Offsets offsets(partitions.size());
    for (const auto& one : listed) offsets.at(static_cast<std::size_t>(one.partition)) = one.offset;
    co_return offsets;
}

/// Creates the new topic, or finds the one that an earlier run has created. Returns its id.
Task<Result<TopicId>> make_target(client::Cluster* cluster, const Plan* plan,
                                  const transfer::TopicDefinition* source, std::string origin) {
    const Instant deadline = cluster->default_deadline();
    const std::vector topics(1, target_of(*source, plan->to, plan->partition_count, origin));
    DLOG_CO_TRY_ASSIGN(const auto outcomes,
                       co_await client::create_topics(*cluster, topics, deadline));
    const Result<void>& created = outcomes.at(0).result;
    if (!created && created.error().code != protocol::ErrorCode::kTopicAlreadyExists) {
        co_return unexpected(created.error());
    }
    DLOG_CO_TRY_ASSIGN(const auto described,
                       co_await transfer::describe_topic(*cluster, plan->to, deadline));
    if (value_in(described.own, metadata::kMirrorOriginSetting) != origin) {
        co_return refused(plan->to + " already exists, and is not a copy of " + plan->from);
    }
    cluster->forget_topic(plan->to);
    DLOG_CO_TRY_ASSIGN(const auto target, co_await cluster->shape_of(plan->to, deadline));
    if (std::ssize(target->partitions) != plan->partition_count) {
        co_return refused("the copy " + plan->to + " was started with --partitions " +
                          std::to_string(target->partitions.size()));
    }
    co_return target->id;
}

/// Fails for a topic that cannot be copied.
Task<Result<transfer::TopicDefinition>> read_source(client::Cluster* cluster, const Plan* plan) {
    const Instant deadline = cluster->default_deadline();
    DLOG_CO_TRY(co_await cluster->shape_of(plan->from, deadline));
    DLOG_CO_TRY_ASSIGN(auto found, co_await transfer::read_definitions(
                                       *cluster, std::vector(1, plan->from), deadline));
    if (found.empty()) co_return refused(plan->from + " has been deleted");
    if (!transfer::setting_of(found.front(), schema::kPackSourceSetting).empty())
        co_return refused(plan->from + " cannot be repartitioned: it has packed samples");
    if (const std::string fault = source_problem(found.front()); !fault.empty()) {
        co_return refused(plan->from + " cannot be repartitioned: " + fault);
    }
    co_return std::move(found.front());
}

Task<Result<Topics>> prepare(client::Cluster* cluster, const Plan* plan) {
    DLOG_CO_TRY_ASSIGN(transfer::TopicDefinition source, co_await read_source(cluster, plan));
    const Instant deadline = cluster->default_deadline();
    DLOG_CO_TRY_ASSIGN(const std::string cluster_id,
                       co_await transfer::read_cluster_id(*cluster, deadline));
    const auto fence_for = [&](TopicId target) {
        return client::MirrorOrigin::of(cluster_id, target, client::MirrorOrigin::Stage::kFailover);
    };
    DLOG_CO_TRY_ASSIGN(const std::string fenced,
                       co_await transfer::source_of(*cluster, plan->from, deadline));
    if (!fenced.empty()) {
        const auto target = co_await cluster->shape_of(plan->to, deadline);
        if (!target && target.error().code != protocol::ErrorCode::kUnknownTopicOrPartition) {
            co_return unexpected(target.error());
        }
        if (!target || fenced != fence_for((*target)->id).text()) {
            co_return refused(plan->from + " is a copy, or has been replaced by another topic" +
                              "\n  its mirror.source is " + fenced);
        }
    }
    const metadata::CopyOrigin origin{cluster_id, source.name, source.id};
    DLOG_CO_TRY_ASSIGN(const TopicId id,
                       co_await make_target(cluster, plan, &source, origin.text()));
    co_return Topics{std::move(source), id, fence_for(id), !fenced.empty()};
}

/// A topic's records are decoded with the subjects of its name.
Task<Result<void>> check_subjects(client::Cluster* cluster, const Plan* plan) {
    const Instant deadline = cluster->default_deadline();
    const auto read_old = [&] { return transfer::read_schema_ids(*cluster, plan->from, deadline); };
    const auto read_new = [&] { return transfer::read_schema_ids(*cluster, plan->to, deadline); };
    DLOG_CO_TRY_ASSIGN(const auto needed, co_await client::retry(*cluster, deadline, read_old));
    if (needed.empty()) co_return {};
    DLOG_CO_TRY_ASSIGN(const auto present, co_await client::retry(*cluster, deadline, read_new));
    for (const auto& version : needed) {
        if (present.contains(version)) continue;
        co_return refused(plan->to + " lacks the schema with id " + std::to_string(version.second) +
                          " of subject " + plan->from + version.first +
                          "\n  register every version of that subject under the subject " +
                          plan->to + version.first + ", and run this again");
    }
    co_return {};
}

client::ProducerConfig producer_config(const Plan& plan, const transfer::TopicDefinition& source) {
    client::ProducerConfig config{.compression = codec::Compression::kLz4,
                                  .may_create_topics = false,
                                  .transactional_id = writer_of(plan.to)};
    for (const transfer::Settings* settings : {&source.settings, &source.inherited}) {
        // Use half the limit, to leave space for a batch that grows when compressed.
        if (const auto most = metadata::parse_integer(value_in(*settings, "max.message.bytes"))) {
            config.batch_bytes_max =
                std::min(config.batch_bytes_max, static_cast<std::size_t>(*most / 2));
        }
    }
    return config;
}

/// One repartitioning run. Its methods never run concurrently.
class Copier final : client::DeliveryListener {
  public:
    Copier(client::Cluster& cluster, Plan plan, Topics topics, Observer observer)
        : cluster_(cluster),
          plan_(std::move(plan)),
          topics_(std::move(topics)),
          observer_(std::move(observer)),
          router_(topics_.source, plan_.partition_count),
          producer_(cluster, producer_config(plan_, topics_.source), *this) {}

    Task<Result<Copied>> run() {
        producer_.start();
        const Result<void> done = co_await copy_all();
        // An open transaction would block read_committed consumers of the new topic.
        if (!done && producer_.transactions().give_up()) {
            (void)co_await producer_.transactions().abort(cluster_.default_deadline());
        }
        co_await producer_.close();
        if (!done) co_return unexpected(done.error());
        copied_.sequences = transfer::needed_topics(topics_.source);
        std::erase(copied_.sequences, plan_.from + std::string(schema::kConflictTableEnding));
        co_return std::move(copied_);
    }

  private:
    /// Delivery failures are reported by the commit.
    void delivered(const client::Delivery&) override {}

    Task<Result<void>> copy_all() {
        DLOG_CO_TRY(co_await producer_.transactions().initialize(cluster_.default_deadline()));
        DLOG_CO_TRY(co_await resume());
        DLOG_CO_TRY(co_await check_starts());
        DLOG_CO_TRY(co_await follow_settings());
        // Stop catching up if the producers are faster than the copy, because the backlog would
        // only grow.
        for (std::int64_t before = INT64_MAX;;) {
            DLOG_CO_TRY(co_await update_ends());
            const std::int64_t left = behind();
            DLOG_CO_TRY(co_await copy_to_ends());
            if (left <= kCaughtUpOffsets || left >= std::exchange(before, left)) break;
        }
        if (plan_.takes_over) DLOG_CO_TRY(co_await take_over());
        co_return co_await wait_until_visible();
    }

    /// The old topic may have been altered since the new one was created.
    Task<Result<void>> follow_settings() {
        if (topics_.is_fenced) co_return {};
        DLOG_CO_TRY(co_await check_subjects(&cluster_, &plan_));
        DLOG_CO_TRY_ASSIGN(auto source, co_await read_source(&cluster_, &plan_));
        if (source.id != topics_.source.id ||
            source.partition_count != topics_.source.partition_count) {
            co_return refused(plan_.from + " was recreated or got more partitions during the copy" +
                              kBeginAgain);
        }
        const Instant deadline = cluster_.default_deadline();
        DLOG_CO_TRY_ASSIGN(const auto copy,
                           co_await transfer::describe_topic(cluster_, plan_.to, deadline));
        if (const std::string fault = copy_problem(source, copy.own); !fault.empty()) {
            co_return refused(plan_.to + " cannot follow " + plan_.from + ": " + fault +
                              kBeginAgain);
        }
        topics_.source = std::move(source);
        tombstones_kept_until_.ms =
            std::min(tombstones_kept_until_.ms, tombstone_deadline(now()).ms);
        auto changes = changes_to_follow(topics_.source, plan_.to, copy.own);
        if (changes.empty()) co_return {};
        const client::ConfigTarget target{.name = plan_.to};
        co_return co_await client::alter_settings(cluster_, target, std::move(changes), false,
                                                  deadline);
    }

    Task<Result<void>> take_over() {
        DLOG_CO_TRY(co_await follow_settings());
        DLOG_CO_TRY(co_await check_starts());
        const std::vector fences(1, mirror::Fence{plan_.from, topics_.fence});
        DLOG_CO_TRY(co_await mirror::fence_topics(cluster_, fences));
        DLOG_CO_TRY(co_await check_starts());
        DLOG_CO_TRY(co_await update_ends());
        DLOG_CO_TRY_ASSIGN(const Offsets written,
                           co_await list_ends(client::Isolation::kReadUncommitted));
        if (ends_ != written) {
            co_return refused("there is a hanging transaction in " + plan_.from +
                              "\n  `dlog txn find-hanging` shows it; abort it, and run this again");
        }
        DLOG_CO_TRY(co_await copy_to_ends());
        const client::ConfigTarget target{.name = plan_.to};
        co_return co_await client::alter_settings(cluster_, target, last_changes(topics_.source),
                                                  false, cluster_.default_deadline());
    }

    /// Waits until the copied records are visible. A commit is acknowledged before its markers
    /// reach the partitions.
    Task<Result<void>> wait_until_visible() {
        using enum client::Isolation;
        DLOG_CO_TRY_ASSIGN(const Offsets written, co_await list_target_ends(kReadUncommitted));
        const Instant deadline = cluster_.default_deadline();
        while (true) {
            DLOG_CO_TRY_ASSIGN(const Offsets stable, co_await list_target_ends(kReadCommitted));
            if (std::ranges::equal(stable, written, std::greater_equal())) co_return {};
            if (!co_await cluster_.wait(milliseconds(10), deadline)) co_return {};
        }
    }

    /// Checks the old topic's log start offsets. Deletions there cannot be applied to the new
    /// topic, whose partitions each mix records of several old ones. Kafka's protocol does not
    /// reveal whether retention or DeleteRecords moved a start offset.
    Task<Result<void>> check_starts() {
        DLOG_CO_TRY_ASSIGN(Offsets starts, co_await list_starts());
        for (std::size_t i = 0; i < starts.size(); ++i) {
            if (starts[i] <= starts_[i]) continue;
            if (!may_be_retention(topics_.source, starts[i], sources_[i].position())) {
                co_return refused(plan_.from + " was truncated during the copy, and " + plan_.to +
                                  " would keep the deleted records" + kBeginAgain);
            }
            if (plan_.assumes_retention) continue;
            co_return refused("retention or `dlog topic erase` has deleted records of " +
                              plan_.from + " that " + plan_.to + " would keep" +
                              "\n  if no records were erased, continue with --assume-retention" +
                              "\n  otherwise delete " + plan_.to + " and start again");
        }
        starts_ = std::move(starts);
        co_return {};
    }

    Task<Result<void>> update_ends() {
        ends_listed_at_ = now();
        DLOG_CO_TRY_ASSIGN(ends_, co_await list_ends(client::Isolation::kReadCommitted));
        co_return {};
    }
    Task<Result<Offsets>> list_starts() {
        return list_all(&cluster_, plan_.from, topics_.source.partition_count,
                        client::kEarliestOffset, client::Isolation::kReadUncommitted);
    }
    Task<Result<Offsets>> list_ends(client::Isolation isolation) {
        return list_all(&cluster_, plan_.from, topics_.source.partition_count,
                        client::kLatestOffset, isolation);
    }
    Task<Result<Offsets>> list_target_ends(client::Isolation isolation) {
        return list_all(&cluster_, plan_.to, plan_.partition_count, client::kLatestOffset,
                        isolation);
    }

    /// Finds the resume position in the committed offsets. Their metadata starts with the new
    /// topic's id, so a recreated topic starts from scratch. The id is followed by the old
    /// partition's start offset and `tombstones_kept_until_`.
    Task<Result<void>> resume() {
        const Instant deadline = cluster_.default_deadline();
        DLOG_CO_TRY_ASSIGN(starts_, co_await list_starts());
        DLOG_CO_TRY_ASSIGN(auto saved, co_await client::committed_offsets(
                                           cluster_, writer_of(plan_.to), deadline, true));
        std::erase_if(saved, [&](const client::CommittedOffset& one) {
            return one.topic != plan_.from || !one.metadata.starts_with(target_id_text());
        });
        tombstones_kept_until_ = tombstone_deadline(now());
        if (saved.size() == starts_.size()) {
            std::ranges::sort(saved, {}, &client::CommittedOffset::partition);
            for (const client::CommittedOffset& one : saved) {
                Offset& start = starts_.at(sources_.size());
                if (one.offset < start) {
                    co_return refused(plan_.from + " has deleted records that " + plan_.to +
                                      " lacks" + kBeginAgain);
                }
                const auto parts = split_at(one.metadata, ' ');
                if (parts.size() != 3)
                    co_return refused("the committed offsets of the copy are invalid" +
                                      std::string(kBeginAgain));
                start.value = metadata::parse_integer(parts[1]).value_or(0);
                tombstones_kept_until_.ms = std::min(tombstones_kept_until_.ms,
                                                     metadata::parse_integer(parts[2]).value_or(0));
                sources_.emplace_back(cluster_, plan_.from, one.partition, one.offset);
            }
            co_return {};
        }
        DLOG_CO_TRY_ASSIGN(const Offsets written,
                           co_await list_target_ends(client::Isolation::kReadUncommitted));
        if (std::ranges::any_of(written, [](Offset end) { return end.value > 0; })) {
            co_return refused("no committed offsets record how far " + plan_.to + " was copied" +
                              kBeginAgain);
        }
        for (const Offset start : starts_) {
            sources_.emplace_back(cluster_, plan_.from, static_cast<std::int32_t>(sources_.size()),
                                  start);
        }
        // Commit the start offsets now, so that they exist even if the first transaction with
        // records aborts.
        DLOG_CO_TRY(producer_.transactions().begin());
        co_return co_await commit();
    }

    /// Returns the time until which the old topic is sure to keep all tombstones that are not
    /// copied yet, given that none was missing at `complete_at` (KIP-534). The margin allows for a
    /// compaction pass that began earlier, and for clock drift.
    [[nodiscard]] Timestamp tombstone_deadline(Timestamp complete_at) const {
        const auto kept_ms = tombstone_retention_ms(topics_.source);
        return {kept_ms ? complete_at.ms + *kept_ms / 2 : INT64_MAX};
    }

    /// After the deadline, an offset without a record may have been a tombstone.
    [[nodiscard]] Result<void> check_tombstones(bool has_gaps) {
        if (has_gaps && now().ms >= tombstones_kept_until_.ms) {
            return refused("the copy has lagged for half of the delete.retention.ms of " +
                           plan_.from + ", and may have missed deletions: raise that setting" +
                           kBeginAgain);
        }
        if (behind() == 0) tombstones_kept_until_ = tombstone_deadline(ends_listed_at_);
        return {};
    }

    [[nodiscard]] Timestamp now() const { return cluster_.ports().clock.wall_now(); }
    [[nodiscard]] std::string target_id_text() const {
        return metadata::topic_id_hex(topics_.target_id);
    }
    [[nodiscard]] Offset end_of(const Source& source) const {
        return ends_.at(static_cast<std::size_t>(source.partition()));
    }
    [[nodiscard]] std::int64_t behind() const {
        std::int64_t sum = 0;
        for (const Source& source : sources_) {
            sum += std::max<std::int64_t>(end_of(source).value - source.position().value, 0);
        }
        return sum;
    }

    /// The number of offsets read so far that had no record, plus a constant. Only its changes are
    /// meaningful.
    [[nodiscard]] std::int64_t skipped_offsets() const {
        std::int64_t sum = 0;
        for (const Source& source : sources_) sum += source.position().value;
        return sum - static_cast<std::int64_t>(copied_.records + copied_.left_out);
    }

    Task<Result<void>> copy_to_ends() {
        DLOG_CO_TRY(check_tombstones(false));
        while (behind() > 0) {
            DLOG_CO_TRY(co_await check_starts());
            DLOG_CO_TRY(producer_.transactions().begin());
            const std::int64_t skipped = skipped_offsets();
            DLOG_CO_TRY(co_await send_some());
            DLOG_CO_TRY(check_tombstones(skipped_offsets() > skipped));
            DLOG_CO_TRY(co_await commit());
            observer_(copied_, behind());
        }
        co_return {};
    }

    /// Sends the oldest records first, because `AT (TIMESTAMP)` relies on ascending timestamps
    /// within a partition.
    Task<Result<void>> send_some() {
        std::set<std::pair<std::int64_t, std::int32_t>> next;
        const auto add = [&](Source& source) {
            if (source.position() < end_of(source)) {
                next.emplace(source.record()->timestamp.ms, source.partition());
            }
        };
        for (Source& source : sources_) {
            DLOG_CO_TRY(co_await source.fill(end_of(source)));
            add(source);
        }
        const std::uint64_t limit = copied_.bytes + kTransactionBytes;
        while (!next.empty() && copied_.bytes < limit) {
            const std::int32_t partition = next.extract(next.begin()).value().second;
            Source& source = sources_[static_cast<std::size_t>(partition)];
            if (const auto record = copy_of(source)) {
                DLOG_CO_TRY_ASSIGN(const bool is_taken, producer_.try_send(*record));
                if (!is_taken) DLOG_CO_TRY(co_await producer_.send(*record));
                ++copied_.records;
                copied_.bytes += record->estimated_bytes();
            } else {
                ++copied_.left_out;
            }
            DLOG_CO_TRY(source.drop());
            if (source.record() == nullptr) DLOG_CO_TRY(co_await source.fill(end_of(source)));
            add(source);
        }
        co_return {};
    }

    /// The result points into the source's record and `headers_`.
    [[nodiscard]] std::optional<client::ProducerRecord> copy_of(const Source& source) {
        const record::Record& record = *source.record();
        const auto partition = router_.route(record.key, source.partition());
        if (!partition) return std::nullopt;
        headers_.clear();
        for (record::RecordHeaders rest = record.headers; rest.count() > 0;) {
            const record::RecordHeader header = rest.next();
            // Drop the conditional-write header, because it refers to an offset in the old topic.
            if (as_text(header.key) != record::kExpectHeader) headers_.push_back(header);
        }
        return client::ProducerRecord{.topic = plan_.to,
                                      .partition = *partition,
                                      .timestamp = record.timestamp,
                                      .key = record.key,
                                      .value = record.value,
                                      .headers = headers_};
    }

    Task<Result<void>> commit() {
        std::vector<client::CommittedOffset> offsets;
        for (const Source& source : sources_) {
            const Offset start = starts_.at(offsets.size());
            offsets.push_back({plan_.from, source.partition(), source.position(),
                               target_id_text() + ' ' + std::to_string(start.value) + ' ' +
                                   std::to_string(tombstones_kept_until_.ms)});
        }
        client::Transactions& transactions = producer_.transactions();
        DLOG_CO_TRY(co_await transactions.send_offsets(writer_of(plan_.to), {}, std::move(offsets),
                                                       cluster_.default_deadline()));
        co_return co_await transactions.commit(cluster_.default_deadline());
    }

    client::Cluster& cluster_;
    const Plan plan_;
    Topics topics_;
    const Observer observer_;
    const Router router_;
    client::Producer producer_;
    /// Indexed by partition, like `starts_` and `ends_`.
    std::deque<Source> sources_;
    Offsets starts_;
    Offsets ends_;
    Timestamp ends_listed_at_;
    Timestamp tombstones_kept_until_;
    std::vector<record::RecordHeader> headers_;
    Copied copied_;
};

}  // namespace

Task<Result<Copied>> repartition(client::Cluster& cluster, Plan plan, Observer observer) {
    DLOG_ASSERT(plan.from != plan.to && plan.partition_count > 0, plan.partition_count);
    DLOG_CO_TRY_ASSIGN(Topics topics, co_await prepare(&cluster, &plan));
    Copier copier(cluster, std::move(plan), std::move(topics), std::move(observer));
    co_return co_await copier.run();
}

}  // namespace dlog::repartition
