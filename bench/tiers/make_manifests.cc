/// make_manifests DIRECTORY PARTITIONS SEGMENTS: writes the manifests and pages of a topic "large"
/// whose partitions each list SEGMENTS remote segments. The segments themselves are not written.
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <string>
#include <vector>

#include "tiers/manifest.h"

namespace dlog::tiers {
namespace {

constexpr std::int64_t kSegmentRecords = 64'000;
constexpr Timestamp kWritten{1'700'000'000'000};
constexpr ClaimId kClaim{1};
constexpr TopicId kTopic{1, 2};
constexpr char kCluster[] = "generated";

void write_object(const std::filesystem::path& file, const std::string& contents) {
    std::filesystem::create_directories(file.parent_path());
    std::ofstream out(file, std::ios::binary);
    out.exceptions(std::ios::failbit | std::ios::badbit);
    out << contents << std::flush;
}

template <class Manifest>
void write_manifest(const std::filesystem::path& store, const std::string& prefix,
                    const Manifest& manifest) {
    const std::string name = manifest_name(prefix, {.claim = kClaim, .sequence = 1, .random = 1});
    write_object(store / name, encode_manifest(name, manifest));
}

RemoteSegment make_segment(const Owner& owner, std::int64_t number) {
    return {.id = {owner, Offset{number * kSegmentRecords}, kClaim, kWritten, 1},
            .end = Offset{(number + 1) * kSegmentRecords},
            .log_bytes = 64 << 20,
            .meta_bytes = 8 << 10,
            .index_bytes = 8 << 10,
            .max_timestamp = kWritten,
            .last_append = kWritten,
            .record_count = kSegmentRecords};
}

void write_partition(const std::filesystem::path& store, const Owner& owner, std::int64_t count) {
    SegmentList list{.key = {owner.topic_id, owner.partition},
                     .state = ListState::kActive,
                     .claim = kClaim,
                     .sequence = 1,
                     .end = Offset{count * kSegmentRecords}};
    for (std::int64_t number = 0; number < count; ++number) {
        list.recent.push_back(make_segment(owner, number));
        if (list.recent.size() < kPageEntriesMax) continue;
        ListPage page{.claim = kClaim, .created = kWritten, .random = list.pages.size()};
        const std::string contents = encode_page(list.recent, page);
        write_object(store / page_object_name(owner, page), contents);
        list.pages.push_back(page);
        list.recent.clear();
    }
    write_manifest(store, partition_manifest_prefix(owner), PartitionManifest{kWritten, list});
}

void write_topic(const std::filesystem::path& store, std::int32_t partitions, std::int64_t count) {
    write_manifest(store, topic_manifest_prefix(kCluster, kTopic),
                   TopicManifest{.written = kWritten,
                                 .id = kTopic,
                                 .name = "large",
                                 .first_name = "large",
                                 .partition_count = partitions,
                                 .replication_factor = 1,
                                 .settings = {{"cleanup.policy", "delete"},
                                              {"remote.storage.enable", "true"},
                                              {"retention.ms", "-1"}}});
    for (std::int32_t partition = 0; partition < partitions; ++partition) {
        write_partition(store, {kCluster, kTopic, PartitionId(partition)}, count);
    }
}

}  // namespace
}  // namespace dlog::tiers

int main(int argc, char** argv) {
    if (argc != 4) {
        std::cerr << "usage: make_manifests DIRECTORY PARTITIONS SEGMENTS\n";
        return 2;
    }
    dlog::tiers::write_topic(argv[1], std::stoi(argv[2]), std::stoll(argv[3]));
}
