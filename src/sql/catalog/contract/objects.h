/// The engine's access to object stores, for external tables and COPY. The node holds the
/// credentials and authorizes every request (docs/decisions/0063-external-tables.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "contract/error.h"
#include "contract/topic.h"

namespace dlog::contract {

struct ObjectInfo {
    /// Without parameters and wildcards: `s3://lake/sales/city=New%20York/a.parquet`. It is not
    /// encoded, so `%`, `?` and `*` are part of the key.
    std::string url;
    std::int64_t size_bytes = 0;
};

/// The objects that one listing has found, each at one version. Thread-safe. A statement must not
/// use the set of an earlier statement.
class ObjectSet {
  public:
    virtual ~ObjectSet() = default;
    /// Sorted by URL. Empty if a glob or a directory has no object.
    [[nodiscard]] virtual std::span<const ObjectInfo> objects() const = 0;
    /// Fills `into` from `objects()[index]`. The range may have any size, but must lie within the
    /// object. Each call is a request to the store, so read a megabyte or more where possible.
    /// Fails with 55000 if the object has changed or vanished.
    [[nodiscard]] virtual Result<void> read(std::size_t index, std::int64_t position,
                                            std::span<char> into) = 0;
};

/// Writes one object, which appears atomically at `commit` and replaces any older one. Destroying
/// the writer before that aborts the upload. Not thread-safe.
class ObjectWriter {
  public:
    virtual ~ObjectWriter() = default;
    /// Appends any number of bytes. Small writes are buffered, up to a megabyte.
    [[nodiscard]] virtual Result<void> write(std::string_view bytes) = 0;
    /// After an error the object may exist, but never partially.
    [[nodiscard]] virtual Result<void> commit() = 0;
    /// Undoes `commit`, even one that was cancelled, by deleting the object. After a cancellation
    /// the node does so in the background. Must be the last call.
    [[nodiscard]] virtual Result<void> remove() = 0;
};

/// Belongs to one session's `Log`, which must outlive all that it returns. Thread-safe; calls
/// block, and fail with 57014 when the statement is cancelled. URLs are given as the user wrote
/// them (schema/external.h). Errors name the object: 42501 without the privilege, 22023 for an
/// invalid URL or key, 54000 at a limit, 58030 if the store fails or rejects the credentials.
///
/// Creating a topic with `external.definition` needs no call: the node checks it, also in
/// `Log::check_create`.
class Objects {
  public:
    virtual ~Objects() = default;

    /// Lists the objects of an external table. Needs SELECT on the table.
    [[nodiscard]] virtual Result<std::shared_ptr<ObjectSet>> open_table(const Topic& table) = 0;
    /// Lists the objects that a URL selects, at most 100,000. Needs SELECT on an external location
    /// above it. Fails with 42704 if the URL names a single object that does not exist. Stored SQL,
    /// such as a view, must never reach this call, because only the session's user is checked.
    [[nodiscard]] virtual Result<std::shared_ptr<ObjectSet>> open_url(std::string_view url) = 0;

    /// Checks that the user may write to `url`, which needs INSERT on an external location above
    /// it. Returns whether `url` ends with a slash and has data files beneath it.
    [[nodiscard]] virtual Result<bool> check_target(std::string_view url) = 0;
    /// Begins the object `url`, or if that ends with a slash, the object `name` beneath it, such
    /// as `year=2026/data_0.parquet`. The sessions of an engine on one core can have 256 unfinished
    /// objects, which buffer at most 256 MiB in the node; each counts with its first 8 MiB. A
    /// session can have 16,384 writers, including the committed ones.
    [[nodiscard]] virtual Result<std::unique_ptr<ObjectWriter>> create(std::string_view url,
                                                                       std::string_view name) = 0;
};

}  // namespace dlog::contract
