/// Makes the bytes of a table file.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "hashing/perfect_hash.h"
#include "tablefile/latest.h"
#include "tablefile/layout.h"
#include "tablefile/row.h"

namespace dlog::tablefile {

/// All that a file says besides its rows.
struct Description {
    std::string topic;  ///< at most 255 bytes
    TopicId topic_id;
    Progress progress;  ///< of 1 to kPartitionsMax partitions
    hashing::Builder builder = hashing::Builder::kPtHash;
    hashing::Secret secret;
    bool has_ranks = false;
    bool skips_misplaced = false;
};

/// Knows each row's place before the first byte is written.
class TableWriter {
  public:
    /// Keeps the latest row of each key, unless that is a deletion. The bytes of `rows` outlive the
    /// writer. Returns nothing if the keys do not work with this secret: try another one.
    [[nodiscard]] static std::optional<TableWriter> plan(Description description, Rows rows,
                                                         const hashing::ForEach& for_each);

    [[nodiscard]] std::uint64_t spread_keys() const { return spread_keys_; }
    /// Hands the file to `append` piece by piece. Stops if that returns false.
    void write(const std::function<bool(std::string_view)>& append) const;

  private:
    TableWriter() = default;
    void choose_stride();

    Description description_;
    Rows rows_;
    Header header_;
    std::vector<std::uint8_t> function_;
    std::vector<LatestRow> by_index_;
    std::uint64_t spread_keys_ = 0;
};

}  // namespace dlog::tablefile
