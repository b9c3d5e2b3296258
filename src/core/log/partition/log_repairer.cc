#include "partition/log_repairer.h"

#include <algorithm>
#include <utility>

#include "partition/log_reader.h"
#include "partition/partition_state.h"
#include "record/run.h"
#include "storage/log.h"

namespace dlog::partition {

namespace {

constexpr std::size_t kScrubBytes = std::size_t{1} << 20;

bool is_corrupt(storage::Log& log, const storage::Corruption& range) {
    return std::ranges::count(log.verified().damages(), range) > 0;
}

}  // namespace

LogRepairer::LogRepairer(PartitionState& state, LogReader& reader)
    : state_(state), log_(*state.log), reader_(reader) {}

port::Task<std::optional<Scrubbed>> LogRepairer::scrub(Offset from) {
    const PartitionState::Work work = state_.begin_work();
    const auto& segments = log_.segments();
    const auto found = std::ranges::upper_bound(segments, from, {}, &storage::Segment::end_offset);
    if (state_.is_closed || found == segments.end()) co_return std::nullopt;
    const Offset begin = std::max(from, found->base_offset);
    const Offset end = found->end_offset;
    if (begin == end) co_return std::nullopt;
    // Verify the segment again: it may have been corrupted since the last check.
    if (begin == found->base_offset) log_.verified().doubt(begin);
    const auto read = co_await reader_.read_held(
        {.from = begin, .max_bytes = kScrubBytes, .at_least_one = true, .limit = end});
    if (read && read->size_bytes > 0) {
        co_return Scrubbed{.next_offset = read->next_offset, .size_bytes = read->size_bytes};
    }
    if (!read && read.error() == Error::kCorrupt) {
        for (const storage::Corruption& corruption : log_.verified().damages()) {
            if (corruption.next_offset > begin)
                co_return Scrubbed{.next_offset = corruption.next_offset};
        }
    }
    co_return Scrubbed{.next_offset = end};
}

/// `corruption` is a whole corrupt range, or the next chunk of one. The range is served again only
/// once its last chunk is written and ends at the expected file position.
port::Task<bool> LogRepairer::repair(storage::Corruption corruption, Buffer bytes) {
    if (state_.is_closed) co_return false;
    const PartitionState::Work work = state_.begin_work();
    if (co_await write_piece(corruption, std::move(bytes))) co_return true;
    co_await state_.dir.remove_replacement();
    co_return false;
}

port::Task<bool> LogRepairer::write_piece(storage::Corruption corruption, Buffer bytes) {
    if (bytes.size() != corruption.end_position - corruption.position) co_return false;
    const auto run = record::split_run(bytes, corruption.first_offset, corruption.next_offset);
    if (!run || run->empty() || run->front().bytes.data() != bytes.data()) co_return false;
    const storage::Corruption* const known = log_.verified().corruption_at(corruption.first_offset);
    if (known == nullptr || known->segment != corruption.segment) co_return false;
    const storage::Corruption whole = *known;
    const bool is_last = corruption.next_offset == whole.next_offset;
    if (is_last ? corruption.end_position != whole.end_position
                : corruption.end_position >= whole.end_position) {
        co_return false;
    }
    // Compaction never replaces a segment with known corruption, so the positions are still valid.
    auto written = co_await state_.dir.write_over(corruption.segment, corruption.position, bytes);
    const bool is_missing = !written && written.error() == port::DiskError::kNotFound;
    if (is_missing && whole.position == 0) {
        written = co_await state_.dir.write_replacement(corruption.position, bytes);
        // Retention or a truncation may have removed the segment meanwhile.
        if (!written || !is_corrupt(log_, whole)) co_return false;
        if (is_last && !co_await state_.dir.install_replacement(corruption.segment))
            co_return false;
    }
    const bool is_on_bad_page = !written && written.error() == port::DiskError::kIo;
    // Do not rewrite whole pages of the active segment: an append may write the same page.
    if (is_on_bad_page && corruption.segment < log_.segments().back().base_offset) {
        written = co_await state_.dir.write_pages(corruption.segment, corruption.position,
                                                  std::move(bytes));
    }
    if (written) written = co_await state_.dir.sync({corruption.segment});
    if (!written || state_.is_closed) co_return false;
    if (!is_last) co_return true;
    log_.repaired(whole);
    reader_.note_repaired();
    // Other bytes on the bad page are corrupt too. Reading the neighbouring batches detects that.
    if (is_on_bad_page) log_.verified().doubt(corruption.segment);
    for (const Offset neighbour : {whole.first_offset - 1, whole.next_offset}) {
        (void)co_await reader_.read_held(
            {.from = neighbour, .max_bytes = 1, .at_least_one = true, .limit = neighbour + 1});
    }
    co_return true;
}

}  // namespace dlog::partition
