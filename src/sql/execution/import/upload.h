/// Stores the files that a client uploads.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/stream_decompressor.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// The bytes that the readers parse. Throws DuckDB exceptions.
class FileSource {
  public:
    virtual ~FileSource() = default;

    virtual void read(std::size_t at, std::size_t count, char* to) = 0;
    /// Throws if the statement was cancelled.
    virtual void check_cancel() const = 0;
    [[nodiscard]] virtual duckdb::DatabaseInstance& database() const = 0;
    /// If true, each read is a network request, so DuckDB coalesces the ranges of a Parquet file.
    [[nodiscard]] virtual bool is_remote() const { return false; }
};

/// A range of a source's decompressed bytes.
struct UploadedFile {
    FileSource* source = nullptr;
    /// For messages. Empty if the client gave none.
    std::string name;
    std::size_t offset = 0;
    std::size_t size = 0;

    void read(std::size_t at, std::size_t count, void* to) const;
    /// Returns fewer than `count` bytes if the file ends before.
    [[nodiscard]] std::string bytes_at(std::size_t at, std::size_t count) const;
    /// Throws 22P04 with the file's name.
    [[noreturn]] void fail(const std::string& message, std::string hint = {},
                           std::string detail = {}) const;
};

/// Decompresses files into blocks of DuckDB's buffer manager. Only the last few blocks that were
/// used stay in memory. The others spill, encrypted, and the spill limit bounds their size. Throws
/// DuckDB exceptions. Not thread-safe. Must not outlive `database`.
class Upload final : public FileSource {
  public:
    /// `check_cancel` throws if the statement was cancelled.
    Upload(duckdb::DatabaseInstance& database, std::function<void()> check_cancel);
    Upload(const Upload&) = delete;
    Upload& operator=(const Upload&) = delete;

    void begin_file(std::string name);
    void append(std::string_view bytes);
    void end_file();

    [[nodiscard]] const std::vector<UploadedFile>& files() const { return files_; }
    [[nodiscard]] duckdb::DatabaseInstance& database() const override { return database_; }
    void check_cancel() const override { check_cancel_(); }
    void read(std::size_t at, std::size_t count, char* to) override;

  private:
    /// Detects the compression from the file's first bytes.
    void take_head();
    void decompress(std::string_view bytes);
    void store(std::string_view bytes);
    /// Allocates the block if it is the first one past the end.
    duckdb::BufferHandle pin(std::size_t block);
    void spill_oldest();

    duckdb::DatabaseInstance& database_;
    duckdb::BufferManager& buffers_;
    const std::function<void()> check_cancel_;
    std::vector<duckdb::shared_ptr<duckdb::BlockHandle>> blocks_;
    std::deque<std::size_t> resident_;
    std::size_t size_ = 0;
    std::vector<UploadedFile> files_;
    /// The first bytes of the current file, until its compression is known.
    std::optional<std::string> head_;
    std::optional<codec::StreamDecompressor> decompressor_;
    std::string decompressed_;
};

/// A connection for DuckDB's readers, which can open one file and no other. It is separate from the
/// session's, so that an internal error, which some corruption causes, affects no transaction.
class FileConnection {
  public:
    /// The file appears to end with `suffix`.
    explicit FileConnection(const UploadedFile& file, std::string suffix = {});
    FileConnection(const FileConnection&) = delete;
    FileConnection& operator=(const FileConnection&) = delete;
    ~FileConnection();

    [[nodiscard]] duckdb::ClientContext& context() const { return *connection_.context; }
    /// Unique in the process, because DuckDB caches the contents of files by their names.
    [[nodiscard]] const std::string& path() const { return path_; }

  private:
    const std::string path_;
    duckdb::Connection connection_;
};

}  // namespace dlog::duck
