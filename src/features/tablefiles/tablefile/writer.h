/// Serializes a table file.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "tablefiles/hashing/perfect_hash.h"
#include "tablefiles/tablefile/latest_rows.h"
#include "tablefiles/tablefile/layout.h"
#include "tablefiles/tablefile/row.h"

namespace dlog::tablefile {

/// The metadata of a table file.
struct Description {
    std::string topic;  ///< at most 255 bytes
    TopicId topic_id;
    Progress progress;  ///< 1 to kPartitionsMax partitions
    hashing::Builder builder = hashing::Builder::kPtHash;
    hashing::Secret secret;
    bool has_ranks = false;
    bool skips_misplaced = false;
};

/// Plans the position of every row before it writes the first byte.
class TableWriter {
  public:
    /// Keeps each key's latest row, unless it is a tombstone. The bytes of `rows` must outlive the
    /// writer. Returns nothing if hashing fails with this secret; the caller should try another.
    [[nodiscard]] static std::optional<TableWriter> plan(Description description, Rows rows,
                                                         const hashing::ForEach& for_each);

    [[nodiscard]] std::uint64_t spread_keys() const { return spread_keys_; }
    /// Passes the file to `append` in chunks. Stops if `append` returns false.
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
