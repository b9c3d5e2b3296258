// `dlog-objects`: serves the requests of cloud_messages.h with Apache Arrow's file systems, which
// wrap the SDKs of AWS, Google Cloud and Azure. They block, so each stream has a thread.
//
// Arrow imitates a file system, and three of its habits need care:
// 1. A destroyed output stream publishes what it has. Every unfinished stream is aborted first, or
//    on GCS, where aborting publishes too, never destroyed. The process ends without destructors.
// 2. On Azure, opening an output stream empties the blob. Uploads therefore go to a temporary blob,
//    which the server then copies.
// 3. A range read trusts the size that the file was opened with, and on S3 reports success for
//    bytes that the server never sent.
#include <arrow/filesystem/azurefs.h>
#include <arrow/filesystem/gcsfs.h>
#include <arrow/filesystem/s3fs.h>
#include <arrow/io/interfaces.h>
#include <arrow/util/io_util.h>
#include <arrow/util/key_value_metadata.h>
#include <fcntl.h>
#include <nss.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <map>
#include <mutex>
#include <regex>
#include <thread>
#include <tuple>
#include <utility>

#include "base/hex.h"
#include "base/split.h"
#include "objects/cloud_messages.h"
#include "objects/store.h"
#include "subprocess/child.h"

namespace dlog::objects {

namespace {

namespace fs = arrow::fs;
using arrow::Status;
using Fields = std::vector<std::string>;
using InputFile = std::shared_ptr<arrow::io::RandomAccessFile>;
using Steady = std::chrono::steady_clock;

constexpr int kFirstStream = 3;
constexpr std::size_t kChunkBytes = 256 << 10;
constexpr std::size_t kReasonBytesMax = 600;
/// A stream that cannot be aborted keeps its buffer, until the process exits and is started again.
constexpr std::size_t kAbandonedBytesMax = 64 << 20;
constexpr std::size_t kGcsStreamBytes = 512 << 10;
constexpr std::size_t kS3StreamBytes = 10 << 20;
constexpr char kUnread = '\xa5';
constexpr std::size_t kOpenFilesMax = 32;
constexpr std::chrono::seconds kOpenFileAgeMax(10);
/// No valid object name has a tilde, so these blobs are never listed.
constexpr std::string_view kTemporaryDir = "~unfinished/";

std::string variable(const char* name) {
    const char* const value = std::getenv(name);
    return value == nullptr ? "" : value;
}

// --- Clients

arrow::Result<std::shared_ptr<fs::FileSystem>> connect_s3(const Fields& at) {
    ARROW_RETURN_NOT_OK(fs::EnsureS3Initialized());
    fs::S3Options options = fs::S3Options::Defaults();
    options.endpoint_override = at[kCloudEndpoint];
    if (at[kCloudEndpoint].starts_with("http://")) options.scheme = "http";
    options.region = at[kCloudRegion];
    if (options.region.empty())
        ARROW_ASSIGN_OR_RAISE(options.region, fs::ResolveS3BucketRegion(at[kCloudBucket]));
    options.tls_ca_file_path = at[kCloudCaFile];
    options.connect_timeout = 10;
    options.request_timeout = 60;
    options.retry_strategy = fs::S3RetryStrategy::GetAwsStandardRetryStrategy(4);
    options.background_writes = false;  // Their queue has no limit.
    options.allow_delayed_open = true;  // A small object takes one request.
    return fs::S3FileSystem::Make(options);
}

arrow::Result<std::shared_ptr<fs::FileSystem>> connect_gcs(const Fields& at) {
    const std::string& endpoint = at[kCloudEndpoint];
    // Only emulators lack TLS, and they must not receive a real token.
    const bool is_plain = endpoint.starts_with("http://");
    fs::GcsOptions options = is_plain ? fs::GcsOptions::Anonymous() : fs::GcsOptions::Defaults();
    options.scheme = is_plain ? "http" : "https";
    if (!endpoint.empty()) options.endpoint_override = endpoint.substr(endpoint.find("//") + 2);
    options.retry_limit_seconds = 10;
    return fs::GcsFileSystem::Make(options);
}

Status configure_credential(fs::AzureOptions& options) {
    if (const std::string key = variable("AZURE_STORAGE_KEY"); !key.empty())
        return options.ConfigureAccountKeyCredential(key);
    if (const std::string token = variable("AZURE_STORAGE_SAS_TOKEN"); !token.empty())
        return options.ConfigureSASCredential(token[0] == '?' ? token : '?' + token);
    return Status::OK();
}

arrow::Result<std::shared_ptr<fs::FileSystem>> connect_azure(const Fields& at) {
    fs::AzureOptions options;
    options.account_name = at[kCloudAccount];
    if (const std::string& endpoint = at[kCloudEndpoint]; !endpoint.empty()) {
        options.blob_storage_scheme = endpoint.substr(0, endpoint.find(':'));
        options.dfs_storage_scheme = options.blob_storage_scheme;
        // Arrow puts the account before an authority that begins with a dot, and else into the
        // path.
        std::string host = endpoint.substr(endpoint.find("//") + 2);
        if (host.ends_with('/' + options.account_name)) host.resize(host.rfind('/'));
        if (host.starts_with(options.account_name + '.')) host.erase(0, host.find('.'));
        options.blob_storage_authority = host;
        if (host.starts_with(".blob.")) host.replace(0, 5, ".dfs");
        options.dfs_storage_authority = host;
    }
    options.background_writes = false;
    ARROW_RETURN_NOT_OK(configure_credential(options));
    return fs::AzureFileSystem::Make(options);
}

/// The subject of a request.
struct Target {
    Fields at;
    std::shared_ptr<fs::FileSystem> system;

    [[nodiscard]] bool is(std::string_view scheme) const { return at[kCloudScheme] == scheme; }
    [[nodiscard]] std::string root() const { return at[kCloudBucket] + '/' + at[kCloudPrefix]; }
    [[nodiscard]] std::string path() const { return root() + at[kCloudKey]; }
    /// The temporary blobs have one directory, since Arrow leaves a marker in each that it uses.
    [[nodiscard]] std::string temporary_stem() const {
        std::string flat = at[kCloudKey];
        std::ranges::replace(flat, '/', '~');
        return root() + std::string(kTemporaryDir) + flat;
    }
};

// --- Errors

bool is_not_found(const Status& status) {
    return arrow::internal::ErrnoFromStatus(status) == ENOENT;
}

/// Arrow reports a missing bucket like a missing object, or like an empty list. A user who may not
/// inspect the bucket gets the benefit of the doubt.
Status check_bucket(const Target& target) {
    const auto info = target.system->GetFileInfo(target.at[kCloudBucket]);
    if (!info.ok() || info->type() != fs::FileType::NotFound) return Status::OK();
    return Status::KeyError("the bucket does not exist");
}

/// Removes URL parameters, which may hold a signature, and the secrets of the environment.
std::string reason_of(const Status& status) {
    std::string text = status.message();
    for (const char* name : {"AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AZURE_STORAGE_KEY",
                             "AZURE_CLIENT_SECRET"}) {
        const std::string secret = variable(name);
        for (std::size_t at = 0; !secret.empty() && (at = text.find(secret, at)) != text.npos;) {
            text.replace(at, secret.size(), "***");
            at += 3;
        }
    }
    text.resize(std::min(text.size(), 4 * kReasonBytesMax));
    text = std::regex_replace(text, std::regex(R"(\?[^\s']+)"), "");
    text = std::regex_replace(text, std::regex(R"([\s\x00]+)"), " ");
    return text.substr(0, kReasonBytesMax);
}

/// Arrow has no error codes for S3 and Azure, so this reads the message.
Error error_of(const Target& target, const Status& status) {
    std::string text = reason_of(status);
    const auto has = [&](const char* words) { return std::regex_search(text, std::regex(words)); };
    if (status.IsKeyError() ||
        has(R"(NO_SUCH_BUCKET|\[ContainerNotFound\]|Bucket '.*' not found)")) {
        return {Fault::kInvalid, "the bucket " + target.at[kCloudBucket] + " does not exist",
                "check its name, or create it"};
    }
    if (is_not_found(status)) return {Fault::kNotFound, "there is no such object", ""};
    if (status.IsIndexError()) return {Fault::kNotFound, std::move(text), ""};
    if (status.IsCancelled()) return {Fault::kUnavailable, std::move(text), "try again"};
    if (status.IsOutOfMemory()) return {Fault::kTooLarge, std::move(text), ""};
    if (arrow::internal::ErrnoFromStatus(status) == EACCES ||
        has(R"(ACCESS_DENIED|INVALID_ACCESS_KEY_ID|SIGNATURE_DOES_NOT_MATCH|TIME_TOO_SKEWED)"
            R"(|(Expired|Invalid)Token|status 40[13]\)|status 400\) during Head|\] 40[13] )"
            R"(|Failed to get token|AuthenticationException|invalid_grant|OAuth2 access token)")) {
        const char* const sources =
            target.is("s3")   ? "AWS_ACCESS_KEY_ID, the AWS profile, or the machine's role"
            : target.is("gs") ? "GOOGLE_APPLICATION_CREDENTIALS, or the machine's service account"
                              : "AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN, or the Entra identity";
        return {Fault::kDenied, std::move(text),
                std::string("the credentials are missing, wrong or expired, or lack a permission: "
                            "check ") +
                    sources};
    }
    if (has(R"(status 507\)|Quota ?Exceeded|StorageFull)")) {
        return {Fault::kNoSpace, std::move(text), "free some space, or raise the bucket's quota"};
    }
    if (has("SSL|certificate")) {
        return {Fault::kUnavailable, std::move(text),
                std::string("for a private CA, set ") +
                    (target.is("s3") ? "AWS_CA_BUNDLE" : "SSL_CERT_FILE")};
    }
    return {Fault::kUnavailable, std::move(text), "check the endpoint, the region and the network"};
}

// --- Requests

/// A response's data. Unlike a string, it is not filled with zeros first.
struct Bytes {
    explicit Bytes(std::size_t size = 0)
        : data(std::make_unique_for_overwrite<char[]>(size)), size(size) {}
    explicit Bytes(std::string_view text) : Bytes(text.size()) { text.copy(data.get(), size); }

    std::unique_ptr<char[]> data;
    std::size_t size;
};

/// Returns the files whose paths begin with `stem`.
arrow::Result<fs::FileInfoVector> find_files(const Target& target, const std::string& stem) {
    fs::FileSelector selector;
    selector.base_dir = stem.substr(0, stem.rfind('/'));
    selector.recursive = true;
    selector.allow_not_found = true;
    ARROW_ASSIGN_OR_RAISE(fs::FileInfoVector files, target.system->GetFileInfo(selector));
    if (files.empty()) ARROW_RETURN_NOT_OK(check_bucket(target));
    std::erase_if(files, [&](const fs::FileInfo& file) {
        return !file.IsFile() || !file.path().starts_with(stem);
    });
    return files;
}

arrow::Result<Bytes> list(const Target& target, std::uint64_t bytes_max) {
    ARROW_ASSIGN_OR_RAISE(const fs::FileInfoVector files, find_files(target, target.path()));
    std::string text;
    const std::size_t root_bytes = target.root().size();
    for (const fs::FileInfo& file : files) {
        text += std::to_string(file.size()) + ' ' + file.path().substr(root_bytes) + '\0';
    }
    if (text.size() > bytes_max) return Status::OutOfMemory("the list is too long");
    return Bytes(text);
}

/// On S3, the server may have sent fewer bytes than this returns. The last byte is then kUnread.
arrow::Result<Bytes> read_range(const InputFile& file, std::uint64_t position, std::size_t size) {
    if (size > kCloudResponseBytesMax) return Status::OutOfMemory("the range exceeds 1 GiB");
    Bytes bytes(size);
    if (size == 0) return bytes;
    bytes.data[size - 1] = kUnread;
    ARROW_ASSIGN_OR_RAISE(const std::int64_t count,
                          file->ReadAt(static_cast<std::int64_t>(position),
                                       static_cast<std::int64_t>(size), bytes.data.get()));
    if (std::cmp_not_equal(count, size)) return Status::IOError("the response was incomplete");
    return bytes;
}

arrow::Result<InputFile> open_file(const Target& target) {
    auto file = target.system->OpenInputFile(target.path());
    if (is_not_found(file.status())) ARROW_RETURN_NOT_OK(check_bucket(target));
    return file;
}

/// Hashes the size and the tags that the object had when the file was opened.
arrow::Result<std::uint64_t> version_of(const InputFile& file) {
    ARROW_ASSIGN_OR_RAISE(const auto metadata, file->ReadMetadata());
    ARROW_ASSIGN_OR_RAISE(const std::int64_t size, file->GetSize());
    std::string tags;
    for (const char* name : {"ETag", "etag", "generation"}) {
        if (metadata != nullptr) tags += metadata->Get(name).ValueOr("");
    }
    if (tags.empty()) return Status::IOError("the server reports no ETag");
    return std::hash<std::string>()(std::to_string(size) + ' ' + tags);
}

arrow::Result<Bytes> find(const Target& target) {
    ARROW_ASSIGN_OR_RAISE(const InputFile file, open_file(target));
    ARROW_ASSIGN_OR_RAISE(const std::uint64_t version, version_of(file));
    return Bytes(std::to_string(file->GetSize().ValueOr(0)) + ' ' + std::to_string(version));
}

Status remove_file(const Target& target, const std::string& path) {
    const Status status = target.system->DeleteFile(path);
    return is_not_found(status) ? check_bucket(target) : status;
}

Status remove_unfinished(const Target& target) {
    if (!target.is("az")) return Status::OK();
    ARROW_ASSIGN_OR_RAISE(const auto files, find_files(target, target.temporary_stem()));
    for (const fs::FileInfo& file : files) ARROW_RETURN_NOT_OK(remove_file(target, file.path()));
    return Status::OK();
}

struct Upload {
    Target target;
    std::string path;  ///< On Azure, that of the temporary blob.
    std::shared_ptr<arrow::io::OutputStream> stream;
};

/// The state that the threads share.
class Service {
  public:
    /// Serves one stream until it ends.
    void serve(int stream);

  private:
    struct OpenFile {
        const fs::FileSystem* system;
        std::string path;
        InputFile file;
        Steady::time_point opened;
    };

    Status connect(Target& target);
    arrow::Result<Bytes> execute(const CloudRequest& request, Target& target, int stream);
    arrow::Result<Bytes> read(const Target& target, std::uint64_t position, std::uint64_t length);
    arrow::Result<Bytes> read_version(const Target& target, const CloudRequest& request);
    InputFile open_without_request(const Target& target, std::uint64_t end);
    void remember(const Target& target, InputFile file);
    Status create(const Target& target, std::uint64_t id);
    Status write(std::uint64_t id, std::uint64_t length, int stream);
    Status commit(std::uint64_t id);
    void abort(std::uint64_t id);
    arrow::Result<Upload*> find_upload(std::uint64_t id);

    std::mutex connect_mutex_;
    std::map<Fields, std::shared_ptr<fs::FileSystem>> systems_;
    /// Guards the containers below, and is never held during a request. The node sends only one
    /// request at a time for each upload.
    std::mutex mutex_;
    std::map<std::uint64_t, Upload> uploads_;
    std::vector<std::shared_ptr<arrow::io::OutputStream>> abandoned_;
    std::size_t abandoned_bytes_ = 0;
    std::deque<OpenFile> open_files_;
};

Status Service::connect(Target& target) {
    Fields key = target.at;
    key[kCloudPrefix] = key[kCloudKey] = "";
    const std::lock_guard lock(connect_mutex_);
    std::shared_ptr<fs::FileSystem>& system = systems_[key];
    const auto make = target.is("s3") ? connect_s3 : target.is("gs") ? connect_gcs : connect_azure;
    if (system == nullptr) ARROW_ASSIGN_OR_RAISE(system, make(key));
    target.system = system;
    return Status::OK();
}

/// S3 and Azure accept a size in place of a HEAD request. GCS does not, so its files stay open.
InputFile Service::open_without_request(const Target& target, std::uint64_t end) {
    const std::string path = target.path();
    if (!target.is("gs")) {
        fs::FileInfo info(path, fs::FileType::File);
        info.set_size(static_cast<std::int64_t>(end));
        return target.system->OpenInputFile(info).ValueOr(nullptr);
    }
    const std::lock_guard lock(mutex_);
    for (const OpenFile& open : open_files_) {
        const bool is_fresh = Steady::now() - open.opened < kOpenFileAgeMax;
        if (is_fresh && open.system == target.system.get() && open.path == path) return open.file;
    }
    return nullptr;
}

/// A null file only forgets the earlier one.
void Service::remember(const Target& target, InputFile file) {
    const std::lock_guard lock(mutex_);
    const std::string path = target.path();
    std::erase_if(open_files_, [&](const OpenFile& open) { return open.path == path; });
    if (file) open_files_.push_front({target.system.get(), path, std::move(file), Steady::now()});
    if (open_files_.size() > kOpenFilesMax) open_files_.pop_back();
}

// NOLINTNEXTLINE(readability-function-size): ARROW_ASSIGN_OR_RAISE counts as three nested blocks
arrow::Result<Bytes> Service::read(const Target& target, std::uint64_t position,
                                   std::uint64_t length) {
    // A caller that reads from the middle usually knows the size, so one request is enough. S3's
    // SDK writes error responses into the buffer too, and a small one could lose kUnread that way.
    if (position > 0 && position < 1ULL << 62 && length >= 4096 && length <= 64 << 20) {
        if (const InputFile file = open_without_request(target, position + length)) {
            auto bytes = read_range(file, position, length);
            if (bytes.ok() && bytes->data[length - 1] != kUnread) return bytes;
        }
    }
    ARROW_ASSIGN_OR_RAISE(InputFile file, open_file(target));
    for (int attempt = 0; attempt < 5; ++attempt) {
        ARROW_ASSIGN_OR_RAISE(const std::int64_t size, file->GetSize());
        const auto end = static_cast<std::uint64_t>(size);
        const std::uint64_t count = std::min(length, end - std::min(position, end));
        if (count == 0) return Bytes();
        auto bytes = read_range(file, position, count);
        // A file of GCS reads only the version that was opened.
        if (target.is("gs") && !is_not_found(bytes.status())) {
            if (bytes.ok()) remember(target, file);
            return bytes;
        }
        if (bytes.ok() && count == length && bytes->data[count - 1] != kUnread) return bytes;
        // The object may have been replaced between the two requests, by one of another size.
        ARROW_ASSIGN_OR_RAISE(file, open_file(target));
        if (!target.is("gs") && file->GetSize().ValueOr(-1) == size) return bytes;
    }
    return Status::IOError("the object was replaced during each attempt to read it");
}

/// Arrow has no conditional reads, so this checks the version after the read. A cached file of
/// GCS could be of an earlier version.
arrow::Result<Bytes> Service::read_version(const Target& target, const CloudRequest& request) {
    InputFile file;
    if (target.is("gs")) ARROW_ASSIGN_OR_RAISE(file, open_file(target));
    if (!file) file = open_without_request(target, request.position + request.length);
    if (!file) return Status::IOError("the object cannot be opened");
    auto bytes = read_range(file, request.position, request.length);
    ARROW_ASSIGN_OR_RAISE(file, open_file(target));
    ARROW_ASSIGN_OR_RAISE(const std::uint64_t version, version_of(file));
    if (version != request.upload_id) return Status::IndexError("it has changed");
    return bytes;
}

arrow::Result<Upload*> Service::find_upload(std::uint64_t id) {
    const std::lock_guard lock(mutex_);
    const auto found = uploads_.find(id);
    if (found == uploads_.end()) return Status::Cancelled("dlog-objects exited during the upload");
    return &found->second;
}

Status Service::create(const Target& target, std::uint64_t id) {
    Upload upload{.target = target, .path = target.path(), .stream = nullptr};
    if (target.is("az")) upload.path = target.temporary_stem() + '~' + hex(id, 16);
    ARROW_ASSIGN_OR_RAISE(upload.stream, target.system->OpenOutputStream(upload.path));
    const std::lock_guard lock(mutex_);
    uploads_.emplace(id, std::move(upload));
    return Status::OK();
}

/// Reads the request's data to its end, even after a failure.
Status Service::write(std::uint64_t id, std::uint64_t length, int stream) {
    const auto upload = find_upload(id);
    Status status = upload.status();
    const Bytes chunk(kChunkBytes);
    while (length > 0) {
        const std::size_t size = std::min(length, chunk.size);
        if (!subprocess::receive_all(stream, chunk.data.get(), size)) std::_Exit(0);
        length -= size;
        if (status.ok()) {
            status = (*upload)->stream->Write(chunk.data.get(), static_cast<std::int64_t>(size));
        }
    }
    return status;
}

Status Service::commit(std::uint64_t id) {
    ARROW_ASSIGN_OR_RAISE(const Upload* const upload, find_upload(id));
    const Target& target = upload->target;
    Status status = upload->stream->Close();
    if (status.ok() && target.is("az")) {
        status = target.system->CopyFile(upload->path, target.path());
    }
    remember(target, nullptr);
    return status;
}

/// Also releases a committed upload.
void Service::abort(std::uint64_t id) {
    std::unique_lock lock(mutex_);
    const auto entry = uploads_.extract(id);
    if (entry.empty()) return;
    const Upload& upload = entry.mapped();
    if (!upload.target.is("gs")) {
        lock.unlock();
        // After a failure, `remove_unfinished` or a lifecycle rule removes the data.
        std::ignore = upload.stream->Abort();
        if (upload.target.is("az")) std::ignore = upload.target.system->DeleteFile(upload.path);
        lock.lock();
    }
    if (upload.stream->closed()) return;
    abandoned_.push_back(upload.stream);
    abandoned_bytes_ += upload.target.is("gs") ? kGcsStreamBytes : kS3StreamBytes;
    if (abandoned_bytes_ > kAbandonedBytesMax) std::_Exit(0);
}

arrow::Result<Bytes> Service::execute(const CloudRequest& request, Target& target, int stream) {
    using enum CloudCall;
    const CloudCall call = request.call;
    const std::uint64_t id = request.upload_id;
    if (call != kWrite && call != kCommit && call != kAbort) ARROW_RETURN_NOT_OK(connect(target));
    Status status;
    switch (call) {
        case kList:
            return list(target, request.length);
        case kFind:
            return find(target);
        case kReadVersion:
            return read_version(target, request);
        case kRead:
            return read(target, request.position, request.length);
        case kCreate:
            status = create(target, id);
            break;
        case kWrite:
            status = write(id, request.length, stream);
            if (!status.ok()) abort(id);
            break;
        case kCommit:
            status = commit(id);
            [[fallthrough]];
        case kAbort:
            abort(id);
            break;
        case kRemove:
            status = remove_file(target, target.path());
            remember(target, nullptr);
            return status.ok() ? arrow::Result<Bytes>(Bytes()) : status;
        case kRemoveUnfinished:
            status = remove_unfinished(target);
            break;
    }
    if (status.ok()) return Bytes();
    // For a write, "not found" is about the bucket or the upload, and never about the object.
    if (!is_not_found(status)) return status;
    return call == kCreate ? Status::KeyError("no bucket") : Status::IOError(status.message());
}

void Service::serve(int stream) {
    CloudRequest request;
    while (subprocess::receive_all(stream, reinterpret_cast<char*>(&request), sizeof(request))) {
        std::string text(request.text_bytes, '\0');
        if (!subprocess::receive_all(stream, text.data(), text.size())) return;
        Target target;
        for (const std::string_view field : split_at(text, '\0')) target.at.emplace_back(field);
        target.at.resize(kCloudFieldCount);
        arrow::Result<Bytes> result;
        try {
            result = execute(request, target, stream);
        } catch (const std::exception& exception) {
            // Arrow lets the exceptions of Azure's credential chain through.
            if (request.call == CloudCall::kWrite) std::_Exit(1);  // The stream is out of step.
            if (request.call == CloudCall::kCommit) abort(request.upload_id);
            result = Status::IOError(exception.what());
        }
        CloudResponse response;
        if (!result.ok()) {
            const Error error = error_of(target, result.status());
            response.fault = std::to_underlying(error.fault) + 1U;
            result = Bytes(error.text + '\0' + error.hint);
        }
        response.data_bytes = result->size;
        subprocess::send_all(stream, {reinterpret_cast<const char*>(&response), sizeof(response)});
        subprocess::send_all(stream, {result->data.get(), result->size});
    }
}

void prepare_process() {
    constexpr int kEnd = kFirstStream + static_cast<int>(kCloudStreamCount);
    ::closefrom(kEnd);
    for (int stream = kFirstStream; stream < kEnd; ++stream) ::fcntl(stream, F_SETFD, FD_CLOEXEC);
    // A terminal or systemd signals the whole group, and the node may still need this process.
    for (const int signal : {SIGPIPE, SIGINT, SIGTERM, SIGHUP}) std::signal(signal, SIG_IGN);
    // Arrow's own allocator keeps much more memory.
    ::setenv("ARROW_DEFAULT_MEMORY_POOL", "system", 1);
    // The tarball's C library must not load the host's modules (daemon/executable.cc).
    std::error_code ignored;
    if (std::filesystem::read_symlink("/proc/self/exe", ignored).filename() == "dlog-loader") {
        ::__nss_configure_lookup("hosts", "files dns");
    }
}

}  // namespace

}  // namespace dlog::objects

int main(int argc, char** argv) {
    using namespace dlog::objects;
    if (argc != 2 || std::string_view(argv[1]) != "--serve") {
        std::fprintf(stderr, "%s is started by dlog, and is not run directly\n", argv[0]);
        return 2;
    }
    prepare_process();
    Service service;
    for (int stream = kFirstStream; stream < kFirstStream + int{kCloudStreamCount}; ++stream) {
        std::thread(&Service::serve, &service, stream).detach();
    }
    // The node closes all streams together, and so does its death.
    pollfd node{.fd = kFirstStream, .events = POLLRDHUP, .revents = 0};
    while (::poll(&node, 1, -1) < 1) {
    }
    std::_Exit(0);
}
