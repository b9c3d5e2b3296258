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

bool is_damaged(storage::Log& log, const storage::Damage& range) {
    return std::ranges::count(log.verified().damages(), range) > 0;
}

}  // namespace

LogMender::LogMender(PartitionState& state, LogReader& reader)
    : state_(state), log_(*state.log), reader_(reader) {}

port::Task<std::optional<Scrubbed>> LogMender::scrub(Offset from) {
    const PartitionState::Work work = state_.begin_work();
    const auto& segments = log_.segments();
    const auto last = std::prev(segments.end());
    const auto found = std::find_if(segments.begin(), last, [&](const storage::Segment& segment) {
        return segment.end_offset > from;
    });
    if (state_.is_closed || found == last) co_return std::nullopt;
    const Offset begin = std::max(from, found->base_offset);
    const Offset end = found->end_offset;
    // Bytes that were right when they were last read need not be any more.
    if (begin == found->base_offset) log_.verified().doubt(begin);
    const auto read = co_await reader_.read_held(
        {.from = begin, .max_bytes = kScrubBytes, .at_least_one = true, .limit = end});
    if (read && read->size_bytes > 0) {
        co_return Scrubbed{.next_offset = read->next_offset, .size_bytes = read->size_bytes};
    }
    if (!read && read.error() == Error::kCorrupt) {
        for (const storage::Damage& damage : log_.verified().damages()) {
            if (damage.next_offset > begin) co_return Scrubbed{.next_offset = damage.next_offset};
        }
    }
    co_return Scrubbed{.next_offset = end};
}

/// `damage` is a damaged range, or the next piece of one. The range is served again only after its
/// last piece has ended at the expected position.
port::Task<bool> LogMender::mend(storage::Damage damage, Buffer bytes) {
    if (state_.is_closed) co_return false;
    const PartitionState::Work work = state_.begin_work();
    if (co_await write_piece(damage, std::move(bytes))) co_return true;
    co_await state_.folder.remove_replacement();
    co_return false;
}

port::Task<bool> LogMender::write_piece(storage::Damage damage, Buffer bytes) {
    if (bytes.size() != damage.end_position - damage.position) co_return false;
    const auto run = record::split_run(bytes, damage.first_offset, damage.next_offset);
    if (!run || run->empty() || run->front().bytes.data() != bytes.data()) co_return false;
    const storage::Damage* const known = log_.verified().damage_at(damage.first_offset);
    if (known == nullptr || known->segment != damage.segment) co_return false;
    const storage::Damage whole = *known;
    const bool is_last = damage.next_offset == whole.next_offset;
    if (is_last ? damage.end_position != whole.end_position
                : damage.end_position >= whole.end_position) {
        co_return false;
    }
    // No compaction replaces a segment that is known to be damaged.
    auto written = co_await state_.folder.write_over(damage.segment, damage.position, bytes);
    const bool is_missing = !written && written.error() == port::DiskError::kNotFound;
    if (is_missing && whole.position == 0) {
        written = co_await state_.folder.write_replacement(damage.position, bytes);
        // Retention or a truncation may have removed the segment meanwhile.
        if (!written || !is_damaged(log_, whole)) co_return false;
        if (is_last && !co_await state_.folder.install_replacement(damage.segment)) co_return false;
    }
    const bool is_on_bad_page = !written && written.error() == port::DiskError::kIo;
    // Of the last segment the next append may write the same page.
    if (is_on_bad_page && damage.segment < log_.segments().back().base_offset) {
        written =
            co_await state_.folder.write_pages(damage.segment, damage.position, std::move(bytes));
    }
    if (written) written = co_await state_.folder.sync({damage.segment});
    if (!written || state_.is_closed) co_return false;
    if (!is_last) co_return true;
    log_.mended(whole);
    reader_.note_mended();
    // Bytes on the same bad page are damaged too, and found by reading them.
    if (is_on_bad_page) log_.verified().doubt(damage.segment);
    for (const Offset neighbour : {whole.first_offset - 1, whole.next_offset}) {
        (void)co_await reader_.read_held(
            {.from = neighbour, .max_bytes = 1, .at_least_one = true, .limit = neighbour + 1});
    }
    co_return true;
}

}  // namespace dlog::partition
