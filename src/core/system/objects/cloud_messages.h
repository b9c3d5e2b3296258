/// The requests and responses of `dlog-objects`. Both sides are of the same version and on the same
/// machine, so the headers are sent as they are in memory.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dlog::objects {

/// Each stream carries one request at a time, and has a thread of its own in `dlog-objects`.
inline constexpr std::size_t kCloudStreamCount = 16;
inline constexpr std::uint64_t kCloudResponseBytesMax = 1 << 30;

/// Unlike the name of an object in a `Store`, a key may be any text without a null character.
enum class CloudCall : std::uint64_t {
    /// The key is a prefix. The response has "SIZE KEY\0" for each object, unsorted. It may have at
    /// most `length` bytes.
    kList,
    kFind,  ///< The response is "SIZE VERSION", where the version is a number.
    kRead,  ///< Uses `position` and `length`.
    /// Like kRead, but fails with kNotFound unless the object's version is `upload_id`.
    kReadVersion,
    kCreate,  ///< Begins the upload `upload_id`.
    kWrite,   ///< `length` bytes follow the text.
    kCommit,
    kAbort,
    kRemove,
    kRemoveUnfinished,  ///< The key is a prefix.
};

/// The fields of a request's text, each of which ends with a null character.
enum CloudField : std::uint8_t {
    kCloudScheme,  ///< "s3", "gs" or "az"
    kCloudBucket,
    kCloudPrefix,    ///< The store's prefix: empty, or ends with a slash.
    kCloudEndpoint,  ///< Empty, or an HTTP(S) URL.
    kCloudRegion,
    kCloudAccount,
    kCloudCaFile,
    kCloudKey,  ///< Relative to the prefix.
    kCloudFieldCount,
};

struct CloudRequest {
    CloudCall call = CloudCall::kList;
    std::uint64_t upload_id = 0;
    std::uint64_t position = 0;
    std::uint64_t length = 0;
    std::uint64_t text_bytes = 0;
};

/// The data follows. For an error, it is the reason, a null character, and the hint.
struct CloudResponse {
    std::uint64_t fault = 0;  ///< 0 for success, or else a `Fault` plus 1.
    std::uint64_t data_bytes = 0;
};

}  // namespace dlog::objects
