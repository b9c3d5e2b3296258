/// Builds and queries minimal perfect hash functions over 64-bit key hashes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/siphash.h"

namespace dlog::hashing {

/// The enum values are stored in files.
enum class Builder : std::uint8_t { kPtHash, kBbHash, kRecSplit, kChd, kBdz };
inline constexpr std::array kBuilders{Builder::kPtHash, Builder::kBbHash, Builder::kRecSplit,
                                      Builder::kChd, Builder::kBdz};

/// "pthash", "bbhash", "recsplit", "chd" or "bdz".
[[nodiscard]] std::string_view name_of(Builder builder);
[[nodiscard]] std::optional<Builder> builder_named(std::string_view name);

struct Secret {
    std::uint64_t low = 0;
    std::uint64_t high = 0;
    bool operator==(const Secret&) const = default;
};

/// SipHash-1-3. With 10 million keys, about one secret in 370,000 produces a collision.
[[nodiscard]] inline std::uint64_t hash_key(std::string_view key, Secret secret) {
    return SipHash<1, 3>::of(as_bytes(key), secret.low, secret.high);
}

/// Calls `work` once for each index below `count`, in any order and on any thread, and returns when
/// all calls have finished.
using ForEach =
    std::function<void(std::size_t count, const std::function<void(std::size_t)>& work)>;
/// A sequential ForEach that runs on the calling thread.
void one_by_one(std::size_t count, const std::function<void(std::size_t)>& work);

inline constexpr std::size_t kKeysMax = UINT32_MAX;

/// Builds a function over at most kKeysMax sorted, distinct hashes. Returns nothing if they are too
/// unevenly distributed; the caller should then rehash the keys with another secret.
[[nodiscard]] std::optional<std::vector<std::uint8_t>> build_function(
    std::span<const std::uint64_t> hashes, Builder builder, const ForEach& for_each);

/// A view of a serialized function, whose bytes must outlive it. Lookups are thread-safe.
class PerfectHash {
  public:
    /// Returns nothing if the bytes are not a valid function for `key_count` keys.
    [[nodiscard]] static std::optional<PerfectHash> view(ByteView bytes, Builder builder,
                                                         std::uint32_t key_count);

    /// Returns the index of the key with this hash, below the key count, which must not be 0.
    [[nodiscard]] std::uint32_t index_of(std::uint64_t hash) const {
        DLOG_ASSERT(part_count_ > 0);
        return index_of_(bytes_, part_count_, hash);
    }

  private:
    using IndexOf = std::uint32_t (*)(const std::uint8_t*, std::uint32_t, std::uint64_t);
    PerfectHash(const std::uint8_t* bytes, IndexOf look_up, std::uint32_t part_count)
        : bytes_(bytes), index_of_(look_up), part_count_(part_count) {}

    const std::uint8_t* bytes_;
    IndexOf index_of_;
    std::uint32_t part_count_;
};

}  // namespace dlog::hashing
