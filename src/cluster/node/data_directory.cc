#include "node/data_directory.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/result.h"
#include "codec/crc32c.h"
#include "consensus/raft/group_options.h"
#include "port/clock.h"
#include "port/disk_failure.h"
#include "port/entropy.h"

namespace dlog::node {

namespace {

constexpr std::string_view kFirstLine = "dlog meta 1\n";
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

/// Takes the line "name value\n" off the front of `text`.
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

template <class Number = std::int32_t>
std::optional<Number> number(std::string_view text) {
    Number value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return value;
}

std::string rescue_text(const ClusterRescue& rescue) {
    return std::to_string(rescue.count) + "." + std::to_string(rescue.survivor.value) + "." +
           std::to_string(rescue.id);
}

std::optional<ClusterRescue> parse_rescue(std::string_view text) {
    const std::size_t first = text.find('.');
    const std::size_t last = text.rfind('.');
    if (first == last) return std::nullopt;
    const auto count = number(text.substr(0, first));
    const auto survivor = number(text.substr(first + 1, last - first - 1));
    const auto id = number<std::int64_t>(text.substr(last + 1));
    if (!count || !survivor || !id || *count <= 0 || *survivor < 0 || *id <= 0) return std::nullopt;
    return ClusterRescue{.count = *count, .id = *id, .survivor = NodeId(*survivor)};
}

/// The holder of the lock, by the text that it wrote into the lock file.
port::Task<std::string> lock_holder(port::Disk& disk, std::string path) {
    const auto contents = co_await port::read_file(disk, std::move(path), 64);
    if (!contents) co_return std::string();
    std::string_view text = as_text(contents->view());
    text = text.substr(0, text.find_first_not_of("0123456789"));
    co_return std::string(text);
}

/// Only for people: a lock without it locks as well.
port::Task<void> write_holder(port::Disk& disk, port::FilePtr lock, std::int64_t process_id) {
    if (!co_await disk.truncate(lock, 0)) co_return;
    std::vector<Buffer> parts{Buffer::copy_of(as_bytes(std::to_string(process_id) + "\n"))};
    static_cast<void>(co_await disk.write(lock, 0, std::move(parts)));
}

port::Task<std::expected<port::FilePtr, std::string>> lock_folder(port::Disk& disk,
                                                                  std::string path,
                                                                  std::int64_t process_id) {
    const std::string lock_path = path + "/lock";
    auto lock = co_await disk.lock(lock_path);
    if (lock) {
        co_await write_holder(disk, *lock, process_id);
        co_return *std::move(lock);
    }
    if (lock.error() != port::DiskError::kLocked) {
        co_return std::unexpected(
            port::disk_failure("Cannot lock the data folder with", lock_path, lock.error()) + ".");
    }
    const std::string holder = co_await lock_holder(disk, lock_path);
    co_return std::unexpected("The data folder " + path + " is in use by another dlog" +
                              (holder.empty() ? std::string() : " (pid " + holder + ")") +
                              ". Stop it first, or choose another folder with --data-dir.");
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
    std::string text(kFirstLine);
    text += "node.id " + std::to_string(meta.node_id.value) + "\n";
    text += "cluster.id " + meta.cluster_id + "\n";
    text += "epoch " + std::to_string(meta.epoch.value) + "\n";
    for (const auto& [node, folder_id] : meta.members) {
        text += "member " + std::to_string(node.value) + " " + folder_id + "\n";
    }
    if (meta.is_refilling) text += "refilling yes\n";
    if (meta.rescue.count > 0) text += "rescue " + rescue_text(meta.rescue) + "\n";
    if (meta.is_taking_over) text += "taking.over yes\n";
    text += "crc32c " + hex(codec::crc32c(as_bytes(text)), 8) + "\n";
    return Buffer::copy_of(as_bytes(text));
}

std::expected<NodeMeta, std::string> decode_node_meta(ByteView bytes) {
    std::string_view text = as_text(bytes);
    if (!text.starts_with(kFirstLine)) {
        return std::unexpected("its first line is not \"dlog meta 1\"");
    }
    text.remove_prefix(kFirstLine.size());
    const auto node = take_line(text, "node.id");
    const auto cluster = node ? take_line(text, "cluster.id") : std::nullopt;
    const auto epoch = cluster ? take_line(text, "epoch") : std::nullopt;
    replicas::Members members;
    for (auto line = take_line(text, "member"); line; line = take_line(text, "member")) {
        const std::size_t space = line->find(' ');
        const auto member = number(line->substr(0, space));
        if (space == std::string_view::npos || !member) {
            return std::unexpected("a member in it is damaged");
        }
        members.emplace(NodeId(*member), line->substr(space + 1));
    }
    const bool is_refilling = take_line(text, "refilling") == "yes";
    const auto rescue_line = take_line(text, "rescue");
    const auto rescue = rescue_line ? parse_rescue(*rescue_line) : ClusterRescue{};
    const bool is_taking_over = take_line(text, "taking.over") == "yes";
    const std::size_t covered = bytes.size() - text.size();
    const auto crc = epoch ? take_line(text, "crc32c") : std::nullopt;
    if (!crc || !text.empty()) return std::unexpected("its lines are not those of a meta file");
    if (*crc != hex(codec::crc32c(bytes.first(covered)), 8)) {
        return std::unexpected("its checksum is wrong");
    }
    const auto node_id = number(*node);
    const auto starts = number(*epoch);
    if (!node_id || !starts || *starts < 0 || !rescue)
        return std::unexpected("a number in it is damaged");
    return NodeMeta{.node_id = NodeId(*node_id),
                    .cluster_id = std::string(*cluster),
                    .members = std::move(members),
                    .is_refilling = is_refilling,
                    .epoch = LeaderEpoch(*starts),
                    .rescue = *rescue,
                    .is_taking_over = is_taking_over};
}

port::Task<std::expected<void, std::string>> write_node_meta(port::Ports ports, std::string path,
                                                             NodeMeta meta) {
    const std::string meta_path = path + "/meta";
    const auto written = co_await port::replace_file(ports.disk, meta_path, encode_node_meta(meta));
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

/// Why the folder with this `meta` is not for `user`.
std::string fault_of(const NodeMeta& meta, const std::string& path, const FolderUser& user) {
    if (meta.node_id != user.node_id) {
        return "The data folder " + path + " belongs to node " +
               std::to_string(meta.node_id.value) + ", but this is node " +
               std::to_string(user.node_id.value) +
               ". Start with that --node-id, or choose another folder with --data-dir.";
    }
    if (!user.is_clustered && !meta.members.empty()) {
        return "The data folder " + path + " is that of a node of a cluster. Start it with " +
               "--cluster-nodes, or choose another folder with --data-dir.";
    }
    return {};
}

/// Makes the folder's own name last, and those of the folders above it: other nodes of a cluster
/// rely on a new folder that has said who it is.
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

port::Task<std::expected<DataFolder, std::string>> open_data_folder(port::Ports ports,
                                                                    std::string path,
                                                                    FolderUser user) {
    port::Disk& disk = ports.disk;
    if (const auto made = co_await disk.make_directories(path); !made) {
        co_return std::unexpected(
            port::disk_failure("Cannot make the data folder", path, made.error()) + ".");
    }
    DataFolder folder;
    DLOG_CO_TRY_ASSIGN(folder.lock, co_await lock_folder(disk, path, user.process_id));
    const std::string meta_path = path + "/meta";
    const auto contents = co_await port::read_file(disk, meta_path, kMetaBytesMax);
    if (!contents && contents.error() != port::DiskError::kNotFound) {
        co_return std::unexpected(port::disk_failure("Cannot read", meta_path, contents.error()) +
                                  ".");
    }
    if (contents) {
        auto meta = decode_node_meta(contents->view());
        if (!meta) {
            co_return std::unexpected("The file " + meta_path + " is damaged: " + meta.error() +
                                      ".");
        }
        folder.meta = *std::move(meta);
        std::string fault = fault_of(folder.meta, path, user);
        if (!fault.empty()) co_return std::unexpected(std::move(fault));
        if (user.is_clustered && co_await disk.stat_path(path + kMetadataChangedFile)) {
            co_return std::unexpected(
                "The copy of the cluster's metadata in " + path +
                " was changed, as the file metadata.changed records. Keep the directory as "
                "evidence, and start this node with an empty one. Partitions without another "
                "replica then begin empty.");
        }
    } else {
        folder.meta = {.node_id = user.node_id, .cluster_id = random_cluster_id(ports.entropy)};
        if (user.is_clustered) folder.meta.epoch = first_epoch(ports.clock.wall_now());
        if (const auto synced = co_await sync_names(&disk, path); !synced) {
            co_return std::unexpected(
                port::disk_failure("Cannot sync the names above", path, synced.error()) + ".");
        }
    }
    // The directory may be an old copy, whose next epochs were already used. A cluster's node keeps
    // counting, because the controller recognizes an old copy by its stale epoch.
    folder.meta.epoch = contents && !user.is_clustered
                            ? next_standalone_epoch(folder.meta.epoch, ports.clock.wall_now())
                            : folder.meta.epoch + 1;
    // Before anything is written under the new epoch, a crash must not forget that it was used.
    DLOG_CO_TRY(co_await write_node_meta(ports, path, folder.meta));
    co_return folder;
}

}  // namespace dlog::node
