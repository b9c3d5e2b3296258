#include "supervisor/requests/log_calls.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "control/metadata_leases.h"
#include "lockmanager/transaction.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/copy_origin.h"
#include "node/health.h"
#include "schema/external.h"
#include "schema/metric_packs.h"
#include "schema/object.h"
#include "supervisor/errors.h"
#include "supervisor/requests/commit_times.h"
#include "supervisor/requests/find_ranges.h"
#include "supervisor/requests/schema_calls.h"
#include "supervisor/requests/topic_identity.h"
#include "wire/ipc/log_messages.h"

namespace dlog::supervisor {

namespace {

/// Per-session limits that a well-behaved engine never reaches.
constexpr std::uint64_t kCallsMax = 1000;
constexpr std::size_t kReadersMax = 10'000;
constexpr std::size_t kWritersMax = 100;
constexpr std::size_t kCopiesMax = 100;

/// A longer key takes the usual lock request, which enforces the limit on its size.
constexpr std::size_t kCommitLockKeyMax = 4 << 10;

/// Below this size, the socket is as cheap as shared memory.
constexpr std::size_t kShownMin = 16 << 10;
/// The bytes copied between yields, which take about 50 us.
constexpr std::size_t kCopyStep = 256 << 10;

/// The error for a request that a well-behaved engine never sends.
contract::Error nonsense() {
    return {.message = "invalid request from the SQL engine"};
}

RecordRange range_in(const ipc::ReadNext& request) {
    RecordRange range{
        .topic = request.topic,
        .topic_id = metadata::parse_topic_id_hex(request.topic_id).value_or(TopicId{}),
        .partition = request.partition,
        .first = request.first,
        .end = request.end,
        .must_be_complete = request.must_be_complete};
    for (const auto& one : request.excluded) {
        range.excluded.push_back(
            {.first = Offset(one.first), .producer = ProducerId(one.producer)});
    }
    return range;
}

/// Returns true if the shared page could have provided the cut.
bool fits_page(const contract::OffsetRange& range) {
    return !range.is_remote && range.excluded.empty();
}

std::vector<std::string> names_in(const ipc::WriteRecords& request) {
    std::vector<std::string> names;
    for (const auto& topic : request.topics) names.push_back(topic.name);
    for (const auto& change : request.changes) names.push_back(change.name);
    return names;
}

/// True if the request would fail for lack of a metadata lease, which may be about to be renewed.
bool lacks_lease(const NodeLog& log, const ipc::ToNode& request) {
    if (node::has_metadata_lease(log.core())) return false;
    const auto cannot_read = [&log](std::string_view topic) {
        return !log.is_current_enough(access::Operation::kRead, topic);
    };
    if (const auto* const ranges = std::get_if<ipc::FindRanges>(&request))
        return std::ranges::any_of(ranges->topics, cannot_read);
    if (const auto* const read = std::get_if<ipc::ReadNext>(&request))
        return cannot_read(read->topic);
    if (const auto* const check = std::get_if<ipc::CheckCurrent>(&request))
        return cannot_read(check->topic);
    const auto* const write = std::get_if<ipc::WriteRecords>(&request);
    return write != nullptr && std::ranges::any_of(names_in(*write), [&log](const auto& topic) {
               return !log.is_current_enough(access::Operation::kWrite, topic);
           });
}

std::vector<client::SettingChange> changes_in(const ipc::AlterTopic& question) {
    std::vector<client::SettingChange> changes;
    for (const auto& [name, value] : question.settings) {
        changes.push_back({.name = name, .value = std::nullopt});
        if (!value.empty()) changes.back().value = as_text(value);
    }
    return changes;
}

/// Whether records of `dlog_metrics` have moved to packs that its readers cannot find.
bool lacks_packs(const node::Core& core) {
    const auto packed_id = [](const node::TopicView* topic) -> std::string_view {
        if (topic == nullptr) return {};
        const auto found = topic->topic->configs.find(schema::kPackSourceSetting);
        return found == topic->topic->configs.end() ? std::string_view() : found->second;
    };
    if (core.view == nullptr) return false;
    const node::TopicView* const source = core.view->find(schema::kPackedTopic);
    const std::string_view id = packed_id(source);
    if (id.empty()) return false;
    const auto origin = metadata::copy_origin_of(source->first_name(), source->topic->configs);
    return id != packed_id(core.view->find(schema::kPackTopic)) ||
           id != metadata::topic_id_hex(origin ? origin->topic_id : source->topic->id) ||
           source->descriptor().model() == schema::Model::kTable;
}

}  // namespace

LogCalls::LogCalls(node::Core& core, const InternalAccess& access, Privileges privileges,
                   Committer& committer, Session session)
    : core_(core),
      access_(access),
      committer_(committer),
      link_(session.link),
      records_(session.records),
      session_(session.id),
      log_(core, access, std::move(privileges)) {}

bool LogCalls::ask(FromEngine question) {
    if (calls_.is_closed()) {
        // The statement may still be running, if its locks were revoked.
        if (question.address.call != 0) fail(question.address.call, session_ended());
        return true;
    }
    if (calls_.held() >= kCallsMax) return false;
    core_.ports.spawn.spawn(serve_request(this, std::move(question)));
    return true;
}

port::Task<void> LogCalls::serve_request(LogCalls* self, FromEngine question) {
    const port::Gate::Hold hold = self->calls_.enter();
    const std::int64_t call = question.address.call;
    const std::size_t size = question.bytes.size() + question.payload.size();
    self->link_.hold(size);
    if (lacks_lease(self->log_, question.message))
        (void)co_await node::await_metadata_lease(&self->core_);
    co_await std::visit([&](auto& message) { return self->answer(call, std::move(message)); },
                        question.message);
    self->link_.release(size);
}

template <class Message>
port::Task<void> LogCalls::answer(std::int64_t call, Message message) {
    if constexpr (requires { objects_->serve(std::move(message)); }) {
        if (objects_) {
            auto response = co_await objects_->serve(std::move(message));
            if (!response) co_return fail(call, response.error());
            co_return tell(call, response->message, std::move(response->payload));
        }
    }
    co_return fail(call, nonsense());
}

void LogCalls::use_objects(gateway::CoreGateway& gateway,
                           std::shared_ptr<gateway::EngineUsage> usage) {
    gateway::SessionContext context{
        .user = {log_.privileges().caller(), std::bind_front(&NodeLog::may, &log_)},
        .is_interrupted = [this] { return log_.is_interrupted(); }};
    if (access_.charge) context.charge = std::bind_front(&NodeLog::charge, &log_);
    if (access_.audit) {
        context.audit = [this](node::AuditedChange change) {
            return access_.audit(core_.id(), log_.privileges().caller(), std::move(change));
        };
    }
    objects_.emplace(gateway, std::move(usage), std::move(context));
}

void LogCalls::tell(std::int64_t call, const ipc::ToEngine& message, std::vector<Buffer> payload) {
    const ipc::Address address{.session = session_, .call = call};
    if (link_.send(address, message, std::move(payload))) return;
    fail(call, {.sqlstate = sqlstate::kProgramLimitExceeded,
                .message = "a field in the node's response to the SQL engine is too long"});
}

void LogCalls::fail(std::int64_t call, const contract::Error& error) {
    (void)link_.send({.session = session_, .call = call},
                     ipc::to_message(log_.with_table_names(error)));
}

void LogCalls::tell_done(std::int64_t call, const contract::Result<void>& result) {
    if (result) return tell(call, ipc::Done());
    fail(call, result.error());
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::ListTopics question) {
    const auto loaded = co_await await_registry(&log_);
    if (!loaded) co_return fail(call, loaded.error());
    tell(call, question.is_dropped ? log_.list_dropped() : log_.list_topics());
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::FindTopic question) {
    if (session_ != ipc::kMaintenanceSession && log_.is_changing(question.name)) {
        const contract::Result<void> settled = co_await log_.await_settled(question.name);
        if (!settled) co_return fail(call, settled.error());
    }
    if (question.name == schema::kPackTopic && question.time < 0 &&
        log_.may_know(schema::kPackedTopic) && lacks_packs(core_)) {
        co_return fail(
            call,
            {.sqlstate = sqlstate::kSnapshotTooOld,
             .message = "the packed samples are missing: dlog_metrics__packs was deleted, was "
                        "not copied, or belongs to another topic",
             .hint = "Restore or mirror it, or delete the setting metrics.pack.source of "
                     "dlog_metrics to continue without them."});
    }
    node::TopicView earlier;
    const auto find = [&]() -> contract::Result<ipc::TopicList> {
        if (question.time < 0) return log_.find_topic(question.name);
        return log_.find_topic_at(question.name, HybridTime(question.time), earlier);
    };
    auto found = find();
    if (found && lacks_registry(core_, *found)) {
        const auto loaded = co_await await_registry(&log_);
        if (!loaded) co_return fail(call, loaded.error());
        found = find();
    }
    if (!found) co_return fail(call, found.error());
    tell(call, *std::move(found));
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::FindSchemas request) {
    decoding::TopicSchemasPtr schemas;
    auto list = co_await find_schemas(&log_, std::move(request), &schemas);
    if (!list) co_return fail(call, list.error());
    tell(call, *std::move(list));
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::MayKnow question) {
    ipc::Truth truth;
    truth.is_true = log_.may_know(question.name);
    tell(call, truth);
    co_return;
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::CheckPrivilege request) {
    ipc::Truth truth;
    truth.is_true = log_.is_granted(
        request.user, static_cast<contract::Privilege>(request.privilege), request.topic);
    tell(call, truth);
    co_return;
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::FindRanges question) {
    // Background readers follow the log, whatever its definition.
    if (session_ == ipc::kMaintenanceSession) question.versions.clear();
    const auto find = session_ == ipc::kMaintenanceSession ? find_background_ranges : find_ranges;
    const auto cuts = co_await find(&log_, &question);
    if (!cuts) co_return fail(call, cuts.error());
    committer_.observed().observe(core_.id(), HybridTime(cuts->snapshot.time_ns));
    ipc::RangeList response = ipc::to_message(*cuts);
    response.has_pending_change = std::ranges::any_of(
        question.topics, [this](const std::string& name) { return log_.is_changing(name); });
    tell(call, std::move(response));
    if (question.needs_snapshot) co_return;
    for (std::size_t i = 0; i < question.topics.size(); ++i) {
        const std::span<const contract::OffsetRange> all = cuts->ranges[i];
        const auto requested = question.partition < 0
                                   ? all
                                   : all.subspan(static_cast<std::size_t>(question.partition), 1);
        if (std::ranges::all_of(requested, fits_page))
            on_ranges_(question.topics[i], question.partition);
    }
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::FindOffsets question) {
    const auto name = present_name(core_, question.topic, question.topic_id);
    if (!name) co_return fail(call, name.error());
    auto offsets = co_await log_.find_offsets(*name, question.timestamp_ms);
    if (!offsets) co_return fail(call, offsets.error());
    ipc::OffsetList list;
    list.offsets = *std::move(offsets);
    tell(call, std::move(list));
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::CheckMark question) {
    const auto name = present_name(core_, question.topic, question.topic_id);
    if (!name) co_return fail(call, name.error());
    const auto has = co_await log_.still_has(*name, question.partition,
                                             {.end = question.end, .epoch = question.epoch});
    if (!has) co_return fail(call, has.error());
    ipc::Truth truth;
    truth.is_true = *has;
    tell(call, truth);
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::FindCommitTimes request) {
    auto times = co_await find_commit_times(&log_, std::move(request));
    if (!times) co_return fail(call, times.error());
    tell(call, *std::move(times));
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::ReadNext question) {
    // A transaction keeps its cuts across RENAME and DROP.
    const std::string bound_name = question.topic;
    question.topic = present_name(core_, bound_name, question.topic_id).value_or(bound_name);
    if (const auto allowed = log_.check_read(question.topic); !allowed) {
        co_return fail(call, question.topic == bound_name
                                 ? allowed.error()
                                 : contract::outdated_definition(bound_name));
    }
    std::shared_ptr<RangeReader> reader;
    if (const auto known = readers_.find(question.cursor); known != readers_.end()) {
        reader = known->second;
    } else if (question.partition >= 0 && question.first >= 0 && readers_.size() < kReadersMax) {
        reader = std::make_shared<RangeReader>(log_.client(), range_in(question));
        readers_.emplace(question.cursor, reader);
    }
    if (reader == nullptr || reader->is_reading()) co_return fail(call, nonsense());
    auto piece = co_await reader->next();
    if (!piece) co_return fail(call, piece.error());
    ipc::Batches message;
    message.is_end = piece->is_end;
    std::vector<Buffer> rest = co_await show(std::move(piece->batches), reader.get(), &message);
    tell(call, message, std::move(rest));
}

port::Task<std::vector<Buffer>> LogCalls::show(std::vector<Buffer> batches,
                                               const RangeReader* reader, ipc::Batches* message) {
    std::size_t size = 0;
    for (const Buffer& piece : batches) size += piece.size();
    if (size < kShownMin || size > shm::kSlotBytes || reader->is_secret()) co_return batches;
    const auto slot = records_.take();
    if (!slot) co_return batches;
    std::uint8_t* to = records_.view(*slot).data();
    for (const Buffer& piece : batches) {
        for (ByteView rest = piece.view(); !rest.empty();) {
            const std::size_t count = std::min(rest.size(), kCopyStep);
            std::memcpy(to, rest.data(), count);
            to += count;
            rest = rest.subspan(count);
            // Let other tasks on this core run.
            if (!rest.empty()) co_await port::yield(core_.ports.spawn);
        }
    }
    message->slot = *slot;
    message->size = static_cast<std::int32_t>(size);
    co_return std::vector<Buffer>();
}

port::Task<void> LogCalls::answer(std::int64_t /*call*/, ipc::EndRead question) {
    const auto found = readers_.extract(question.cursor);
    if (!found.empty()) co_await found.mapped()->close();
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::CheckCurrent question) {
    const auto current = log_.check_current(access::Operation::kRead, "read", question.topic);
    if (!current) co_return fail(call, current.error());
    tell(call, ipc::Number{.value = node::metadata_lease_end(core_).ns});
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::AwaitDrops /*request*/) {
    tell_done(call, co_await log_.await_drops());
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::CheckWrite question) {
    tell_done(call, log_.check_write(question.topic));
    co_return;
}

contract::Result<void> LogCalls::check_write(const ipc::WriteRecords& question) const {
    for (const auto& topic : question.topics) {
        DLOG_TRY(log_.check_write(topic.name));
        // If the topic was recreated, the offsets that conditional writes expect would refer to
        // different rows.
        DLOG_TRY_ASSIGN(const node::TopicView* const found,
                        find_expected(core_, topic.name, topic.id, topic.version));
        if (!found->descriptor().object.empty())
            return contract::fail(sqlstate::kWrongObjectType, '"' + topic.name + "\" is no table");
        if (found->descriptor().external) {
            return contract::fail(sqlstate::kWrongObjectType,
                                  "cannot write to \"" + topic.name + "\": it is external",
                                  "Write objects with COPY ... TO 'URL'.");
        }
    }
    if ((!question.changes.empty() || question.access_count != 0) && !question.is_commit) {
        return std::unexpected(nonsense());
    }
    for (const auto& topic : question.unchanged) DLOG_TRY(log_.check_read(topic.name));
    for (const auto& record : question.records) {
        const auto topic = static_cast<std::size_t>(record.topic);
        if (topic >= question.topics.size()) return std::unexpected(nonsense());
    }
    return {};
}

port::Task<contract::Result<ipc::Appended>> LogCalls::write(TopicWriter* writer,
                                                            const ipc::WriteRecords* request) {
    DLOG_CO_TRY(check_write(*request));
    if (request->is_commit) writer->rely_on_locks(take_lock_check_());
    if (request->changes.empty() && request->access_count == 0)
        co_return co_await writer->write(request);
    DLOG_CO_TRY_ASSIGN(DdlCalls::Plan plan, co_await ddl_.plan(request, &access_calls_));
    if (request->access_count != 0) (void)co_await node::await_metadata_lease(&core_);
    DLOG_CO_TRY_ASSIGN(AccessCalls::Commit access,
                       access_calls_.take_staged(request->access_count));
    DLOG_CO_TRY(co_await access_calls_.plan(&access, &plan.change));
    writer->change_access(std::bind_front(&AccessCalls::plan, &access_calls_, &access));
    // A GRANT of what the grantee already has changes nothing.
    const bool is_empty = plan.change.topics.empty() && plan.change.access.empty();
    auto done = co_await writer->write(request, is_empty ? nullptr : &plan.change);
    writer->change_access(nullptr);
    // A REVOKE changes nothing if an earlier one has committed, but that may not hold everywhere
    // yet.
    const bool may_be_repeated = !access.statements.empty() && access.records.empty();
    if (done && may_be_repeated && !co_await control::enforce_metadata(&core_))
        done = std::unexpected(unknown_ddl_outcome());
    contract::Result<void> outcome;
    if (!done) outcome = std::unexpected(done.error());
    co_await ddl_.audit(std::move(plan.actions), outcome);
    co_await access_calls_.audit(&access, audited_outcome(outcome));
    co_return done;
}

port::Task<contract::Result<ipc::Appended>> LogCalls::write_with_writer(
    const ipc::WriteRecords* request) {
    if (!writers_.contains(request->writer)) {
        if (writers_.size() >= kWritersMax) co_return std::unexpected(nonsense());
        auto writer = std::make_unique<TopicWriter>(
            committer_, CommitUser{log_.writing_caller(), log_.interruption()});
        writers_.emplace(request->writer, std::make_shared<Used<TopicWriter>>(std::move(writer)));
    }
    const std::shared_ptr<Used<TopicWriter>> used = writers_.at(request->writer);
    if (std::exchange(used->is_busy, true)) co_return std::unexpected(nonsense());
    contract::Result<ipc::Appended> done = co_await write(used->object.get(), request);
    if (request->is_commit) {
        // Abort before responding, because the engine then releases the transaction's row locks.
        co_await used->object->close();
        // The engine sends no further requests for a writer after its commit.
        writers_.erase(request->writer);
    }
    used->is_busy = false;
    co_return done;
}

/// It never waits or queues for the lock. If anything is in the way, the engine requests the lock
/// as usual, and gets the waits and the errors from that request.
port::Task<contract::Result<ipc::Appended>> LogCalls::write_with_lock(
    const ipc::WriteRecords* request) {
    if (!request->is_commit || request->records.size() != 1 || !request->records[0].key)
        co_return std::unexpected(nonsense());
    const auto& record = request->records[0];
    contract::Result<ipc::Appended> done = ipc::Appended();
    done->is_declined = true;
    if (check_write(*request) && record.key->size() <= kCommitLockKeyMax) {
        const auto& topic = request->topics[static_cast<std::size_t>(record.topic)];
        const lockmanager::LockCall call{
            .topic = find_expected(core_, topic.name, topic.id, topic.version).value()->topic->id,
            .options = {.mode = locking::kNoKeyExclusive},
            .may_wait = false};
        lockmanager::Transaction locks(
            core_.part<lockmanager::LockManager>(),
            {.process = process_,
             .user = access::charged_principal(log_.privileges().caller()),
             .is_interrupted = log_.interruption()});
        const ByteView keys[] = {*record.key};
        const auto locked = co_await locks.lock_rows(call, keys);
        // DDL may have ended just before the grant, so the definition is checked again.
        if (locked && !locked->must_wait && locked->grants.at(0).latest == record.expected &&
            check_write(*request))
            done = co_await write_with_writer(request);
        co_await locks.release();
    }
    if (done) done->is_declined ? on_declined_() : committer_.count_locking_commit();
    co_return done;
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::WriteRecords question) {
    if (question.is_check) {
        const auto plan = co_await ddl_.plan(&question, &access_calls_);
        co_return plan ? tell(call, ipc::Done()) : fail(call, plan.error());
    }
    if (question.is_commit) ++commits_;
    auto writing = question.locks_row ? write_with_lock(&question) : write_with_writer(&question);
    contract::Result<ipc::Appended> done = co_await std::move(writing);
    if (question.is_commit) --commits_;
    // If the end of the session has interrupted the commit, the client gets that reason.
    if (question.is_commit && !done && done.error().sqlstate == sqlstate::kQueryCanceled)
        on_declined_();
    if (!done && contract::is_outdated_definition(done.error())) {
        co_await log_.await_definitions(names_in(question));
    }
    if (done) {
        tell(call, *std::move(done));
    } else {
        fail(call, done.error());
    }
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::EndWrite question) {
    const auto found = writers_.find(question.writer);
    if (found == writers_.end() || found->second->is_busy) co_return fail(call, nonsense());
    const std::shared_ptr<Used<TopicWriter>> used = found->second;
    used->is_busy = true;
    co_await used->object->close();
    writers_.erase(question.writer);
    tell(call, ipc::Done());
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::CreateTopic question) {
    if (objects_) {
        const auto allowed = co_await objects_->check_new_topic(&question);
        if (!allowed) co_return fail(call, allowed.error());
    }
    if (!question.is_hidden) co_return tell_done(call, co_await log_.create(question));
    const auto loaded = co_await await_registry(&log_);
    if (!loaded) co_return fail(call, loaded.error());
    const auto id = co_await ddl_.create_hidden(std::move(question));
    if (!id) co_return fail(call, id.error());
    tell(call, log_.list_one(*id));
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::DropTopic question) {
    if (metadata::is_hidden_name(question.name)) {
        co_return tell_done(call, co_await ddl_.purge(question.name, question.is_check));
    }
    if (question.is_check) co_return tell_done(call, log_.check_drop(question.name));
    tell_done(call, co_await log_.drop(question.name));
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::AlterTopic question) {
    tell_done(call, co_await log_.alter(question.topic, changes_in(question), question.is_check));
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::TruncateTopic question) {
    tell_done(call, co_await log_.truncate(question));
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::FindCopy question) {
    const bool may_have =
        log_.check_read(question.topic) && is_there(core_, question.topic, question.topic_id);
    if (!may_have || copies_.size() >= kCopiesMax || copies_.contains(question.copy)) {
        co_return fail(call, nonsense());
    }
    const auto used = std::make_shared<Used<TableCopy>>(
        std::make_unique<TableCopy>(core_, access_,
                                    WantedCopy{.privileges = log_.privileges().name(),
                                               .topic = question.topic,
                                               .topic_id = question.topic_id,
                                               .version = question.version,
                                               .least = question.least}),
        true);
    copies_.emplace(question.copy, used);
    ipc::Truth truth;
    truth.is_true = co_await used->object->find();
    if (!truth.is_true) copies_.erase(question.copy);
    used->is_busy = false;
    tell(call, truth);
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::ReadCopy question) {
    const auto found = copies_.find(question.copy);
    if (found == copies_.end() || found->second->is_busy) co_return fail(call, nonsense());
    const std::shared_ptr<Used<TableCopy>> used = found->second;
    used->is_busy = true;
    auto piece = co_await used->object->next();
    used->is_busy = false;
    if (!piece) co_return fail(call, piece.error());
    ipc::CopyPiece message;
    message.is_end = !piece->has_value();
    std::vector<Buffer> payload;
    if (*piece) payload.push_back(**std::move(piece));
    tell(call, message, std::move(payload));
}

port::Task<void> LogCalls::answer(std::int64_t /*call*/, ipc::EndCopy question) {
    copies_.erase(question.copy);
    co_return;
}

port::Task<void> LogCalls::answer(std::int64_t call, ipc::Charge question) {
    if (question.bytes < 0) co_return fail(call, nonsense());
    co_await log_.charge(static_cast<std::size_t>(question.bytes));
    tell(call, ipc::Done());
}

void LogCalls::end() {
    log_.end();
}

port::Task<void> LogCalls::close() {
    calls_.close();
    log_.set_interrupted(true);
    while (calls_.held() > 0) co_await calls_.left().wait();
    for (const auto& [number, reader] : readers_) co_await reader->close();
    readers_.clear();
    for (const auto& [number, writer] : writers_) co_await writer->object->close();
    writers_.clear();
    copies_.clear();
    abort_uploads();
    co_await ddl_.close();
    co_await log_.close();
}

}  // namespace dlog::supervisor
