#include "node/data_directory.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/format_version.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "codec/crc32c.h"
#include "consensus/raft/group_options.h"
#include "port/clock.h"
#include "port/disk_failure.h"
#include "port/entropy.h"
#include "port/stored_twice.h"

namespace dlog::node {

namespace {

constexpr char kFormatLine[] = "dlog meta";
constexpr std::size_t kMetaBytesMax = 4096;
constexpr char kMetadataChangedFile[] = "/metadata.changed";

/// 22 characters of base64 for URLs, the form of Kafka's cluster ids.
std::string random_cluster_id(port::Entropy& entropy) {
    constexpr std::string_view kAlphabet =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    std::string id;
    while (id.size() < 22) {
        for (std::uint64_t bits = entropy.next(); bits != 0 && id.size() < 22; bits >>= 6) {
            id += kAlphabet[bits & 63];
        }
    }
    return id;
}

/// Removes the line "name value\n" from the front of `text`, and returns the value.
std::optional<std::string_view> take_line(std::string_view& text, std::string_view name) {
    if (!text.starts_with(name) || text.size() <= name.size() || text[name.size()] != ' ') {
        return std::nullopt;
    }
    const std::size_t end = text.find('\n');
    if (end == std::string_view::npos) return std::nullopt;
    const std::string_view value = text.substr(name.size() + 1, end - name.size() - 1);
    text.remove_prefix(end + 1);
    return value;
}

std::string checksum_line(std::string_view covered) {
    return "crc32c " + hex(codec::crc32c(as_bytes(covered)), 8) + "\n";
}

/// Returns the format version of a file `meta`, unless it is corrupt. Every format keeps the first
/// line and the checksum, so that a flipped bit is not taken for another format.
std::optional<std::int32_t> format_of_meta(std::string_view text) {
    if (!text.ends_with(checksum_line(text.substr(0, text.rfind("crc32c "))))) return std::nullopt;
    return parse_as<std::int32_t>(take_line(text, kFormatLine).value_or(""));
}

std::string rescue_text(const ControllerRecovery& rescue) {
    return std::to_string(rescue.count) + "." + std::to_string(rescue.survivor.value) + "." +
           std::to_string(rescue.id);
}

std::optional<ControllerRecovery> parse_rescue(std::string_view text) {
    const std::size_t first = text.find('.');
    const std::size_t last = text.rfind('.');
    if (first == last) return std::nullopt;
    const auto count = parse_as<std::int32_t>(text.substr(0, first));
    const auto survivor = parse_as<std::int32_t>(text.substr(first + 1, last - first - 1));
    const auto id = parse_as<std::int64_t>(text.substr(last + 1));
    if (!count || !survivor || !id || *count <= 0 || *survivor < 0 || *id <= 0) return std::nullopt;
    return ControllerRecovery{.count = *count, .id = *id, .survivor = NodeId(*survivor)};
}

/// Returns the process id that the lock holder wrote into the lock file.
port::Task<std::string> lock_holder(port::Disk& disk, std::string path) {
    const auto contents = co_await port::read_file(disk, std::move(path), 64);
    if (!contents) co_return std::string();
    std::string_view text = as_text(contents->view());
    text = text.substr(0, text.find_first_not_of("0123456789"));
    co_return std::string(text);
}

/// The process id is informational only; the lock works without it.
port::Task<void> write_holder(port::Disk& disk, port::FilePtr lock, std::int64_t process_id) {
    if (!co_await disk.truncate(lock, 0)) co_return;
    std::vector<Buffer> parts{Buffer::copy_of(as_bytes(std::to_string(process_id) + "\n"))};
    static_cast<void>(co_await disk.write(lock, 0, std::move(parts)));
}

port::Task<std::expected<port::FilePtr, std::string>> lock_dir(port::Disk& disk, std::string path,
                                                               std::int64_t process_id) {
    const std::string lock_path = path + "/lock";
    auto lock = co_await disk.lock(lock_path);
    if (lock) {
        co_await write_holder(disk, *lock, process_id);
        co_return *std::move(lock);
    }
    if (lock.error() != port::DiskError::kLocked) {
        co_return std::unexpected(
            port::disk_failure("Cannot acquire the data directory's lock file", lock_path,
                               lock.error()) +
            ".");
    }
    const std::string holder = co_await lock_holder(disk, lock_path);
    co_return std::unexpected("The data directory " + path + " is in use by another dlog" +
                              (holder.empty() ? std::string() : " (pid " + holder + ")") +
                              ". Stop it first, or choose another directory with --data-dir.");
}

}  // namespace

std::string ClusterName::text() const {
    return rescue.count == 0 ? id : id + "~" + rescue_text(rescue);
}

ClusterName ClusterName::parse(std::string_view text) {
    const std::size_t mark = text.find('~');
    const auto rescue =
        mark == std::string_view::npos ? std::nullopt : parse_rescue(text.substr(mark + 1));
    if (!rescue) return {.id = std::string(text)};
    return {.id = std::string(text.substr(0, mark)), .rescue = *rescue};
}

Buffer encode_node_meta(const NodeMeta& meta) {
    std::string text = kFormatLine + (" " + std::to_string(kFormatVersion)) + "\n";
    text += "node.id " + std::to_string(meta.node_id.value) + "\n";
    text += "cluster.id " + meta.cluster_id + "\n";
    text += "epoch " + std::to_string(meta.epoch.value) + "\n";
    for (const auto& [node, dir_id] : meta.members) {
        text += "member " + std::to_string(node.value) + " " + dir_id + "\n";
    }
    if (meta.is_refilling) text += "refilling yes\n";
    if (meta.rescue.count > 0) text += "rescue " + rescue_text(meta.rescue) + "\n";
    if (meta.is_taking_over) text += "taking.over yes\n";
    text += checksum_line(text);
    return Buffer::copy_of(as_bytes(text));
}

std::expected<NodeMeta, std::string> decode_node_meta(ByteView bytes) {
    std::string_view text = as_text(bytes);
    const auto format = format_of_meta(text);
    if (!format) return std::unexpected("its checksum or its first line is wrong");
    if (*format != kFormatVersion)
        return std::unexpected("it has format " + std::to_string(*format));
    (void)take_line(text, kFormatLine);
    const auto node = take_line(text, "node.id");
    const auto cluster = node ? take_line(text, "cluster.id") : std::nullopt;
    const auto epoch = cluster ? take_line(text, "epoch") : std::nullopt;
    replicas::Members members;
    for (auto line = take_line(text, "member"); line; line = take_line(text, "member")) {
        const std::size_t space = line->find(' ');
        const auto member = parse_as<std::int32_t>(line->substr(0, space));
        if (space == std::string_view::npos || !member) {
            return std::unexpected("a member line is corrupt");
        }
        members.emplace(NodeId(*member), line->substr(space + 1));
    }
    const bool is_refilling = take_line(text, "refilling") == "yes";
    const auto rescue_line = take_line(text, "rescue");
    const auto rescue = rescue_line ? parse_rescue(*rescue_line) : ControllerRecovery{};
    const bool is_taking_over = take_line(text, "taking.over") == "yes";
    const auto crc = epoch ? take_line(text, "crc32c") : std::nullopt;
    if (!crc || !text.empty()) return std::unexpected("it has missing or unexpected lines");
    const auto node_id = parse_as<std::int32_t>(*node);
    const auto starts = parse_as<std::int32_t>(*epoch);
    if (!node_id || !starts || *starts < 0 || !rescue)
        return std::unexpected("a number in it is invalid");
    return NodeMeta{.node_id = NodeId(*node_id),
                    .cluster_id = std::string(*cluster),
                    .members = std::move(members),
                    .is_refilling = is_refilling,
                    .epoch = LeaderEpoch(*starts),
                    .rescue = *rescue,
                    .is_taking_over = is_taking_over};
}

port::Task<std::expected<std::optional<NodeMeta>, std::string>> read_node_meta(port::Ports ports,
                                                                               std::string path) {
    std::optional<NodeMeta> found;
    std::string damaged;
    std::string failure;
    for (const std::string& copy : port::copies_of(path + "/meta")) {
        const auto contents = co_await port::read_file(ports.disk, copy, kMetaBytesMax);
        auto meta = decode_node_meta(contents ? contents->view() : ByteView());
        if (meta) {
            if (!found) found = *std::move(meta);
            continue;
        }
        damaged = copy;
        if (!failure.empty() || (!contents && contents.error() == port::DiskError::kNotFound))
            continue;
        failure = contents ? "The file " + copy + " is corrupt: " + meta.error() + "."
                           : port::disk_failure("Cannot read", copy, contents.error()) + ".";
    }
    if (!found && !failure.empty()) co_return std::unexpected(std::move(failure));
    if (found && !damaged.empty()) port::report_damaged_copy(ports.log, damaged);
    co_return found;
}

port::Task<std::expected<void, std::string>> write_node_meta(port::Ports ports, std::string path,
                                                             NodeMeta meta) {
    const std::string meta_path = path + "/meta";
    std::vector<port::FileContents> files{{meta_path, encode_node_meta(meta)}};
    const auto written = co_await port::replace_copies(ports.disk, std::move(files));
    if (!written)
        co_return std::unexpected(port::disk_failure("Cannot write", meta_path, written.error()) +
                                  ".");
    co_return {};
}

port::Task<std::expected<void, std::string>> mark_metadata_changed(port::Ports ports,
                                                                   std::string path) {
    path += kMetadataChangedFile;
    const auto written = co_await port::replace_file(
        ports.disk, path, Buffer::copy_of(as_bytes(std::string_view("yes\n"))));
    if (written) co_return {};
    co_return std::unexpected(port::disk_failure("Cannot write", path, written.error()) + ".");
}

namespace {

/// Returns an error message if `user` may not use the directory with this `meta`, else an empty
/// string.
std::string fault_of(const NodeMeta& meta, const std::string& path, const DirectoryUser& user) {
    if (meta.node_id != user.node_id) {
        return "The data directory " + path + " belongs to node " +
               std::to_string(meta.node_id.value) + ", but this is node " +
               std::to_string(user.node_id.value) +
               ". Start with that --node-id, or choose another directory with --data-dir.";
    }
    if (!user.is_clustered && !meta.members.empty()) {
        return "The data directory " + path + " belongs to a clustered node. Start it with " +
               "--cluster-nodes, or choose another directory with --data-dir.";
    }
    return {};
}

/// Fsyncs all parent directories, so that the new directory survives a crash: other nodes rely on
/// it once it has announced its identity.
port::Task<port::DiskResult<void>> sync_names(port::Disk* disk, std::string path) {
    std::vector<std::string> directories;
    while (path != "." && path != "/" && path != "..") {
        path = port::parent_path(path);
        directories.push_back(path);
    }
    co_return co_await disk->sync({}, std::move(directories));
}

}  // namespace

LeaderEpoch first_epoch(Timestamp now) {
    constexpr std::int64_t k2020 = 1'577'836'800;
    const std::int64_t seconds = std::max<std::int64_t>(now.ms / 1000 - k2020, 0);
    return LeaderEpoch(static_cast<std::int32_t>(std::min<std::int64_t>(seconds, INT32_MAX / 2)));
}

LeaderEpoch next_standalone_epoch(LeaderEpoch last, Timestamp now) {
    constexpr std::int32_t kPeriodS = 1 << 20;
    const LeaderEpoch clock = first_epoch(now);
    if (last < clock) return clock;
    const std::int32_t lead_s = (last.value - clock.value) % kPeriodS;
    const bool is_in_phase = lead_s <= consensus::raft::kClockMarginS;
    return is_in_phase || last.value > INT32_MAX / 4 * 3 ? last + 1 : last + (kPeriodS - lead_s);
}

port::Task<std::expected<void, std::string>> check_data_format(port::Disk* disk, std::string path) {
    const auto contents = co_await port::read_file(*disk, path + "/meta", kMetaBytesMax);
    const auto format = contents ? format_of_meta(as_text(contents->view())) : std::nullopt;
    if (!format || *format == kFormatVersion) co_return {};
    co_return std::unexpected(
        "The data directory " + path + " has format " + std::to_string(*format) +
        ", and this dlog reads only format " + std::to_string(kFormatVersion) +
        ". It is unchanged. Choose another directory with --data-dir; to keep the data, " +
        std::string(kOtherFormatHint) + ".");
}

port::Task<std::expected<DataDirectory, std::string>> open_data_dir(port::Ports ports,
                                                                    std::string path,
                                                                    DirectoryUser user) {
    port::Disk& disk = ports.disk;
    // Taking the lock already writes to the directory.
    DLOG_CO_TRY(co_await check_data_format(&disk, path));
    if (const auto made = co_await disk.make_directories(path); !made) {
        co_return std::unexpected(
            port::disk_failure("Cannot create the data directory", path, made.error()) + ".");
    }
    DataDirectory dir;
    DLOG_CO_TRY_ASSIGN(dir.lock, co_await lock_dir(disk, path, user.process_id));
    DLOG_CO_TRY_ASSIGN(const std::optional<NodeMeta> stored, co_await read_node_meta(ports, path));
    if (stored) {
        dir.meta = *stored;
        std::string fault = fault_of(dir.meta, path, user);
        if (!fault.empty()) co_return std::unexpected(std::move(fault));
        if (user.is_clustered && co_await disk.stat_path(path + kMetadataChangedFile)) {
            co_return std::unexpected(
                "The copy of the cluster's metadata in " + path +
                " was changed, as the file metadata.changed records. Keep the directory as "
                "evidence, and start this node with an empty one. Partitions without another "
                "replica then begin empty.");
        }
    } else if (co_await disk.stat_path(path + "/topics")) {
        co_return std::unexpected(
            "The data directory " + path +
            " has topics, but the file meta and its copy are missing. They held the node's "
            "identity. Put one back, or choose another directory with --data-dir.");
    } else {
        dir.meta = {.node_id = user.node_id, .cluster_id = random_cluster_id(ports.entropy)};
        if (user.is_clustered) dir.meta.epoch = first_epoch(ports.clock.wall_now());
        if (const auto synced = co_await sync_names(&disk, path); !synced) {
            co_return std::unexpected(
                port::disk_failure("Cannot fsync the parent directories of", path, synced.error()) +
                ".");
        }
    }
    // A standalone node takes its start counter from the clock, because the directory may be an old
    // copy whose next values were already used. A clustered node just increments it, so that the
    // controller can recognize an old copy by its stale value.
    dir.meta.epoch = stored && !user.is_clustered
                         ? next_standalone_epoch(dir.meta.epoch, ports.clock.wall_now())
                         : dir.meta.epoch + 1;
    // Persist the new epoch before anything is written under it, so that it is not reused after a
    // crash.
    DLOG_CO_TRY(co_await write_node_meta(ports, path, dir.meta));
    co_return dir;
}

}  // namespace dlog::node
