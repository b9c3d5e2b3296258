#include "cli/records/files/log_check.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <span>
#include <string_view>

#include "base/json.h"
#include "base/result.h"
#include "cli/records/files/other_files.h"
#include "cli/records/files/segment_scan.h"
#include "node/data_directory.h"
#include "partition/segment_marker.h"
#include "replicas/missing_journal.h"
#include "storage/checkpoint.h"
#include "storage/index.h"
#include "storage/segment.h"
#include "storage/swap_recovery.h"

namespace dlog::cli {

namespace {

namespace fs = std::filesystem;

/// The files of one partition.
struct PartitionFiles {
    std::string dir;
    std::vector<std::string> names;
    /// The base offset of the last segment, as recorded in the `last-segments` directory.
    std::optional<Offset> marked;
};

/// The results of reading one segment file.
struct SegmentFacts {
    Offset base_offset;
    Offset end_offset;
    std::uint64_t size_bytes = 0;
    /// The batch positions, used to validate the index.
    std::vector<storage::IndexEntry> batches;
    /// Corruption at the end of the file, with no intact batch after it.
    std::optional<ScannedCorruption> torn_end;
};

class PartitionCheck {
  public:
    PartitionCheck(const PartitionFiles& files, CheckReport& report)
        : files_(files), report_(report) {}

    void run() {
        read_checkpoint();
        find_segments();
        if (!has_checkpoint_ && !segments_.empty()) {
            note(files_.dir, 0, "no log.checkpoint: startup will scan every segment", false);
        }
        std::optional<SegmentFacts> previous;
        for (const auto& [base_offset, kinds] : segments_) {
            const auto log = kinds.find(storage::FileKind::kLog);
            if (log == kinds.end()) {
                note(kinds.begin()->second, 0, "index file without a segment", false);
                continue;
            }
            ++report_.segments;
            std::optional<SegmentFacts> facts = scan(base_offset, log->second);
            if (!facts) continue;
            if (previous) check_follows(*previous, *facts, log->second);
            check_against_checkpoint(*facts, log->second);
            check_index(*facts, kinds);
            previous = std::move(facts);
        }
        check_missing_segments();
        check_commit_files();
        if (image_ && image_->has_remote_range()) {
            note(files_.dir, 0,
                 "offsets " + std::to_string(image_->log_start_offset.value) + "-" +
                     std::to_string(image_->remote_end.value - 1) +
                     " are only in tiered storage; `dlog tier verify` checks them",
                 false);
        }
        check_marked_segment(previous ? previous->end_offset : Offset{0});
    }

  private:
    void note(const std::string& file, std::uint64_t position, std::string text,
              bool is_corruption) {
        report_.findings.push_back({file, position, std::move(text), is_corruption});
    }

    [[nodiscard]] std::string path_of(std::string_view name) const {
        return files_.dir + "/" + std::string(name);
    }

    void read_checkpoint() {
        has_checkpoint_ =
            std::ranges::find(files_.names, storage::kCheckpointFileName) != files_.names.end();
        if (!has_checkpoint_) return;
        const std::string path = path_of(storage::kCheckpointFileName);
        const auto bytes = read_whole(path, kSmallFileBytesMax);
        if (!bytes) return note(path, 0, bytes.error(), true);
        auto image = storage::decode_checkpoint(*bytes);
        if (!image) {
            return note(path, 0,
                        std::string(storage::error_text(image.error())) +
                            "; startup will scan every segment instead",
                        true);
        }
        image_ = *std::move(image);
    }

    void check_commit_files() {
        if (!image_) return;
        for (const storage::CommitFile& file : image_->commit_index.files()) {
            const std::string path = path_of(storage::commit_file_name(file.start));
            const auto bytes = read_whole(path, kSmallFileBytesMax);
            if (bytes && storage::decode_listed_file(file, *bytes)) continue;
            note(path, 0,
                 "is missing or corrupt; no record is lost, but time travel to offsets " +
                     std::to_string(file.start.value) + "-" + std::to_string(file.end.value - 1) +
                     " fails on this replica",
                 true);
        }
    }

    /// Finds the segments that the log will have once the next startup has completed any
    /// interrupted compaction.
    void find_segments() {
        const storage::SwapRepairs repairs =
            storage::plan_swap_repairs(files_.names, image_ ? &*image_ : nullptr);
        for (const std::string& name : files_.names) {
            const auto file = storage::parse_segment_file_name(name);
            const bool goes = std::ranges::find(repairs.remove, name) != repairs.remove.end();
            if (goes) {
                note(path_of(name), 0,
                     "left over from an interrupted compaction; the next startup removes it",
                     false);
            } else if (file) {
                segments_[file->base_offset][file->kind] = path_of(name);
            }
        }
        if (!repairs.finish) return;
        const std::string name =
            storage::swap_file_name(repairs.finish->base_offset, repairs.finish->end_offset);
        note(path_of(name), 0,
             "contains offsets " + std::to_string(repairs.finish->base_offset.value) + "-" +
                 std::to_string(repairs.finish->end_offset.value - 1) +
                 " from an interrupted compaction; the next startup swaps it in",
             false);
        segments_[repairs.finish->base_offset][storage::FileKind::kLog] = path_of(name);
    }

    /// Whether the checkpoint covers this position, in which case corruption there means data loss.
    [[nodiscard]] bool is_before_recovery_point(Offset segment, std::uint64_t position) const {
        if (!image_) return true;
        const storage::LogPosition point = image_->recovery_point();
        return segment < point.segment || (segment == point.segment && position < point.position);
    }

    [[nodiscard]] std::optional<SegmentFacts> scan(Offset base_offset, const std::string& path) {
        const auto file = InputFile::open(path);
        if (!file) {
            note(path, 0, file.error(), true);
            return std::nullopt;
        }
        SegmentFacts facts{.base_offset = base_offset, .size_bytes = file->size()};
        SegmentScanner scanner(*file, base_offset);
        while (const auto item = scanner.next()) {
            if (const auto* corruption = std::get_if<ScannedCorruption>(&*item)) {
                note_corruption(base_offset, path, *corruption);
                if (!corruption->has_intact_after) facts.torn_end = *corruption;
                continue;
            }
            const auto& batch = std::get<ScannedBatch>(*item);
            facts.batches.push_back({batch.header.base_offset, batch.position});
            if (is_before_recovery_point(base_offset, batch.position)) check_epoch(batch, path);
            ++report_.batches;
            report_.records += static_cast<std::uint64_t>(batch.header.record_count);
        }
        report_.bytes += file->size();
        facts.end_offset = scanner.end_offset();
        return facts;
    }

    /// The batch's CRC does not cover its leader epoch, but the checkpoint's does.
    void check_epoch(const ScannedBatch& batch, const std::string& path) {
        if (!image_) return;
        const auto next = std::ranges::upper_bound(image_->epochs, batch.header.last_offset(), {},
                                                   &storage::EpochStart::start_offset);
        if (next == image_->epochs.begin() || next[-1].epoch == batch.header.leader_epoch) return;
        note(path, batch.position,
             "corrupt leader epoch; no record is lost, and the node corrects it when it is read",
             true);
    }

    void note_corruption(Offset segment, const std::string& path,
                         const ScannedCorruption& corruption) {
        const bool is_last = segment == segments_.rbegin()->first;
        const bool is_torn_tail = is_last && !corruption.has_intact_after &&
                                  !is_before_recovery_point(segment, corruption.position);
        std::string text = std::string(storage::corruption_reason_text(corruption.reason)) + ", " +
                           std::to_string(corruption.end_position - corruption.position) + " bytes";
        if (is_torn_tail) {
            text += ": torn tail after the recovery point; the next startup truncates it";
        } else if (corruption.next_offset != kNoOffset) {
            text += ", offsets " + std::to_string(corruption.first_offset.value) + "-" +
                    std::to_string(corruption.next_offset.value - 1) + " are lost";
        } else {
            text += ", from offset " + std::to_string(corruption.first_offset.value) +
                    " to the end of the file";
        }
        note(path, corruption.position, std::move(text), !is_torn_tail);
    }

    void check_follows(const SegmentFacts& previous, const SegmentFacts& facts,
                       const std::string& path) {
        if (previous.torn_end) return;  // already reported
        if (facts.base_offset > previous.end_offset) {
            note(path, 0,
                 "offsets " + std::to_string(previous.end_offset.value) + "-" +
                     std::to_string(facts.base_offset.value - 1) +
                     " are missing between the previous segment and this one",
                 true);
        } else if (facts.base_offset < previous.end_offset) {
            note(path, 0,
                 "begins at offset " + std::to_string(facts.base_offset.value) +
                     ", but the previous segment ends at " +
                     std::to_string(previous.end_offset.value),
                 true);
        }
    }

    [[nodiscard]] const storage::Segment* in_checkpoint(Offset base_offset) const {
        if (!image_) return nullptr;
        for (const storage::Segment& segment : image_->segments) {
            if (segment.base_offset == base_offset) return &segment;
        }
        return nullptr;
    }

    void check_against_checkpoint(const SegmentFacts& facts, const std::string& path) {
        const storage::Segment* promised = in_checkpoint(facts.base_offset);
        if (promised == nullptr) return;
        if (facts.size_bytes < promised->size_bytes) {
            note(path, facts.size_bytes,
                 "the file ends here, but the checkpoint expects " +
                     std::to_string(promised->size_bytes) + " bytes",
                 true);
        } else if (facts.end_offset < promised->end_offset && !facts.torn_end) {
            note(path, facts.size_bytes,
                 "ends at offset " + std::to_string(facts.end_offset.value) +
                     ", but the checkpoint expects end offset " +
                     std::to_string(promised->end_offset.value),
                 true);
        }
    }

    void check_missing_segments() {
        if (!image_) return;
        for (const storage::Segment& segment : image_->segments) {
            if (segment.is_empty()) continue;
            const auto found = segments_.find(segment.base_offset);
            if (found != segments_.end() && found->second.contains(storage::FileKind::kLog)) {
                continue;
            }
            note(files_.dir + "/" +
                     storage::segment_file_name(segment.base_offset, storage::FileKind::kLog),
                 0,
                 "is missing: offsets " + std::to_string(segment.base_offset.value) + "-" +
                     std::to_string(segment.end_offset.value - 1) + " are lost",
                 true);
        }
    }

    /// Reports a missing last segment, with the same check as `partition::open_log`.
    void check_marked_segment(Offset end) {
        if (image_ && !image_->segments.empty()) {
            end = std::max(end, image_->segments.back().end_offset);
        }
        if (!files_.marked || end > *files_.marked) return;
        const std::string name =
            storage::segment_file_name(*files_.marked, storage::FileKind::kLog);
        if (std::ranges::find(files_.names, name) != files_.names.end()) return;
        note(path_of(name), 0, "is missing: it was the last segment", true);
    }

    void check_index(const SegmentFacts& facts,
                     const std::map<storage::FileKind, std::string>& kinds) {
        const auto offsets = kinds.find(storage::FileKind::kIndex);
        const auto times = kinds.find(storage::FileKind::kTimeIndex);
        if (offsets == kinds.end() || times == kinds.end()) return;  // built on demand
        const auto offset_bytes = read_whole(offsets->second, kSmallFileBytesMax);
        const auto time_bytes = read_whole(times->second, kSmallFileBytesMax);
        if (!offset_bytes) return note(offsets->second, 0, offset_bytes.error(), true);
        if (!time_bytes) return note(times->second, 0, time_bytes.error(), true);
        const auto index = storage::SegmentIndex::decode(*offset_bytes, *time_bytes);
        if (!index) {
            return note(offsets->second, 0,
                        std::string(storage::error_text(index.error())) +
                            " (this file or its .timeindex); the node rebuilds both",
                        true);
        }
        std::uint64_t position = 0;
        for (;;) {
            const storage::IndexEntry entry = index->ceiling_position(position);
            if (entry == index->covers_to()) return;
            if (!begins_batch(facts, entry)) {
                return note(offsets->second, 0,
                            "maps offset " + std::to_string(entry.offset.value) + " to position " +
                                std::to_string(entry.position) + ", where no such batch begins",
                            true);
            }
            position = entry.position;
        }
    }

    [[nodiscard]] static bool begins_batch(const SegmentFacts& facts,
                                           const storage::IndexEntry& entry) {
        const auto found = std::lower_bound(
            facts.batches.begin(), facts.batches.end(), entry.position,
            [](const storage::IndexEntry& batch, std::uint64_t at) { return batch.position < at; });
        return found != facts.batches.end() && *found == entry;
    }

    const PartitionFiles& files_;
    CheckReport& report_;
    /// Segment file paths by base offset. A segment rewritten by compaction maps to its new file.
    std::map<Offset, std::map<storage::FileKind, std::string>> segments_;
    bool has_checkpoint_ = false;
    std::optional<storage::LogImage> image_;
};

/// All files under a directory.
struct FoundFiles {
    /// Log files, by directory.
    std::map<std::string, PartitionFiles> partitions;
    std::vector<std::string> others;
};

std::expected<FoundFiles, std::string> find_files(const std::string& dir) {
    FoundFiles found;
    std::error_code error;
    fs::recursive_directory_iterator at(dir, error);
    if (error) return unexpected("cannot list " + dir + ": " + error.message());
    while (at != fs::recursive_directory_iterator()) {
        const std::string name = at->path().filename().string();
        const std::string parent = at->path().parent_path().string();
        const bool is_of_log = name == storage::kCheckpointFileName ||
                               storage::is_cleaned_file_name(name) ||
                               storage::parse_segment_file_name(name).has_value() ||
                               storage::parse_swap_file_name(name).has_value();
        if (is_of_log) {
            PartitionFiles& files = found.partitions[parent];
            files.dir = parent;
            files.names.push_back(name);
        } else if (std::error_code ignored; !at->is_directory(ignored)) {
            found.others.push_back(at->path().string());
        }
        at.increment(error);
        if (error) return unexpected("cannot list " + dir + ": " + error.message());
    }
    // Sort as startup does, so that the order of swaps does not depend on the directory listing.
    for (auto& [path, files] : found.partitions) std::ranges::sort(files.names);
    std::ranges::sort(found.others);
    return found;
}

/// Assigns each marker in `last-segments` to its partition, and reports orphaned markers.
void read_markers(const fs::path& dir, FoundFiles& found, CheckReport& report) {
    constexpr std::size_t kTopicIdDigits = 32;
    constexpr std::size_t kDigitsInDirectory = 8;
    std::map<std::string, PartitionFiles*> by_directory;
    for (auto& [path, files] : found.partitions) {
        const fs::path within = fs::path(path).lexically_relative(dir);
        if (*within.begin() == "topics") by_directory.emplace(within.filename(), &files);
    }
    for (const std::string& path : found.others) {
        const fs::path within = fs::path(path).lexically_relative(dir);
        const std::string name = within.filename();
        if (within.parent_path() != "last-segments" || name.size() <= kTopicIdDigits) continue;
        const auto bytes = read_whole(path, kSmallFileBytesMax);
        const auto marked = bytes ? partition::decode_segment_marker(*bytes) : std::nullopt;
        if (!marked) continue;
        const std::string directory =
            name.substr(kTopicIdDigits + 1) + '-' + name.substr(0, kDigitsInDirectory);
        if (const auto files = by_directory.find(directory); files != by_directory.end()) {
            files->second->marked = marked;
            continue;
        }
        report.findings.push_back({path, 0,
                                   "the log in topics/*/" + directory +
                                       " is missing; if its topic was deleted, delete this marker",
                                   true});
    }
}

bool is_cluster_member(const std::string& dir) {
    const auto bytes = read_whole(fs::path(dir) / "meta", kSmallFileBytesMax);
    if (!bytes) return false;
    const auto meta = node::decode_node_meta(*bytes);
    return meta && !meta->members.empty() && !meta->cluster_id.empty();
}

/// Reports required files that are missing from a data directory. The `lock` file shows that a node
/// has used the directory.
void check_missing_files(const std::string& dir, std::span<const std::string> others,
                         CheckReport& report) {
    std::vector<std::string> names;
    for (const std::string& path : others) {
        const fs::path within = fs::path(path).lexically_relative(dir);
        if (!within.has_parent_path()) names.push_back(within);
    }
    const auto has = [&](std::string_view name) {
        return std::ranges::find(names, name) != names.end();
    };
    if (has("lock") && !has("meta")) {
        report.findings.push_back(
            {fs::path(dir) / "meta", 0, "is missing: it holds the node's identity", true});
    }
    std::string journal = replicas::missing_journal(names);
    if (!replicas::has_journal(names) && is_cluster_member(dir)) journal = "groups-*.journal";
    if (!journal.empty()) {
        report.findings.push_back(
            {fs::path(dir) / journal, 0, "is missing: it holds the node's Raft votes", true});
    }
}

}  // namespace

bool CheckReport::has_corruption() const {
    return std::any_of(findings.begin(), findings.end(),
                       [](const CheckFinding& finding) { return finding.is_corruption; });
}

std::string check_text(const CheckReport& report, bool is_quiet) {
    std::string text;
    for (const CheckFinding& finding : report.findings) {
        if (is_quiet && !finding.is_corruption) continue;
        text += (finding.is_corruption ? "CORRUPT " : "note ") + finding.file + " at " +
                std::to_string(finding.position) + ": " + finding.text + '\n';
    }
    if (is_quiet) return text;
    return text + std::to_string(report.partitions) + " partitions, " +
           std::to_string(report.segments) + " segments, " + std::to_string(report.batches) +
           " batches, " + std::to_string(report.records) + " records, " +
           std::to_string(report.bytes) +
           " bytes: " + (report.has_corruption() ? "corruption found" : "no corruption") + '\n';
}

std::string check_json(const CheckReport& report, bool is_quiet) {
    std::vector<std::string> findings;
    for (const CheckFinding& finding : report.findings) {
        if (is_quiet && !finding.is_corruption) continue;
        findings.push_back(json_object({{"damage", json_bool(finding.is_corruption)},
                                        {"file", json_string(finding.file)},
                                        {"position", std::to_string(finding.position)},
                                        {"text", json_string(finding.text)}}));
    }
    return json_object({{"damaged", json_bool(report.has_corruption())},
                        {"partitions", std::to_string(report.partitions)},
                        {"segments", std::to_string(report.segments)},
                        {"batches", std::to_string(report.batches)},
                        {"records", std::to_string(report.records)},
                        {"bytes", std::to_string(report.bytes)},
                        {"findings", json_array(findings)}}) +
           '\n';
}

std::expected<CheckReport, std::string> check_dir(const std::string& dir,
                                                  std::span<const KnownFile> known) {
    DLOG_TRY_ASSIGN(FoundFiles found, find_files(dir));
    CheckReport report;
    report.partitions = found.partitions.size();
    check_missing_files(dir, found.others, report);
    read_markers(dir, found, report);
    for (const std::string& path : found.others) {
        const FileCondition file = check_other_file(path, known);
        if (file.state == FileState::kValid) continue;
        report.findings.push_back({path, 0, file.text, file.state == FileState::kCorrupt});
    }
    for (const auto& [path, files] : found.partitions) PartitionCheck(files, report).run();
    return report;
}

}  // namespace dlog::cli
