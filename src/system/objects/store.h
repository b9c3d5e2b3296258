/// A place that keeps named objects: a folder, or a bucket of S3.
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
    kExists,       ///< The object was to be written only if it is absent.
    kNoSpace,      ///< The disk or a quota is full.
    kDenied,       ///< Permissions or credentials are missing or wrong.
    kInvalid,      ///< The name, the location or a setting is not valid.
    kTooLarge,     ///< The object is larger than the caller's limit, or the store's.
    kUnavailable,  ///< The device or the server failed, also after retries.
};

struct Error {
    Fault fault = Fault::kUnavailable;
    std::string text;  ///< What went wrong and where: "cannot write backups/x: no space left…".
    std::string hint;  ///< What to do about it; may be empty.
};

template <class T>
using Result = std::expected<T, Error>;

inline constexpr std::size_t kNameBytesMax = 768;
inline constexpr std::size_t kNameDepthMax = 8;

/// A name has up to kNameDepthMax parts with "/" between them. A part has 1 to 255 letters, digits
/// and ". _ - = + , @", and is neither "." nor "..". Stores refuse other names with kInvalid and do
/// not list them, so a name from outside never leads out of a store.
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
    /// Fails with kExists if the object is there. Of two such writes at most one succeeds.
    bool only_if_absent = false;
    /// Other users of the machine cannot read the file. In a bucket, its policy decides.
    bool is_secret = false;
};

/// Writes one object, which appears whole at `commit` or not at all. One call runs at a time. After
/// a failed call, what was written is removed, and later calls return the same error.
class Writer {
  public:
    virtual ~Writer() = default;
    /// Appends the parts; the caller does not change their bytes afterwards. Calls of a megabyte or
    /// more reach the speed of the disk.
    virtual port::Task<Result<void>> write(std::vector<Buffer> parts) = 0;
    /// Returns when the object is on stable storage under its name. It replaces an older one.
    /// After kUnavailable the object may be there all the same, and then it is whole.
    virtual port::Task<Result<void>> commit() = 0;
    /// Removes what was written; does nothing after `commit`. A writer that is only dropped leaves
    /// its bytes for `Store::remove_unfinished`, as a killed process does.
    virtual port::Task<void> abort() = 0;
};
using WriterPtr = std::unique_ptr<Writer>;

/// Belongs to one core, and outlives its writers. Several calls may run at a time.
class Store {
  public:
    virtual ~Store() = default;
    /// The path or URL, for messages.
    [[nodiscard]] virtual const std::string& location() const = 0;

    /// All objects whose names begin with `prefix`, at any depth, sorted by name. A folder that
    /// does not exist has none.
    virtual port::Task<Result<std::vector<Entry>>> list(std::string prefix) = 0;
    /// Reads `length` bytes from `position` on; fewer only at the object's end.
    virtual port::Task<Result<Buffer>> read(std::string name, std::uint64_t position,
                                            std::size_t length) = 0;
    virtual port::Task<Result<WriterPtr>> create(std::string name, WriteOptions options) = 0;
    /// An object that is not there is no error.
    virtual port::Task<Result<void>> remove(std::string name) = 0;
    /// Removes what writers of names with this prefix have left behind. A writer that is still at
    /// work there fails.
    virtual port::Task<Result<void>> remove_unfinished(std::string prefix) = 0;

    /// Reads a whole object; kTooLarge if it has more than `bytes_max`.
    port::Task<Result<Buffer>> get(std::string name, std::size_t bytes_max);
    /// Writes a whole object, atomically and to stable storage.
    port::Task<Result<void>> put(std::string name, Buffer contents, WriteOptions options = {});
};
using StorePtr = std::unique_ptr<Store>;

}  // namespace dlog::objects
