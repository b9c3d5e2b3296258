#include "telemetry/node/packer/packer.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/consumer/record_cursor.h"
#include "client/producer/single_record.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/copy_origin.h"
#include "node/part.h"
#include "node/singleton_leader.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "schema/metric_packs.h"
#include "telemetry/node/packer/pack_builder.h"
#include "telemetry/node/packer/policy.h"
#include "web/user_client.h"

namespace dlog::packer {
namespace {

using port::Task;

constexpr Duration kVisitInterval = milliseconds(500);
constexpr Duration kRetryInterval = seconds(5);
/// A record also stays at least this long after it was written, however old its timestamp is.
constexpr Duration kRoundIntervalMax = seconds(600);
constexpr std::size_t kPackRecordsMax = std::size_t{1} << 22;

packs::Header header_for(const node::TopicView& source, std::int32_t partition, Offset first) {
    return {.source_id = source_id_of(source),
            .read_id = metadata::topic_id_hex(source.topic->id),
            .partition = partition,
            .first = first.value};
}

/// Records that are older than the result are due. It advances in steps, so that a pack has many
/// samples of each series.
Timestamp horizon_of(Timestamp now, Duration age) {
    const std::int64_t step_ms = std::clamp<std::int64_t>(age.ms() / 3, 1, tsblock::kWindowMs);
    return {std::max<std::int64_t>(now.ms - age.ms(), 0) / step_ms * step_ms};
}

/// Returns one offset for each partition.
Task<client::Result<std::vector<Offset>>> offsets_at(client::Cluster* cluster, std::string address,
                                                     std::int32_t count, Timestamp time) {
    std::vector<std::int32_t> partitions(static_cast<std::size_t>(count));
    std::iota(partitions.begin(), partitions.end(), 0);
    DLOG_CO_TRY_ASSIGN(const auto listed,
                       co_await client::list_offsets(*cluster, std::move(address), partitions, time,
                                                     cluster->default_deadline(),
                                                     client::Isolation::kReadCommitted));
    std::vector<Offset> offsets(partitions.size(), kNoOffset);
    for (const client::ListedOffset& one : listed)
        offsets.at(static_cast<std::size_t>(one.partition)) = one.offset;
    co_return offsets;
}

Task<client::Result<void>> create_pack_topic(client::Cluster* cluster,
                                             const node::TopicView* source) {
    const auto replicas = static_cast<std::int16_t>(source->partition(0).replicas.size());
    std::vector<client::NewTopic> wanted(1, {std::string(schema::kPackTopic), 1, replicas, {}});
    for (const auto& [setting, value] : missing_settings(*source, nullptr))
        wanted[0].configs.emplace_back(setting, *value);
    DLOG_CO_TRY_ASSIGN(const auto created, co_await client::create_topics(
                                               *cluster, wanted, cluster->default_deadline()));
    co_return created.at(0).result;
}

/// A duplicate is harmless, so the producer is not idempotent.
Task<client::Result<void>> write_pack(client::Cluster* cluster, Timestamp time, ByteView bytes) {
    client::ProducerConfig config{.is_idempotent = false,
                                  .request_bytes_max = 2 * packs::kPackBytesMax,
                                  .delivery_timeout = seconds(30),
                                  .may_create_topics = false};
    const client::ProducerRecord record{.topic = schema::kPackTopic,
                                        .partition = 0,
                                        .timestamp = time,
                                        .key = {},
                                        .value = bytes,
                                        .headers = {}};
    DLOG_CO_TRY(co_await client::write_single(*cluster, std::move(config), record));
    co_return {};
}

/// Returns the offset of the first record that is not a pack of offsets before `ends`, if any.
client::Result<std::optional<Offset>> first_kept(const client::Fetched& fetched,
                                                 const std::vector<Offset>& ends) {
    for (client::RecordCursor cursor(fetched);;) {
        DLOG_TRY_ASSIGN(const record::Record* const record, cursor.next());
        if (record == nullptr) return std::nullopt;
        const auto pack = packs::parse_pack(record->value.value_or(ByteView()));
        if (!pack || pack->header.partition >= std::ssize(ends) ||
            pack->header.end > ends[static_cast<std::size_t>(pack->header.partition)].value)
            return record->offset;
    }
}

/// Deletes the first packs, as far as they have only offsets before `ends`.
Task<client::Result<void>> erase_packs(client::Cluster* cluster, std::string address,
                                       std::vector<Offset> ends) {
    DLOG_CO_TRY_ASSIGN(const auto start,
                       co_await offsets_at(cluster, address, 1, client::kEarliestOffset));
    DLOG_CO_TRY_ASSIGN(const auto end,
                       co_await offsets_at(cluster, address, 1, client::kLatestOffset));
    Offset next = start[0];
    for (std::optional<Offset> kept; !kept && next < end[0];) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await client::fetch_once(cluster, address, 0, next));
        DLOG_CO_TRY_ASSIGN(kept, first_kept(fetched, ends));
        next = kept.value_or(fetched.next_offset);
    }
    if (next == start[0]) co_return {};
    co_return co_await client::delete_records(*cluster, address, 0, next,
                                              cluster->default_deadline());
}

/// Returns the offset up to which the builder has the records.
client::Result<Offset> add_fetched(const client::Fetched& fetched, Offset end,
                                   PackBuilder& builder) {
    const auto text_of = [](std::optional<ByteView> bytes) {
        return bytes ? as_text(*bytes) : std::string_view();
    };
    std::vector<contract::Header> headers;
    for (client::RecordCursor cursor(fetched);;) {
        DLOG_TRY_ASSIGN(const record::Record* const record, cursor.next());
        if (record == nullptr || record->offset >= end) return std::min(fetched.next_offset, end);
        if (builder.is_full()) return record->offset;
        headers.clear();
        for (record::RecordHeaders rest = record->headers; rest.count() > 0;) {
            const record::RecordHeader header = rest.next();
            headers.push_back({as_text(header.key), std::nullopt});
            if (header.value) headers.back().value = as_text(*header.value);
        }
        builder.add({.timestamp_ms = record->timestamp.ms,
                     .key = text_of(record->key),
                     .value = text_of(record->value),
                     .headers = headers});
    }
}

}  // namespace

class Packer::Part final : public node::Part {
  public:
    /// `packer` is null on the other cores.
    explicit Part(Packer* packer) : packer_(packer) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) override {
        if (packer_ != nullptr) packer_->look();
    }
    void measure(node::MetricSums& sums) const override {
        if (packer_ != nullptr) packer_->measure(sums);
    }

  private:
    Packer* const packer_;
};

Packer::Packer(node::Core& home) : home_(home), records_max_(kPackRecordsMax) {
    for (node::Core* const core : home.shared.cores)
        core->parts.add<Part>(core == &home ? this : nullptr);
}

void Packer::start() {
    is_serving_ = true;
    look();
}

void Packer::look() {
    if (!is_serving_ || is_running_ || !has_work()) return;
    is_running_ = true;
    home_.ports.spawn.spawn(run(home_.work.enter()));
}

Packer::Topics Packer::topics() const {
    if (home_.stopping.is_raised() || home_.view == nullptr) return {};
    return {home_.view, home_.view->find(schema::kPackedTopic),
            home_.view->find(schema::kPackTopic)};
}

bool Packer::has_work() const {
    const Topics now = topics();
    return now.packs != nullptr || (now.source != nullptr && pack_age_of(*now.source));
}

bool Packer::leads(const Topics& topics) const {
    const node::TopicView* const led = topics.packs != nullptr ? topics.packs : topics.source;
    return led != nullptr && node::first_leader(home_, led->topic->id) == home_.config.node_id;
}

Task<void> Packer::run([[maybe_unused]] port::Gate::Hold hold) {
    while (co_await home_.stopping.pause_for(home_.ports.clock, kVisitInterval) && has_work())
        co_await visit();
    term_.reset();
    is_running_ = false;
}

Task<void> Packer::visit() {
    const Topics now = topics();
    const TopicId source = now.source != nullptr ? now.source->topic->id : TopicId();
    const TopicId packs = now.packs != nullptr ? now.packs->topic->id : TopicId();
    const auto age = now.source != nullptr ? pack_age_of(*now.source) : std::nullopt;
    if (!leads(now) || !term_ || term_->source != source || term_->packs != packs ||
        term_->age != age) {
        term_ = leads(now) ? std::optional(Term{source, packs, age}) : std::nullopt;
        maintained_.reset();
        obstacle_.clear();
    }
    if (!term_) co_return;
    const bool has_changed = maintained_ != now.view->version();
    if (!has_changed && (!age || home_.ports.clock.now() < term_->next_round)) co_return;

    port::StopSignal never_gone;
    web::UserClient client(home_, {.is_owner = true}, never_gone, schema::kPackerClientId);
    client::Result<void> done;
    if (has_changed) {
        done = co_await maintain(&client.cluster(), now);
        if (done) maintained_ = now.view->version();
        if (done && !age) obstacle_.clear();
    }
    if (done && age && home_.ports.clock.now() >= term_->next_round)
        done = co_await pack_all(&client.cluster(), now, *age);
    co_await client.close();
    if (done || !leads(topics())) co_return;
    const client::Error& error = done.error();
    set_obstacle(error.kind == client::ErrorKind::kRefused ? error.detail : error.text());
    if (maintained_ != now.view->version())
        (void)co_await home_.stopping.pause_for(home_.ports.clock, kRetryInterval);
}

Packer::Done Packer::maintain(client::Cluster* cluster, Topics topics) {
    const auto& [view, source, packs] = topics;
    const std::string name(schema::kPackTopic);
    if (packs == nullptr) co_return {};
    const std::string id = packed_id_of(*packs);
    if (id.empty() || packs->config.is_copy) co_return {};
    if (source == nullptr || source_id_of(*source) != id) {
        // A source that was renamed or dropped may get its name back.
        for (const auto& [other_id, other] : view->topics())
            if (source_id_of(*other) == id) co_return {};
        // A table that has replaced the source with its settings still refers to the packs.
        if (source != nullptr && packed_id_of(*source) == id) co_return {};
        home_.ports.log.info("deleting the packs of a deleted topic", {{"topic", name}});
        DLOG_CO_TRY_ASSIGN(const auto deleted,
                           co_await client::delete_topics(*cluster, std::vector(1, name),
                                                          cluster->default_deadline()));
        co_return deleted.at(0).result;
    }
    if (auto changes = missing_settings(*source, packs); !changes.empty()) {
        const client::ConfigTarget target{.name = name};
        DLOG_CO_TRY(co_await client::alter_settings(*cluster, target, std::move(changes), false,
                                                    cluster->default_deadline()));
    }
    if (packed_id_of(*source).empty() && !source->config.is_copy) {
        const client::ConfigTarget target{.name = source->topic->name};
        std::vector<client::SettingChange> mark(1, {std::string(schema::kPackSourceSetting), id});
        DLOG_CO_TRY(co_await client::alter_settings(*cluster, target, std::move(mark), false,
                                                    cluster->default_deadline()));
    }
    // A copy of the topic keeps its log start offsets, but does not know that TRUNCATE set them.
    const std::vector<Offset>& ends = source->topic->catalog.current.start_offsets;
    for (std::size_t i = 0; i < ends.size() && ends != term_->truncated_ends; ++i) {
        if (ends[i].value <= 0) continue;
        packs::Header header = header_for(*source, static_cast<std::int32_t>(i), Offset(0));
        header.end = ends[i].value;
        header.flags = packs::kIsTruncation;
        const packs::Bytes bytes = packs::encode_pack({header, {}, {}});
        DLOG_CO_TRY(co_await write_pack(cluster, home_.shard.wall_now(), bytes));
    }
    term_->truncated_ends = ends;
    // Like the truncated records, their packs are deleted after the table's history period.
    const std::vector<Offset>& expired = source->topic->catalog.oldest().start_offsets;
    if (expired != term_->erased_ends && source->config.protected_age_ms == 0) {
        DLOG_CO_TRY(
            co_await erase_packs(cluster, metadata::hidden_name(packs->topic->id), expired));
        term_->erased_ends = expired;
    }
    co_return {};
}

Packer::Done Packer::pack_all(client::Cluster* cluster, Topics topics, Duration age) {
    const Duration interval = std::min(age, kRoundIntervalMax);
    term_->next_round = home_.ports.clock.now() + interval;
    if (auto obstacle = obstacle_of(*topics.view, *topics.source, topics.packs); !obstacle.empty())
        co_return client::refused(std::move(obstacle));
    const std::string address = metadata::hidden_name(topics.source->topic->id);
    const std::int32_t count = topics.source->partition_count();
    const Timestamp horizon = horizon_of(home_.shard.expiry_now(), age);
    DLOG_CO_TRY_ASSIGN(auto ends,
                       co_await offsets_at(cluster, address, count, client::kLatestOffset));
    DLOG_CO_TRY_ASSIGN(const auto young, co_await offsets_at(cluster, address, count, horizon));
    DLOG_CO_TRY_ASSIGN(const auto starts,
                       co_await offsets_at(cluster, address, count, client::kEarliestOffset));
    const std::vector<Offset> seen = std::exchange(term_->seen_ends, ends);
    const std::vector<Offset>& truncated = topics.source->topic->catalog.current.start_offsets;
    for (std::size_t i = 0; i < seen.size(); ++i) {
        Offset end = std::min(seen[i], ends[i]);
        if (young[i] != kNoOffset) end = std::min(end, young[i]);
        Offset first = std::max(starts[i], i < truncated.size() ? truncated[i] : Offset(0));
        // The first pack follows a round later, when all nodes know the new topic.
        if (first < end && topics.packs == nullptr)
            co_return co_await create_pack_topic(cluster, topics.source);
        while (first < end) {
            if (!may_delete(topics)) co_return {};
            DLOG_CO_TRY_ASSIGN(
                first, co_await pack(cluster, topics, static_cast<std::int32_t>(i), first, end));
        }
    }
    obstacle_.clear();
    co_return {};
}

Task<client::Result<Offset>> Packer::pack(client::Cluster* cluster, Topics topics,
                                          std::int32_t partition, Offset first, Offset end) {
    const std::string address = metadata::hidden_name(topics.source->topic->id);
    std::optional<PackBuilder> builder(std::in_place, header_for(*topics.source, partition, first),
                                       records_max_);
    DLOG_CO_TRY_ASSIGN(end, co_await fill(cluster, address, partition, first, end, &*builder));
    const std::size_t count = builder->record_count();
    // Without a timestamp, the pack would have the present time.
    const Timestamp time{std::max<std::int64_t>(builder->last_ms(), 0)};
    std::expected<std::optional<packs::Bytes>, std::string> built;
    co_await home_.ports.spawn.offload([&] {
        built = builder->finish(end.value);
        builder.reset();
    });
    const std::string place =
        " at offset " + std::to_string(first.value) + " of partition " + std::to_string(partition);
    if (!built) co_return client::refused(built.error() + place);
    if (!*built) {
        if (count <= 1) co_return client::refused("a record is too large" + place);
        records_max_ = count / 2;
        co_return first;
    }
    const packs::Bytes& bytes = **built;
    if (count == records_max_ && bytes.size() < packs::kPackBytesMax / 3)
        records_max_ = std::min(2 * records_max_, kPackRecordsMax);
    if (!may_delete(topics)) co_return first;
    DLOG_CO_TRY(co_await write_pack(cluster, time, bytes));
    if (!may_delete(topics)) co_return first;
    DLOG_CO_TRY(co_await client::delete_records(*cluster, address, partition, end,
                                                cluster->default_deadline()));
    packed_records_ += count;
    packed_bytes_ += bytes.size();
    co_return end;
}

Task<client::Result<Offset>> Packer::fill(client::Cluster* cluster, std::string address,
                                          std::int32_t partition, Offset first, Offset end,
                                          PackBuilder* builder) {
    client::Result<Offset> reached = first;
    while (reached && *reached < end && !builder->is_full()) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await client::fetch_once(cluster, address, partition, *reached));
        co_await home_.ports.spawn.offload([&] { reached = add_fetched(fetched, end, *builder); });
    }
    co_return reached;
}

bool Packer::may_delete(const Topics& before) const {
    const Topics now = topics();
    return now.source != nullptr && now.packs != nullptr && leads(now) &&
           now.source->topic->id == before.source->topic->id &&
           now.packs->topic->id == before.packs->topic->id &&
           now.source->topic->catalog.current.start_offsets ==
               before.source->topic->catalog.current.start_offsets &&
           pack_age_of(*now.source) == pack_age_of(*before.source) &&
           !packed_id_of(*now.source).empty() && missing_settings(*now.source, now.packs).empty() &&
           obstacle_of(*now.view, *now.source, now.packs).empty();
}

void Packer::set_obstacle(std::string obstacle) {
    if (obstacle != obstacle_) {
        home_.ports.log.warn("samples are not being packed",
                             {{"topic", schema::kPackedTopic}, {"reason", obstacle}});
    }
    obstacle_ = std::move(obstacle);
}

void Packer::measure(node::MetricSums& sums) const {
    if (!is_running_) return;
    sums.counter("dlog_packer_records_total",
                 "Records of dlog_metrics that this node has replaced by packs.", packed_records_);
    sums.counter("dlog_packer_bytes_total", "The size of those packs.", packed_bytes_);
    sums.gauge("dlog_packer_stalled", "1 while packing is on but fails. The log has the reason.",
               obstacle_.empty() ? 0 : 1);
}

}  // namespace dlog::packer
