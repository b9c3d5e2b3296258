#include "objects/cloud_store.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"
#include "objects/foreign.h"
#include "port/entropy.h"
#include "port/spawn.h"

namespace dlog::objects {

using port::Task;

namespace {

/// The SDKs have shorter timeouts of their own. These catch a server that trickles, or a hung SDK.
constexpr Duration kTransferTimeout = seconds(300);
constexpr Duration kListTimeout = seconds(1800);

constexpr std::uint64_t kSelectionBytesMax = 128 << 20;

class CloudStore final : public Store, public ForeignStore {
  public:
    CloudStore(const port::Ports& ports, CloudProcess& process, Location location)
        : ports_(ports), process_(process), location_(std::move(location)) {}

    [[nodiscard]] const std::string& location() const override { return location_.text; }
    void cancel() override { ports_.spawn.spawn(process_.cancel(&ports_.spawn)); }
    Task<Result<std::vector<Entry>>> list(std::string prefix) override;
    Task<Result<WriterPtr>> create(std::string name, WriteOptions options) override;

    Task<Result<Buffer>> read(std::string name, std::uint64_t position,
                              std::size_t length) override {
        DLOG_CO_TRY(check_name(name));
        co_return co_await call("cannot read", std::move(name),
                                {.call = CloudCall::kRead, .position = position, .length = length});
    }

    Task<Result<void>> remove(std::string name) override {
        DLOG_CO_TRY(check_name(name));
        co_return co_await erase(std::move(name));
    }

    Task<Result<void>> select(Selection* selection) override;
    Task<Result<Buffer>> read_version(ForeignObject* object, std::uint64_t position,
                                      std::size_t length) override;
    Task<Result<WriterPtr>> upload(std::string key) override;
    Task<Result<void>> erase(std::string key) override {
        DLOG_CO_TRY(co_await call("cannot remove", std::move(key), {.call = CloudCall::kRemove}));
        co_return {};
    }

    Task<Result<void>> remove_unfinished(std::string prefix) override {
        DLOG_CO_TRY(check_prefix(prefix));
        DLOG_CO_TRY(co_await call("cannot remove the unfinished uploads of", std::move(prefix),
                                  {.call = CloudCall::kRemoveUnfinished}));
        co_return {};
    }

    Task<Result<Buffer>> call(const char* action, std::string name, CloudRequest request,
                              std::vector<Buffer> data = {});

    Task<void> abort(std::uint64_t upload_id) {
        (void)co_await call("cannot abort", "",
                            {.call = CloudCall::kAbort, .upload_id = upload_id});
    }
    /// The next `create` aborts the upload, since a destructor cannot.
    void abandon(std::uint64_t upload_id) { abandoned_.push_back(upload_id); }

  private:
    Task<Result<ForeignObject>> find(std::string key);

    const port::Ports ports_;
    CloudProcess& process_;
    const Location location_;
    std::vector<std::uint64_t> abandoned_;
};

class CloudWriter final : public Writer {
  public:
    CloudWriter(CloudStore& store, std::string name, std::uint64_t upload_id)
        : store_(store), name_(std::move(name)), upload_id_(upload_id) {}
    ~CloudWriter() override {
        if (is_open_) store_.abandon(upload_id_);
    }

    Task<Result<void>> write(std::vector<Buffer> parts) override {
        std::uint64_t length = 0;
        for (const Buffer& part : parts) length += part.size();
        co_return co_await send(CloudCall::kWrite, length, std::move(parts));
    }

    Task<Result<void>> commit() override {
        DLOG_CO_TRY(co_await send(CloudCall::kCommit, 0, {}));
        is_open_ = false;
        co_return {};
    }

    Task<void> abort() override {
        if (std::exchange(is_open_, false)) co_await store_.abort(upload_id_);
    }

  private:
    Task<Result<void>> send(CloudCall call, std::uint64_t length, std::vector<Buffer> data) {
        if (failure_) co_return unexpected(*failure_);
        DLOG_ASSERT(is_open_, name_);
        const auto response = co_await store_.call(
            "cannot write", name_, {.call = call, .upload_id = upload_id_, .length = length},
            std::move(data));
        if (response) co_return {};
        // `dlog-objects` aborts an upload when it fails.
        is_open_ = false;
        failure_ = response.error();
        co_return unexpected(*failure_);
    }

    CloudStore& store_;
    const std::string name_;
    const std::uint64_t upload_id_;
    bool is_open_ = true;
    std::optional<Error> failure_;
};

Task<Result<Buffer>> CloudStore::call(const char* action, std::string name, CloudRequest request,
                                      std::vector<Buffer> data) {
    const Location& at = location_;
    std::string head(sizeof(request), '\0');
    for (const std::string* field : {&at.scheme, &at.bucket, &at.prefix, &at.endpoint, &at.region,
                                     &at.account, &at.ca_file, &std::as_const(name)}) {
        head.append(*field).push_back('\0');
    }
    request.text_bytes = head.size() - sizeof(request);
    std::copy_n(reinterpret_cast<const char*>(&request), sizeof(request), head.begin());
    data.insert(data.begin(), Buffer::copy_of(as_bytes(head)));
    const Duration timeout = request.call == CloudCall::kList ? kListTimeout : kTransferTimeout;
    auto response = co_await process_.call(&ports_.spawn, std::move(data), timeout);
    if (!response) {
        response.error().text.insert(0, std::string(action) + ' ' + at.text + '/' + name + ": ");
    }
    co_return response;
}

Task<Result<std::vector<Entry>>> CloudStore::list(std::string prefix) {
    DLOG_CO_TRY(check_prefix(prefix));
    DLOG_CO_TRY_ASSIGN(const Buffer listed,
                       co_await call("cannot list", prefix,
                                     {.call = CloudCall::kList, .length = kCloudResponseBytesMax}));
    std::vector<Entry> entries;
    // A long list would stall the event loop.
    co_await ports_.spawn.offload([&] {
        for (const std::string_view line : split_at(as_text(listed.view()), '\0')) {
            const std::size_t space = line.find(' ');
            const auto size = parse_as<std::uint64_t>(line.substr(0, space));
            const std::string_view name = line.substr(space + 1);
            if (size && is_valid_name(name)) entries.push_back({std::string(name), *size});
        }
        std::ranges::sort(entries, {}, &Entry::name);
    });
    co_return entries;
}

Task<Result<WriterPtr>> CloudStore::create(std::string name, WriteOptions options) {
    DLOG_CO_TRY(check_name(name));
    if (options.only_if_absent) {
        co_return unexpected(Error{
            Fault::kInvalid,
            "cannot write " + location() + '/' + name + ": this store has no conditional writes",
            "use a directory, or S3 with a fixed access key"});
    }
    co_return co_await upload(std::move(name));
}

Task<Result<WriterPtr>> CloudStore::upload(std::string key) {
    for (const std::uint64_t id : std::exchange(abandoned_, {})) co_await abort(id);
    // A random id is unknown to a restarted process, and distinct from those of other cores.
    const std::uint64_t id = ports_.entropy.next();
    DLOG_CO_TRY(co_await call("cannot write", key, {.call = CloudCall::kCreate, .upload_id = id}));
    co_return std::make_unique<CloudWriter>(*this, std::move(key), id);
}

Task<Result<ForeignObject>> CloudStore::find(std::string key) {
    DLOG_CO_TRY_ASSIGN(const Buffer found,
                       co_await call("cannot read", key, {.call = CloudCall::kFind}));
    const std::string_view text = as_text(found.view());
    co_return ForeignObject{std::move(key), parse_prefix<std::uint64_t>(text),
                            std::string(text.substr(text.find(' ') + 1))};
}

Task<Result<void>> CloudStore::select(Selection* selection) {
    if (selection->is_single) {
        auto object = co_await find(selection->prefix);
        if (object) co_return selection->offer(*std::move(object));
        if (object.error().fault == Fault::kNotFound) co_return {};
        co_return unexpected(std::move(object).error());
    }
    DLOG_CO_TRY_ASSIGN(const Buffer listed,
                       co_await call("cannot list", selection->prefix,
                                     {.call = CloudCall::kList, .length = kSelectionBytesMax}));
    Result<void> offered;
    co_await ports_.spawn.offload([&] {
        for (const std::string_view line : split_at(as_text(listed.view()), '\0')) {
            if (line.empty() || !offered || selection->is_full()) break;
            offered = selection->offer(
                {std::string(line.substr(line.find(' ') + 1)), parse_prefix<std::uint64_t>(line)});
        }
    });
    co_return offered;
}

Task<Result<Buffer>> CloudStore::read_version(ForeignObject* object, std::uint64_t position,
                                              std::size_t length) {
    const Error changed = changed_object(location() + '/' + object->key);
    if (object->version.empty()) {
        DLOG_CO_TRY_ASSIGN(const ForeignObject found, co_await find(object->key));
        if (found.size_bytes != object->size_bytes) co_return unexpected(changed);
        object->version = found.version;
    }
    DLOG_CO_TRY_ASSIGN(Buffer bytes,
                       co_await call("cannot read", object->key,
                                     {.call = CloudCall::kReadVersion,
                                      .upload_id = parse_prefix<std::uint64_t>(object->version),
                                      .position = position,
                                      .length = length}));
    co_return bytes;
}

}  // namespace

StorePtr open_cloud(const port::Ports& ports, CloudProcess& process, Location location) {
    return std::make_unique<CloudStore>(ports, process, std::move(location));
}

}  // namespace dlog::objects
