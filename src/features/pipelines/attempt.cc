#include "pipelines/attempt.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/result.h"
#include "base/row_id.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "client/producer/transactions.h"
#include "control/catalog_calls.h"
#include "guard/tenants/accounts.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/copy_origin.h"
#include "metadata/tenants/settings.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/offset_for_leader_epoch.h"
#include "record/expectation.h"
#include "schema/live.h"

namespace dlog::pipelines {

using deployments::Progress;
using port::Task;
using Outcome = Attempt::Outcome;
using StatusKind = deployments::Status::Kind;

namespace {

/// Progress without output is committed at this interval, and so is slow output.
constexpr Duration kCommitInterval = seconds(1);
constexpr std::size_t kPendingBytesMax = 4 << 20;
constexpr std::int32_t kFetchBytesMax = 4 << 20;
/// The transaction of a failed node blocks readers this long, unless a new leader aborts it.
constexpr Duration kTransactionTimeout = seconds(30);
constexpr Duration kCatchUpTimeout = seconds(5);
/// The node keeps a copy of each running module, and the compiler's memory grows with its size.
constexpr std::size_t kModuleBytesPerSlot = 8 << 20;
/// A small module can occupy the compiler's core and its whole memory limit for minutes.
constexpr std::size_t kLoadsPerOwnerMax = 4;
constexpr Duration kLoadTurnInterval = milliseconds(50);

std::unexpected<Failure> invalid(std::string message) {
    return unexpected(Failure(StatusKind::kInvalid, std::move(message)));
}

std::unexpected<Failure> lost_position(const Plan& plan) {
    return invalid("the saved offsets do not fit the topic " + plan.input.name +
                   ", which was created again or has lost records: delete this " +
                   (plan.topic.ends_with(schema::kFunctionEnding) ? "function" : "trigger") +
                   " and create it again, or if its input was renamed, give it the new name");
}

/// These headers describe the record's own topic, and would make the write of a copy conditional.
bool is_local_header(std::string_view key) {
    return key == record::kExpectHeader || key == schema::kExpectEndHeader ||
           key == schema::kProgressHeader;
}

/// The latest epoch in the leader's log that is not above the requested one, and its end.
struct FoundEpoch {
    LeaderEpoch epoch;
    Offset end;

    /// A log that lacks the epoch has diverged before it, however long it is.
    [[nodiscard]] bool reaches(LeaderEpoch wanted, Offset offset) const {
        return epoch == wanted && end >= offset;
    }
};

/// Fails with UNKNOWN_LEADER_EPOCH if the leader was deposed before `epoch`, and does not know it.
Task<client::Result<FoundEpoch>> end_of_epoch(client::Cluster* cluster, std::string topic,
                                              std::int32_t partition, LeaderEpoch epoch) {
    const Instant deadline = cluster->default_deadline();
    const auto failure = [&](protocol::ErrorCode code) {
        return unexpected(client::broker_error(code, topic + ':' + std::to_string(partition)));
    };
    DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr info,
                       co_await cluster->shape_of(topic, deadline));
    const auto index = static_cast<std::size_t>(partition);
    if (index >= info->partitions.size() || info->partitions[index].leader.value < 0)
        co_return failure(protocol::ErrorCode::kLeaderNotAvailable);
    protocol::OffsetForLeaderEpochRequest request;
    request.topics.emplace_back().topic = topic;
    request.topics[0].partitions.push_back({.partition = partition, .leader_epoch = epoch.value});
    DLOG_CO_TRY_ASSIGN(const auto connection,
                       co_await cluster->connection_to(info->partitions[index].leader));
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    const auto& found = response->topics.at(0).partitions.at(0);
    if (found.error_code != protocol::ErrorCode::kNone) co_return failure(found.error_code);
    co_return FoundEpoch{LeaderEpoch{found.leader_epoch}, Offset{found.end_offset}};
}

}  // namespace

Failure::Failure(const client::Error& error)
    : message(error.text()),
      is_fenced(error.code == protocol::ErrorCode::kProducerFenced ||
                error.code == protocol::ErrorCode::kInvalidProducerEpoch) {}

Attempt::Attempt(Context& context, const Plan& plan, Reporter& reporter)
    : context_(context),
      plan_(plan),
      input_(metadata::hidden_name(plan.input.own_id)),
      reporter_(reporter),
      clock_(context.core.ports.clock),
      client_(context.core, plan.owner, closing_, kClientId),
      producer_(client_.cluster(),
                {.delivery_timeout = kTransactionTimeout,
                 .may_create_topics = false,
                 .transactional_id = transactional_id_of(plan.topic_id),
                 .transaction_timeout = kTransactionTimeout},
                deliveries_),
      fetcher_(client_.cluster(),
               {.bytes_max = kFetchBytesMax, .isolation = client::Isolation::kReadCommitted}),
      committed_at_(clock_.now()) {}

void Attempt::stop(bool is_urgent) {
    is_stopping_ = true;
    if (is_urgent || !is_busy_) closing_.raise();
}

Task<Outcome> Attempt::run() {
    producer_.start();
    Outcome outcome = co_await work();
    // After a rejected batch, the producer's calls do not say which topic has rejected it.
    if (!outcome && deliveries_.error) {
        outcome = unexpected(*deliveries_.error);
        outcome.error().message.insert(0, "cannot write to " + deliveries_.topic + ": ");
    }
    if (const auto at = outcome ? input_.npos : outcome.error().message.find(input_);
        at != input_.npos)
        outcome.error().message.replace(at, input_.size(), plan_.input.name);
    // `stop` may have resumed this coroutine from within the client or the target.
    co_await port::yield(context_.core.ports.spawn);
    closing_.raise();
    co_await fetcher_.close();
    co_await producer_.close();
    while (target_open_.held() > 0) co_await target_open_.left().wait();
    target_.reset();
    return_slots();
    co_await client_.close();
    if (!outcome && is_in_transaction_ && !outcome.error().is_fenced)
        co_await reporter_.abort_transaction();
    co_return outcome;
}

Task<Outcome> Attempt::work() {
    client::Cluster& cluster = client_.cluster();
    const bool has_input = !plan_.input.name.empty();
    auto selector = Selector::of(plan_);
    if (!selector) co_return invalid(selector.error());
    selector_.emplace(*std::move(selector));
    if (has_input) {
        DLOG_CO_TRY(co_await producer_.transactions().initialize(cluster.default_deadline()));
        DLOG_CO_TRY(co_await check_definition());
    }
    deployments::State state;
    const deployments::RecordVisitor add = std::bind_front(&deployments::State::add, &state);
    DLOG_CO_TRY(co_await deployments::read_records(cluster, plan_.topic, Offset{0},
                                                   client::Isolation::kReadUncommitted, add));
    reporter_.continue_log_at(state.next_line_number);
    const deployments::Status running{.revision = reporter_.revision()};
    // A function that only others call is loaded once, to check it.
    if (!has_input && state.status == running) co_return Outcome();
    Task<Outcome> opening = plan_.pipeline.is_function() ? open_function() : open_target("");
    DLOG_CO_TRY(co_await std::move(opening));
    if (!has_input) co_return Outcome();
    DLOG_CO_TRY(co_await restore(state.progress));
    // After a failure, only successful rounds show that its cause is gone.
    if (!reporter_.is_failing()) reporter_.set_status(StatusKind::kRunning);
    const Instant recovered_at = clock_.now() + kCommitInterval;
    while (!is_stopping_) {
        (void)co_await reporter_.flush();
        DLOG_CO_TRY_ASSIGN(const auto polled, co_await fetcher_.poll(cluster.default_deadline()));
        is_busy_ = true;
        for (const client::Fetched& fetched : polled) {
            if (!is_stopping_) DLOG_CO_TRY(co_await consume(&fetched));
        }
        if (!pending_.empty() || is_commit_due()) DLOG_CO_TRY(co_await commit());
        is_busy_ = false;
        if (clock_.now() >= recovered_at) reporter_.set_status(StatusKind::kRunning);
    }
    co_return Outcome();
}

/// A deposed leader with an old definition would take its old input for a new one, and overwrite
/// the progress. If the definition changes after this check, the next attempt fences this one.
Task<Outcome> Attempt::check_definition() {
    node::Core& core = context_.core;
    if (!co_await control::catch_up_with_controller(&core, clock_.now() + kCatchUpTimeout))
        co_return unexpected(Failure(StatusKind::kRetrying, "the controller does not respond"));
    const node::TopicView* const topic = core.view ? core.view->find(plan_.topic_id) : nullptr;
    if (topic == nullptr || !is_enabled(*topic) || revision_of(*topic) != reporter_.revision()) {
        co_return unexpected(Failure(StatusKind::kRetrying, "its definition has changed"));
    }
    co_return Outcome();
}

/// An owner never holds more slots than were free, so that one user cannot lock out all others.
Outcome Attempt::take_slots() {
    const std::string owner = access::charged_principal(plan_.owner);
    const std::size_t wanted = 1 + (plan_.pipeline.module.bytes - 1) / kModuleBytesPerSlot;
    std::size_t own = 0;
    std::size_t free = context_.settings.function_slots;
    for (const auto& [principal, usage] : context_.usage) {
        free -= usage.slots;
        if (principal == owner) own = usage.slots;
    }
    if (own + wanted > free) {
        return invalid("its owner has " + plural(own, "function slot") + " on this node, and " +
                       std::to_string(free) +
                       " are free: delete a function, or raise the node setting functions.slots");
    }
    context_.usage[owner].slots += slots_ = wanted;
    return {};
}

void Attempt::return_slots() {
    if (slots_ == 0) return;
    const auto found = context_.usage.find(access::charged_principal(plan_.owner));
    found->second.slots -= std::exchange(slots_, 0);
    if (found->second.slots == 0) context_.usage.erase(found);
}

Task<Outcome> Attempt::open_function() {
    DLOG_CO_TRY(take_slots());
    std::size_t& loading = context_.usage.at(access::charged_principal(plan_.owner)).loading;
    while (loading >= kLoadsPerOwnerMax && !closing_.is_raised())
        (void)co_await closing_.pause_for(clock_, kLoadTurnInterval);
    ++loading;
    const auto module = co_await read_module();
    Outcome opened = module ? Outcome() : unexpected(module.error());
    if (opened) opened = co_await open_target(*module);
    --loading;
    co_return opened;
}

Task<std::expected<std::string, Failure>> Attempt::read_module() {
    schema::ModuleAssembler assembler(plan_.pipeline.module);
    const deployments::RecordVisitor add = [&assembler](const record::Record& record) {
        assembler.add(as_text(record.key.value_or(ByteView())),
                      record.value ? std::optional(as_text(*record.value)) : std::nullopt);
    };
    DLOG_CO_TRY(co_await deployments::read_records(client_.cluster(), plan_.module_topic, Offset{0},
                                                   client::Isolation::kReadUncommitted, add));
    std::optional<std::string> module;
    co_await context_.core.ports.spawn.offload([&] {
        module = assembler.assemble();
        if (module && deployments::sha256_hex(*module) != plan_.pipeline.module.sha256)
            module.reset();
    });
    if (module) co_return *std::move(module);
    co_return invalid("the module in the topic " + plan_.module_topic +
                      " is missing or corrupt: deploy the function again");
}

Task<Outcome> Attempt::open_target(std::string_view module) {
    target_ = make_target(context_, plan_, module);
    context_.core.ports.spawn.spawn(close_target(target_open_.enter()));
    const auto opened = co_await target_->open();
    if (!opened) co_return invalid(opened.error());
    co_return Outcome();
}

Task<void> Attempt::close_target([[maybe_unused]] port::Gate::Hold hold) {
    (void)co_await closing_.pause_until(clock_, kNever);
    co_await target_->close();
}

Task<Outcome> Attempt::restore(std::optional<Progress> saved) {
    const PlannedTopic& input = plan_.input;
    progress_ = committed_ = saved.value_or(Progress{});
    // A renamed input keeps its id. Another name with another id is a new input.
    const bool is_same = progress_.input_id == input.id;
    // An input that was restored without this topic may have other records at the saved offsets.
    const std::string marker = metadata::topic_id_hex(plan_.topic_id) + '/';
    const std::string marked_id = marker + metadata::topic_id_hex(input.own_id);
    const bool is_restored_alone =
        is_same && progress_.marked_id.starts_with(marker) && progress_.marked_id != marked_id;
    if (progress_.is_lost || is_restored_alone || (!is_same && progress_.input == input.name) ||
        (is_same && std::ssize(progress_.offsets) > input.partition_count)) {
        co_return lost_position(plan_);
    }
    progress_.input = input.name;
    progress_.input_id = input.id;
    progress_.offsets.resize(static_cast<std::size_t>(input.partition_count), Offset{0});
    if (std::exchange(progress_.marked_id, marked_id) != marked_id) progress_.marks.clear();
    progress_.marks.resize(progress_.offsets.size());
    std::vector<std::int32_t> partitions(progress_.offsets.size());
    std::iota(partitions.begin(), partitions.end(), 0);
    if (!is_same) {
        client::Cluster& cluster = client_.cluster();
        const Timestamp start =
            plan_.pipeline.starts_at_earliest ? client::kEarliestOffset : client::kLatestOffset;
        DLOG_CO_TRY_ASSIGN(const auto listed,
                           co_await client::list_offsets(cluster, input_, partitions, start,
                                                         cluster.default_deadline(),
                                                         client::Isolation::kReadCommitted));
        for (const client::ListedOffset& one : listed)
            progress_.offsets.at(static_cast<std::size_t>(one.partition)) = one.offset;
    }
    for (const std::int32_t partition : partitions) {
        DLOG_CO_TRY(co_await mark_start(partition));
        fetcher_.assign(input_, partition, progress_.offsets[std::size_t(partition)]);
    }
    DLOG_CO_TRY(co_await commit());
    has_advanced_ = false;
    co_return Outcome();
}

/// Marks a position that no fetch from this topic has led to.
Task<Outcome> Attempt::mark_start(std::int32_t partition) {
    const auto index = static_cast<std::size_t>(partition);
    const Offset offset = progress_.offsets[index];
    if (progress_.marks[index].epoch != kNoEpoch || offset == Offset{0}) co_return Outcome();
    client::Cluster& cluster = client_.cluster();
    DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr info,
                       co_await cluster.shape_of(input_, cluster.default_deadline()));
    if (index >= info->partitions.size()) co_return Outcome();
    const LeaderEpoch epoch = info->partitions[index].leader_epoch;
    // If the metadata is stale, the first fetch or the next attempt sets the mark.
    const auto found = co_await end_of_epoch(&cluster, input_, partition, epoch);
    if (found && found->reaches(epoch, offset)) progress_.marks[index] = {epoch, offset};
    co_return Outcome();
}

/// After an unclean recovery, the leader may lack records that were read, or have others at their
/// offsets (KIP-320). If only markers and aborted records are affected, this moves the position
/// back, because their offsets may have records now.
Task<Outcome> Attempt::validate_position(std::int32_t partition) {
    deployments::ReadMark& mark = progress_.marks.at(static_cast<std::size_t>(partition));
    Offset& offset = progress_.offsets.at(static_cast<std::size_t>(partition));
    client::Cluster* const cluster = &client_.cluster();
    DLOG_CO_TRY_ASSIGN(const FoundEpoch position,
                       co_await end_of_epoch(cluster, input_, partition, mark.epoch));
    if (position.reaches(mark.epoch, offset)) co_return Outcome();
    if (position.end < mark.end) co_return co_await lose_position();
    if (mark.record_epoch != kNoEpoch) {
        DLOG_CO_TRY_ASSIGN(const FoundEpoch last,
                           co_await end_of_epoch(cluster, input_, partition, mark.record_epoch));
        if (!last.reaches(mark.record_epoch, mark.end)) co_return co_await lose_position();
    }
    mark.epoch = mark.record_epoch;
    if (mark.end < offset) fetcher_.seek(input_, partition, offset = mark.end);
    co_return Outcome();
}

/// This must outlast the attempt, because new records will reuse the offsets.
Task<Outcome> Attempt::lose_position() {
    progress_.is_lost = true;
    DLOG_CO_TRY(co_await commit());
    co_return lost_position(plan_);
}

Task<Outcome> Attempt::consume(const client::Fetched* fetched) {
    const auto index = static_cast<std::size_t>(fetched->partition);
    // `validate_position` may move the position back, behind this fetch and those that are queued.
    const auto is_current = [&] { return fetched->from == progress_.offsets.at(index); };
    deployments::ReadMark& mark = progress_.marks.at(index);
    // Logs with a batch of the same epoch are equal up to it. A lower epoch is a change too.
    if (is_current() && fetched->last_epoch != kNoEpoch && fetched->last_epoch != mark.epoch) {
        if (mark.epoch == kNoEpoch) mark.end = fetched->from;
        if (mark.epoch != kNoEpoch) DLOG_CO_TRY(co_await validate_position(fetched->partition));
        if (is_current()) mark.epoch = fetched->last_epoch;
    }
    if (!is_current()) co_return Outcome();
    batches_.clear();
    for (const ByteView batch : fetched->batches)
        batches_.push_back(record::read_batch_header(batch).value());
    bool has_more = fetched->next_offset > fetched->from;
    if (has_more) {
        selector_->start(*fetched);
        DLOG_CO_TRY(co_await load_schemas(subjects::Freshness::kLocal));
    }
    while (has_more) {
        client::Result<Slice> next;
        co_await context_.core.ports.spawn.offload([&] { next = selector_->next(); });
        DLOG_CO_TRY_ASSIGN(Slice selected, std::move(next));
        const auto slice = std::make_shared<const Slice>(std::move(selected));
        DLOG_CO_TRY(co_await deliver(slice, fetched->partition));
        if (is_stopping_) co_return Outcome();
        if (slice->needs_schemas) DLOG_CO_TRY(co_await load_schemas(subjects::Freshness::kCurrent));
        has_more = !slice->is_last;
    }
    if (!fetched->error) co_return Outcome();
    if (fetched->error->code != protocol::ErrorCode::kOffsetOutOfRange)
        co_return unexpected(*fetched->error);
    co_return co_await reposition(fetched->partition);
}

Task<Outcome> Attempt::load_schemas(subjects::Freshness freshness) {
    subjects::LookupResult<decoding::TopicSchemasPtr> schemas;
    if (selector_->decodes() && !plan_.subject_stem.empty()) {
        schemas = co_await context_.core.part<subjects::TopicSubjects>().find(plan_.subject_stem,
                                                                              freshness);
    }
    if (!schemas) co_return unexpected(Failure(StatusKind::kRetrying, schemas.error().message));
    selector_->set_schemas(*std::move(schemas), freshness == subjects::Freshness::kCurrent);
    co_return Outcome();
}

/// A function runs on one thread, so the duration of a call bounds its CPU time.
Task<void> Attempt::charge_tenant(Duration elapsed) {
    node::Core& core = context_.core;
    const std::string_view tenant = access::tenant_of(plan_.owner);
    if (tenant.empty() || !plan_.pipeline.is_function()) co_return;
    tenants::Accounts::of(core).add_cpu_time(tenant, elapsed);
    const std::int64_t percent =
        metadata::tenant_limit(core.view->state(), tenant, "sql.cpu.percent");
    co_await tenants::Accounts::throttle(&core, tenant, tenants::Work::kFunctions,
                                         nanoseconds(elapsed.ns * 100 / percent), &closing_);
}

Task<Outcome> Attempt::deliver(std::shared_ptr<const Slice> slice, std::int32_t partition) {
    if (!slice->failed.empty()) {
        reporter_.log("the rule fails for " + plural(slice->failed.size(), "record") +
                      ", first for " + place_text(partition, slice->failed.front()) + ": " +
                      slice->first_error);
    }
    if (slice->records.empty()) advance(*slice, partition, slice->next_offset);
    for (std::span rest(slice->records); !rest.empty() && !is_stopping_;) {
        const Instant called_at = clock_.now();
        auto output = co_await target_->deliver(rest, partition);
        co_await charge_tenant(clock_.now() - called_at);
        if (!output) co_return unexpected(Failure(StatusKind::kRetrying, output.error()));
        DLOG_ASSERT(output->consumed > 0 || output->failure);
        DLOG_ASSERT(output->consumed + std::size_t{output->failure.has_value()} <= rest.size());
        for (const transform::LogLine& line : output->logs)
            reporter_.log((line.is_error ? "stderr: " : "stdout: ") + line.text);
        rest = rest.subspan(output->consumed);
        advance(*slice, partition, rest.empty() ? slice->next_offset : rest.front().offset);
        progress_.counts.delivered += static_cast<std::int64_t>(output->consumed);
        progress_.counts.written += std::ssize(output->records);
        const std::optional<std::string> failure = output->failure;
        pending_bytes_ += output->bytes.size();
        if (pending_.empty() || pending_.back().slice != slice) {
            for (const std::string& bytes : slice->bytes)
                pending_bytes_ += bytes.size() + sizeof(transform::OutputRecord);
        }
        pending_.push_back({slice, partition, *std::move(output)});
        if (failure || is_commit_due()) DLOG_CO_TRY(co_await commit());
        if (failure) {
            co_return unexpected(
                Failure(StatusKind::kRetrying,
                        place_text(partition, rest.front().offset) + ": " + *failure));
        }
    }
    co_return Outcome();
}

void Attempt::advance(const Slice& slice, std::int32_t partition, Offset next) {
    Offset& offset = progress_.offsets.at(static_cast<std::size_t>(partition));
    DLOG_ASSERT(offset <= next, offset, next);
    progress_.counts.errors += std::ranges::lower_bound(slice.failed, next) -
                               std::ranges::lower_bound(slice.failed, offset);
    offset = next;
    const auto after =
        std::ranges::lower_bound(batches_, next, {}, &record::BatchHeader::base_offset);
    if (after == batches_.begin()) return;
    deployments::ReadMark& mark = progress_.marks.at(static_cast<std::size_t>(partition));
    mark.end = std::min(next, std::prev(after)->next_offset());
    mark.record_epoch = std::prev(after)->leader_epoch;
}

/// Handles a position outside the partition's log.
Task<Outcome> Attempt::reposition(std::int32_t partition) {
    client::Cluster& cluster = client_.cluster();
    const std::vector<std::int32_t> one(1, partition);
    const auto list = [&](Timestamp which) {
        return client::list_offsets(cluster, input_, one, which, cluster.default_deadline());
    };
    DLOG_CO_TRY_ASSIGN(const auto start, co_await list(client::kEarliestOffset));
    DLOG_CO_TRY_ASSIGN(const auto end, co_await list(client::kLatestOffset));
    Offset& offset = progress_.offsets.at(static_cast<std::size_t>(partition));
    deployments::ReadMark& mark = progress_.marks.at(static_cast<std::size_t>(partition));
    if (offset > end.at(0).offset) {
        if (mark.epoch == kNoEpoch) co_return co_await lose_position();
        // A deposed leader has a shorter log too, so only the epochs can prove a loss.
        DLOG_CO_TRY(co_await validate_position(partition));
    }
    if (const Offset first = start.at(0).offset; offset < first) {
        reporter_.log(plural(first.since(offset), "offset") + " from " +
                      place_text(partition, offset) + " on were deleted before they were read");
        progress_.counts.missed += first.since(offset);
        offset = first;
        mark = {};
    }
    fetcher_.seek(input_, partition, offset);
    co_return Outcome();
}

bool Attempt::is_commit_due() const {
    return pending_bytes_ >= kPendingBytesMax || clock_.now() - committed_at_ >= kCommitInterval;
}

Task<Outcome> Attempt::commit() {
    if (progress_ != committed_) {
        client::Transactions& transactions = producer_.transactions();
        DLOG_CO_TRY(transactions.begin());
        is_in_transaction_ = true;
        for (const Pending& pending : pending_) DLOG_CO_TRY(co_await send(&pending));
        const std::string text = progress_.text();
        const client::ProducerRecord record{.topic = plan_.topic,
                                            .partition = 0,
                                            .key = as_bytes(deployments::kProgressKey),
                                            .value = as_bytes(text)};
        DLOG_CO_TRY(co_await producer_.send(record));
        DLOG_CO_TRY(co_await transactions.commit(clock_.now() + kTransactionTimeout));
        is_in_transaction_ = false;
        using deployments::Counts;
        for (const auto count :
             {&Counts::delivered, &Counts::written, &Counts::missed, &Counts::errors})
            context_.counts.*count += progress_.counts.*count - committed_.counts.*count;
        committed_ = progress_;
        committed_at_ = clock_.now();
        has_advanced_ = true;
    }
    pending_.clear();
    pending_bytes_ = 0;
    co_return Outcome();
}

/// A record with a key goes to its key's partition. One without a key keeps its order among the
/// records of its input partition.
Task<Outcome> Attempt::send(const Pending* pending) {
    std::vector<record::RecordHeader> headers;
    for (const auto& [index, record] : pending->output.records) {
        const PlannedTopic& output = plan_.outputs.at(index);
        headers.clear();
        for (record::RecordHeaders rest = record.headers; rest.count() > 0;) {
            const record::RecordHeader header = rest.next();
            if (!is_local_header(as_text(header.key))) headers.push_back(header);
        }
        // A row id means nothing outside its table.
        const auto key = record.key && !is_row_id(as_text(*record.key)) ? record.key : std::nullopt;
        const client::ProducerRecord produced{
            .topic = output.name,
            .partition = key ? -1 : pending->partition % output.partition_count,
            .timestamp = record.timestamp,
            .key = key,
            .value = record.value,
            .headers = headers};
        client::Result<void> sent;
        if (!producer_.try_send(produced).value_or(false)) sent = co_await producer_.send(produced);
        DLOG_CO_TRY(sent);
    }
    co_await port::yield(context_.core.ports.spawn);
    co_return Outcome();
}

std::string Attempt::place_text(std::int32_t partition, Offset offset) const {
    return plan_.input.name + ':' + std::to_string(partition) + '@' + std::to_string(offset.value);
}

}  // namespace dlog::pipelines
