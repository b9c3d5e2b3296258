#include "partition/open_log.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/services.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "storage/log.h"
#include "storage/recovery.h"
#include "storage/swap.h"

namespace dlog::partition {

using port::DiskError;
using port::Task;

namespace {

Error cannot_open(ShardServices& services, const PartitionFolder& folder, DiskError error) {
    services.ports.log.error("a partition cannot be opened",
                             {{"folder", folder.path()}, {"error", port::disk_error_name(error)}});
    return error == DiskError::kNoSpace ? Error::kStorageFull : Error::kStorageFailed;
}

Error files_missing(ShardServices& services, const PartitionFolder& folder,
                    const SegmentMarker& marker, Offset segment) {
    services.ports.log.error(
        "a partition's last segment is missing: without another replica, put the files back, or "
        "delete the marker to accept the loss",
        {{"file", folder.file_path(segment, storage::FileKind::kLog)}, {"marker", marker.path()}});
    return Error::kFilesMissing;
}

void report(ShardServices& services, const PartitionFolder& folder,
            const storage::RecoveredLog& recovered) {
    for (const storage::RecoveryNote& note : recovered.notes) {
        const bool is_grave = note.kind == storage::RecoveryNote::Kind::kDamage ||
                              note.kind == storage::RecoveryNote::Kind::kMissingSegment;
        services.ports.log.write(
            is_grave ? LogLevel::kError : LogLevel::kWarn, storage::recovery_note_text(note.kind),
            std::vector<LogField>{{"folder", folder.path()},
                                  {"file", note.file},
                                  {"position", note.position},
                                  {"bytes", note.size_bytes},
                                  {"reason", storage::damage_reason_text(note.reason)},
                                  {"intact_batches_follow", note.has_intact_after}});
    }
}

/// Gives the recovery machine the bytes it asks for.
Task<Result<storage::RecoveredLog>> recover(ShardServices& services, PartitionFolder& folder,
                                            storage::Recovery& machine) {
    while (const auto need = machine.need()) {
        auto bytes = co_await folder.read_segment(need->segment, need->position, need->size_bytes);
        if (bytes) {
            machine.feed(bytes->view());
        } else if (bytes.error() == DiskError::kNotFound) {
            machine.feed_missing();
        } else if (bytes.error() == DiskError::kIo) {
            machine.feed_unreadable();
        } else {
            co_return unexpected(cannot_open(services, folder, bytes.error()));
        }
    }
    co_return machine.finish();
}

/// True when a compaction had left something.
Task<port::DiskResult<bool>> repair_swaps(ShardServices& services, PartitionFolder& folder,
                                          std::vector<std::string> names,
                                          std::optional<Buffer> checkpoint) {
    // Few starts find anything: only they decode the checkpoint twice.
    storage::SwapRepairs repairs = storage::plan_swap_repairs(names, nullptr);
    if (repairs.remove.empty() && !repairs.finish) co_return false;
    if (checkpoint) {
        const auto image = storage::decode_checkpoint(checkpoint->view());
        if (image) repairs = storage::plan_swap_repairs(names, &*image);
    }
    services.ports.log.info("a compaction had not come to its end",
                            {{"folder", folder.path()}, {"finished", repairs.finish.has_value()}});
    DLOG_CO_TRY(co_await folder.repair_swaps(std::move(repairs)));
    co_return true;
}

/// Brings what was read to stable storage, whatever became of it before.
Task<port::DiskResult<void>> persist(PartitionFolder& folder,
                                     std::vector<storage::UnsyncedPart> parts) {
    std::vector<Offset> segments;
    for (const storage::UnsyncedPart& part : parts) {
        DLOG_CO_TRY(co_await folder.write_again(part.segment, part.begin, part.end));
        segments.push_back(part.segment);
    }
    co_return co_await folder.sync(std::move(segments));
}

/// Performs what recovery has planned, and leaves the marker at the last segment.
Task<port::DiskResult<void>> repair(PartitionFolder* folder, SegmentMarker* marker,
                                    std::optional<Offset> marked,
                                    storage::RecoveredLog* recovered) {
    // Renamed and removed segments must not come back: by then the log may have grown to where they
    // begin.
    auto& repairs = recovered->repairs;
    if (removes_segments(repairs)) {
        DLOG_CO_TRY(co_await marker->remove());
        marked.reset();
    }
    repairs.insert(repairs.end(), recovered->stale_indexes.begin(), recovered->stale_indexes.end());
    const bool has_unsynced = !recovered->unsynced.empty() || !repairs.empty();
    DLOG_CO_TRY(co_await folder->perform(std::move(repairs)));
    if (has_unsynced) DLOG_CO_TRY(co_await persist(*folder, std::move(recovered->unsynced)));
    const Offset last = recovered->image.segments.back().base_offset;
    if (recovered->has_active_file && marked != last) co_await marker->write(last);
    co_return {};
}

}  // namespace

Task<Result<std::unique_ptr<storage::Log>>> open_log(ShardServices& services,
                                                     PartitionFolder& folder, SegmentMarker marker,
                                                     storage::LogConfig config) {
    auto names = co_await folder.names();
    if (!names) co_return unexpected(cannot_open(services, folder, names.error()));
    const auto marked = co_await marker.read();
    if (!marked) co_return unexpected(cannot_open(services, folder, marked.error()));
    const std::uint64_t seed = services.ports.entropy.next();
    if (!names->has_value()) {
        if (*marked) co_return unexpected(files_missing(services, folder, marker, **marked));
        co_return std::make_unique<storage::Log>(config, storage::empty_image(),
                                                 storage::SegmentIndex(Offset{0}), false, seed);
    }
    const auto checkpoint = co_await folder.read_checkpoint();
    if (!checkpoint) co_return unexpected(cannot_open(services, folder, checkpoint.error()));

    if (const auto repaired = co_await repair_swaps(services, folder, **names, *checkpoint);
        !repaired) {
        co_return unexpected(cannot_open(services, folder, repaired.error()));
    } else if (*repaired) {
        names = co_await folder.names();
        if (!names) co_return unexpected(cannot_open(services, folder, names.error()));
    }

    storage::RecoveryInput input{.config = config, .now = services.ports.clock.wall_now()};
    if (checkpoint->has_value()) input.checkpoint = (*checkpoint)->view();
    input.names = **std::move(names);
    storage::Recovery machine(input);
    DLOG_CO_TRY_ASSIGN(storage::RecoveredLog recovered,
                       co_await recover(services, folder, machine));
    report(services, folder, recovered);
    if (recovered.must_stay_offline) {
        co_return unexpected(cannot_open(services, folder, DiskError::kIo));
    }
    // Retention and compaction also remove the marked segment, but only from a log that goes on.
    if (*marked && recovered.image.segments.back().end_offset <= **marked &&
        std::ranges::count(input.names,
                           storage::segment_file_name(**marked, storage::FileKind::kLog)) == 0) {
        co_return unexpected(files_missing(services, folder, marker, **marked));
    }
    const auto repaired = co_await repair(&folder, &marker, *marked, &recovered);
    if (!repaired) co_return unexpected(cannot_open(services, folder, repaired.error()));
    auto log = std::make_unique<storage::Log>(config, std::move(recovered.image),
                                              std::move(recovered.active_index),
                                              recovered.has_active_file, seed);
    for (const storage::Damage& damage : recovered.damages) {
        // The count raises the alert, and starts the repair from other replicas.
        if (log->verified().note_damage(damage)) ++services.metrics.damaged_ranges;
    }
    DLOG_ASSERT(log->persisted_offset() == log->log_end_offset());
    co_return std::move(log);
}

}  // namespace dlog::partition
