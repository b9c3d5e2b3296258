#include "partition/open_log.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/commit_times.h"
#include "partition/services.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "storage/log.h"
#include "storage/recovery.h"
#include "storage/swap_recovery.h"

namespace dlog::partition {

using port::DiskError;
using port::Task;

namespace {

constexpr std::uint64_t kTieredFileBytesMax = std::uint64_t{1} << 30;

Error cannot_open(ShardServices& services, const PartitionDirectory& dir, DiskError error) {
    services.ports.log.error("a partition cannot be opened",
                             {{"folder", dir.path()}, {"error", port::disk_error_name(error)}});
    return error == DiskError::kNoSpace ? Error::kStorageFull : Error::kStorageFailed;
}

/// Handles a log that ends before the `segment` that its marker names.
Task<Result<void>> accept_missing(ShardServices& services, PartitionDirectory& dir,
                                  SegmentMarker* marker, Offset segment, DamageHandler on_damage) {
    if (!on_damage) {
        services.ports.log.error(
            "a partition's last segment is missing: put the files back, or delete the marker to "
            "accept the loss",
            {{"file", dir.file_path(segment, storage::FileKind::kLog)},
             {"marker", marker->path()}});
        co_return unexpected(Error::kFilesMissing);
    }
    if (!co_await on_damage(LogIntegrity::kDamaged)) co_return unexpected(Error::kStorageFailed);
    const auto removed = co_await marker->remove();
    if (!removed) co_return unexpected(cannot_open(services, dir, removed.error()));
    co_return {};
}

void report(ShardServices& services, const PartitionDirectory& dir,
            const storage::RecoveredLog& recovered) {
    for (const storage::RecoveryNote& note : recovered.notes) {
        const bool is_grave = note.kind == storage::RecoveryNote::Kind::kCorruption ||
                              note.kind == storage::RecoveryNote::Kind::kMissingSegment ||
                              note.kind == storage::RecoveryNote::Kind::kRemoteStateLost;
        services.ports.log.write(
            is_grave ? LogLevel::kError : LogLevel::kWarn, storage::recovery_note_text(note.kind),
            std::vector<LogField>{{"folder", dir.path()},
                                  {"file", note.file},
                                  {"position", note.position},
                                  {"bytes", note.size_bytes},
                                  {"reason", storage::corruption_reason_text(note.reason)},
                                  {"intact_batches_follow", note.has_intact_after}});
    }
}

/// Drives the recovery state machine by reading the bytes that it requests.
Task<Result<storage::RecoveredLog>> recover(ShardServices& services, PartitionDirectory& dir,
                                            storage::Recovery& machine) {
    while (const auto need = machine.need()) {
        auto bytes = co_await dir.read_segment(need->segment, need->position, need->size_bytes);
        if (bytes) {
            machine.feed(bytes->view());
        } else if (bytes.error() == DiskError::kNotFound) {
            machine.feed_missing();
        } else if (bytes.error() == DiskError::kIo) {
            machine.feed_unreadable();
        } else {
            co_return unexpected(cannot_open(services, dir, bytes.error()));
        }
    }
    co_return machine.finish();
}

/// Finishes or rolls back an interrupted compaction. Returns true if there was one.
Task<port::DiskResult<bool>> repair_swaps(ShardServices& services, PartitionDirectory& dir,
                                          std::vector<std::string> names,
                                          std::optional<Buffer> checkpoint) {
    // Check the file names first, so that a normal startup decodes the checkpoint only once.
    storage::SwapRepairs repairs = storage::plan_swap_repairs(names, nullptr);
    if (repairs.remove.empty() && !repairs.finish) co_return false;
    if (checkpoint) {
        const auto image = storage::decode_checkpoint(checkpoint->view());
        if (image) repairs = storage::plan_swap_repairs(names, &*image);
    }
    services.ports.log.info("recovering from an interrupted compaction",
                            {{"folder", dir.path()}, {"finished", repairs.finish.has_value()}});
    DLOG_CO_TRY(co_await dir.repair_swaps(std::move(repairs)));
    co_return true;
}

/// Rewrites and syncs the scanned bytes, because an earlier fsync of them may have failed.
Task<port::DiskResult<void>> persist(PartitionDirectory& dir,
                                     std::vector<storage::UnsyncedPart> parts) {
    std::vector<Offset> segments;
    for (const storage::UnsyncedPart& part : parts) {
        DLOG_CO_TRY(co_await dir.write_again(part.segment, part.begin, part.end));
        segments.push_back(part.segment);
    }
    co_return co_await dir.sync(std::move(segments));
}

/// Intact batches after an invalid one were either written out of order and never acknowledged, or
/// they follow corruption. No replica can tell which, so the operator gets them.
Task<void> save_truncated(ShardServices& services, PartitionDirectory& dir,
                          const storage::RecoveredLog* recovered) {
    for (const storage::RecoveryNote& note : recovered->notes) {
        if (!note.has_intact_after) continue;
        const Offset segment = storage::parse_segment_file_name(note.file).value().base_offset;
        const auto saved =
            co_await dir.copy_aside(segment, note.position, note.position + note.size_bytes);
        services.ports.log.error(
            "truncated intact batches after an invalid one: unless the machine has lost power, "
            "acknowledged records are lost",
            {{"folder", dir.path()},
             {"from_offset", recovered->image.segments.back().end_offset},
             {"saved_in", saved ? *saved : std::string(port::disk_error_name(saved.error()))}});
    }
}

/// Applies the repairs that recovery planned, and points the segment marker at the last segment.
Task<port::DiskResult<void>> repair(PartitionDirectory* dir, SegmentMarker* marker,
                                    std::optional<Offset> marked,
                                    storage::RecoveredLog* recovered) {
    // Renames and deletions must be durable. Otherwise an old segment could reappear after the log
    // has grown to its base offset.
    auto& repairs = recovered->repairs;
    if (removes_segments(repairs)) {
        DLOG_CO_TRY(co_await marker->remove());
        marked.reset();
        // A killed process may have left the checkpoint that drops these segments unsynced.
        DLOG_CO_TRY(co_await dir->sync({}));
    }
    repairs.insert(repairs.end(), recovered->stale_indexes.begin(), recovered->stale_indexes.end());
    const bool has_unsynced = !recovered->unsynced.empty() || !repairs.empty();
    DLOG_CO_TRY(co_await dir->perform(std::move(repairs)));
    if (has_unsynced) DLOG_CO_TRY(co_await persist(*dir, std::move(recovered->unsynced)));
    const Offset last = recovered->image.segments.back().base_offset;
    if (recovered->has_active_file && marked != last) co_await marker->write(last);
    co_return {};
}

}  // namespace

Task<Result<std::unique_ptr<storage::Log>>> open_log(ShardServices& services,
                                                     PartitionDirectory& dir, SegmentMarker marker,
                                                     storage::LogConfig config, LeaderEpoch epoch,
                                                     RaftEvidence evidence) {
    const DamageHandler& on_damage = evidence.on_damage;
    const auto cannot_read = [&](DiskError error) {
        const Error failure = cannot_open(services, dir, error);
        return unexpected(error == DiskError::kIo && on_damage ? Error::kCorrupt : failure);
    };
    auto names = co_await dir.names();
    if (!names) co_return unexpected(cannot_open(services, dir, names.error()));
    auto marked = co_await marker.read();
    if (!marked) co_return unexpected(cannot_open(services, dir, marked.error()));
    const std::uint64_t seed = services.ports.entropy.next();
    if (!names->has_value()) {
        if (*marked) {
            DLOG_CO_TRY(co_await accept_missing(services, dir, &marker, **marked, on_damage));
        }
        co_return std::make_unique<storage::Log>(config, storage::empty_image(),
                                                 storage::SegmentIndex(Offset{0}), false, seed);
    }
    const auto checkpoint = co_await dir.read_checkpoint();
    if (!checkpoint) co_return cannot_read(checkpoint.error());

    if (const auto repaired = co_await repair_swaps(services, dir, **names, *checkpoint);
        !repaired) {
        co_return unexpected(cannot_open(services, dir, repaired.error()));
    } else if (*repaired) {
        names = co_await dir.names();
        if (!names) co_return unexpected(cannot_open(services, dir, names.error()));
    }

    storage::RecoveryInput input{.config = config,
                                 .now = services.hybrid_clock.wall_now(),
                                 .epochs = std::move(evidence.epochs),
                                 .epoch_max = epoch,
                                 .is_only_copy = !on_damage};
    if (checkpoint->has_value()) input.checkpoint = (*checkpoint)->view();
    input.names = **std::move(names);
    port::DiskResult<Buffer> tiered;
    if (std::ranges::count(input.names, storage::kTieredFileName) > 0) {
        const std::string path = dir.path() + '/' + std::string(storage::kTieredFileName);
        tiered = co_await port::read_file(services.ports.disk, path, kTieredFileBytesMax);
        if (tiered) input.tiered = tiered->view();
    }
    storage::Recovery machine(input);
    DLOG_CO_TRY_ASSIGN(storage::RecoveredLog recovered, co_await recover(services, dir, machine));
    report(services, dir, recovered);
    if (recovered.must_stay_offline) co_return cannot_read(DiskError::kIo);
    // Retention and compaction can also remove the segment that the marker file names, but then the
    // log extends past it.
    if (*marked && recovered.image.segments.back().end_offset <= **marked &&
        std::ranges::count(input.names,
                           storage::segment_file_name(**marked, storage::FileKind::kLog)) == 0) {
        DLOG_CO_TRY(co_await accept_missing(services, dir, &marker, **marked, on_damage));
        marked->reset();
    } else if (on_damage && recovered.integrity != LogIntegrity::kIntact) {
        if (!co_await on_damage(recovered.integrity)) co_return unexpected(Error::kStorageFailed);
    }
    if (input.is_only_copy) co_await save_truncated(services, dir, &recovered);
    const auto repaired = co_await repair(&dir, &marker, *marked, &recovered);
    if (!repaired) co_return unexpected(cannot_open(services, dir, repaired.error()));
    auto log = std::make_unique<storage::Log>(config, std::move(recovered.image),
                                              std::move(recovered.active_index),
                                              recovered.has_active_file, seed);
    recover_commit_index(*log, services.hybrid_clock);
    for (const storage::Corruption& corruption : recovered.damages) {
        // This metric triggers the alert and the repair from other replicas.
        if (log->verified().note_corruption(corruption)) ++services.metrics.corrupt_ranges;
    }
    DLOG_ASSERT(log->persisted_offset() == log->log_end_offset());
    co_return std::move(log);
}

}  // namespace dlog::partition
