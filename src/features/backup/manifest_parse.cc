// Parses a manifest. Its checksum only detects accidental corruption, so every field is validated
// too.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "backup/manifest.h"
#include "base/ascii.h"
#include "base/format_version.h"
#include "base/hex.h"
#include "base/json_cursor.h"
#include "base/system_topics.h"
#include "base/time_text.h"

namespace dlog::backup {

namespace {

using nlohmann::json;

/// These limits keep sums of offsets and lengths far from overflow.
constexpr std::int64_t kOffsetMax = std::int64_t{1} << 62;
constexpr std::int64_t kFileBytesMax = std::int64_t{1} << 36;
constexpr std::int64_t kIndexFileBytesMax = 16 << 20;
constexpr std::size_t kDepthMax = 32;

/// The JSON library copies and prints values recursively, so nesting depth must be limited.
bool has_right_checksum(std::string_view text) {
    const std::size_t head_bytes = with_checksum("").size();
    return text.size() >= head_bytes && with_checksum(text.substr(head_bytes)) == text;
}

/// Reads and validates manifest fields. After an error it continues with default values, and
/// `fault` returns the first error.
class Reader {
  public:
    Manifest manifest(const json& value);
    [[nodiscard]] const std::string& fault() const { return fault_; }

  private:
    bool require(bool holds, std::string_view field) {
        if (!holds && fault_.empty())
            fault_ = '"' + std::string(field) + "\" is missing or invalid";
        return holds;
    }
    const json& member(const json& object, const char* name) {
        const auto found = object.find(name);
        return require(found != object.end(), name) ? *found : null_;
    }
    const json& array(const json& object, const char* name) {
        const json& value = member(object, name);
        return require(value.is_array(), name) && fault_.empty() ? value : null_;
    }
    std::string text(const json& object, const char* name) {
        const json& value = member(object, name);
        return require(value.is_string(), name) ? value.get<std::string>() : "";
    }
    bool flag(const json& object, const char* name) {
        const json& value = member(object, name);
        return require(value.is_boolean(), name) && value.get<bool>();
    }
    std::int64_t number(const json& object, const char* name, std::int64_t least,
                        std::int64_t most) {
        const json& value = member(object, name);
        if (!require(value.is_number_integer(), name)) return least;
        const auto found = value.get<std::int64_t>();
        const bool has_wrapped = value.is_number_unsigned() && found < 0;
        return require(!has_wrapped && found >= least && found <= most, name) ? found : least;
    }
    std::int32_t small(const json& object, const char* name, std::int32_t least) {
        return static_cast<std::int32_t>(number(object, name, least, INT32_MAX));
    }
    Offset offset(const json& object, const char* name, Offset least = Offset{0}) {
        return Offset(number(object, name, least.value, kOffsetMax));
    }
    Timestamp time(const json& object, const char* name) {
        const auto ms = parse_rfc3339(text(object, name));
        return Timestamp{require(ms && *ms >= 0, name) ? *ms : 0};
    }
    HybridTime hybrid_time(const json& object, const char* name, HybridTime least = {}) {
        return HybridTime(number(object, name, least.value, kHybridTimeMax.value - 1));
    }
    static bool has_value(const json& object, const char* name) {
        const auto found = object.find(name);
        return found != object.end() && !found->is_null();
    }
    std::set<std::string> name_set(const json& object, const char* name) {
        std::set<std::string> names;
        for (const json& one : array(object, name)) {
            if (require(one.is_string(), name)) names.insert(one.get<std::string>());
        }
        return names;
    }

    File file(const json& value);
    std::vector<LeafFile> leaves(const json& object, const char* name);
    Segment segment(const json& value, Offset least);
    Cut cut(const json& value, Offset end);
    std::vector<IndexFile> index(const json& partition, Offset end);
    SavedPartition partition(const json& value, std::int32_t least);
    transfer::TopicHistory history(const json& topic, const transfer::TopicDefinition& last);
    SavedTopic topic(const json& value);
    transfer::GroupOffsets group(const json& value);

    const json null_;
    std::string fault_;
    HybridTime snapshot_time_;
};

File Reader::file(const json& value) {
    File read{.name = text(value, "name"),
              .size_bytes = static_cast<std::uint64_t>(number(value, "bytes", 1, kFileBytesMax))};
    require(objects::is_valid_name(read.name) && read.name.starts_with(kDataDir), "name");
    const std::string digits = text(value, "blake3");
    if (require(digits.size() == 2 * read.hash.size() && std::ranges::all_of(digits, is_hex_digit),
                "blake3")) {
        for (std::size_t i = 0; i < read.hash.size(); ++i) {
            read.hash[i] = static_cast<std::uint8_t>(hex_value(digits[2 * i]) * 16 +
                                                     hex_value(digits[2 * i + 1]));
        }
    }
    return read;
}

std::vector<LeafFile> Reader::leaves(const json& object, const char* name) {
    std::vector<LeafFile> read;
    for (const json& value : array(object, name)) {
        if (!fault_.empty()) break;
        const Offset first = offset(value, "first", read.empty() ? Offset{0} : read.back().end);
        read.push_back({file(member(value, "file")), first, offset(value, "end", first + 1)});
        require(read.back().file.size_bytes <= transfer::kPieceBytesMax, "bytes");
    }
    return read;
}

Segment Reader::segment(const json& value, Offset least) {
    Segment read{.file = file(member(value, "file")), .leaves = leaves(value, "leaves")};
    Contents& contents = read.contents;
    contents.first = offset(value, "first", least);
    contents.time_max.ms = number(value, "max_timestamp", kNoTimestamp.ms, INT64_MAX);
    contents.has_transactions = flag(value, "transactions");
    const json& last = member(value, "last_batch");
    contents.last.first = offset(last, "first", contents.first);
    contents.last.end = offset(value, "end", contents.last.first + 1);
    contents.last.crc = static_cast<std::uint32_t>(number(last, "crc", 0, UINT32_MAX));
    contents.last.record_count = small(last, "records", 0);
    contents.last.epoch = LeaderEpoch(small(last, "epoch", INT32_MIN));
    contents.record_count = number(value, "records", 0, contents.end().since(contents.first));
    if (has_value(value, "compacted_end")) read.compacted_end = offset(value, "compacted_end");
    return read;
}

Cut Reader::cut(const json& value, Offset end) {
    require(snapshot_time_ > HybridTime{}, "snapshot");
    Cut read{.time = snapshot_time_, .end = end, .first_open = offset(value, "first_open")};
    const auto producer = [&](const json& one) {
        return ProducerId(number(one, "producer", 0, INT64_MAX));
    };
    for (const json& one : array(value, "excluded")) {
        read.excluded.push_back({offset(one, "first"), producer(one)});
    }
    for (const json& one : array(value, "committed")) {
        read.committed.push_back({.producer_id = producer(one),
                                  .first_offset = offset(one, "first"),
                                  .marker_offset = offset(one, "marker", end),
                                  .commit_time = hybrid_time(one, "time")});
    }
    if (has_value(value, "later_value"))
        read.later_value = number(value, "later_value", INT64_MIN, INT64_MAX);
    return read;
}

std::vector<IndexFile> Reader::index(const json& partition, Offset end) {
    std::vector<IndexFile> read;
    for (const json& value : array(partition, "commit_index")) {
        if (!fault_.empty()) break;
        IndexFile one{.file = file(member(value, "file")), .first = offset(value, "first")};
        one.end = Offset(number(value, "end", one.first.value + 1, end.value));
        one.latest = hybrid_time(value, "latest");
        require(read.empty() || one.first == read.back().end, "first");
        require(one.file.size_bytes <= kIndexFileBytesMax, "bytes");
        read.push_back(std::move(one));
    }
    return read;
}

SavedPartition Reader::partition(const json& value, std::int32_t least) {
    SavedPartition read{.number = small(value, "partition", least),
                        .start = offset(value, "start"),
                        .caught_up_at = time(value, "caught_up_at"),
                        .caught_up_end = offset(value, "caught_up_end"),
                        .early_leaves = leaves(value, "early_leaves")};
    Offset reached{0};
    for (const json& one : array(value, "segments")) {
        if (!fault_.empty()) break;
        read.segments.push_back(segment(one, reached));
        reached = read.segments.back().contents.end();
    }
    read.end = offset(value, "end", std::max(read.start, reached));
    if (has_value(value, "commit_index")) read.index = index(value, read.end);
    if (has_value(value, "cut")) {
        read.cut = cut(member(value, "cut"), read.end);
        require(read.index.empty() || read.index.back().end == read.end, "commit_index");
    }
    if (const json& tree = member(value, "tree"); !tree.is_null()) {
        read.tree = {.keys = text(tree, "keys"), .growth = text(tree, "growth")};
    }
    return read;
}

transfer::TopicHistory Reader::history(const json& topic, const transfer::TopicDefinition& last) {
    transfer::TopicHistory read{.created_at = hybrid_time(topic, "created_at")};
    for (const json& value : array(topic, "history")) {
        auto version = transfer::parse_definition(value.dump());
        const bool is_valid = version && version->catalog && version->id == last.id &&
                              version->partition_count == last.partition_count &&
                              topic_properties(version->name).is_copied;
        if (!require(is_valid, "history")) break;
        read.versions.push_back(*std::move(version));
    }
    return read;
}

SavedTopic Reader::topic(const json& value) {
    auto definition = transfer::parse_definition(member(value, "definition").dump());
    if (!require(definition.has_value(), "definition")) return {};
    SavedTopic read{.definition = *std::move(definition)};
    if (has_value(value, "history")) read.history = history(value, read.definition);
    std::int32_t least = 0;
    for (const json& one : array(value, "partitions")) {
        read.partitions.push_back(partition(one, least));
        require(read.partitions.back().number < read.definition.partition_count, "partition");
        if (!fault_.empty()) break;
        least = read.partitions.back().number + 1;
    }
    return read;
}

transfer::GroupOffsets Reader::group(const json& value) {
    transfer::GroupOffsets read{.group = text(value, "group")};
    for (const json& one : array(value, "offsets")) {
        if (!fault_.empty()) break;
        read.offsets.push_back({.topic = text(one, "topic"),
                                .partition = small(one, "partition", 0),
                                .offset = Offset(number(one, "offset", INT64_MIN, INT64_MAX)),
                                .metadata = text(one, "metadata")});
    }
    for (const json& one : array(value, "settings"))
        read.settings[text(one, "name")] = text(one, "value");
    return read;
}

Manifest Reader::manifest(const json& value) {
    number(value, "dlog_backup", kFormatVersion, kFormatVersion);
    snapshot_time_ = hybrid_time(value, "snapshot");
    Manifest read{.id = text(value, "id"),
                  .started_at = time(value, "started_at"),
                  .written_at = time(value, "written_at"),
                  .snapshot_time = snapshot_time_,
                  .cluster_id = text(value, "cluster"),
                  .scope = text(value, "scope"),
                  .is_full = flag(value, "full"),
                  .has_whole_transactions = flag(value, "whole_transactions"),
                  .has_secrets = flag(value, "secrets")};
    require(is_id(read.id), "id");
    read.unselected = name_set(value, "unselected");
    read.incomplete = name_set(value, "incomplete");
    if (const json& state = member(value, "state"); !state.is_null()) read.state = file(state);
    std::set<std::string> names;
    for (const json& one : array(value, "topics")) {
        if (!fault_.empty()) break;
        read.topics.push_back(topic(one));
        const std::string& name = read.topics.back().definition.name;
        require(names.insert(name).second && topic_properties(name).is_copied, "name");
    }
    for (const json& one : array(value, "groups")) {
        if (fault_.empty()) read.groups.push_back(group(one));
    }
    return read;
}

}  // namespace

Result<Manifest> parse_manifest(std::string_view text) {
    if (!has_right_checksum(text)) return failed("is corrupt: checksum mismatch");
    const json value = json_depth(text) > kDepthMax
                           ? json()
                           : json::parse(text, /*cb=*/nullptr, /*allow_exceptions=*/false);
    if (!value.is_object()) return failed("is corrupt: it is not a JSON manifest");
    const auto version = value.find("dlog_backup");
    if (version != value.end() && version->is_number_integer() &&
        version->get<std::int64_t>() != kFormatVersion) {
        Error error("has format " + std::to_string(version->get<std::int64_t>()) +
                        ", and this dlog reads only format " + std::to_string(kFormatVersion),
                    std::string(kOtherFormatHint));
        error.is_other_format = true;
        return std::unexpected(std::move(error));
    }
    Reader reader;
    Manifest manifest = reader.manifest(value);
    if (!reader.fault().empty()) return failed("is corrupt: " + reader.fault());
    return manifest;
}

}  // namespace dlog::backup
