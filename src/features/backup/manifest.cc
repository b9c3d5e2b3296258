#include "backup/manifest.h"

#include <algorithm>

#include "base/format_version.h"
#include "base/hex.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/time_text.h"

namespace dlog::backup {

namespace {

/// In the pattern, 9 stands for a digit and f for a hexadecimal one.
constexpr std::string_view kIdPattern = "99999999-999999-999-ffffff";

template <class Tag>
std::string number(StrongId<Tag, std::int64_t> id) {
    return std::to_string(id.value);
}

/// Formats a JSON array with one item per line, so that grep and diff work on a manifest.
template <class Items, class JsonOf>
std::string lines(const Items& items, std::size_t depth, JsonOf json_of) {
    if (items.empty()) return "[]";
    const std::string indent = '\n' + std::string(depth, ' ');
    return '[' + indent + joined(items, ',' + indent, json_of) + ']';
}

std::string file_json(const File& file) {
    return json_object({{"name", json_string(file.name)},
                        {"bytes", std::to_string(file.size_bytes)},
                        {"blake3", json_string(hex(file.hash))}});
}

std::string leaves_json(const LeafFile& leaves) {
    return json_object({{"file", file_json(leaves.file)},
                        {"first", number(leaves.first)},
                        {"end", number(leaves.end)}});
}

std::string index_json(const IndexFile& index) {
    return json_object({{"file", file_json(index.file)},
                        {"first", number(index.first)},
                        {"end", number(index.end)},
                        {"latest", number(index.latest)}});
}

std::string cut_json(const std::optional<Cut>& cut) {
    if (!cut) return "null";
    const auto excluded_json = [](const storage::TransactionStart& one) {
        return json_object(
            {{"producer", number(one.producer_id)}, {"first", number(one.first_offset)}});
    };
    const auto committed_json = [](const storage::CommitTransaction& one) {
        return json_object({{"producer", number(one.producer_id)},
                            {"first", number(one.first_offset)},
                            {"marker", number(one.marker_offset)},
                            {"time", number(one.commit_time)}});
    };
    return json_object(
        {{"first_open", number(cut->first_open)},
         {"excluded", json_array(cut->excluded, excluded_json)},
         {"committed", json_array(cut->committed, committed_json)},
         {"later_value", cut->later_value ? std::to_string(*cut->later_value) : "null"}});
}

std::string segment_json(const Segment& segment) {
    const Contents& contents = segment.contents;
    const std::string last = json_object({{"first", number(contents.last.first)},
                                          {"crc", std::to_string(contents.last.crc)},
                                          {"records", std::to_string(contents.last.record_count)},
                                          {"epoch", std::to_string(contents.last.epoch.value)}});
    const std::optional<Offset> compacted = segment.compacted_end;
    return json_object({{"file", file_json(segment.file)},
                        {"first", number(contents.first)},
                        {"end", number(contents.end())},
                        {"records", std::to_string(contents.record_count)},
                        {"max_timestamp", std::to_string(contents.time_max.ms)},
                        {"transactions", json_bool(contents.has_transactions)},
                        {"last_batch", last},
                        {"compacted_end", compacted ? number(*compacted) : "null"},
                        {"leaves", json_array(segment.leaves, leaves_json)}});
}

std::string tree_json(const std::optional<transfer::SignedTree>& tree) {
    if (!tree) return "null";
    return json_object({{"keys", json_string(tree->keys)}, {"growth", json_string(tree->growth)}});
}

std::string partition_json(const SavedPartition& partition) {
    return json_object({{"partition", std::to_string(partition.number)},
                        {"start", number(partition.start)},
                        {"end", number(partition.end)},
                        {"caught_up_at", json_string(utc_text(partition.caught_up_at))},
                        {"caught_up_end", number(partition.caught_up_end)},
                        {"tree", tree_json(partition.tree)},
                        {"cut", cut_json(partition.cut)},
                        {"commit_index", lines(partition.index, 6, index_json)},
                        {"early_leaves", lines(partition.early_leaves, 6, leaves_json)},
                        {"segments", lines(partition.segments, 6, segment_json)}});
}

std::string topic_json(const SavedTopic& topic) {
    return json_object({{"definition", transfer::definition_json(topic.definition)},
                        {"created_at", number(topic.history.created_at)},
                        {"history", lines(topic.history.versions, 4, transfer::definition_json)},
                        {"partitions", lines(topic.partitions, 4, partition_json)}});
}

std::string offset_json(const client::CommittedOffset& offset) {
    return json_object({{"topic", json_string(offset.topic)},
                        {"partition", std::to_string(offset.partition)},
                        {"offset", number(offset.offset)},
                        {"metadata", json_string(offset.metadata)}});
}

std::string group_json(const transfer::GroupOffsets& group) {
    const std::string offsets = lines(group.offsets, 4, offset_json);
    const auto setting_json = [](const auto& setting) {
        return json_object(
            {{"name", json_string(setting.first)}, {"value", json_string(setting.second)}});
    };
    return json_object({{"group", json_string(group.group)},
                        {"offsets", offsets},
                        {"settings", json_array(group.settings, setting_json)}});
}

}  // namespace

BatchMark BatchMark::of(const record::BatchHeader& header) {
    return {.first = header.base_offset,
            .end = header.next_offset(),
            .crc = header.crc,
            .record_count = header.record_count,
            .epoch = header.leader_epoch};
}

void Contents::add(const record::BatchHeader& header) {
    if (first == kNoOffset) first = header.base_offset;
    record_count += header.record_count;
    time_max = std::max(time_max, header.max_timestamp);
    has_transactions = has_transactions || header.is_transactional();
    last = BatchMark::of(header);
}

std::vector<const File*> SavedPartition::files() const {
    std::vector<const File*> all;
    for (const IndexFile& one : index) all.push_back(&one.file);
    for (const LeafFile& leaves : early_leaves) all.push_back(&leaves.file);
    for (const Segment& segment : segments) {
        all.push_back(&segment.file);
        for (const LeafFile& leaves : segment.leaves) all.push_back(&leaves.file);
    }
    return all;
}

std::vector<const File*> Manifest::files() const {
    std::vector<const File*> all;
    if (state) all.push_back(&*state);
    for (const SavedTopic& topic : topics) {
        for (const SavedPartition& partition : topic.partitions) {
            for (const File* const file : partition.files()) all.push_back(file);
        }
    }
    return all;
}

const SavedTopic* Manifest::find(std::string_view topic) const {
    for (const SavedTopic& one : topics) {
        if (one.definition.name == topic) return &one;
    }
    return nullptr;
}

std::string make_id(Timestamp now, std::uint64_t random) {
    std::string id;
    for (const char c : utc_text(now)) {
        if (c >= '0' && c <= '9') id += c;
        if (c == 'T' || c == '.' || c == 'Z') id += '-';
    }
    return id + hex(random, 6);
}

bool is_id(std::string_view text) {
    return std::ranges::equal(text, kIdPattern, [](char c, char kind) {
        if (kind == '-') return c == '-';
        return (c >= '0' && c <= '9') || (kind == 'f' && c >= 'a' && c <= 'f');
    });
}

std::string with_checksum(std::string_view body) {
    return "{\n\"blake3\": \"" + hex(merkle::blake3(as_bytes(body))) + "\",\n" + std::string(body);
}

std::string manifest_text(const Manifest& manifest) {
    const std::pair<std::string_view, std::string> members[] = {
        {"dlog_backup", std::to_string(kFormatVersion)},
        {"id", json_string(manifest.id)},
        {"started_at", json_string(utc_text(manifest.started_at))},
        {"written_at", json_string(utc_text(manifest.written_at))},
        {"snapshot", number(manifest.snapshot_time)},
        {"cluster", json_string(manifest.cluster_id)},
        {"scope", json_string(manifest.scope)},
        {"full", json_bool(manifest.is_full)},
        {"whole_transactions", json_bool(manifest.has_whole_transactions)},
        {"secrets", json_bool(manifest.has_secrets)},
        {"state", manifest.state ? file_json(*manifest.state) : "null"},
        {"unselected", json_array(manifest.unselected, json_string)},
        {"incomplete", json_array(manifest.incomplete, json_string)},
        {"topics", lines(manifest.topics, 2, topic_json)},
        {"groups", lines(manifest.groups, 2, group_json)}};
    const auto line_of = [](const auto& member) {
        return json_string(member.first) + ": " + member.second;
    };
    return with_checksum(joined(members, ",\n", line_of) + "\n}\n");
}

}  // namespace dlog::backup
