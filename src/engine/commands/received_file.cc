#include "commands/received_file.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstring>

#include <duckdb/common/multi_file/multi_file_list.hpp>
#include <duckdb/storage/buffer_manager.hpp>
#include <duckdb/storage/object_cache.hpp>

#include "base/assert.h"

namespace dlog::duck {
namespace {

using duckdb::FileHandle;

std::string new_name() {
    static std::atomic<std::uint64_t> count = 0;
    return "received-" + std::to_string(++count) + ".parquet";
}

class OneFile final : public duckdb::FileSystem {
  public:
    explicit OneFile(const ReceivedFile& file) : file_(file) {}

    duckdb::unique_ptr<FileHandle> OpenFile(
        const std::string& path, duckdb::FileOpenFlags flags,
        duckdb::optional_ptr<duckdb::FileOpener> /*opener*/) override {
        if (path != file_.name()) throw duckdb::IOException("the file refers to another file");
        return duckdb::make_uniq<Handle>(*this, path, flags);
    }
    void Read(FileHandle& /*handle*/, void* to, std::int64_t count, duckdb::idx_t at) override {
        file_.read(at, static_cast<std::size_t>(count), to);
    }
    std::int64_t GetFileSize(FileHandle& /*handle*/) override {
        return static_cast<std::int64_t>(file_.size());
    }
    duckdb::timestamp_t GetLastModifiedTime(FileHandle& /*handle*/) override {
        return duckdb::timestamp_t(0);
    }
    bool CanSeek() override { return true; }
    bool OnDiskFile(FileHandle& /*handle*/) override { return true; }
    std::string GetName() const override { return "OneFile"; }

  protected:
    duckdb::unique_ptr<duckdb::MultiFileList> GlobFilesExtended(
        const std::string& /*path*/, const duckdb::FileGlobInput& /*input*/,
        duckdb::optional_ptr<duckdb::FileOpener> /*opener*/) override {
        return duckdb::make_uniq<duckdb::SimpleMultiFileList>(
            duckdb::vector<duckdb::OpenFileInfo>{duckdb::OpenFileInfo(file_.name())});
    }
    bool SupportsGlobExtended() const override { return true; }

  private:
    struct Handle : FileHandle {
        using FileHandle::FileHandle;
        void Close() override {}
    };

    const ReceivedFile& file_;
};

}  // namespace

ReceivedFile::ReceivedFile(duckdb::DatabaseInstance& database)
    : database_(database),
      buffers_(duckdb::BufferManager::GetBufferManager(database)),
      name_(new_name()) {}

ReceivedFile::~ReceivedFile() {
    // DuckDB caches the footer of every file that it reads, keyed by file name.
    database_.GetObjectCache().Delete("parquet_metadata-" + name_);
}

void ReceivedFile::append(std::string_view bytes) {
    const std::size_t block_bytes = buffers_.GetBlockSize();
    while (!bytes.empty()) {
        const std::size_t used = size_ % block_bytes;
        duckdb::BufferHandle block =
            used == 0 ? buffers_.Allocate(duckdb::MemoryTag::EXTENSION, block_bytes, false)
                      : buffers_.Pin(blocks_.back());
        if (used == 0) blocks_.push_back(block.GetBlockHandle());
        const std::size_t count = std::min(bytes.size(), block_bytes - used);
        std::memcpy(block.Ptr() + used, bytes.data(), count);
        bytes.remove_prefix(count);
        size_ += count;
    }
    DLOG_ASSERT(blocks_.size() == (size_ + block_bytes - 1) / block_bytes, blocks_.size(), size_);
}

void ReceivedFile::read(std::size_t at, std::size_t count, void* to) const {
    if (at > size_ || count > size_ - at)
        throw duckdb::IOException("the file refers to bytes past its end");
    const std::size_t block_bytes = buffers_.GetBlockSize();
    for (std::size_t done = 0; done < count;) {
        auto handle = blocks_[(at + done) / block_bytes];
        const duckdb::BufferHandle block = buffers_.Pin(handle);
        const std::size_t skipped = (at + done) % block_bytes;
        const std::size_t part = std::min(count - done, block_bytes - skipped);
        std::memcpy(static_cast<char*>(to) + done, block.Ptr() + skipped, part);
        done += part;
    }
}

duckdb::unique_ptr<duckdb::FileSystem> ReceivedFile::file_system() const {
    return duckdb::make_uniq<OneFile>(*this);
}

}  // namespace dlog::duck
