#include "import/upload.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <utility>

#include <duckdb/common/multi_file/multi_file_list.hpp>
#include <duckdb/main/client_data.hpp>
#include <duckdb/storage/buffer/block_handle.hpp>
#include <duckdb/storage/buffer_manager.hpp>
#include <duckdb/storage/object_cache.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

using duckdb::FileHandle;

/// 32 MiB, in DuckDB's blocks of 256 KiB.
constexpr std::size_t kResidentUploadBlocks = 128;
constexpr std::size_t kCompressionMagicBytes = 4;

std::string new_upload_path() {
    static std::atomic<std::uint64_t> count = 0;
    return "upload-" + std::to_string(++count);
}

void expect_decompressed(const UploadedFile& file, const codec::Result<void>& result) {
    if (result) return;
    file.fail("cannot decompress the file: " + std::string(codec::error_text(result.error())),
              "Check that the file is complete, for example with gzip -t or zstd -t.");
}

class OneFile final : public duckdb::FileSystem {
  public:
    OneFile(UploadedFile file, std::string suffix, std::string path)
        : file_(std::move(file)),
          suffix_(std::move(suffix)),
          size_(file_.size + suffix_.size()),
          path_(std::move(path)) {}

    duckdb::unique_ptr<FileHandle> OpenFile(
        const std::string& path, duckdb::FileOpenFlags flags,
        duckdb::optional_ptr<duckdb::FileOpener> /*opener*/) override {
        if (path != path_) throw duckdb::IOException("the file refers to another file");
        return duckdb::make_uniq<Handle>(*this, path, flags);
    }
    void Read(FileHandle& /*handle*/, void* to, std::int64_t count, duckdb::idx_t at) override {
        const auto wanted = static_cast<std::size_t>(count);
        if (at > size_ || wanted > size_ - at)
            throw duckdb::IOException("the file refers to bytes past its end");
        const std::size_t stored = at < file_.size ? std::min(wanted, file_.size - at) : 0;
        if (stored > 0) file_.read(at, stored, to);
        if (stored < wanted)
            suffix_.copy(static_cast<char*>(to) + stored, wanted - stored,
                         at + stored - file_.size);
    }
    std::int64_t Read(FileHandle& handle, void* to, std::int64_t count) override {
        std::size_t& at = handle.Cast<Handle>().position;
        const std::size_t part = std::min(static_cast<std::size_t>(count), size_ - at);
        Read(handle, to, static_cast<std::int64_t>(part), std::exchange(at, at + part));
        return static_cast<std::int64_t>(part);
    }
    void Seek(FileHandle& handle, duckdb::idx_t at) override {
        handle.Cast<Handle>().position = std::min<std::size_t>(at, size_);
    }
    duckdb::idx_t SeekPosition(FileHandle& handle) override {
        return handle.Cast<Handle>().position;
    }
    std::int64_t GetFileSize(FileHandle& /*handle*/) override {
        return static_cast<std::int64_t>(size_);
    }
    duckdb::timestamp_t GetLastModifiedTime(FileHandle& /*handle*/) override {
        return duckdb::timestamp_t(0);
    }
    bool CanSeek() override { return true; }
    bool OnDiskFile(FileHandle& /*handle*/) override { return !file_.source->is_remote(); }
    std::string GetName() const override { return "OneFile"; }

  protected:
    duckdb::unique_ptr<duckdb::MultiFileList> GlobFilesExtended(
        const std::string& /*path*/, const duckdb::FileGlobInput& /*input*/,
        duckdb::optional_ptr<duckdb::FileOpener> /*opener*/) override {
        return duckdb::make_uniq<duckdb::SimpleMultiFileList>(
            duckdb::vector<duckdb::OpenFileInfo>{duckdb::OpenFileInfo(path_)});
    }
    bool SupportsGlobExtended() const override { return true; }

  private:
    struct Handle : FileHandle {
        using FileHandle::FileHandle;
        void Close() override {}
        std::size_t position = 0;
    };

    const UploadedFile file_;
    const std::string suffix_;
    const std::size_t size_;
    const std::string path_;
};

}  // namespace

void UploadedFile::read(std::size_t at, std::size_t count, void* to) const {
    DLOG_ASSERT(at <= size && count <= size - at, at, count, size);
    source->read(offset + at, count, static_cast<char*>(to));
}

std::string UploadedFile::bytes_at(std::size_t at, std::size_t count) const {
    std::string bytes(std::min(count, size - std::min(at, size)), '\0');
    if (!bytes.empty()) read(at, bytes.size(), bytes.data());
    return bytes;
}

void UploadedFile::fail(const std::string& message, std::string hint, std::string detail) const {
    raise({.sqlstate = sqlstate::kBadCopyFileFormat,
           .message = name.empty() ? message : printable(name) + ": " + message,
           .detail = std::move(detail),
           .hint = std::move(hint)});
}

Upload::Upload(duckdb::DatabaseInstance& database, std::function<void()> check_cancel)
    : database_(database),
      buffers_(duckdb::BufferManager::GetBufferManager(database)),
      check_cancel_(std::move(check_cancel)) {}

void Upload::begin_file(std::string name) {
    DLOG_ASSERT(!head_ && !decompressor_);
    files_.push_back({.source = this, .name = std::move(name), .offset = size_});
    head_.emplace();
}

void Upload::append(std::string_view bytes) {
    if (head_) {
        *head_ += bytes;
        if (head_->size() >= kCompressionMagicBytes) take_head();
    } else if (decompressor_) {
        decompress(bytes);
    } else {
        store(bytes);
    }
}

void Upload::end_file() {
    if (head_) take_head();
    if (decompressor_) expect_decompressed(files_.back(), decompressor_->finish());
    decompressor_.reset();
    files_.back().size = size_ - files_.back().offset;
}

void Upload::take_head() {
    const std::string head = *std::exchange(head_, std::nullopt);
    const codec::Compression compression = codec::file_compression(as_bytes(head));
    if (compression != codec::Compression::kNone) decompressor_.emplace(compression);
    append(head);
}

void Upload::decompress(std::string_view bytes) {
    decompressed_.resize(buffers_.GetBlockSize());
    const MutableBytes window(reinterpret_cast<std::uint8_t*>(decompressed_.data()),
                              decompressed_.size());
    ByteView input = as_bytes(bytes);
    for (bool is_full = false; !input.empty() || is_full;) {
        check_cancel_();
        const auto count = decompressor_->read(input, window);
        if (!count) expect_decompressed(files_.back(), std::unexpected(count.error()));
        store({decompressed_.data(), *count});
        is_full = *count == window.size();
    }
}

void Upload::store(std::string_view bytes) {
    const std::size_t block_bytes = buffers_.GetBlockSize();
    while (!bytes.empty()) {
        const std::size_t used = size_ % block_bytes;
        const std::size_t count = std::min(bytes.size(), block_bytes - used);
        std::memcpy(pin(size_ / block_bytes).Ptr() + used, bytes.data(), count);
        bytes.remove_prefix(count);
        size_ += count;
    }
    DLOG_ASSERT(blocks_.size() == (size_ + block_bytes - 1) / block_bytes, blocks_.size(), size_);
}

void Upload::read(std::size_t at, std::size_t count, char* to) {
    DLOG_ASSERT(at + count <= size_, at, count, size_);
    const std::size_t block_bytes = buffers_.GetBlockSize();
    for (std::size_t done = 0; done < count;) {
        const std::size_t skipped = (at + done) % block_bytes;
        const std::size_t part = std::min(count - done, block_bytes - skipped);
        std::memcpy(to + done, pin((at + done) / block_bytes).Ptr() + skipped, part);
        done += part;
    }
}

duckdb::BufferHandle Upload::pin(std::size_t block) {
    if (std::ranges::find(resident_, block) == resident_.end()) {
        if (resident_.size() == kResidentUploadBlocks) spill_oldest();
        resident_.push_back(block);
    }
    if (block < blocks_.size()) return buffers_.Pin(blocks_[block]);
    auto handle = buffers_.Allocate(duckdb::MemoryTag::EXTENSION, buffers_.GetBlockSize(), false);
    blocks_.push_back(handle.GetBlockHandle());
    return handle;
}

// DuckDB itself would spill only once the upload had filled the memory of all statements.
void Upload::spill_oldest() {
    duckdb::BlockMemory& memory = blocks_[resident_.front()]->GetMemory();
    resident_.pop_front();
    try {
        auto lock = memory.GetLock();
        if (memory.CanUnload()) memory.Unload(lock);
    } catch (const duckdb::OutOfMemoryException&) {
        raise(sqlstate::kOutOfMemory,
              "the node has no spill space for more than " + std::to_string(size_ >> 20) +
                  " MiB of uncompressed files",
              "An import may use half of the free space in the node's data directory. Free some "
              "space, or split the data into several imports.");
    }
}

FileConnection::FileConnection(const UploadedFile& file, std::string suffix)
    : path_(new_upload_path()), connection_(file.source->database()) {
    duckdb::ClientData::Get(context()).client_file_system =
        duckdb::make_uniq<OneFile>(file, std::move(suffix), path_);
    connection_.BeginTransaction();
}

FileConnection::~FileConnection() {
    // DuckDB caches the footer of every Parquet file that it reads.
    context().db->GetObjectCache().Delete("parquet_metadata-" + path_);
}

}  // namespace dlog::duck
