/// The interface of an object store: a directory, or a bucket of S3, GCS or Azure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "port/task.h"

namespace dlog::objects {

enum class Fault : std::uint8_t {
    kNotFound,     ///< The store has no object of that name.
    kExists,       ///< An `only_if_absent` write found an existing object.
    kNoSpace,      ///< The disk or a quota is full.
    kDenied,       ///< Permissions or credentials are missing or wrong.
    kInvalid,      ///< The name, the location or a setting is not valid.
    kTooLarge,     ///< The object is larger than the caller's limit, or the store's.
    kUnavailable,  ///< The device or the server failed, even after retries.
};

struct Error {
    Fault fault = Fault::kUnavailable;
    std::string text;  ///< What went wrong and where: "cannot write backups/x: no space left…".
    std::string hint;  ///< A suggested fix. May be empty.
};

template <class T>
using Result = std::expected<T, Error>;

inline constexpr std::size_t kNameBytesMax = 768;
inline constexpr std::size_t kNameDepthMax = 8;

/// A name has up to kNameDepthMax segments separated by "/". A segment has 1 to 255 letters, digits
/// and ". _ - = + , @", and is neither "." nor "..". Stores reject other names with kInvalid and do
/// not list them, which prevents path traversal.
[[nodiscard]] bool is_valid_name(std::string_view name);
[[nodiscard]] Result<void> check_name(std::string_view name);
/// A prefix is the beginning of a valid name. It may be empty.
[[nodiscard]] Result<void> check_prefix(std::string_view prefix);

struct Entry {
    std::string name;
    std::uint64_t size_bytes = 0;

    bool operator==(const Entry&) const = default;
};

struct WriteOptions {
    /// Fails with kExists if the object exists. Of two concurrent such writes, at most one
    /// succeeds. The vendors' SDKs cannot do this, so their stores fail with kInvalid.
    bool only_if_absent = false;
    /// Makes the file readable only by its owner. In S3, the bucket policy controls access instead.
    bool is_secret = false;
};

/// Writes one object, which appears atomically at `commit`. Calls must not overlap. After a failed
/// call, the partial data is removed, and later calls return the same error.
class Writer {
  public:
    virtual ~Writer() = default;
    /// Appends the buffers, which the caller must not modify afterwards. Writes of a megabyte or
    /// more reach full disk throughput.
    virtual port::Task<Result<void>> write(std::vector<Buffer> parts) = 0;
    /// Returns when the object is durable under its name, replacing any older one. After
    /// kUnavailable the object may still have been created, but never partially.
    virtual port::Task<Result<void>> commit() = 0;
    /// Removes the partial data. Does nothing after `commit`. A writer destroyed without `abort`
    /// leaves its data for `Store::remove_unfinished`, as a killed process does.
    virtual port::Task<void> abort() = 0;
};
using WriterPtr = std::unique_ptr<Writer>;

/// Belongs to one core, and must outlive its writers. Calls may run concurrently.
class Store {
  public:
    virtual ~Store() = default;
    /// The path or URL, for messages.
    [[nodiscard]] virtual const std::string& location() const = 0;

    /// Lists all objects whose names begin with `prefix`, at any depth, sorted by name. A missing
    /// directory is treated as empty.
    virtual port::Task<Result<std::vector<Entry>>> list(std::string prefix) = 0;
    /// Reads `length` bytes starting at `position`. Returns fewer only at the end of the object.
    virtual port::Task<Result<Buffer>> read(std::string name, std::uint64_t position,
                                            std::size_t length) = 0;
    virtual port::Task<Result<WriterPtr>> create(std::string name, WriteOptions options) = 0;
    /// Succeeds if the object does not exist.
    virtual port::Task<Result<void>> remove(std::string name) = 0;
    /// Removes the uncommitted data of objects with this prefix. Any such writer that is still
    /// active fails.
    virtual port::Task<Result<void>> remove_unfinished(std::string prefix) = 0;
    /// Makes current and later requests fail soon instead of waiting for a server, at shutdown.
    virtual void cancel() {}

    /// Reads a whole object. Fails with kTooLarge if it exceeds `bytes_max`.
    port::Task<Result<Buffer>> get(std::string name, std::size_t bytes_max);
    /// Writes a whole object atomically and durably.
    port::Task<Result<void>> put(std::string name, Buffer contents, WriteOptions options = {});
};
using StorePtr = std::unique_ptr<Store>;

}  // namespace dlog::objects
