#include "mirror/comparison.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/partition_text.h"
#include "mirror/fingerprints.h"

namespace dlog::mirror {

namespace {

/// Comparing one batch is not enough: after an election, a producer may resend it to the same
/// offset.
constexpr std::int64_t kFirstWidth = 32;
constexpr std::int64_t kWidthFactor = 16;
/// Evidence::kNoDifference compares at most this many offsets from the end.
constexpr std::int64_t kWidthWithoutProof = 8192;

/// Iterates over the records of a log in [next, to), one fetch at a time.
struct Cursor {
    const LogView* log = nullptr;
    Offset next;
    Offset to;
    Fingerprints held = {};
};

/// Fetches the next record hashes into `cursor->held`, which stays empty only at the end of the
/// range.
port::Task<Result<void>> refill(Cursor* cursor) {
    const Place& place = cursor->log->place;
    while (cursor->held.empty() && cursor->next < cursor->to) {
        DLOG_CO_TRY_ASSIGN(const Page page, co_await cursor->log->reader->read(place, cursor->next,
                                                                               ReadKind::kProbe));
        if (page.next == cursor->next) {
            co_return unexpected(
                client::broker_error(protocol::ErrorCode::kOffsetNotAvailable, place.text()));
        }
        record::ReaderScratch scratch;
        for (const auto& batch : page.batches) {
            if (batch.header.base_offset >= cursor->to) break;
            const auto added =
                add_fingerprints(cursor->held, batch.bytes, cursor->next, cursor->to, scratch);
            if (!added) {
                co_return unexpected(
                    client::unreadable(place.topic, place.partition, added.error()));
            }
        }
        cursor->next = page.next;
    }
    co_return Result<void>();
}

port::Task<Result<Agreement>> compare_range(const LogView* copy, const LogView* source,
                                            Range range) {
    Cursor one{.log = copy, .next = range.start, .to = range.end};
    Cursor other{.log = source, .next = range.start, .to = range.end};
    Agreement agreement;
    while (!agreement.difference) {
        DLOG_CO_TRY(co_await refill(&one));
        DLOG_CO_TRY(co_await refill(&other));
        if (one.held.empty() || other.held.empty()) {
            if (!one.held.empty() || !other.held.empty()) agreement.has_leftovers = true;
            break;
        }
        agreement.merge(one.held, other.held);
    }
    co_return agreement;
}

}  // namespace

port::Task<Result<Comparison>> compare(LogView copy, LogView source, Evidence evidence) {
    DLOG_ASSERT(copy.range.start <= copy.range.end, copy.range.start, copy.range.end);
    const Offset floor = std::max(copy.range.start, source.range.start);
    const Offset to = std::min(copy.range.end, source.range.end);
    const std::int64_t width_max = evidence == Evidence::kProof ? INT64_MAX : kWidthWithoutProof;
    Agreement agreement;
    Offset from = to;
    for (std::int64_t width = kFirstWidth; from > floor && !agreement.end && width <= width_max;) {
        from = to - std::min(width, to.since(floor));
        DLOG_CO_TRY_ASSIGN(agreement, co_await compare_range(&copy, &source, {from, to}));
        width = std::min(width, INT64_MAX / kWidthFactor) * kWidthFactor;
    }
    const bool is_empty = copy.range.start == copy.range.end;
    const bool is_proven = is_empty || (agreement.end && !agreement.has_leftovers);
    co_return Comparison{.is_prefix = !agreement.difference && copy.range.end <= source.range.end &&
                                      (is_proven || evidence == Evidence::kNoDifference),
                         .agreed = agreement.end.value_or(copy.range.start),
                         .difference = agreement.difference};
}

port::Task<Result<LogView>> view_of(Reader& reader, Place place) {
    DLOG_CO_TRY_ASSIGN(Range range, co_await reader.range_of(place));
    range.start = std::min(range.start, range.end);
    co_return LogView{.reader = &reader, .place = std::move(place), .range = range};
}

port::Task<Result<Page>> read_on(const LogView* log, Offset from) {
    for (const ReadKind kind : {ReadKind::kBulk, ReadKind::kProbe}) {
        auto page = co_await log->reader->read(log->place, from, kind);
        if (!page || page->next > from) co_return page;
    }
    co_return unexpected(
        client::broker_error(protocol::ErrorCode::kOffsetNotAvailable, log->place.text()));
}

}  // namespace dlog::mirror
