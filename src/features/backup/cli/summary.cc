#include "backup/cli/summary.h"

#include "backup/destination.h"
#include "base/hybrid_conversions.h"
#include "base/json.h"
#include "base/time_text.h"

namespace dlog::cli {

BackupTotals totals_of(const backup::Manifest& manifest) {
    BackupTotals totals;
    for (const backup::SavedTopic& topic : manifest.topics) {
        totals.partition_count += topic.partitions.size();
        for (const backup::SavedPartition& partition : topic.partitions) {
            for (const backup::Segment& segment : partition.segments) {
                totals.record_count += static_cast<std::uint64_t>(segment.contents.record_count);
            }
        }
    }
    const std::string own_dir = backup::dir_of(manifest.id);
    for (const backup::File* const file : manifest.files()) {
        totals.size_bytes += file->size_bytes;
        if (file->name.starts_with(own_dir)) totals.own_bytes += file->size_bytes;
    }
    return totals;
}

std::string summary_json(const backup::Manifest& manifest, bool is_finished) {
    const BackupTotals totals = totals_of(manifest);
    const auto name_of = [](const auto& topic) { return json_string(topic.definition.name); };
    const bool has_snapshot = manifest.snapshot_time > HybridTime{};
    return json_object(
        {{"id", json_string(manifest.id)},
         {"started_at", json_string(utc_text(manifest.started_at))},
         {"finished_at", is_finished ? json_string(utc_text(manifest.written_at)) : "null"},
         {"snapshot",
          has_snapshot ? json_string(utc_text(timestamp_of(manifest.snapshot_time))) : "null"},
         {"cluster", json_string(manifest.cluster_id)},
         {"scope", json_string(manifest.scope)},
         {"topics", json_array(manifest.topics, name_of)},
         {"incomplete", json_array(manifest.incomplete, json_string)},
         {"partitions", std::to_string(totals.partition_count)},
         {"records", std::to_string(totals.record_count)},
         {"groups", std::to_string(manifest.groups.size())},
         {"bytes", std::to_string(totals.size_bytes)},
         {"new_bytes", std::to_string(totals.own_bytes)},
         {"secrets", json_bool(manifest.has_secrets)},
         {"whole_transactions", json_bool(manifest.has_whole_transactions)}});
}

}  // namespace dlog::cli
