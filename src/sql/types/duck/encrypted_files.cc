#include "duck/encrypted_files.h"

#include <fcntl.h>

#include <cerrno>
#include <cstdint>
#include <string>
#include <system_error>
#include <utility>

#include <duckdb/common/local_file_system.hpp>
#include <duckdb/common/virtual_file_system.hpp>

#include "files/datafile/file.h"

namespace dlog::duck {
namespace {

/// DuckDB's own handle creates and locks the file, and reports its metadata.
struct EncryptedHandle final : duckdb::FileHandle {
    EncryptedHandle(duckdb::FileSystem& files, duckdb::unique_ptr<FileHandle> opened)
        : FileHandle(files, opened->path, opened->flags),
          stored(std::move(opened)),
          file(path, flags.OpenForWriting() ? O_RDWR : O_RDONLY) {
        check(file.is_open(), "open");
    }
    void Close() override { stored->Close(); }

    void check(bool has_succeeded, const char* action) const {
        if (has_succeeded) return;
        throw duckdb::IOException("Could not %s file \"%s\": %s", action, path,
                                  std::generic_category().message(errno));
    }
    [[nodiscard]] std::uint64_t size() const {
        const auto size = file.size();
        check(size.has_value(), "stat");
        return *size;
    }
    std::size_t read(void* into, std::int64_t size, std::uint64_t at) const {
        const auto count =
            file.read(at, {static_cast<std::uint8_t*>(into), static_cast<std::size_t>(size)});
        check(count.has_value(), "read");
        return *count;
    }

    const duckdb::unique_ptr<FileHandle> stored;
    datafile::File file;
    std::uint64_t position = 0;
};

class EncryptedFiles final : public duckdb::LocalFileSystem {
  public:
    using Handle = duckdb::FileHandle;
    using Index = duckdb::idx_t;

    duckdb::unique_ptr<Handle> OpenFile(const std::string& path, duckdb::FileOpenFlags flags,
                                        duckdb::optional_ptr<duckdb::FileOpener> opener) override {
        auto stored = plain_.OpenFile(path, flags, opener);
        // Spill files have their own cipher (spill_cipher.h), and DuckDB reads cgroup limits.
        const bool is_spill = path.substr(path.rfind('/') + 1).starts_with("duckdb_temp_");
        if (!stored || is_spill || path.starts_with("/proc/") || path.starts_with("/sys/"))
            return stored;
        return duckdb::make_uniq<EncryptedHandle>(*this, std::move(stored));
    }

    void Read(Handle& handle, void* into, std::int64_t size, Index at) override {
        if (std::cmp_not_equal(own(handle).read(into, size, at), size))
            throw duckdb::IOException("Could not read enough bytes from file \"%s\"", handle.path);
    }
    std::int64_t Read(Handle& handle, void* into, std::int64_t size) override {
        const std::size_t count = own(handle).read(into, size, own(handle).position);
        own(handle).position += count;
        return static_cast<std::int64_t>(count);
    }
    void Write(Handle& handle, void* from, std::int64_t size, Index at) override {
        const ByteView bytes(static_cast<std::uint8_t*>(from), static_cast<std::size_t>(size));
        own(handle).check(own(handle).file.write(at, bytes), "write");
    }
    std::int64_t Write(Handle& handle, void* from, std::int64_t size) override {
        if (handle.flags.OpenForAppending()) own(handle).position = own(handle).size();
        Write(handle, from, size, own(handle).position);
        own(handle).position += static_cast<Index>(size);
        return size;
    }
    void Truncate(Handle& handle, std::int64_t size) override {
        own(handle).check(own(handle).file.truncate(static_cast<Index>(size)), "truncate");
    }
    bool Trim(Handle& /*handle*/, Index /*at*/, Index /*size*/) override { return false; }
    void Seek(Handle& handle, Index at) override { own(handle).position = at; }
    Index SeekPosition(Handle& handle) override { return own(handle).position; }
    void FileSync(Handle& handle) override { own(handle).stored->Sync(); }

    std::int64_t GetFileSize(Handle& handle) override {
        return static_cast<std::int64_t>(own(handle).size());
    }
    duckdb::FileMetadata Stats(Handle& handle) override {
        duckdb::FileMetadata metadata = plain_.Stats(*own(handle).stored);
        metadata.file_size = GetFileSize(handle);
        return metadata;
    }
    duckdb::timestamp_t GetLastModifiedTime(Handle& handle) override {
        return plain_.GetLastModifiedTime(*own(handle).stored);
    }
    std::string GetVersionTag(Handle& handle) override {
        return plain_.GetVersionTag(*own(handle).stored);
    }
    duckdb::FileType GetFileType(Handle& handle) override {
        return plain_.GetFileType(*own(handle).stored);
    }

  private:
    static EncryptedHandle& own(Handle& handle) { return static_cast<EncryptedHandle&>(handle); }

    duckdb::LocalFileSystem plain_;
};

}  // namespace

void encrypt_data_files(duckdb::DBConfig& config) {
    if (!datafile::is_encrypted()) return;
    config.file_system =
        duckdb::make_uniq<duckdb::VirtualFileSystem>(duckdb::make_uniq<EncryptedFiles>());
}

}  // namespace dlog::duck
