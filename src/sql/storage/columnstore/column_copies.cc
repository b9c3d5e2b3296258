#include "columnstore/column_copies.h"

#include <fcntl.h>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "columnstore/column_layout.h"
#include "duck/errors.h"
#include "files/datafile/file.h"
#include "iceberg/columnar/jobs.h"

namespace dlog::duck {
namespace {

using columnar::FileName;
using columnar::OffsetSpan;
using Target = ColumnCopies::Target;

constexpr std::size_t kColumnCopyPieceBytes = 1 << 20;
/// The backoff after no other engine could supply a file for a missing offset range.
constexpr std::int64_t kMissPauseMs = 2'000;

/// Streams a column file. It keeps the file open, so the file may be deleted meanwhile.
class ColumnFileCopy final : public contract::TableCopy {
  public:
    ColumnFileCopy(std::string head, const ColumnFilePtr& file) : piece_(std::move(head)) {
        if (file) file_.emplace(file->path(), O_RDONLY);
    }

    contract::Result<std::optional<std::string_view>> next() override {
        if (!std::exchange(has_named_, true)) return piece_;
        if (!file_) return std::nullopt;
        piece_.resize(kColumnCopyPieceBytes);
        const MutableBytes into(reinterpret_cast<std::uint8_t*>(piece_.data()), piece_.size());
        piece_.resize(file_->read(position_, into).value_or(0));
        position_ += piece_.size();
        // A read error ends the stream early. The receiver detects that by the checksum.
        if (piece_.empty()) return std::nullopt;
        return piece_;
    }

  private:
    std::optional<datafile::File> file_;
    std::uint64_t position_ = 0;
    std::string piece_;
    bool has_named_ = false;
};

/// Whether the log still contains exactly the records that the file was built from.
bool fits_log(const Target& target, const FileName& name) {
    if (name.generation != target.topic->cleanup_generation) return false;
    OffsetSpan log = target.offsets;
    // The file may be newer than the maintainer's cached end offset.
    if (name.offsets.end > log.end) {
        const auto ranges = value_or_raise(target.log.ranges({&target.topic, 1}));
        log.end = ranges.at(0).at(static_cast<std::size_t>(target.partition)).stable_end();
    }
    return name.offsets.within(log) == name.offsets &&
           value_or_raise(target.log.still_has(target.topic, target.partition,
                                               {.end = name.offsets.end, .epoch = name.epoch}));
}

/// Returns the total size of the files that `name` would replace. Returns nothing if that would
/// leave offsets uncovered, because two engines' copies could then replace each other forever.
std::optional<std::int64_t> replaced_bytes(const Target& target, const FileName& name) {
    std::int64_t bytes = 0;
    for (const ColumnFilePtr& file : target.store.files(name.topic_id, name.partition)) {
        const OffsetSpan offsets = file->name().offsets;
        if (!offsets.overlaps(name.offsets)) continue;
        if (file->name().columns == name.columns && offsets.within(name.offsets) != offsets)
            return std::nullopt;
        bytes += file->bytes();
    }
    return bytes;
}

/// Adds the file to the store if it is usable and its contents match the checksum in its name.
bool receive(contract::TableCopy& copy, const Target& target, const FileName& name) {
    const std::optional<std::int64_t> replaced = replaced_bytes(target, name);
    if (!replaced || !fits_log(target, name)) return false;
    return receive_file(copy, target.store, name, *replaced, target.pause) != nullptr;
}

std::vector<OffsetSpan> find_gaps(const Target& target, bool wants_all) {
    const auto known = known_files(target.store.files(target.topic->id, target.partition),
                                   hash_of_columns(*target.topic));
    const std::vector<OffsetSpan> wanted =
        wants_all ? std::vector{target.offsets}
                  : target.store.read_at_least(target.topic->id, target.partition, 1);
    return columnar::find_gaps({.log = target.offsets, .files = known, .wanted = wanted});
}

}  // namespace

ColumnFilePtr find_requested(ColumnStore& store, const std::string& topic_id,
                             const columnar::CopyRequest& request) {
    for (const ColumnFilePtr& file : store.files(topic_id, request.partition))
        if (request.fits(file->name())) return file;
    return nullptr;
}

std::unique_ptr<contract::TableCopy> copy_requested(ColumnStore& store, const std::string& topic_id,
                                                    const columnar::CopyRequest& request) {
    ColumnFilePtr file = find_requested(store, topic_id, request);
    if (!file || !store.check_bytes(file)) return nullptr;
    return stream_file(file->name().text(), file);
}

std::unique_ptr<contract::TableCopy> stream_file(std::string head, const ColumnFilePtr& file) {
    return std::make_unique<ColumnFileCopy>(std::move(head), file);
}

std::optional<std::string_view> next_piece(contract::TableCopy& copy,
                                           const std::function<bool()>& pause) {
    while (pause()) {
        const std::optional<std::string_view> piece = copy.next().value_or(std::nullopt);
        if (!piece || !piece->empty()) return piece;
    }
    return std::nullopt;
}

ColumnFilePtr receive_file(contract::TableCopy& copy, ColumnStore& store, const FileName& name,
                           std::int64_t replaced_bytes, const std::function<bool()>& pause) {
    NewColumnFile file(store, name, replaced_bytes);
    while (const auto piece = next_piece(copy, pause)) value_or_raise(file.append(*piece));
    if (file.bytes() == 0 || file.name() != name) return nullptr;
    return value_or_raise(file.finish());
}

bool ColumnCopies::fetch(const Target& target, std::int64_t offset) {
    const columnar::CopyRequest request{
        .partition = target.partition, .offset = offset, .columns = hash_of_columns(*target.topic)};
    // A file that was rejected is not fetched again, so request one that ends at a later offset.
    const std::int64_t least = std::max(offset, offset == rejected_.first ? rejected_.end : 0) + 1;
    const auto copy = target.log.find_copy(target.topic, request.text(), least);
    if (!copy) return false;
    const auto name = columnar::parse_file_name(next_piece(*copy, target.pause).value_or(""));
    if (!name || name->topic_id != target.topic->id || !request.fits(*name)) return false;
    if (receive(*copy, target, *name)) return true;
    rejected_ = {offset, name->offsets.end};
    return false;
}

bool ColumnCopies::fetch_first_gap(const Target& target, bool wants_all, std::int64_t now_ms) {
    const std::int64_t read_count = target.store.read_count(target.topic->id);
    if (miss_ && now_ms - miss_->at_ms < kMissPauseMs) return false;
    if (miss_ && !wants_all && read_count == miss_->read_count) return false;
    const std::vector<OffsetSpan> gaps = find_gaps(target, wants_all);
    if (gaps.empty()) return false;
    if (fetch(target, gaps.front().first)) {
        miss_.reset();
        return true;
    }
    miss_ = Miss{.at_ms = now_ms, .read_count = read_count};
    return false;
}

OffsetSpan ColumnCopies::aligned(OffsetSpan made) const {
    return made.first == rejected_.first && !rejected_.is_empty() ? made.within(rejected_) : made;
}

}  // namespace dlog::duck
