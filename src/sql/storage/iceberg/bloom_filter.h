/// Parquet's split block Bloom filter (BloomFilter.md of apache/parquet-format).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace dlog::iceberg {

class BloomFilter {
  public:
    /// `count_max` is the number of values that may be added, including duplicates.
    explicit BloomFilter(std::size_t count_max);

    /// `hash` is XXH64, with the seed 0, of the value's plain encoding without a length.
    void add(std::uint64_t hash);
    /// Returns the bitset, shrunk to 1 or 2 bytes per distinct value. Its size is a power of two,
    /// at least 32 bytes, and it has at most about 3% false positives.
    [[nodiscard]] std::string finish() &&;

  private:
    std::vector<std::uint32_t> words_;
};

}  // namespace dlog::iceberg
