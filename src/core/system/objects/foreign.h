/// Access to objects that other programs write, for external tables and COPY. Unlike those of a
/// `Store`, they may have any key, and may change at any time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "objects/store.h"
#include "port/ports.h"

namespace dlog::objects {

/// Marks the temporary objects of uploads, which are never listed.
inline constexpr std::string_view kUnfinishedInfix = "~unfinished";

struct ForeignObject {
    std::string key;
    std::uint64_t size_bytes = 0;
    /// Changes with the contents. Empty if the store's listings have none.
    std::string version = {};
};

/// The parameters and the result of one listing. It may be used on another thread meanwhile.
struct Selection {
    static constexpr std::size_t kScannedMax = 1'000'000;
    static constexpr std::size_t kKeptBytesMax = 32 << 20;

    std::string prefix;
    /// The prefix is the key of the only wanted object.
    bool is_single = false;
    /// For a key that ends with a slash, returns whether an object beneath it may be wanted.
    std::function<bool(std::string_view key)> wants;
    /// The listing ends early when it has this many objects.
    std::size_t count_max = 1;

    std::vector<ForeignObject> objects = {};  ///< Unsorted.
    std::size_t scanned = 0;
    std::size_t kept_bytes = 0;

    [[nodiscard]] bool is_full() const { return objects.size() >= count_max; }
    /// Keeps the object if it is wanted. Fails with kTooLarge beyond either limit.
    [[nodiscard]] Result<void> offer(ForeignObject object);
};

/// Belongs to one core, and must outlive its writers. The caller must validate the keys.
class ForeignStore {
  public:
    virtual ~ForeignStore() = default;
    /// Offers the objects that begin with the prefix.
    virtual port::Task<Result<void>> select(Selection* selection) = 0;
    /// Reads exactly `length` bytes, at least one, from within the object. Sets its version if that
    /// is empty. Fails with kNotFound if the object has vanished, or has another size or version.
    virtual port::Task<Result<Buffer>> read_version(ForeignObject* object, std::uint64_t position,
                                                    std::size_t length) = 0;
    virtual port::Task<Result<WriterPtr>> upload(std::string key) = 0;
    virtual port::Task<Result<void>> erase(std::string key) = 0;
    /// Like `Store::cancel`, if that is possible without affecting other stores.
    virtual void cancel_requests() {}
};

/// Returns the error of `read_version` for an object that has changed.
[[nodiscard]] Error changed_object(std::string_view url);

/// Runs a blocking function on another thread, and resumes on the caller's core.
using RunBlocking = std::function<port::Task<void>(std::function<void()>)>;

/// `root` is an absolute path that ends with a slash. A key is an absolute path beneath it, without
/// its first slash. Symbolic links beneath the root are errors, and are never followed.
[[nodiscard]] std::shared_ptr<ForeignStore> open_foreign_dir(const port::Ports& ports,
                                                             std::string root, RunBlocking run);
/// `bucket` is what `open_store` has returned for a bucket's URL without a prefix.
[[nodiscard]] std::shared_ptr<ForeignStore> as_foreign(StorePtr bucket);

}  // namespace dlog::objects
