// A store cannot cancel a single request. Each request therefore runs in a task of its own, which
// owns all that it uses, and an interrupted statement only stops waiting for it.
#include "supervisor/gateway/session.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "base/result.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "objects/foreign.h"

namespace dlog::gateway {

using access::Operation;
using port::Task;

namespace {

// The limits of `EngineUsage`.
constexpr int kListingsMax = 4;
constexpr int kReadsMax = 16;
constexpr int kUploadsMax = 256;
constexpr std::size_t kBufferedBytesMax = 256 << 20;
/// An upload to S3 keeps a whole part in memory.
constexpr std::size_t kPartBytes = 8 << 20;
/// Each buffer has an overhead, so a smaller write counts as this much until its upload ends.
constexpr std::size_t kWriteBytesMin = 4 << 10;

constexpr std::size_t kWritersMax = 16'384;
constexpr std::size_t kObjectsMax = 100'000;
constexpr std::size_t kVersionBytesMax = 256;
/// Matching a glob takes up to the product of its length and the key's, both after their common
/// prefix. This limits the sum of a listing, which allows a million keys of usual lengths.
constexpr std::uint64_t kGlobWorkMax = 5'000'000'000;
constexpr Duration kInterruptInterval = milliseconds(50);

constexpr const char* kReadAction = "ReadObjects";
constexpr const char* kWriteAction = "WriteObject";

std::unexpected<contract::Error> cancelled_wait() {
    return contract::fail(sqlstate::kQueryCanceled,
                          "canceling statement while it waits for an object store");
}

std::unexpected<contract::Error> invalid_request() {
    return std::unexpected(contract::Error{.message = "invalid request from the SQL engine"});
}

std::unexpected<contract::Error> invalid_key(const schema::ObjectUrl& url, std::string_view key) {
    return contract::fail(
        sqlstate::kInvalidParameterValue,
        "the name of " + url.root() + printable(key.substr(0, 1024)) + " is not supported",
        "A key must be at most 1,024 bytes of UTF-8, without control characters, "
        "backslashes, and empty, . or .. segments.");
}

std::unexpected<contract::Error> too_many_uploads() {
    return contract::fail(sqlstate::kInsufficientResources, "too many objects are being written",
                          "Write fewer objects at a time, or try again later.");
}

/// What happens to a request when its statement stops waiting.
enum class RequestKind : std::uint8_t {
    kListing,  ///< It is cancelled, unless others are waiting for its store.
    kRead,     ///< Like a listing, but it has its own limit.
    kUpload,   ///< It runs to its end. The limit on uploads also limits these requests.
};

template <class T>
struct Request {
    StorePtr store;
    std::shared_ptr<EngineUsage> usage;
    RequestKind kind;
    bool is_abandoned = false;
    std::optional<objects::Result<T>> result = {};
    port::Notifier done = {};
};

template <class T>
Task<void> run_request(CoreGateway* gateway, std::shared_ptr<Request<T>> request,
                       Task<objects::Result<T>> task) {
    const port::Gate::Hold hold = gateway->work.enter();
    port::Clock& clock = gateway->core.ports.clock;
    EngineUsage& usage = *request->usage;
    const bool is_listing = request->kind == RequestKind::kListing;
    int& running = is_listing ? usage.listings : usage.reads;
    const int slots = request->kind == RequestKind::kUpload ? 0 : 1;
    while (running + slots > (is_listing ? kListingsMax : kReadsMax)) {
        (void)co_await usage.request_ended.wait_until(clock, clock.now() + seconds(1));
        if (request->is_abandoned) co_return;
    }
    running += slots;
    ++gateway->request_count;
    request->result = co_await std::move(task);
    if (!*request->result && !request->is_abandoned) ++gateway->failure_count;
    running -= slots;
    // A store that completes at once would otherwise resume all queued requests recursively.
    co_await port::yield(gateway->core.ports.spawn);
    usage.request_ended.notify_all();
    request->done.notify_all();
}

/// `task` must own its arguments. Only `RequestKind::kRead` can find that an object has changed.
template <class T>
Task<contract::Result<T>> await_request(CoreGateway* gateway, std::shared_ptr<EngineUsage> usage,
                                        const SessionContext* context, StorePtr store,
                                        RequestKind kind, Task<objects::Result<T>> task) {
    const auto request = std::make_shared<Request<T>>(store, std::move(usage), kind);
    port::Clock& clock = gateway->core.ports.clock;
    ++store->waiter_count;
    gateway->core.ports.spawn.spawn(run_request(gateway, request, std::move(task)));
    while (!request->result && !context->is_interrupted())
        (void)co_await request->done.wait_until(clock, clock.now() + kInterruptInterval);
    --store->waiter_count;
    if (!request->result) {
        request->is_abandoned = true;
        if (kind != RequestKind::kUpload && store->waiter_count == 0) gateway->cancel(store);
        co_return cancelled_wait();
    }
    if (*request->result) co_return **std::move(request->result);
    const objects::Error& error = request->result->error();
    if (kind == RequestKind::kRead && error.fault == objects::Fault::kNotFound) {
        co_return contract::fail(sqlstate::kObjectNotInPrerequisiteState, error.text,
                                 "The object was replaced or deleted during the statement. Run "
                                 "the statement again.");
    }
    co_return std::unexpected(sql_error(error));
}

/// The listing ends early once `is_abandoned` is set.
Task<objects::Result<std::vector<objects::ForeignObject>>> select_objects(
    port::Spawn* spawn, StorePtr store, schema::ObjectUrl url, std::size_t count,
    std::shared_ptr<const std::atomic<bool>> is_abandoned) {
    objects::Selection selection{.prefix = std::string(url.prefix()),
                                 .is_single = !url.is_directory() && !url.has_wildcards(),
                                 .wants = {},
                                 .count_max = count};
    std::uint64_t work = 0;
    selection.wants = [&](std::string_view key) {
        const std::size_t common = selection.prefix.size();
        work += (url.key.size() - common) * (key.size() - std::min(common, key.size()));
        if (work > kGlobWorkMax || *is_abandoned) selection.count_max = 0;
        return selection.count_max > 0 && url.selects(key);
    };
    DLOG_CO_TRY(co_await store->store->select(&selection));
    if (selection.count_max == 0) {
        co_return std::unexpected(objects::Error{
            objects::Fault::kTooLarge, "matching " + url.text() + " takes too much work",
            "Name a longer prefix before the first wildcard, and less after it."});
    }
    co_await spawn->offload(
        [&] { std::ranges::sort(selection.objects, {}, &objects::ForeignObject::key); });
    co_return std::move(selection.objects);
}

Task<objects::Result<Response>> read_object(StorePtr store, objects::ForeignObject object,
                                            std::uint64_t position, std::size_t length) {
    DLOG_CO_TRY_ASSIGN(Buffer bytes,
                       co_await store->store->read_version(&object, position, length));
    ipc::ObjectBytes message;
    message.version = std::move(object.version);
    co_return Response{.message = std::move(message), .payload = {std::move(bytes)}};
}

}  // namespace

struct Session::Upload {
    Upload(std::shared_ptr<EngineUsage> engine_usage, schema::ObjectUrl target)
        : usage(std::move(engine_usage)), url(std::move(target)) {
        ++usage->uploads;
    }
    Upload(const Upload&) = delete;
    Upload& operator=(const Upload&) = delete;
    ~Upload() { release(); }

    void release() {
        writer.reset();
        if (std::exchange(is_open, false)) --usage->uploads;
        usage->buffered_bytes -= std::exchange(buffered_bytes, 0);
    }

    const std::shared_ptr<EngineUsage> usage;
    const schema::ObjectUrl url;
    std::string requested_url;
    StorePtr store;
    objects::WriterPtr writer;
    std::size_t buffered_bytes = 0;
    bool is_open = true;
    bool may_be_committed = false;
    /// Held from the arrival of a request until the store has responded.
    port::Gate busy;
    port::Gate ending;
};

namespace {

using UploadPtr = std::shared_ptr<Session::Upload>;

Task<objects::Result<Response>> begin_upload(UploadPtr upload, port::Gate::Hold busy) {
    const port::Gate::Hold hold = std::move(busy);
    DLOG_CO_TRY_ASSIGN(upload->writer, co_await upload->store->store->upload(upload->url.key));
    co_return Response();
}

Task<objects::Result<Response>> continue_upload(UploadPtr upload, port::Gate::Hold busy,
                                                Buffer data, bool is_commit) {
    const port::Gate::Hold hold = std::move(busy);
    std::vector<Buffer> parts;
    parts.push_back(std::move(data));
    DLOG_CO_TRY(co_await upload->writer->write(std::move(parts)));
    if (!is_commit) co_return Response();
    upload->may_be_committed = true;
    const objects::Result<void> committed = co_await upload->writer->commit();
    upload->release();
    DLOG_CO_TRY(committed);
    co_return Response();
}

/// A cancelled statement requests thousands of removals at once, so each waits for `previous`.
Task<objects::Result<Response>> end_upload(port::Spawn* spawn, UploadPtr upload, bool removes,
                                           UploadPtr previous) {
    const port::Gate::Hold hold = upload->ending.enter();
    while (upload->busy.held() > 0) co_await upload->busy.left().wait();
    if (upload->writer != nullptr) co_await upload->writer->abort();
    upload->release();
    if (!removes || !upload->may_be_committed) co_return Response();
    while (previous != nullptr && previous->ending.held() > 0)
        co_await previous->ending.left().wait();
    co_await port::yield(*spawn);
    DLOG_CO_TRY(co_await upload->store->store->erase(upload->url.key));
    co_return Response();
}

}  // namespace

Task<void> Session::audit(const char* action, std::string url, protocol::ErrorCode outcome) {
    node::AuditedChange change{action, {printable(url.substr(0, 2048))}, outcome};
    if (context_.audit) co_await context_.audit(std::move(change));
}

template <class T>
Task<contract::Result<T>> Session::audited(contract::Result<T> result, const char* action,
                                           std::string url) {
    if (!result && result.error().sqlstate == sqlstate::kInsufficientPrivilege)
        co_await audit(action, std::move(url), protocol::ErrorCode::kTopicAuthorizationFailed);
    co_return result;
}

Task<contract::Result<schema::ObjectUrl>> Session::authorize_read(std::string table_id,
                                                                  std::string url) {
    Authorizer& authorizer = gateway_.authorizer;
    return audited(table_id.empty() ? authorizer.authorize_url(context_.user, Operation::kRead, url)
                                    : authorizer.authorize_table(context_.user, table_id, url),
                   kReadAction, url);
}

Task<contract::Result<schema::ObjectUrl>> Session::authorize_write(std::string url) {
    auto target = gateway_.authorizer.authorize_url(context_.user, Operation::kWrite, url);
    if (target && target->has_wildcards()) {
        target = contract::fail(sqlstate::kInvalidParameterValue,
                                "cannot write to " + target->text() + ": it has a wildcard");
    }
    return audited(std::move(target), kWriteAction, std::move(url));
}

Task<contract::Result<ipc::ObjectList>> Session::list(schema::ObjectUrl url, std::size_t count) {
    DLOG_CO_TRY_ASSIGN(const StorePtr store, co_await gateway_.open(url, false));
    const auto is_abandoned = std::make_shared<std::atomic<bool>>(false);
    auto objects = co_await await_request(
        &gateway_, usage_, &context_, store, RequestKind::kListing,
        select_objects(&gateway_.core.ports.spawn, store, url, count, is_abandoned));
    *is_abandoned = true;
    if (!objects) co_return std::unexpected(std::move(objects).error());
    ipc::ObjectList list;
    for (objects::ForeignObject& object : *objects) {
        auto& data = list.objects.emplace_back();
        data.key = std::move(object.key);
        data.size = static_cast<std::int64_t>(object.size_bytes);
        data.version = std::move(object.version);
    }
    co_return list;
}

Session::ResponseTask Session::serve(ipc::ListObjects request) {
    DLOG_CO_TRY_ASSIGN(const auto url, co_await authorize_read(request.table_id, request.url));
    DLOG_CO_TRY_ASSIGN(ipc::ObjectList found, co_await list(url, kObjectsMax + 1));
    if (found.objects.size() > kObjectsMax) {
        co_return contract::fail(sqlstate::kProgramLimitExceeded,
                                 url.text() + " selects more than 100,000 objects",
                                 "Name a longer prefix, or merge small files.");
    }
    if (found.objects.empty() && !url.is_directory() && !url.has_wildcards())
        co_return contract::fail(sqlstate::kUndefinedObject, url.text() + " does not exist");
    std::size_t checked = 0;
    for (const auto& object : found.objects) {
        auto allowed =
            gateway_.authorizer.check_key(context_.user, Operation::kRead, url, object.key);
        if (!allowed) DLOG_CO_TRY(co_await audited(std::move(allowed), kReadAction, request.url));
        if (!schema::is_object_key(object.key) || object.size < 0)
            co_return invalid_key(url, object.key);
        if (++checked % 1000 == 0) co_await port::yield(gateway_.core.ports.spawn);
    }
    co_return Response{.message = std::move(found)};
}

Session::ResponseTask Session::serve(ipc::ReadObject request) {
    if (request.position < 0 || request.position >= request.size || request.length <= 0 ||
        request.length > request.size - request.position ||
        request.version.size() > kVersionBytesMax ||
        std::cmp_greater(request.length, ipc::kObjectChunkBytesMax)) {
        co_return invalid_request();
    }
    const auto length = static_cast<std::size_t>(request.length);
    DLOG_CO_TRY_ASSIGN(const auto url, co_await authorize_read(request.table_id, request.url));
    if (!schema::is_object_key(request.key) || !url.selects(request.key))
        co_return invalid_request();
    DLOG_CO_TRY(gateway_.authorizer.check_key(context_.user, Operation::kRead, url, request.key));
    if (context_.charge) co_await context_.charge(length);
    DLOG_CO_TRY_ASSIGN(const StorePtr store, co_await gateway_.open(url, false));
    objects::ForeignObject object{request.key, static_cast<std::uint64_t>(request.size),
                                  request.version};
    auto response =
        co_await await_request(&gateway_, usage_, &context_, store, RequestKind::kRead,
                               read_object(store, std::move(object),
                                           static_cast<std::uint64_t>(request.position), length));
    if (response) gateway_.read_bytes += length;
    co_return response;
}

Session::ResponseTask Session::serve(ipc::CheckTarget request) {
    DLOG_CO_TRY_ASSIGN(const auto url, co_await authorize_write(request.url));
    ipc::Truth truth;
    if (url.is_directory()) {
        DLOG_CO_TRY_ASSIGN(const ipc::ObjectList found, co_await list(url, 1));
        truth.is_true = !found.objects.empty();
    }
    co_return Response{.message = truth};
}

Session::ResponseTask Session::serve(ipc::CreateObject request) {
    DLOG_CO_TRY_ASSIGN(schema::ObjectUrl url, co_await authorize_write(request.url));
    if (url.is_directory()) url.key += request.name;
    if (!schema::is_object_key(url.key) || url.key.contains(objects::kUnfinishedInfix))
        co_return invalid_key(url, url.key);
    DLOG_CO_TRY(co_await audited(
        gateway_.authorizer.check_key(context_.user, Operation::kWrite, url, url.key), kWriteAction,
        request.url));
    DLOG_CO_TRY_ASSIGN(const StorePtr store, co_await gateway_.open(url, true));
    if (uploads_.contains(request.upload)) co_return invalid_request();
    if (usage_->uploads >= kUploadsMax || uploads_.size() >= kWritersMax)
        co_return too_many_uploads();
    const auto upload = std::make_shared<Upload>(usage_, std::move(url));
    upload->requested_url = request.url;
    upload->store = store;
    uploads_.emplace(request.upload, upload);
    co_return co_await await_request(&gateway_, usage_, &context_, store, RequestKind::kUpload,
                                     begin_upload(upload, upload->busy.enter()));
}

Session::ResponseTask Session::serve(ipc::WriteObject request) {
    if (context_.is_interrupted()) co_return cancelled_wait();
    const auto found = uploads_.find(request.upload);
    if (found == uploads_.end() || found->second->writer == nullptr ||
        found->second->busy.held() > 0 || request.data.size() > ipc::kObjectChunkBytesMax) {
        co_return invalid_request();
    }
    const UploadPtr upload = found->second;
    const std::size_t unused = kPartBytes - std::min(upload->buffered_bytes, kPartBytes);
    const std::size_t added = request.data.size() < kWriteBytesMin
                                  ? kWriteBytesMin
                                  : std::min(request.data.size(), unused);
    if (usage_->buffered_bytes + added > kBufferedBytesMax) co_return too_many_uploads();
    // The location may have been dropped since the upload began.
    if (request.is_commit) {
        DLOG_CO_TRY(gateway_.authorizer.authorize_url(context_.user, Operation::kWrite,
                                                      upload->requested_url));
    }
    usage_->buffered_bytes += added;
    upload->buffered_bytes += added;
    gateway_.written_bytes += request.data.size();
    auto response =
        co_await await_request(&gateway_, usage_, &context_, upload->store, RequestKind::kUpload,
                               continue_upload(upload, upload->busy.enter(),
                                               Buffer::copy_of(request.data), request.is_commit));
    if (request.is_commit) {
        co_await audit(
            kWriteAction, upload->url.text(),
            response ? protocol::ErrorCode::kNone : protocol::ErrorCode::kRequestTimedOut);
    }
    co_return response;
}

Session::ResponseTask Session::serve(ipc::EndObject request) {
    const auto found = uploads_.extract(request.upload);
    if (found.empty()) co_return Response();
    const UploadPtr upload = found.mapped();
    if (!upload->is_open && !request.removes) co_return Response();
    const UploadPtr previous = request.removes ? std::exchange(last_removed_, upload) : nullptr;
    auto response = co_await await_request(
        &gateway_, usage_, &context_, upload->store, RequestKind::kUpload,
        end_upload(&gateway_.core.ports.spawn, upload, request.removes, previous));
    if (!response && response.error().sqlstate == sqlstate::kQueryCanceled) response = Response();
    if (response && request.removes && upload->may_be_committed)
        co_await audit("DeleteObject", upload->url.text(), protocol::ErrorCode::kNone);
    co_return response;
}

Task<contract::Result<void>> Session::check_new_topic(const ipc::CreateTopic* topic) {
    for (const auto& [name, value] : topic->settings) {
        if (name != schema::kExternalSetting) continue;
        DLOG_CO_TRY(co_await audited(gateway_.authorizer.check_definition(context_.user, value),
                                     "CreateTopics", topic->name));
    }
    co_return {};
}

void Session::abort_uploads() {
    port::Spawn& spawn = gateway_.core.ports.spawn;
    for (const auto& [number, upload] : std::exchange(uploads_, {})) {
        if (!upload->is_open) continue;
        spawn.spawn(run_request(
            &gateway_,
            std::make_shared<Request<Response>>(upload->store, usage_, RequestKind::kUpload),
            end_upload(&spawn, upload, false, nullptr)));
    }
}

}  // namespace dlog::gateway
