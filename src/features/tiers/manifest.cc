#include "tiers/manifest.h"

#include <utility>

#include "base/format_version.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "tiers/segment_fields.h"

namespace dlog::tiers {
namespace {

constexpr std::string_view kPartitionManifestMagic = "DLTL";
constexpr std::string_view kTopicManifestMagic = "DLTT";
constexpr std::size_t kManifestSettingsMax = 10'000;

merkle::Hash manifest_checksum(std::string_view name, ByteView contents) {
    merkle::Blake3 hasher;
    hasher.update(as_bytes(name));
    hasher.update(contents);
    return hasher.finish();
}

std::string begin_manifest(std::string_view magic, Timestamp written) {
    std::string out(magic);
    FieldWriter(out).number(kFormatVersion);
    FieldWriter(out).timestamp(written);
    return out;
}

std::string end_manifest(std::string_view name, std::string out) {
    FieldWriter(out).hash(manifest_checksum(name, as_bytes(out)));
    return out;
}

/// Verifies and removes the checksum and the header, and returns the time of writing.
storage::Result<Timestamp> open_manifest(std::string_view name, std::string_view magic,
                                         ByteView& in) {
    if (in.size() < sizeof(merkle::Hash)) return unexpected(storage::Error::kBadChecksum);
    ByteView checksum = in.last(sizeof(merkle::Hash));
    in = in.first(in.size() - checksum.size());
    FieldReader fields(in);
    fields.require(FieldReader(checksum).hash() == manifest_checksum(name, in),
                   storage::Error::kBadChecksum);
    fields.require(as_text(fields.bytes(magic.size())) == magic, storage::Error::kBadMagic);
    fields.require(fields.number() == kFormatVersion, storage::Error::kBadVersion);
    const Timestamp written = fields.timestamp();
    DLOG_TRY(fields.result());
    return written;
}

void put_manifest_text(std::string& out, std::string_view text) {
    FieldWriter(out).size(text.size());
    out += text;
}

std::string take_manifest_text(FieldReader& fields) {
    return std::string(as_text(fields.bytes(fields.count(1))));
}

}  // namespace

std::string partition_manifest_prefix(const Owner& owner) {
    return object_prefix(owner) + "manifests/";
}

std::string topic_manifest_prefix(const std::string& cluster_id, TopicId topic) {
    constexpr std::size_t kDigits = 2 * sizeof topic.high;
    return cluster_id + '/' + hex(topic.high, kDigits) + hex(topic.low, kDigits) + "/topic/";
}

std::string manifest_name(std::string_view prefix, const ManifestVersion& version) {
    return std::string(prefix) + std::to_string(version.claim.value) + '.' +
           std::to_string(version.sequence) + '.' + hex(version.random, 2 * sizeof version.random);
}

std::optional<ManifestVersion> parse_manifest_name(std::string_view prefix, std::string_view name) {
    if (!name.starts_with(prefix)) return std::nullopt;
    const std::vector<std::string_view> fields = split_at(name.substr(prefix.size()), '.');
    ManifestVersion version;
    const bool is_valid = fields.size() == 3 && parse_into(fields[0], version.claim.value) &&
                          parse_into(fields[1], version.sequence) &&
                          parse_into(fields[2], version.random, 16) && version.claim.value >= 0 &&
                          version.sequence >= 0 && name == manifest_name(prefix, version);
    return is_valid ? std::optional(version) : std::nullopt;
}

std::string encode_manifest(std::string_view name, const PartitionManifest& manifest) {
    std::string out = begin_manifest(kPartitionManifestMagic, manifest.written);
    put_list(out, manifest.list);
    return end_manifest(name, std::move(out));
}

storage::Result<PartitionManifest> decode_partition_manifest(std::string_view name,
                                                             ByteView bytes) {
    PartitionManifest manifest;
    DLOG_TRY_ASSIGN(manifest.written, open_manifest(name, kPartitionManifestMagic, bytes));
    DLOG_TRY_ASSIGN(manifest.list, take_list(bytes));
    if (!bytes.empty()) return unexpected(storage::Error::kBadLength);
    return manifest;
}

std::string encode_manifest(std::string_view name, const TopicManifest& manifest) {
    std::string out = begin_manifest(kTopicManifestMagic, manifest.written);
    FieldWriter fields(out);
    fields.word(manifest.id.high);
    fields.word(manifest.id.low);
    put_manifest_text(out, manifest.name);
    put_manifest_text(out, manifest.first_name);
    put_manifest_text(out, manifest.owner);
    fields.number(manifest.created_at.value);
    fields.number(manifest.visibility);
    fields.number(manifest.partition_count);
    fields.number(manifest.replication_factor);
    fields.size(manifest.start_offsets.size());
    for (const Offset start : manifest.start_offsets) fields.number(start.value);
    for (const TopicManifest::Settings* settings : {&manifest.settings, &manifest.inherited}) {
        fields.size(settings->size());
        for (const auto& [key, value] : *settings) {
            put_manifest_text(out, key);
            put_manifest_text(out, value);
        }
    }
    return end_manifest(name, std::move(out));
}

storage::Result<TopicManifest> decode_topic_manifest(std::string_view name, ByteView bytes) {
    constexpr std::int64_t kPartitionsMax = 1'000'000;
    TopicManifest manifest;
    DLOG_TRY_ASSIGN(manifest.written, open_manifest(name, kTopicManifestMagic, bytes));
    FieldReader fields(bytes);
    manifest.id.high = fields.word();
    manifest.id.low = fields.word();
    manifest.name = take_manifest_text(fields);
    manifest.first_name = take_manifest_text(fields);
    manifest.owner = take_manifest_text(fields);
    manifest.created_at.value = fields.number(kHybridTimeMax.value - 1);
    manifest.visibility = static_cast<std::int8_t>(fields.number(TopicManifest::kDeleted));
    manifest.partition_count = static_cast<std::int32_t>(fields.number(kPartitionsMax));
    manifest.replication_factor = static_cast<std::int32_t>(fields.number(INT16_MAX));
    manifest.start_offsets.resize(fields.size(static_cast<std::size_t>(manifest.partition_count)));
    for (Offset& start : manifest.start_offsets) start.value = fields.number();
    for (TopicManifest::Settings* settings : {&manifest.settings, &manifest.inherited}) {
        for (std::size_t left = fields.size(kManifestSettingsMax); left > 0; --left) {
            std::string key = take_manifest_text(fields);
            fields.require(settings->emplace(std::move(key), take_manifest_text(fields)).second);
        }
    }
    fields.require(manifest.partition_count > 0);
    fields.require(bytes.empty(), storage::Error::kBadLength);
    DLOG_TRY(fields.result());
    return manifest;
}

}  // namespace dlog::tiers
