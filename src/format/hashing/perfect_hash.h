/// A minimal perfect hash function over the 64-bit hashes of keys: how it is built, and asked.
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

/// The numbers are stored in files.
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

/// SipHash-1-3. Among 10 million keys, two have the same hash under one secret in 370,000.
[[nodiscard]] inline std::uint64_t hash_key(std::string_view key, Secret secret) {
    return SipHash<1, 3>::of(as_bytes(key), secret.low, secret.high);
}

/// Calls `work` once with each number below `count`, in any order and on any threads, and returns
/// when all calls have.
using ForEach =
    std::function<void(std::size_t count, const std::function<void(std::size_t)>& work)>;
/// A ForEach on the calling thread.
void one_by_one(std::size_t count, const std::function<void(std::size_t)>& work);

inline constexpr std::size_t kKeysMax = UINT32_MAX;

/// Builds the function of at most kKeysMax hashes, which ascend and differ. Returns nothing if they
/// are far from evenly spread: hash the keys with another secret then.
[[nodiscard]] std::optional<std::vector<std::uint8_t>> build_function(
    std::span<const std::uint64_t> hashes, Builder builder, const ForEach& for_each);

/// Views the bytes of a function, which outlive it. Any number of threads may ask it.
class PerfectHash {
  public:
    /// Returns nothing if the bytes are no function of `key_count` keys.
    [[nodiscard]] static std::optional<PerfectHash> view(ByteView bytes, Builder builder,
                                                         std::uint32_t key_count);

    /// The number of the key with this hash, below the number of keys, which must not be 0.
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
