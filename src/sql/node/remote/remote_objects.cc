#include "remote/remote_objects.h"

#include <algorithm>
#include <deque>
#include <mutex>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "remote/request.h"
#include "schema/external.h"

namespace dlog::remote {

namespace {

/// A large range is read in this many concurrent requests.
constexpr std::size_t kObjectReadsAhead = 4;
constexpr std::size_t kObjectWriteBytes = 1 << 20;

class RemoteObjectSet final : public contract::ObjectSet {
  public:
    RemoteObjectSet(NodeLink& link, std::int64_t session, ipc::ListObjects source,
                    const std::string& root, ipc::ObjectList list)
        : link_(link), session_(session), source_(std::move(source)), root_bytes_(root.size()) {
        for (auto& object : list.objects) {
            objects_.push_back({.url = root + object.key, .size_bytes = object.size});
            versions_.push_back(std::move(object.version));
        }
    }

    std::span<const contract::ObjectInfo> objects() const override { return objects_; }

    contract::Result<void> read(std::size_t index, std::int64_t position,
                                std::span<char> into) override {
        ipc::ReadObject request;
        request.table_id = source_.table_id;
        request.url = source_.url;
        request.key = objects_.at(index).url.substr(root_bytes_);
        request.size = objects_[index].size_bytes;
        {
            const std::lock_guard lock(mutex_);
            request.version = versions_[index];
        }
        constexpr std::size_t kChunk = ipc::kObjectChunkBytesMax;
        std::deque<NodeLink::PendingResponse> pending;
        for (std::size_t requested = 0, at = 0; at < into.size(); at += kChunk) {
            for (; requested < into.size() && pending.size() < kObjectReadsAhead;
                 requested += kChunk) {
                request.position = position + static_cast<std::int64_t>(requested);
                request.length =
                    static_cast<std::int64_t>(std::min(kChunk, into.size() - requested));
                DLOG_TRY_ASSIGN(NodeLink::PendingResponse response, link_.ask(session_, request));
                pending.push_back(std::move(response));
            }
            DLOG_TRY_ASSIGN(const auto chunk, take<ipc::ObjectBytes>(pending.front()));
            pending.pop_front();
            if (chunk.payload.size() != std::min(kChunk, into.size() - at))
                return std::unexpected(unexpected_response());
            DLOG_TRY(pin_version(index, chunk.message.version));
            as_text(chunk.payload.view()).copy(into.data() + at, chunk.payload.size());
        }
        return {};
    }

  private:
    /// If the listing has no versions, the first response determines the version.
    contract::Result<void> pin_version(std::size_t index, const std::string& version) {
        const std::lock_guard lock(mutex_);
        if (versions_[index].empty()) versions_[index] = version;
        if (versions_[index] == version) return {};
        return contract::fail(sqlstate::kObjectNotInPrerequisiteState,
                              objects_[index].url + " has changed during the statement",
                              "Run the statement again.");
    }

    NodeLink& link_;
    const std::int64_t session_;
    const ipc::ListObjects source_;
    const std::size_t root_bytes_;
    std::vector<contract::ObjectInfo> objects_;
    std::mutex mutex_;
    std::vector<std::string> versions_;
};

class RemoteObjectWriter final : public contract::ObjectWriter {
  public:
    RemoteObjectWriter(NodeLink& link, std::int64_t session, std::int64_t upload)
        : link_(link), session_(session), upload_(upload) {}
    RemoteObjectWriter(const RemoteObjectWriter&) = delete;
    RemoteObjectWriter& operator=(const RemoteObjectWriter&) = delete;
    ~RemoteObjectWriter() override { (void)end(false); }

    contract::Result<void> write(std::string_view bytes) override {
        while (!bytes.empty()) {
            if (buffer_.size() == kObjectWriteBytes) DLOG_TRY(flush(false));
            const std::string_view part = bytes.substr(0, kObjectWriteBytes - buffer_.size());
            buffer_ += part;
            bytes.remove_prefix(part.size());
        }
        return {};
    }

    contract::Result<void> commit() override {
        DLOG_TRY(flush(true));
        buffer_.shrink_to_fit();
        return {};
    }

    contract::Result<void> remove() override { return end(true); }

  private:
    contract::Result<void> flush(bool is_commit) {
        ipc::WriteObject request;
        request.upload = upload_;
        request.data = as_bytes(buffer_);
        request.is_commit = is_commit;
        DLOG_TRY(ask<ipc::Done>(link_, session_, request));
        buffer_.clear();
        return {};
    }

    contract::Result<void> end(bool removes) {
        if (std::exchange(has_ended_, true)) return {};
        ipc::EndObject request;
        request.upload = upload_;
        request.removes = removes;
        DLOG_TRY(ask<ipc::Done>(link_, session_, request));
        return {};
    }

    NodeLink& link_;
    const std::int64_t session_;
    const std::int64_t upload_;
    std::string buffer_;
    bool has_ended_ = false;
};

}  // namespace

contract::Result<std::shared_ptr<contract::ObjectSet>> RemoteObjects::open(
    const std::string& table_id, std::string_view url) {
    const auto parsed = schema::parse_object_url(url);
    if (!parsed) return contract::fail(sqlstate::kInvalidParameterValue, parsed.error());
    ipc::ListObjects request;
    request.table_id = table_id;
    request.url = url;
    DLOG_TRY_ASSIGN(auto list, ask<ipc::ObjectList>(link_, session_, request));
    return std::make_shared<RemoteObjectSet>(link_, session_, std::move(request), parsed->root(),
                                             std::move(list.message));
}

contract::Result<std::shared_ptr<contract::ObjectSet>> RemoteObjects::open_table(
    const contract::Topic& table) {
    const auto& external = table.external;
    if (!external || table.id.empty())
        return contract::fail(sqlstate::kWrongObjectType, table.name + " is not an external table");
    return open(table.id, external->url);
}

contract::Result<std::shared_ptr<contract::ObjectSet>> RemoteObjects::open_url(
    std::string_view url) {
    return open("", url);
}

contract::Result<bool> RemoteObjects::check_target(std::string_view url) {
    ipc::CheckTarget request;
    request.url = url;
    DLOG_TRY_ASSIGN(const auto truth, ask<ipc::Truth>(link_, session_, request));
    return truth.message.is_true;
}

contract::Result<std::unique_ptr<contract::ObjectWriter>> RemoteObjects::create(
    std::string_view url, std::string_view name) {
    ipc::CreateObject request;
    request.upload = ++last_upload_;
    request.url = url;
    request.name = name;
    // Its destructor ends an upload whose creation was cancelled.
    auto writer = std::make_unique<RemoteObjectWriter>(link_, session_, request.upload);
    DLOG_TRY(ask<ipc::Done>(link_, session_, request));
    return writer;
}

}  // namespace dlog::remote
