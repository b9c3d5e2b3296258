/// The segment marker records a partition's last segment in a file outside its directory. Without
/// it, a deleted directory or last segment would look like a shorter log. Format:
/// docs/formats/data-directory.md.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "partition/partition_types.h"
#include "port/disk.h"
#include "port/task.h"
#include "storage/write_plan.h"

namespace dlog::partition {

struct ShardServices;

/// Returns the base offset in a marker file, or nothing if the file is torn.
[[nodiscard]] std::optional<Offset> decode_segment_marker(ByteView bytes);

/// Owned by one core.
///
/// A marker never reports a false loss: it names a segment only after that segment is durable, and
/// it is durably removed before DLog itself deletes the last segment. It is not synced when
/// written, so after a power failure it may name an earlier segment, or none.
class SegmentMarker {
  public:
    SegmentMarker(ShardServices& services, const PartitionKey& key);

    [[nodiscard]] const std::string& path() const { return path_; }

    /// Returns the segment's base offset, or nothing if the file is absent or torn.
    [[nodiscard]] port::Task<port::DiskResult<std::optional<Offset>>> read();
    /// A failure is only logged: the records are safe without the marker.
    [[nodiscard]] port::Task<void> write(Offset segment);
    /// Returns when the removal is on stable storage.
    [[nodiscard]] port::Task<port::DiskResult<void>> remove();

  private:
    ShardServices& services_;
    std::string path_;
};

/// Whether the marker has to be removed before these steps are performed.
[[nodiscard]] bool removes_segments(std::span<const storage::WriteStep> steps);

}  // namespace dlog::partition
