#include "partition/segment_marker.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/services.h"
#include "storage/file_crc.h"

namespace dlog::partition {

using port::DiskError;
using port::DiskResult;
using port::Task;

namespace {

/// The base offset, then the checksum.
constexpr std::size_t kMarkerBytes = storage::kCrcAt + sizeof(std::uint32_t);
static_assert(storage::kCrcAt == sizeof(Offset::value));

}  // namespace

std::optional<Offset> decode_segment_marker(ByteView bytes) {
    if (bytes.size() != kMarkerBytes) return std::nullopt;
    const auto crc = load_little_endian<std::uint32_t>(bytes.data() + storage::kCrcAt);
    if (crc != storage::file_crc(bytes)) return std::nullopt;
    return Offset(load_little_endian<std::int64_t>(bytes.data()));
}

SegmentMarker::SegmentMarker(ShardServices& services, const PartitionKey& key)
    : services_(services), path_(segment_marker_path(services.config.data_dir, key)) {}

Task<DiskResult<std::optional<Offset>>> SegmentMarker::read() {
    port::Disk& disk = services_.ports.disk;
    auto file = co_await disk.open(path_, port::OpenMode::kRead);
    if (!file && file.error() == DiskError::kNotFound) co_return std::nullopt;
    if (!file) co_return unexpected(file.error());
    Buffer bytes = Buffer::allocate(kMarkerBytes);
    // An unreadable marker must not take an intact partition offline.
    const auto count = co_await disk.read(*std::move(file), 0, bytes.mutable_view());
    if (count != kMarkerBytes) co_return std::nullopt;
    co_return decode_segment_marker(bytes.view());
}

Task<void> SegmentMarker::write(Offset segment) {
    port::Disk& disk = services_.ports.disk;
    Buffer bytes = Buffer::allocate(kMarkerBytes);
    std::uint8_t* const at = bytes.mutable_view().data();
    store_little_endian(at, segment.value);
    store_little_endian(at + storage::kCrcAt, storage::file_crc(bytes.view()));

    auto file = co_await disk.open(path_, port::OpenMode::kCreate);
    if (!file && file.error() == DiskError::kNotFound) {
        (void)co_await disk.make_directories(port::parent_path(path_));
        file = co_await disk.open(path_, port::OpenMode::kCreate);
    }
    std::vector<Buffer> parts{std::move(bytes)};
    DiskResult<void> written;
    if (file) written = co_await disk.write(*file, 0, std::move(parts));
    if (file && written) co_return;
    services_.ports.log.warn(
        "a partition's last segment could not be recorded, so its deletion would go unnoticed",
        {{"file", path_}, {"error", port::disk_error_name(file ? written.error() : file.error())}});
}

Task<DiskResult<void>> SegmentMarker::remove() {
    const auto removed = co_await services_.ports.disk.remove(path_);
    if (!removed && removed.error() != DiskError::kNotFound) co_return removed;
    // Sync the directory even if the file was already gone: an earlier attempt may have removed it
    // and then failed to sync.
    std::vector<std::string> directories{port::parent_path(path_)};
    if (!removed && !co_await services_.ports.disk.stat_path(directories.front())) co_return {};
    co_return co_await services_.flusher.sync({}, std::move(directories));
}

bool removes_segments(std::span<const storage::WriteStep> steps) {
    return std::ranges::any_of(steps, [](const storage::WriteStep& step) {
        return std::holds_alternative<storage::RemoveSegment>(step) ||
               std::holds_alternative<storage::SetAsideSegment>(step);
    });
}

}  // namespace dlog::partition
