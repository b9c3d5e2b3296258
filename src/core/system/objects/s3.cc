#include "objects/s3.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <limits>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/trim.h"
#include "objects/foreign.h"
#include "objects/s3_client.h"
#include "objects/s3_xml.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "tls/client_identity.h"

namespace dlog::objects {

using port::Task;

namespace {

constexpr std::size_t kPartsMax = 10'000;  // S3's limit
/// Limits concurrent part uploads across all writers of a store. One S3 connection carries less
/// than 100 MB/s.
constexpr std::size_t kPartsUnderWayMax = 4;
/// Stops a listing that the server never ends. A page has 1,000 entries.
constexpr std::size_t kPagesMax = 100'000;
/// Each write stores a random marker with its object. If a response is lost and the retry is
/// rejected, the marker shows whether the first attempt succeeded.
constexpr std::string_view kMarkHeader = "x-amz-meta-dlog-write";

constexpr int kPartialContent = 206;
constexpr int kNotFound = 404;
constexpr int kPreconditionFailed = 412;
constexpr int kRangeNotSatisfiable = 416;

/// Shared with in-flight part uploads, which may outlive their writer.
struct Bucket {
    Bucket(const port::Ports& ports, S3Settings settings, std::shared_ptr<tls::SecureNet> net)
        : client(ports, std::move(settings), std::move(net)) {}

    [[nodiscard]] Error nonsense(std::string_view action, std::string_view name) const {
        return client.error(Fault::kUnavailable, action, name, "invalid response from the server",
                            "check that AWS_ENDPOINT_URL points to the server's S3 port");
    }

    S3Client client;
    std::size_t parts_under_way = 0;
    port::Notifier part_ended;
};
using BucketPtr = std::shared_ptr<Bucket>;

struct Upload {
    std::string name;
    std::string id;                 ///< Empty until the object has more than one part.
    std::vector<std::string> tags;  ///< One ETag for each started part.
    std::size_t parts_under_way = 0;
    std::optional<Error> failure;
};

Task<void> send_part(BucketPtr bucket, std::shared_ptr<Upload> upload, std::size_t number,
                     Buffer bytes) {
    auto reply = co_await bucket->client.send(
        {.action = "write",
         .method = "PUT",
         .name = upload->name,
         .query = {{"partNumber", std::to_string(number)}, {"uploadId", upload->id}},
         .body = std::move(bytes)});
    if (reply && reply->header("etag").empty()) {
        reply = unexpected(bucket->nonsense("write", upload->name));
    }
    if (reply) {
        upload->tags.at(number - 1) = reply->header("etag");
    } else if (!upload->failure) {
        upload->failure = std::move(reply).error();
    }
    --upload->parts_under_way;
    --bucket->parts_under_way;
    bucket->part_ended.notify_all();
}

Task<Result<void>> abort_upload(BucketPtr bucket, std::string name, std::string id,
                                bool limits_retries) {
    DLOG_ASSERT(!name.empty() && !id.empty());
    DLOG_CO_TRY(co_await bucket->client.send({.action = "abort the upload of",
                                              .method = "DELETE",
                                              .name = std::move(name),
                                              .query = {{"uploadId", std::move(id)}},
                                              .expected_failures = {kNotFound},
                                              .limits_retries = limits_retries}));
    co_return {};
}

/// Uses a single PUT for an object that fits in one part, and a multipart upload otherwise.
class BucketWriter final : public Writer {
  public:
    BucketWriter(BucketPtr bucket, std::string name, bool only_if_absent)
        : bucket_(std::move(bucket)),
          client_(bucket_->client),
          upload_(std::make_shared<Upload>(Upload{.name = std::move(name)})),
          only_if_absent_(only_if_absent),
          mark_(hex(client_.ports().entropy.next(), 16)) {}

    Task<Result<void>> write(std::vector<Buffer> parts) override {
        DLOG_ASSERT(!has_ended_ || upload_->failure, upload_->name);
        for (Buffer& part : parts) {
            waiting_bytes_ += part.size();
            if (!part.empty()) waiting_.push_back(std::move(part));
        }
        // Keep at least one byte for `commit`, so that the last part is never empty.
        while (!upload_->failure && waiting_bytes_ > client_.settings().part_bytes) {
            note(co_await begin_part(client_.settings().part_bytes));
        }
        co_return co_await outcome();
    }

    Task<Result<void>> commit() override {
        DLOG_ASSERT(!has_ended_ || upload_->failure, upload_->name);
        if (!upload_->failure && !upload_->id.empty()) note(co_await begin_part(waiting_bytes_));
        while (upload_->parts_under_way > 0) co_await bucket_->part_ended.wait();
        if (!upload_->failure) note(co_await publish());
        if (!upload_->failure) has_ended_ = true;
        co_return co_await outcome();
    }

    Task<void> abort() override {
        waiting_.clear();
        waiting_bytes_ = 0;
        if (std::exchange(has_ended_, true) || upload_->id.empty()) co_return;
        // Wait for in-flight parts, because S3 may keep a part that arrives during the abort.
        while (upload_->parts_under_way > 0) co_await bucket_->part_ended.wait();
        (void)co_await abort_upload(bucket_, upload_->name, upload_->id, /*limits_retries=*/true);
    }

  private:
    void note(Result<void> result) {
        if (!result && !upload_->failure) upload_->failure = std::move(result).error();
    }

    Task<Result<void>> outcome() {
        if (!upload_->failure) co_return {};
        co_await abort();
        co_return unexpected(*upload_->failure);
    }

    Buffer take(std::size_t size) {
        DLOG_ASSERT(size <= waiting_bytes_, size, waiting_bytes_);
        waiting_bytes_ -= size;
        Buffer joined = Buffer::allocate(size);
        for (std::size_t at = 0; at < size;) {
            Buffer& first = waiting_.front();
            const std::size_t count = std::min(first.size(), size - at);
            std::memcpy(joined.mutable_data() + at, first.data(), count);
            at += count;
            first = first.slice(count, first.size() - count);
            if (first.empty()) waiting_.pop_front();
        }
        return joined;
    }

    Task<Result<void>> begin_part(std::size_t size) {
        if (upload_->id.empty()) {
            DLOG_CO_TRY_ASSIGN(
                const http::Reply reply,
                co_await client_.send({.action = "write",
                                       .method = "POST",
                                       .name = upload_->name,
                                       .query = {{"uploads", ""}},
                                       .headers = {{std::string(kMarkHeader), mark_}}}));
            upload_->id = read_upload_id(reply.body).value_or("");
            if (upload_->id.empty())
                co_return unexpected(bucket_->nonsense("write", upload_->name));
        }
        if (upload_->tags.size() == kPartsMax) {
            co_return unexpected(client_.error(Fault::kTooLarge, "write", upload_->name,
                                               "it has more than 10,000 parts"));
        }
        while (bucket_->parts_under_way == kPartsUnderWayMax) co_await bucket_->part_ended.wait();
        if (upload_->failure) co_return {};
        ++bucket_->parts_under_way;
        ++upload_->parts_under_way;
        upload_->tags.emplace_back();
        client_.ports().spawn.spawn(send_part(bucket_, upload_, upload_->tags.size(), take(size)));
        co_return {};
    }

    /// Returns the write marker of the existing object, or nullopt if the object does not exist.
    Task<Result<std::optional<std::string>>> present_mark() {
        DLOG_CO_TRY_ASSIGN(const http::Reply reply,
                           co_await client_.send({.action = "write",
                                                  .method = "HEAD",
                                                  .name = upload_->name,
                                                  .expected_failures = {kNotFound}}));
        if (reply.status == kNotFound) co_return std::optional<std::string>();
        co_return std::optional<std::string>(reply.header(kMarkHeader));
    }

    S3Request last_request() {
        S3Request request{.action = "write", .method = "PUT", .name = upload_->name};
        if (upload_->id.empty()) {
            request.headers.emplace(kMarkHeader, mark_);
            request.body = take(waiting_bytes_);
        } else {
            request.method = "POST";
            request.query.emplace("uploadId", upload_->id);
            request.body = Buffer::copy_of(as_bytes(completion_xml(upload_->tags)));
            request.expected_failures.push_back(kNotFound);
        }
        if (only_if_absent_) {
            request.headers.emplace("if-none-match", "*");
            request.expected_failures.push_back(kPreconditionFailed);
        }
        return request;
    }

    Task<Result<void>> publish() {
        const std::string& name = upload_->name;
        const Error exists = client_.error(Fault::kExists, "write", name, "it already exists");
        if (only_if_absent_) {
            // Check first, because older servers ignore If-None-Match. Most errors are left to the
            // write, which reports more detail.
            const auto before = co_await present_mark();
            if (before && *before) co_return unexpected(exists);
            if (!before && before.error().fault == Fault::kUnavailable) {
                co_return unexpected(before.error());
            }
        }
        DLOG_CO_TRY_ASSIGN(const http::Reply reply, co_await client_.send(last_request()));
        if (reply.status / 100 == 2 && (upload_->id.empty() || is_completion(reply.body))) {
            co_return {};
        }
        DLOG_CO_TRY_ASSIGN(const std::optional<std::string> mark, co_await present_mark());
        if (mark == mark_) co_return {};
        if (reply.status == kPreconditionFailed) co_return unexpected(exists);
        co_return unexpected(client_.error(Fault::kUnavailable, "write", name,
                                           "the server did not complete the upload"));
    }

    const BucketPtr bucket_;
    S3Client& client_;
    const std::shared_ptr<Upload> upload_;
    const bool only_if_absent_;
    const std::string mark_;
    std::deque<Buffer> waiting_;
    std::size_t waiting_bytes_ = 0;
    bool has_ended_ = false;
};

/// Returns true if Content-Range (RFC 9110 §14.4) and the body match the requested range.
bool is_range(const http::Reply& reply, std::uint64_t position, std::size_t length) {
    const std::uint64_t end = position + reply.body.size();
    const std::string begin =
        "bytes " + std::to_string(position) + '-' + std::to_string(end - 1) + '/';
    const std::string_view range = reply.header("content-range");
    if (!range.starts_with(begin) || reply.body.size() > length) return false;
    return reply.body.size() == length || range.substr(begin.size()) == std::to_string(end);
}

/// Listings and response headers may differ in quoting.
std::string version_in_tag(std::string_view tag) {
    return std::string(trim(tag.substr(0, 200), "\""));
}

class BucketStore final : public Store, public ForeignStore {
  public:
    explicit BucketStore(BucketPtr bucket)
        : bucket_(std::move(bucket)),
          client_(bucket_->client),
          prefix_(client_.settings().prefix) {}

    [[nodiscard]] const std::string& location() const override { return client_.location(); }
    void cancel() override { client_.cancel(); }

    Task<Result<std::vector<Entry>>> list(std::string prefix) override {
        DLOG_CO_TRY(check_prefix(prefix));
        std::vector<Entry> entries;
        for (Listing listing{.prefix = prefix}; !listing.has_ended;) {
            DLOG_CO_TRY_ASSIGN(const ObjectPage page, co_await next_page(&listing));
            for (const Entry& entry : page.entries) {
                if (auto name = name_of(entry.name, prefix)) {
                    entries.push_back({*std::move(name), entry.size_bytes});
                }
            }
        }
        std::ranges::sort(entries, {}, &Entry::name);
        co_return entries;
    }

    Task<Result<Buffer>> read(std::string name, std::uint64_t position,
                              std::size_t length) override {
        DLOG_CO_TRY(check_name(name));
        co_return co_await read_range(std::move(name), position, length, nullptr);
    }

    Task<Result<WriterPtr>> create(std::string name, WriteOptions options) override {
        DLOG_CO_TRY(check_name(name));
        co_return std::make_unique<BucketWriter>(bucket_, std::move(name), options.only_if_absent);
    }

    Task<Result<void>> remove(std::string name) override {
        DLOG_CO_TRY(check_name(name));
        co_return co_await erase(std::move(name));
    }

    Task<Result<void>> remove_unfinished(std::string prefix) override {
        DLOG_CO_TRY(check_prefix(prefix));
        constexpr std::string_view kAction = "list the unfinished uploads of";
        S3Request request{.action = kAction,
                          .method = "GET",
                          .query = {{"uploads", ""}, {"prefix", prefix_ + prefix}}};
        for (std::size_t pages = 0; pages < kPagesMax; ++pages) {
            DLOG_CO_TRY_ASSIGN(const http::Reply reply, co_await client_.send(request));
            const std::optional<UploadPage> page = read_upload_page(reply.body);
            if (!page) break;
            for (const UploadName& upload : page->uploads) {
                const std::optional<std::string> name = name_of(upload.key, prefix);
                if (name)
                    DLOG_CO_TRY(
                        co_await abort_upload(bucket_, *name, upload.id, /*limits_retries=*/false));
            }
            if (!page->next) co_return {};
            const Parameters before = request.query;
            request.query["key-marker"] = page->next->key;
            request.query["upload-id-marker"] = page->next->id;
            if (request.query == before) break;
        }
        co_return unexpected(bucket_->nonsense(kAction, prefix));
    }

    Task<Result<void>> select(Selection* selection) override {
        // A key sorts before all others that begin with it.
        Listing listing{.prefix = selection->prefix, .is_single = selection->is_single};
        while (!listing.has_ended && !selection->is_full()) {
            DLOG_CO_TRY_ASSIGN(ObjectPage page, co_await next_page(&listing));
            Result<void> offered;
            co_await client_.ports().spawn.offload([&] {
                for (std::size_t i = 0; offered && i < page.entries.size(); ++i) {
                    offered = selection->offer({std::move(page.entries[i].name),
                                                page.entries[i].size_bytes,
                                                version_in_tag(page.tags[i])});
                }
            });
            DLOG_CO_TRY(offered);
            if (listing.is_single && !page.entries.empty()) break;
        }
        co_return {};
    }

    Task<Result<Buffer>> read_version(ForeignObject* object, std::uint64_t position,
                                      std::size_t length) override {
        ForeignObject found;
        DLOG_CO_TRY_ASSIGN(Buffer bytes,
                           co_await read_range(object->key, position, length, &found));
        if (object->version.empty()) object->version = found.version;
        if (bytes.size() != length || found.size_bytes != object->size_bytes ||
            found.version != object->version) {
            co_return unexpected(changed_object(location() + '/' + object->key));
        }
        if (found.version.empty()) co_return unexpected(bucket_->nonsense("read", object->key));
        co_return bytes;
    }

    Task<Result<WriterPtr>> upload(std::string key) override {
        co_return std::make_unique<BucketWriter>(bucket_, std::move(key), false);
    }

    Task<Result<void>> erase(std::string key) override {
        DLOG_CO_TRY(co_await client_.send({.action = "remove",
                                           .method = "DELETE",
                                           .name = std::move(key),
                                           .expected_failures = {kNotFound}}));
        co_return {};
    }

    void cancel_requests() override { cancel(); }

  private:
    struct Listing {
        std::string prefix;
        bool is_single = false;
        std::string token = {};
        std::size_t page_count = 0;
        bool has_ended = false;
    };

    Task<Result<ObjectPage>> next_page(Listing* listing) {
        S3Request request{.action = "list",
                          .method = "GET",
                          .query = {{"list-type", "2"}, {"prefix", prefix_ + listing->prefix}}};
        if (listing->is_single) request.query["max-keys"] = "1";
        if (!listing->token.empty()) request.query["continuation-token"] = listing->token;
        DLOG_CO_TRY_ASSIGN(const http::Reply reply, co_await client_.send(std::move(request)));
        std::optional<ObjectPage> page = read_object_page(reply.body);
        listing->has_ended = page && page->next_token.empty();
        if (!listing->has_ended &&
            (!page || listing->token == page->next_token || ++listing->page_count == kPagesMax)) {
            co_return unexpected(bucket_->nonsense("list", listing->prefix));
        }
        listing->token = page->next_token;
        co_return *std::move(page);
    }

    /// Sets the size and the version in `found`, unless it is null or the range is beyond the end.
    Task<Result<Buffer>> read_range(std::string name, std::uint64_t position, std::size_t length,
                                    ForeignObject* found) {
        // Servers parse range bounds as signed integers.
        constexpr std::uint64_t kEndMax = std::numeric_limits<std::int64_t>::max();
        position = std::min(position, kEndMax - 1);
        const std::size_t asked = std::clamp<std::uint64_t>(length, 1, kEndMax - position);
        std::string range =
            "bytes=" + std::to_string(position) + '-' + std::to_string(position + asked - 1);
        DLOG_CO_TRY_ASSIGN(
            const http::Reply reply,
            co_await client_.send({.action = "read",
                                   .method = "GET",
                                   .name = name,
                                   .headers = {{"range", std::move(range)}},
                                   .expected_failures = {kNotFound, kRangeNotSatisfiable},
                                   .reply_bytes_max = asked}));
        if (reply.status == kNotFound) {
            co_return unexpected(client_.error(Fault::kNotFound, "read", name, "not found"));
        }
        if (reply.status == kRangeNotSatisfiable) co_return Buffer();
        std::string_view bytes = reply.body;
        if (found != nullptr) {
            const std::string_view total = reply.header("content-range");
            found->size_bytes =
                parse_as<std::uint64_t>(total.substr(total.find('/') + 1)).value_or(bytes.size());
            found->version = version_in_tag(reply.header("etag"));
        }
        if (reply.status != kPartialContent) {
            // A server may ignore Range and return the whole object (RFC 9110 §14.2).
            bytes.remove_prefix(std::min<std::uint64_t>(position, bytes.size()));
        } else if (!is_range(reply, position, asked)) {
            co_return unexpected(bucket_->nonsense("read", name));
        }
        co_return Buffer::copy_of(as_bytes(bytes.substr(0, length)));
    }

    /// Converts an S3 key to an object name. Returns nullopt if it is invalid or outside `prefix`.
    [[nodiscard]] std::optional<std::string> name_of(const std::string& key,
                                                     const std::string& prefix) const {
        if (!key.starts_with(prefix_ + prefix)) return std::nullopt;
        std::string name = key.substr(prefix_.size());
        if (!is_valid_name(name)) return std::nullopt;
        return name;
    }

    const BucketPtr bucket_;
    S3Client& client_;
    const std::string prefix_;
};

}  // namespace

Result<StorePtr> open_s3(const port::Ports& ports, S3Settings settings) {
    DLOG_ASSERT(settings.part_bytes > 0 && settings.attempts_max > 0);
    std::shared_ptr<tls::SecureNet> net;
    if (bucket_url(settings).is_secure) {
        auto identity = tls::Identity::load_client({.authority = settings.ca_file});
        if (!identity) {
            return unexpected(Error{Fault::kInvalid, std::move(identity).error(),
                                    "AWS_CA_BUNDLE must name a PEM certificate file"});
        }
        net = std::make_shared<tls::SecureNet>(
            ports, std::make_shared<tls::Credentials>(*std::move(identity)),
            tls::SecureOptions{.complaint = "the S3 server is not trusted"});
    }
    return std::make_unique<BucketStore>(
        std::make_shared<Bucket>(ports, std::move(settings), std::move(net)));
}

}  // namespace dlog::objects
