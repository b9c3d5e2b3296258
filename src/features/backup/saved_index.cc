// A backup ends at the cut of its snapshot, and so does its copy of the commit index. The cut at an
// earlier time also depends on the transactions that are open at that end:
//
// 1. The excluded ones had not committed at the snapshot, so they are excluded at any earlier time.
// 2. The others have their markers after the end. `save_index` reads past the end to find their
//    commit timestamps, and stores them in the manifest.
//
// The files therefore contain only facts about the saved offsets, and later backups can reuse them.
#include "backup/saved_index.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "backup/source.h"
#include "base/assert.h"
#include "client/partition_text.h"

namespace dlog::backup {

using port::Task;
using storage::CommitPage;

namespace {

/// A search decodes a whole file, so a file is closed at this size.
constexpr std::size_t kIndexFileBytes = 1 << 20;

/// Returns an offset before which no transaction that is open at `end` begins.
Offset first_open_at(CommitPage page, Offset end) {
    page.truncate_end(end);
    return std::min(page.first_open, end);
}

/// Records the source's compaction progress in the segments that do not have it yet. It only grows,
/// so a value that is read after a segment was fetched is an upper bound.
void note_compaction(SavedPartition& saved, Offset compacted_end) {
    for (Segment& segment : saved.segments) {
        if (segment.compacted_end) continue;
        const Contents& contents = segment.contents;
        const bool is_dense = contents.record_count == contents.end().since(contents.first);
        segment.compacted_end =
            is_dense || compacted_end <= contents.first ? Offset{0} : compacted_end;
    }
}

class IndexSaver {
  public:
    IndexSaver(Saving* saving, const transfer::TopicDefinition* topic, SavedPartition* saved,
               Cut cut, std::string directory)
        : saving_(*saving),
          topic_(*topic),
          saved_(*saved),
          cut_(std::move(cut)),
          directory_(std::move(directory)),
          next_(saved->index.empty() ? saved->start : saved->index.back().end) {
        DLOG_ASSERT(cut_.end == saved_.end && next_ <= cut_.end, cut_.end, saved_.end, next_);
    }

    Task<Result<void>> run() {
        cut_.first_open = saved_.start;
        for (bool is_done = false; !is_done;) {
            DLOG_CO_TRY_ASSIGN(
                const IndexPage read,
                co_await read_index_page(saving_.cluster, &topic_, saved_.number, next_));
            const CommitPage& page = read.page;
            note_compaction(saved_, read.compacted_end);
            is_done = page.end() >= cut_.end &&
                      (page.first_open >= cut_.end || page.end() >= read.high_watermark);
            if (page.start < next_ || (page.end() == next_ && !is_done)) {
                co_return failed(place() + " has no commit index at offset " +
                                 std::to_string(next_.value));
            }
            if (page.start > next_) drop_earlier_pages();
            take(page);
            next_ = page.end();
            if (is_done || blocks_.size() >= kIndexFileBytes) DLOG_CO_TRY(co_await close_file());
        }
        saved_.cut = std::move(cut_);
        co_return {};
    }

  private:
    [[nodiscard]] std::string place() const {
        return client::partition_text(topic_.name, saved_.number);
    }

    /// The lost pages may have had the markers of earlier transactions.
    void drop_earlier_pages() {
        saved_.index.clear();
        blocks_.clear();
        if (saved_.start == saved_.end) return;
        saving_.at.observer.noted(
            place() + " has lost a part of its commit index, so this " +
            "backup cannot restore it to the earliest times; --full reads the index again");
    }

    void take(CommitPage page) {
        for (const storage::CommitTransaction& ended : page.transactions) {
            const bool is_visible =
                ended.commit_time > HybridTime{} && ended.commit_time <= cut_.time;
            if (is_visible && ended.first_offset < cut_.end && ended.marker_offset >= cut_.end) {
                cut_.committed.push_back(ended);
            }
        }
        if (page.start > cut_.end) return;
        if (page.end() >= cut_.end) cut_.first_open = first_open_at(page, cut_.end);
        page.truncate_end(cut_.end);
        if (page.entries.empty()) return;
        if (blocks_.empty()) file_.first = page.start;
        file_.end = page.end();
        file_.latest = page.entries.back().latest;
        blocks_ += as_text(storage::encode_commit_block(page).view());
    }

    Task<Result<void>> close_file() {
        if (blocks_.empty()) co_return {};
        const Buffer bytes = Buffer::copy_of(as_bytes(std::exchange(blocks_, {})));
        const std::string name = directory_ + storage::commit_file_name(file_.first);
        DLOG_CO_TRY_ASSIGN(file_.file, co_await write_small(saving_.at, name, bytes));
        saved_.index.push_back(file_);
        saving_.count_written(file_.file);
        co_return {};
    }

    Saving& saving_;
    const transfer::TopicDefinition& topic_;
    SavedPartition& saved_;
    Cut cut_;
    const std::string directory_;
    Offset next_;
    /// The open file, and its contents.
    IndexFile file_;
    std::string blocks_;
};

/// Returns the transactions that are open at the backup's end and had not committed at `time`.
std::vector<storage::TransactionStart> uncommitted_at(const Cut& last, HybridTime time) {
    std::vector<storage::TransactionStart> open = last.excluded;
    for (const storage::CommitTransaction& late : last.committed) {
        if (late.commit_time <= time) continue;
        open.push_back({.first_offset = late.first_offset, .producer_id = late.producer_id});
    }
    return open;
}

}  // namespace

Task<Result<void>> save_index(Saving* saving, const transfer::TopicDefinition* topic,
                              SavedPartition* saved, Cut cut, std::string directory) {
    IndexSaver saver(saving, topic, saved, std::move(cut), std::move(directory));
    co_return co_await saver.run();
}

Task<Result<CommitPage>> read_index_file(Destination at, IndexFile file) {
    DLOG_CO_TRY_ASSIGN(const Buffer bytes, co_await read_small(at, file.file));
    auto page = storage::decode_commit_file(bytes.view());
    if (page && page->start == file.first && page->end() == file.end &&
        page->entries.back().latest == file.latest) {
        co_return *std::move(page);
    }
    co_return failed(file.file.name + " is corrupt: it is not the commit index of its offsets");
}

Task<Result<CutSearch>> find_saved_cut(Destination at, const SavedPartition* saved,
                                       HybridTime time) {
    const auto gap = [](HybridTime earliest, HybridTime latest) {
        return CutSearch(std::unexpect, storage::CommitGap{earliest, latest});
    };
    if (!saved->cut) co_return FoundCut{};
    const Cut& last = *saved->cut;
    if (time >= last.time || saved->start == saved->end) co_return FoundCut{History::kExact, last};
    const std::vector<IndexFile>& files = saved->index;
    if (files.empty()) co_return gap({}, last.time);
    auto file = std::ranges::find_if(files.begin(), files.end() - 1,
                                     [time](const IndexFile& one) { return one.latest > time; });
    DLOG_CO_TRY_ASSIGN(CommitPage page, co_await read_index_file(at, *file));
    const auto later =
        std::ranges::upper_bound(page.entries, time, {}, &storage::CommitEntry::latest);
    const bool has_next = later != page.entries.end();
    if (has_next && later->is_copy) co_return FoundCut{};
    const HybridTime next_time = has_next ? later->latest : HybridTime{};
    // The timestamp of the last batch in the cut.
    std::optional<HybridTime> before;
    if (file != files.begin()) before = std::prev(file)->latest;
    if (later != page.entries.begin()) before = std::prev(later)->latest;
    if (!before && page.start > saved->start) co_return gap({}, next_time);
    const Offset end = later == page.entries.begin() ? page.start : std::prev(later)->end;
    Cut cut{
        .time = time, .end = std::max(end, saved->start), .first_open = first_open_at(page, end)};
    storage::CutFinder finder(time);
    for (finder.add(page); !finder.is_done() && ++file != files.end(); finder.add(page)) {
        DLOG_CO_TRY_ASSIGN(page, co_await read_index_file(at, *file));
    }
    storage::CutResult result = finder.finish(uncommitted_at(last, time));
    if (!result) co_return gap(result.error().earliest, result.error().latest);
    cut.excluded = std::move(result->excluded);
    const bool is_unstamped = before == HybridTime{} && cut.end > saved->start;
    co_return FoundCut{is_unstamped ? History::kUnstamped : History::kExact, std::move(cut),
                       next_time};
}

}  // namespace dlog::backup
