#include "partition/commit_times.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/hybrid_clock.h"
#include "partition/partition.h"
#include "partition/partition_state.h"
#include "partition/record_source.h"
#include "partition/services.h"
#include "partition/tiered_log.h"
#include "port/clock.h"
#include "storage/log.h"

namespace dlog::partition {

using port::DiskResult;
using port::Task;
using storage::CommitFile;
using storage::CommitPage;

namespace {

/// A read renews a ceiling only if its timestamp is this near. Snapshots of an idle cluster keep
/// their timestamp, so they cause no message and no sync.
constexpr Duration kReadLeaseReserve = milliseconds(250);
constexpr Duration kReadCeilingReserve = seconds(1);

/// Limits the entries in one Raft message. One batch of a compacted log can cover millions.
constexpr std::size_t kMessageEntriesMax = 16 << 10;

/// Returns the file that has the entry of `offset`, or the first file if `offset` precedes it.
const CommitFile* file_with(const storage::CommitIndex& index, Offset offset) {
    const auto file = std::ranges::upper_bound(index.files(), offset, {}, &CommitFile::end);
    return file == index.files().end() ? nullptr : &*file;
}

}  // namespace

void recover_commit_index(storage::Log& log, HybridClock& clock) {
    storage::CommitIndex& index = log.commit_index();
    index.truncate_end(log.log_end_offset());
    clock.observe(index.latest());
    if (index.end() == log.log_end_offset()) return;
    // Every core has restarted at the ceiling that covered these batches, so no new snapshot is in
    // the gap, however late the partition opens. Without clock files, only physical time is left.
    const bool has_ceiling = clock.unsaved_ceiling() >= index.latest();
    const HybridTime latest = has_ceiling ? clock.unsaved_ceiling() : clock.read();
    // Without entries there is no lower bound, because the checkpoint may have been lost.
    const std::vector<storage::CommitEntry>& entries = index.recent().entries;
    const HybridTime floor =
        entries.empty() ? HybridTime{} : clock.floor_after(entries.back().earliest);
    index.add({.end = log.log_end_offset(),
               .earliest = std::min(floor, latest),
               .latest = latest,
               .is_copy = log.config().is_copy});
}

CommitTimes::CommitTimes(PartitionState& state)
    : state_(state),
      log_(*state.log),
      index_(log_.commit_index()),
      clock_(state.services.hybrid_clock),
      file_count_(index_.files().size()) {
    clock_.track(index_);
    // An unfinished copy does not continue from the same source.
    index_.set_purged_end(purged_end());
}

CommitTimes::~CommitTimes() {
    release(false);
}

void CommitTimes::release(bool keeps_files) {
    clock_.untrack(index_, keeps_files);
}

// The functions below assign timestamps.

void CommitTimes::appended(HybridTime above, bool is_copy) {
    const HybridTime time = clock_.stamp(above);
    DLOG_ASSERT(time >= index_.latest(), time, index_.latest());
    // An unclean recovery or a failover has ended the copy of a compacted log early, for good.
    if (index_.compacted_end() > index_.end() && !log_.config().is_copy) {
        index_.set_compacted_end(index_.end());
    }
    index_.add(
        {.end = log_.log_end_offset(), .earliest = time, .latest = time, .is_copy = is_copy});
}

void CommitTimes::lead() {
    // The votes have raised the clock above the other voters' lease ceilings. This adds its own.
    clock_.observe(clock_.bound_of(state_.key));
    index_.abandon_refill();
}

bool CommitTimes::is_covered() const {
    return log_.written_offset() == log_.log_end_offset() ||
           clock_.covers({.floor = index_.earliest_unsaved(), .ceiling = index_.latest()});
}

Task<DiskResult<void>> CommitTimes::cover() const {
    return clock_.cover({.floor = index_.earliest_unsaved(), .ceiling = index_.latest()});
}

// The functions below serve reads at a timestamp.

Task<Result<void>> CommitTimes::advance_to(HybridTime time, Instant deadline) {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    if (!state_.leadership.is_here) co_return unexpected(Error::kNotLeader);
    const PartitionState::Work work = state_.begin_work();
    const LeaderEpoch epoch = state_.leadership.epoch;
    clock_.observe(time);
    Consensus* const consensus = state_.consensus;
    if (consensus != nullptr && time + kReadLeaseReserve.ns > consensus->lease_ceiling()) {
        consensus->extend_lease_ceiling(time);
    }
    if (time + kReadCeilingReserve.ns > clock_.stored().ceiling) {
        const auto stored = co_await clock_.cover({.ceiling = time});
        if (!stored) co_return unexpected(error_of(stored.error()));
    }
    port::Clock& timers = state_.services.ports.clock;
    while (true) {
        if (state_.is_closed) co_return unexpected(Error::kClosed);
        if (!state_.leadership.is_here || state_.leadership.epoch != epoch) {
            co_return unexpected(Error::kNotLeader);
        }
        const auto pending = index_.recent().find(state_.high_watermark);
        const bool is_committed =
            state_.high_watermark >= index_.recent().start &&
            (pending == index_.recent().entries.end() || pending->earliest > time);
        // A write quorum has stored clocks above each committed batch, which is as good as a grant.
        const bool is_passed =
            pending != index_.recent().entries.begin() && std::prev(pending)->earliest > time;
        const bool is_granted =
            state_.consensus == nullptr || is_passed || time <= state_.consensus->lease_ceiling();
        if (state_.leadership.knows_committed && is_committed && is_granted) co_return {};
        if (timers.now() >= deadline) co_return unexpected(Error::kTimedOut);
        (void)co_await state_.progress.wait_until(timers, deadline);
    }
}

bool CommitTimes::is_remote(Offset offset) const {
    return log_.is_remote(offset) && offset < index_.start();
}

Task<Result<storage::CutResult>> CommitTimes::find_cut(HybridTime time) {
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    auto cut = co_await find_local_cut(time);
    const bool precedes_index =
        cut.has_value() && cut->has_value() && (*cut)->end <= index_.start();
    if (!precedes_index || !is_remote(log_.log_start_offset())) co_return std::move(cut);
    co_return co_await find_remote_cut(time);
}

Task<Result<storage::CutResult>> CommitTimes::find_remote_cut(HybridTime time) {
    const std::uint64_t generation = log_.generation();
    HybridTime first_local = index_.files().empty() ? HybridTime{} : index_.files()[0].latest;
    if (index_.files().empty() && !index_.recent().entries.empty()) {
        first_local = index_.recent().entries[0].latest;
    }
    const Result<storage::CutResult> unknown(
        std::in_place, std::unexpect,
        storage::CommitGap{.earliest = {}, .latest = std::max(time + 1, first_local)});
    DLOG_CO_TRY_ASSIGN(Offset next, co_await state_.owner.tier().find_commit_time(
                                        time, log_.log_start_offset(), index_.start()));
    storage::CutFinder finder(time);
    while (!finder.is_done() && next < index_.recent().start) {
        DLOG_CO_TRY_ASSIGN(const CommitPage page, co_await read_index(next));
        // Missing entries do not matter to a cut that ends after them.
        const bool ends_later = !page.entries.empty() && page.entries.front().latest <= time;
        if (page.start > next && next >= log_.log_start_offset() && !ends_later) co_return unknown;
        // Start again after them, or if retention has deleted the pages so far.
        if (page.start > next) finder = storage::CutFinder(time);
        finder.add(page);
        next = page.end();
    }
    if (generation != log_.generation()) co_return unexpected(Error::kNotLeader);
    finder.add(index_.recent());
    storage::CutResult cut = finish_cut(finder);
    // The timestamps of another cluster's segments do not tell when their records appeared here.
    if (cut && !cut->has_commit_times && log_.config().tier.has_source) co_return unknown;
    co_return Result<storage::CutResult>(std::in_place, std::move(cut));
}

Task<Result<storage::CutResult>> CommitTimes::find_local_cut(HybridTime time) {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    const PartitionState::Work work = state_.begin_work();
    storage::CutFinder finder(time);
    std::optional<Offset> next;
    HybridTime skipped;  // The earlier files have no later timestamp.
    std::uint64_t generation = log_.generation();
    while (!finder.is_done()) {
        // Start again if the log was truncated or its start was deleted during a read.
        if (!next || generation != log_.generation() || *next < index_.start()) {
            const auto first = std::ranges::find_if(
                index_.files(), [time](const CommitFile& file) { return file.latest > time; });
            next = first == index_.files().end() ? index_.recent().start : first->start;
            skipped = first == index_.files().begin() ? HybridTime{} : std::prev(first)->latest;
            generation = log_.generation();
            finder = storage::CutFinder(time);
        }
        const CommitFile* const file = file_with(index_, *next);
        if (file == nullptr) {
            finder.add(index_.recent());
            break;
        }
        const HybridTime latest = std::max(file->latest, time + 1);
        const auto page = co_await read_page(*file, *next);
        if (generation != log_.generation() || *next < index_.start()) continue;
        if (!page) {
            const storage::CommitGap gap{.earliest = skipped, .latest = latest};
            co_return Result<storage::CutResult>(std::in_place, std::unexpect, gap);
        }
        finder.add(*page);
        next = page->end();
    }
    co_return Result<storage::CutResult>(std::in_place, finish_cut(finder));
}

storage::CutResult CommitTimes::finish_cut(storage::CutFinder& finder) const {
    std::vector<storage::TransactionStart> open;
    for (const auto& [first, producer] : log_.producers().open()) open.push_back({first, producer});
    return finder.finish(open);
}

bool CommitTimes::is_open(const storage::TransactionStart& transaction) const {
    return log_.producers().open().contains(transaction.first_offset);
}

const std::map<Offset, ProducerId>& CommitTimes::open_transactions() const {
    return log_.producers().open();
}

bool CommitTimes::has_only_open_transactions_from(Offset start) const {
    const storage::ProducerTable& producers = log_.producers();
    std::int64_t others = log_.log_end_offset().since(start);
    for (const auto& [first, producer] : producers.open()) {
        const std::int64_t records = producers.states().at(producer).transaction_records;
        if (first < start || records == storage::kNotCounted) return false;
        others -= records;
    }
    return others == 0;
}

// The functions below maintain the GC threshold.

Offset CommitTimes::highest_compacted_end() const {
    return std::max(index_.compacted_end(), log_.cleaned_to());
}

Offset CommitTimes::compacted_end() const {
    // Only an unfinished copy of a compacted log has its threshold beyond the stable offset.
    return std::min(highest_compacted_end(), state_.last_stable_offset());
}

bool CommitTimes::may_differ_elsewhere(Offset offset) const {
    return state_.config().compacts || offset < highest_compacted_end();
}

void CommitTimes::compacted(Offset end) {
    index_.set_compacted_end(std::max(highest_compacted_end(), end));
}

void CommitTimes::inherit_compacted_end(Offset end) {
    if (end <= index_.compacted_end()) return;
    index_.set_compacted_end(end);
    needs_checkpoint_ = true;
}

Offset CommitTimes::purged_end() const {
    return std::min(index_.purged_end(), log_.log_end_offset());
}

void CommitTimes::purged(Offset end) {
    if (end <= index_.purged_end()) return;
    index_.set_purged_end(end);
    needs_checkpoint_ = true;
}

Task<Result<CommitPage>> CommitTimes::read_index(Offset from) {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    std::optional<CommitPage> page;
    while (!page) {
        if (const Offset first = std::max(from, log_.log_start_offset()); is_remote(first)) {
            auto remote = co_await partition->tier().read_index(first);
            if (!remote && remote.error() == Error::kOffsetOutOfRange) continue;
            if (!remote) co_return unexpected(remote.error());
            if (remote->entries.empty()) {
                from = std::min(remote->start, std::max(index_.start(), first + 1));
                continue;
            }
            page = *std::move(remote);
            page->truncate_end(std::max(index_.start(), first + 1));
            break;
        }
        from = std::max(from, index_.start());
        if (const CommitFile* const found = file_with(index_, from)) {
            const PartitionState::Work work = state_.begin_work();
            const CommitFile file = *found;
            page = co_await read_page(file, from);
            if (state_.is_closed) co_return unexpected(Error::kClosed);
            // Local retention may have deleted the file meanwhile.
            if (!is_remote(from)) from = file.end;
        } else {
            page = index_.recent_page(from, state_.high_watermark, kMessageEntriesMax,
                                      log_.producers().first_open());
        }
    }
    // One entry can cover any number of markers.
    if (page->transactions.size() > kMessageEntriesMax) {
        page->truncate_end(page->transactions[kMessageEntriesMax].marker_offset);
    }
    co_return *std::move(page);
}

// The functions below replicate entries.

std::string CommitTimes::encode_entries(const CommitPage& page) const {
    std::string bytes;
    storage::put_page(bytes, page);
    // The batches were read before this call, so the threshold covers what they lack.
    const Offset threshold = highest_compacted_end();
    if (page.start < threshold) {
        storage::put_number(bytes, static_cast<std::uint64_t>(threshold.value));
    }
    return bytes;
}

std::optional<std::string> CommitTimes::entries_now(Offset from, Offset to) const {
    if (from < index_.recent().start) return std::nullopt;
    const CommitPage page = index_.recent().slice(from, to, kMessageEntriesMax);
    if (page.end() < to) return std::nullopt;
    return encode_entries(page);
}

Task<std::string> CommitTimes::read_entries(Offset from, Offset to, bool may_end_early) {
    CommitPage all{.start = from};
    const auto add_gap = [&](Offset end, HybridTime latest) {
        const HybridTime last = all.entries.empty() ? HybridTime{} : all.entries.back().latest;
        all.add({.end = std::min(end, to), .earliest = {}, .latest = std::max(latest, last)});
    };
    const PartitionState::Work work = state_.begin_work();
    while (!state_.is_closed && all.end() < std::min(to, index_.end()) &&
           all.entries.size() < kMessageEntriesMax) {
        const std::size_t left = kMessageEntriesMax - all.entries.size();
        CommitPage part;
        if (all.end() < index_.start()) {
            add_gap(index_.start(), index_.latest());
        } else if (const CommitFile* const found = file_with(index_, all.end())) {
            const CommitFile file = *found;
            const auto page = co_await read_page(file, all.end());
            if (page) part = page->slice(all.end(), to, left);
            if (!page) add_gap(file.end, file.latest);
        } else {
            part = index_.recent().slice(all.end(), to, left);
        }
        for (const storage::CommitEntry& entry : part.entries) all.add(entry);
    }
    if (all.end() < to && !may_end_early) add_gap(to, index_.latest());
    co_return encode_entries(all);
}

void CommitTimes::replicated(ByteView entries) {
    const Offset end = log_.log_end_offset();
    if (index_.end() >= end) return;
    const auto page = storage::take_page(entries);
    if (page && !page->entries.empty()) clock_.observe(page->entries.back().latest);
    if (page && !entries.empty()) {
        inherit_compacted_end(Offset(storage::take_number(entries).value_or(0)));
    }
    index_.add_replicated(page ? *page : CommitPage{}, end, clock_.read());
}

bool CommitTimes::refill(ByteView entries, Offset end) {
    auto page = storage::take_page(entries);
    if (!page || page->entries.empty()) return false;
    clock_.observe(page->entries.back().latest);
    page->truncate_end(end);
    if (!index_.refill(*page)) return false;
    log_.request_checkpoint();
    return true;
}

// The functions below manage the files of sealed entries.

std::string CommitTimes::path_of(const CommitFile& file) const {
    return state_.dir.path() + "/" + storage::commit_file_name(file.start);
}

Task<void> CommitTimes::seal() {
    Offset start = log_.segments().front().base_offset;
    if (log_.has_remote_range()) {
        // The entry before the first segment stays, so that a recent cut never needs the tier. A
        // topic that follows a remote source keeps all entries, because the tier lacks them.
        const bool follows = log_.config().tier.has_source && log_.config().is_copy;
        start = std::min(start - 1, follows ? log_.log_start_offset() : start);
    }
    index_.truncate_start(start);
    // The durable checkpoint of a truncated log may list a file that a new one would overwrite.
    while (!log_.needs_checkpoint()) {
        const Offset limit = std::min(state_.high_watermark, log_.persisted_offset());
        auto seal = index_.plan_seal(limit, log_.producers().first_open());
        if (!seal) break;
        const CommitFile file = seal->file;
        const std::uint64_t generation = log_.generation();
        if (seal->position == 0) ++file_count_;
        if (const auto written = co_await write_block(*std::move(seal)); !written) {
            state_.services.ports.log.warn(
                "cannot write a commit index file; will retry",
                {{"file", path_of(file)}, {"error", port::disk_error_name(written.error())}});
            break;
        }
        if (generation != log_.generation()) break;
        index_.sealed(file);
    }
}

Task<DiskResult<void>> CommitTimes::write_block(storage::CommitSeal seal) {
    port::Disk& disk = state_.services.ports.disk;
    DLOG_CO_TRY_ASSIGN(port::FilePtr file,
                       co_await disk.open(path_of(seal.file), port::OpenMode::kCreate));
    std::vector<Buffer> parts{std::move(seal.block)};
    DLOG_CO_TRY(co_await disk.write(file, seal.position, std::move(parts)));
    std::vector<port::FilePtr> files{std::move(file)};
    std::vector<std::string> directories;
    if (seal.position == 0) directories.push_back(state_.dir.path());
    co_return co_await state_.services.flusher.sync(std::move(files), std::move(directories));
}

Task<void> CommitTimes::checkpointed(const storage::CommitIndex* saved) {
    if (saved->compacted_end() >= index_.compacted_end() &&
        saved->purged_end() >= index_.purged_end())
        needs_checkpoint_ = false;
    if (file_count_ <= saved->files().size()) co_return;
    port::Disk& disk = state_.services.ports.disk;
    // List the directory, to also find the files that a crash has left.
    const auto names = co_await disk.list(state_.dir.path());
    if (!names) co_return;
    std::set<std::string> listed;
    for (const CommitFile& file : saved->files()) {
        listed.insert(storage::commit_file_name(file.start));
    }
    for (const std::string& name : *names) {
        if (!name.ends_with(storage::kCommitFileSuffix) || listed.contains(name)) continue;
        if (!co_await disk.remove(state_.dir.path() + "/" + name)) co_return;
    }
    file_count_ = listed.size();
}

Task<std::optional<CommitPage>> CommitTimes::read_page(CommitFile file, Offset from) {
    if (auto page = co_await read_file(file, from)) co_return page;
    RecordSource* const others = state_.services.other_replicas;
    if (others == nullptr || state_.is_closed || file.end <= index_.start()) co_return std::nullopt;
    const std::optional<Buffer> fetched = co_await others->commit_page(state_.key, from, file.end);
    if (!fetched) co_return std::nullopt;
    ByteView bytes = fetched->view();
    auto page = storage::take_page(bytes);
    if (!page || page->start != from || page->entries.empty() || page->end() > file.end)
        co_return std::nullopt;
    co_return *std::move(page);
}

Task<std::optional<Buffer>> CommitTimes::export_page(Offset from, Offset to) {
    if (state_.is_closed || from < index_.start() || to > index_.end()) co_return std::nullopt;
    const PartitionState::Work work = state_.begin_work();
    std::optional<CommitPage> page;
    if (const CommitFile* const file = file_with(index_, from)) {
        page = co_await read_file(*file, from);
    } else {
        page = index_.recent_page(from, to, kMessageEntriesMax, log_.producers().first_open());
    }
    if (!page) co_return std::nullopt;
    page->truncate_end(to);
    std::string bytes;
    storage::put_page(bytes, *page);
    co_return Buffer::copy_of(as_bytes(bytes));
}

Task<std::optional<CommitPage>> CommitTimes::read_file(CommitFile file, Offset from) {
    port::Disk& disk = state_.services.ports.disk;
    const std::uint64_t generation = log_.generation();
    Buffer bytes = Buffer::allocate(file.size_bytes);
    const auto opened = co_await disk.open(path_of(file), port::OpenMode::kRead);
    DiskResult<std::size_t> size;
    if (opened) {
        size = co_await disk.read(*opened, 0, bytes.mutable_view());
    } else {
        size = unexpected(opened.error());
    }
    auto page = storage::decode_listed_file(file, bytes.view().first(size.value_or(0)));
    if (page) {
        page->truncate_start(from);
        co_return *std::move(page);
    }
    // Retention or a truncation may have deleted the file meanwhile.
    if (file.end <= index_.start() || generation != log_.generation()) co_return std::nullopt;
    if (size || size.error() == port::DiskError::kIo ||
        size.error() == port::DiskError::kNotFound) {
        report_corrupt(file);
    } else {
        state_.services.ports.log.warn(
            "cannot read a commit index file",
            {{"file", path_of(file)}, {"error", port::disk_error_name(size.error())}});
    }
    co_return std::nullopt;
}

void CommitTimes::report_corrupt(const CommitFile& file) {
    // A file is read whole, so a block that is appended to it would be unreadable too.
    if (index_.files().back().start == file.start) index_.close_last_file();
    if (!corrupt_files_.insert(file.start).second) return;
    ++state_.services.metrics.corrupt_commit_files;
    state_.services.ports.log.error(
        "a commit index file is missing or corrupt: no record is lost, but time travel into "
        "the file's period needs another replica",
        {{"file", path_of(file)}});
}

Task<void> CommitTimes::scrub(Offset from, Offset to) {
    if (state_.is_closed) co_return;
    const PartitionState::Work work = state_.begin_work();
    while (!state_.is_closed && !state_.services.stopping.is_raised()) {
        const CommitFile* const file = file_with(index_, from);
        if (file == nullptr || file->end > to) break;
        from = file->end;
        (void)co_await read_file(*file, file->start);
    }
}

}  // namespace dlog::partition
