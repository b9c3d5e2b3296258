#include "disk_faults.h"

#include <algorithm>
#include <array>
#include <set>
#include <span>

#include "base/assert.h"
#include "base/bytes.h"
#include "consensus/raft/journal.h"
#include "encrypted_hosts.h"
#include "partition/segment_marker.h"
#include "port/stored_twice.h"
#include "record/batch.h"
#include "storage/checkpoint.h"
#include "storage/segment.h"

namespace dlog::simtest {

std::vector<BatchAt> batches_of(const std::vector<std::uint8_t>& segment) {
    std::vector<BatchAt> batches;
    record::BatchSplitter splitter(segment);
    while (true) {
        const auto item = splitter.next();
        if (!item || !*item) return batches;
        const record::BatchHeader& header = (*item)->header;
        // An earlier flipped bit may have changed the header.
        const bool continues =
            batches.empty() || header.base_offset.value == batches.back().last_offset + 1;
        if (!continues || !record::verify_crc((*item)->bytes)) return batches;
        batches.push_back(
            {.position = static_cast<std::uint64_t>((*item)->bytes.data() - segment.data()),
             .size_bytes = (*item)->bytes.size(),
             .first_offset = header.base_offset.value,
             .last_offset = header.last_offset().value});
    }
}

namespace {

/// The batches of which a part lies on the page of `position`, as one.
BatchAt on_page_of(std::uint64_t position, const std::vector<BatchAt>& batches,
                   std::uint64_t page_bytes) {
    const std::uint64_t begin = position / page_bytes * page_bytes;
    BatchAt all;
    for (const BatchAt& batch : batches) {
        const std::uint64_t batch_end = batch.position + batch.size_bytes;
        if (batch_end <= begin || batch.position >= begin + page_bytes) continue;
        if (all.size_bytes == 0) all = batch;
        all.size_bytes = batch_end - all.position;
        all.last_offset = batch.last_offset;
    }
    return all;
}

/// Returns the segment that the marker of the partition in `dir` names.
std::optional<Offset> marked_segment(sim::Host& host, std::string_view dir) {
    const std::string_view name = dir.substr(dir.rfind('/') + 1);
    const std::string_view partition = name.substr(0, name.find('-'));
    const std::string prefix =
        "data/last-segments/" + std::string(name.substr(partition.size() + 1));
    for (const std::string& path : host.disk().image.files_under("data/last-segments")) {
        if (path.starts_with(prefix) && path.ends_with("-" + std::string(partition))) {
            return partition::decode_segment_marker(host.disk().contents(path));
        }
    }
    return std::nullopt;
}

/// Returns a position in a batch, often in one of the last, and often in its leader epoch, which
/// the batch's checksum does not cover. It is not the batch's first byte.
std::optional<std::uint64_t> position_in_batch(const std::vector<std::uint8_t>& segment,
                                               Random& random) {
    const std::vector<BatchAt> batches = batches_of(segment);
    if (batches.empty()) return std::nullopt;
    const std::size_t among =
        random.chance(1, 2) ? batches.size() : std::min<std::size_t>(batches.size(), 8);
    const BatchAt& batch = batches[batches.size() - 1 - random.below(among)];
    if (random.chance(1, 4))
        return batch.position + record::kLeaderEpochAt + random.below(sizeof(LeaderEpoch));
    return batch.position + 1 + random.below(batch.size_bytes - 1);
}

void flip_bit(sim::Host& host, Random& random, const std::string& path, std::uint64_t position) {
    host.log().info("FAULT: a bit flips", {{"file", path}, {"position", position}});
    const bool was_flipped =
        host.disk().flip_bit(path, position, static_cast<unsigned>(random.below(8)));
    DLOG_ASSERT(was_flipped, path, position);
}

void damage_file(sim::Host& host, Random& random, const std::string& path, Offset marked) {
    sim::Image& image = host.disk().image;
    const std::vector<std::uint8_t> bytes = host.disk().contents(path);
    if (bytes.empty()) return;
    const auto name = storage::parse_segment_file_name(path.substr(path.rfind('/') + 1));
    const bool is_segment = name && name->kind == storage::FileKind::kLog;
    const auto position =
        is_segment ? position_in_batch(bytes, random) : random.below(bytes.size());
    if (!position) return;
    const std::uint64_t kind = random.below(4);
    if (kind == 0 && (!is_segment || name->base_offset <= marked)) {
        host.log().info("FAULT: a file is lost", {{"file", path}});
        const bool was_removed = image.remove(path).has_value();
        DLOG_ASSERT(was_removed, path);
        image.sync_directory(image.find(port::parent_path(path)).value(), image.sequence());
    } else if (kind == 1) {
        host.log().info("FAULT: a file is truncated", {{"file", path}, {"position", *position}});
        const sim::InodePtr file = image.find(path).value();
        image.truncate(*file, *position);
        sim::Image::sync_file(*file, image.sequence());
    } else if (kind == 2 && (!is_segment || name->base_offset == marked)) {
        host.log().info("FAULT: a page cannot be read", {{"file", path}, {"position", *position}});
        const bool was_spoiled = host.disk().corrupt_page(path, *position);
        DLOG_ASSERT(was_spoiled, path, *position);
    } else {
        flip_bit(host, random, path, *position);
    }
}

/// Flips a bit in the last batch's leader epoch, which the batch's CRC does not cover.
void flip_last_epoch(sim::Host& host, Random& random, const std::string& path) {
    const std::vector<BatchAt> batches = batches_of(host.disk().contents(path));
    if (batches.empty()) return;
    const std::uint64_t position =
        batches.back().position + record::kLeaderEpochAt + random.below(sizeof(LeaderEpoch));
    flip_bit(host, random, path, position);
}

/// Prefers the files that crash recovery reads.
void damage_log(sim::Host& host, Random& random, const std::string& dir) {
    const std::optional<Offset> marked = marked_segment(host, dir);
    if (!marked) return;
    const std::vector<std::string> files = host.disk().image.files_under(dir);
    const std::string last =
        dir + "/" + storage::segment_file_name(*marked, storage::FileKind::kLog);
    if (random.chance(1, 6)) return flip_last_epoch(host, random, last);
    std::set<std::string> chosen;
    if (random.chance(1, 2)) chosen.insert(last);
    if (random.chance(1, 4)) chosen.insert(dir + "/" + std::string(storage::kCheckpointFileName));
    while (chosen.empty() || random.chance(1, 3)) chosen.insert(files[random.below(files.size())]);
    if (random.chance(1, 8)) chosen.insert(files.front());
    for (const std::string& path : chosen) damage_file(host, random, path, *marked);
}

}  // namespace

void damage_logs(sim::Host& host, Random& random) {
    std::set<std::string> dirs;
    for (const std::string& path : host.disk().image.files_under("data/topics")) {
        dirs.insert(port::parent_path(path));
    }
    for (const std::string& dir : dirs) {
        if (random.chance(1, 2)) damage_log(host, random, dir);
    }
}

void damage_node_files(sim::Host& host, Random& random) {
    for (const std::string& path : host.disk().image.files_under("data")) {
        if (path != "data/meta" && !path.ends_with(".journal") && !path.ends_with(".clock"))
            continue;
        if (!random.chance(1, 3)) continue;
        const std::array<std::string, 2> copies = port::copies_of(path);
        // After a torn write or earlier damage, the node may need the other copy.
        if (host.disk().contents(copies[0]) != host.disk().contents(copies[1])) continue;
        const auto journal = consensus::raft::read_journal(host.disk().contents(path));
        if (journal && journal->has_invalid_tail) continue;
        damage_file(host, random, copies[random.below(2)], kNoOffset);
    }
}

BatchAt rot_in_sealed_segment(sim::Host& host, Random& random, std::string_view dir, Rot rot) {
    const std::string checkpoint =
        std::string(dir) + "/" + std::string(storage::kCheckpointFileName);
    const auto image = storage::decode_checkpoint(plain_contents(host, checkpoint));
    if (!image || image->segments.size() < 2) return {};
    const Offset segment = image->segments[random.below(image->segments.size() - 1)].base_offset;
    const std::string path =
        std::string(dir) + "/" + storage::segment_file_name(segment, storage::FileKind::kLog);
    const std::vector<BatchAt> batches = batches_of(plain_contents(host, path));
    if (batches.empty() || batches.front().first_offset != segment.value) return {};
    const BatchAt& batch = batches[random.below(batches.size())];
    const std::uint64_t position = batch.position + random.below(batch.size_bytes);
    if (rot == Rot::kBadPage) {
        const bool was_spoiled = host.disk().corrupt_page(path, stored_position(host, position));
        DLOG_ASSERT(was_spoiled, path, position);
        return on_page_of(
            position, batches,
            data_keys_of(host) ? envelope::plain_size(sim::kPageBytes) : sim::kPageBytes);
    }
    const bool was_flipped = host.disk().flip_bit(path, stored_position(host, position),
                                                  static_cast<unsigned>(random.below(8)));
    DLOG_ASSERT(was_flipped, path, position);
    return batch;
}

bool cut_out_batch(sim::Host& host, Random& random, std::string_view dir) {
    const std::string checkpoint =
        std::string(dir) + "/" + std::string(storage::kCheckpointFileName);
    const auto image = storage::decode_checkpoint(host.disk().contents(checkpoint));
    if (!image) return false;
    const storage::LogPosition from = image->recovery_point();
    const std::string path =
        std::string(dir) + "/" + storage::segment_file_name(from.segment, storage::FileKind::kLog);
    std::vector<std::uint8_t> bytes = host.disk().contents(path);
    std::vector<BatchAt> batches = batches_of(bytes);
    std::erase_if(batches, [&](const BatchAt& batch) { return batch.position < from.position; });
    if (batches.size() < 2) return false;
    const std::size_t at = random.below(batches.size() - 1);
    const BatchAt& gone = batches[at];
    for (const BatchAt& batch : std::span(batches).subspan(at + 1)) {
        // A batch's checksum does not cover its offset.
        store_big_endian(bytes.data() + batch.position,
                         batch.first_offset - (gone.last_offset + 1 - gone.first_offset));
    }
    const auto first = bytes.begin() + static_cast<std::ptrdiff_t>(gone.position);
    bytes.erase(first, first + static_cast<std::ptrdiff_t>(gone.size_bytes));
    sim::Image& files = host.disk().image;
    const auto file = files.find(path);
    DLOG_ASSERT(file.has_value(), path);
    files.truncate(**file, 0);
    const auto written = files.write(**file, 0, bytes);
    DLOG_ASSERT(written.has_value(), path);
    sim::Image::sync_file(**file, files.sequence());
    return true;
}

std::string_view inflict_disk_fault(sim::World& world, sim::Host& host, Random& random) {
    sim::HostDisk& disk = host.disk();
    switch (random.below(5)) {
        case 0:
            disk.stall(world.now() + milliseconds(random.between(50, 3000)));
            return "FAULT: the disk stalls";
        case 1:
            disk.set_capacity(disk.image.used_bytes() + random.below(8) * sim::kPageBytes);
            return "FAULT: the disk is full";
        case 2:
            disk.options.write_error = {static_cast<std::uint32_t>(random.between(2, 30))};
            return "FAULT: writes fail";
        case 3:
            disk.options.sync_error = {static_cast<std::uint32_t>(random.between(2, 10))};
            return "FAULT: syncs fail";
        default:
            disk.options.sync.slow_one_in = 2;
            disk.options.sync.slow_factor = 500;
            return "FAULT: syncs are slow";
    }
}

}  // namespace dlog::simtest
