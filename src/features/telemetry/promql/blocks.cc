#include "telemetry/promql/blocks.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "base/calendar.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "telemetry/tsblock/block_writer.h"

namespace dlog::promql {
namespace {

using tsblock::Kind;

/// Converts a null or empty result of `tsblock` to an error. A file's checksum was verified before.
template <class Decoded>
Result<Decoded> intact(Decoded decoded) {
    if (decoded) return decoded;
    return contract::fail(sqlstate::kDataCorrupted, "a block of the sample cache is corrupt");
}

Kind kind_of(const SampleRow& row) {
    if (is_absent(row.point.value)) return Kind::kStale;
    if (row.histogram != nullptr) return row.delta_id ? Kind::kHistogramDelta : Kind::kHistogram;
    return row.delta_id ? Kind::kFloatDelta : Kind::kFloat;
}

tsblock::TimeRange times_of(const Selection& selection) {
    return {selection.first_ms, selection.last_ms};
}

/// Whether an entry's bounds prove that it has a sample in `times`.
bool has_bound_in(const tsblock::Entry& entry, tsblock::TimeRange times) {
    return times.contains(entry.times.first_ms) || times.contains(entry.times.last_ms);
}

bool may_match(const tsblock::Page& page, const Filter& filter) {
    const std::vector<std::string>* names = filter.names();
    return names == nullptr ||
           std::ranges::any_of(*names, [&](const auto& name) { return page.may_have(name); });
}

/// Writes one block in bounded memory.
class Packer {
  public:
    Packer(std::size_t bytes_max, contract::NewBlock& out) : bytes_max_(bytes_max), out_(out) {}

    Result<void> add(const SampleRow& row) {
        // In a clustered file, a series follows itself. In the log, scrapes repeat their order.
        KnownSeries::value_type*& next = last_ != nullptr ? last_->second.next : last_;
        if (next == nullptr || !row.has_key(next->first)) next = find(row);
        last_ = next;
        Known& known = last_->second;
        if (known.labels) {
            Buffer*& series = known.by_kind[std::to_underlying(kind_of(row))];
            if (series == nullptr)
                series = &writer_.series(row.name, known.labels->key(), kind_of(row));
            writer_.add(*series,
                        {row.point.ms, row.point.value, row.histogram, row.delta_id.value_or(0)});
        }
        return flush_if_full();
    }

    Result<void> add(const tsblock::Entry& entry, const tsblock::Columns& samples) {
        writer_.add(writer_.series(entry.name, entry.key, samples.kind), samples);
        return flush_if_full();
    }

    Result<void> finish() && {
        DLOG_TRY_ASSIGN(tsblock::Bytes bytes, flush());
        tsblock::put_bytes(bytes, std::move(writer_).finish());
        return out_.append(bytes);
    }

  private:
    using Buffer = tsblock::BlockWriter::Series;
    struct Known {
        std::optional<Labels> labels;  ///< empty if the rows are not a valid series
        std::array<Buffer*, tsblock::kKindCount> by_kind = {};
        /// The series of the row that followed this one's last row.
        std::pair<const std::string, Known>* next = nullptr;
    };
    using KnownSeries = std::unordered_map<std::string, Known>;

    KnownSeries::value_type* find(const SampleRow& row) {
        row.write_key(key_);
        const auto [found, is_new] = known_.try_emplace(key_);
        if (is_new) {
            found->second.labels = labels_of(row.name, row.labels);
            known_bytes_ += 2 * (sizeof *found + key_.size());
        }
        return &*found;
    }

    Result<tsblock::Bytes> flush() {
        last_ = nullptr;
        known_.clear();
        known_bytes_ = 0;
        auto bytes = writer_.flush();
        if (bytes && writer_.bytes() <= bytes_max_ / 2) return *std::move(bytes);
        return std::unexpected(too_many_series());
    }

    Result<void> flush_if_full() {
        if (writer_.bytes() + known_bytes_ <= bytes_max_) return {};
        DLOG_TRY_ASSIGN(const tsblock::Bytes bytes, flush());
        return out_.append(bytes);
    }

    const std::size_t bytes_max_;
    contract::NewBlock& out_;
    tsblock::BlockWriter writer_;
    KnownSeries known_;  ///< by `SampleRow::write_key`
    std::size_t known_bytes_ = 0;
    KnownSeries::value_type* last_ = nullptr;
    std::string key_;
};

}  // namespace

Result<std::size_t> pack_samples(SampleTable& table, const Offsets& offsets, std::size_t bytes_max,
                                 contract::NewBlock& out) {
    Packer packer(bytes_max, out);
    std::size_t count = 0;
    DLOG_TRY(table.read_offsets(offsets, [&](const SampleRow& row) {
        ++count;
        return packer.add(row);
    }));
    DLOG_TRY(std::move(packer).finish());
    return count;
}

Result<void> merge_blocks(std::span<const contract::BlockPtr> inputs, const api::Source& source,
                          std::size_t bytes_max, contract::NewBlock& out) {
    std::vector<tsblock::Page> pages;
    for (const contract::BlockPtr& input : inputs) {
        DLOG_TRY_ASSIGN(const auto found,
                        intact(tsblock::find_pages(input->bytes, tsblock::PageType::kSeries,
                                                   {INT64_MIN, INT64_MAX})));
        pages.insert(pages.end(), found->begin(), found->end());
    }
    // In this order, the chunks that can be joined are mostly buffered together.
    std::ranges::sort(pages, {}, [](const tsblock::Page& page) {
        return std::tuple(floor_divide(page.times.first_ms, tsblock::kWindowMs), page.first_name,
                          page.times.first_ms);
    });
    Packer packer(bytes_max, out);
    tsblock::PageReader reader;
    for (const tsblock::Page& page : pages) {
        DLOG_TRY(api::check_cancelled(source));
        DLOG_TRY_ASSIGN(const auto entries, intact(reader.open(page)));
        for (const tsblock::Entry& entry : *entries) {
            DLOG_TRY_ASSIGN(const tsblock::Columns* const samples, intact(reader.read(entry)));
            DLOG_TRY(packer.add(entry, *samples));
        }
    }
    return std::move(packer).finish();
}

Result<std::span<const tsblock::Entry>> BlockReader::entries_of(const tsblock::Page& page,
                                                                const LabelBloom::Wanted& wanted) {
    const bool is_filtered = filters_ != nullptr && !wanted.empty();
    const PageFilters::Key key = is_filtered ? filters_->key_of(page) : PageFilters::Key();
    const std::optional<LabelBloom> labels = is_filtered ? filters_->find(key) : std::nullopt;
    if (labels && !labels->may_match(wanted)) {
        ++skipped_pages_;
        return {};
    }
    DLOG_TRY_ASSIGN(const auto entries, intact(pages_.open(page)));
    if (is_filtered && !labels) filters_->insert(key, LabelBloom(*entries));
    return *entries;
}

Result<void> BlockReader::each_chunk(
    ByteView block, const Selection& selection,
    const std::function<Result<void>(const tsblock::Entry&)>& take) {
    const Filter& filter = selection.filter;
    const tsblock::TimeRange times = times_of(selection);
    const LabelBloom::Wanted wanted = LabelBloom::wanted_by(filter);
    const auto take_page = [&](const tsblock::Page& page) -> Result<void> {
        DLOG_TRY_ASSIGN(const auto entries, entries_of(page, wanted));
        std::string_view name;
        bool name_passes = false;
        for (const tsblock::Entry& entry : entries) {
            if (std::exchange(name, entry.name) != entry.name)
                name_passes = filter.passes_name(name);
            if (!name_passes || !entry.times.overlaps(times)) continue;
            DLOG_TRY(api::check_cancelled(source_));
            DLOG_TRY(intact(labels_.assign_key(entry.key)));
            if (filter.passes(labels_)) DLOG_TRY(take(entry));
        }
        return api::check_cancelled(source_);
    };
    DLOG_TRY_ASSIGN(const auto pages,
                    intact(tsblock::find_pages(block, tsblock::PageType::kSeries, times)));
    for (const tsblock::Page& page : *pages)
        if (may_match(page, filter)) DLOG_TRY(take_page(page));
    return {};
}

Result<std::size_t> BlockReader::add_samples(const tsblock::Columns& samples,
                                             const Selection& selection, SeriesSet& into) {
    const bool are_deltas = has_delta_ids(samples.kind);
    // A running total also needs the deltas between the windows.
    const bool skips = selection.step_ms > 0 && (!are_deltas || selection.keeps_deltas);
    const auto is_wanted = [&](std::int64_t ms) {
        return times_of(selection).contains(ms) &&
               (!skips || (selection.window_end_ms - ms) % selection.step_ms < selection.window_ms);
    };
    const auto value_at = [&](std::size_t i) {
        // A pack keeps -0, which SQL reads as 0.
        if (has_floats(samples.kind))
            return std::isnan(samples.floats[i]) ? std::nan("") : samples.floats[i] + 0.0;
        return samples.kind == Kind::kStale ? kAbsent : histogram_reference(i);
    };
    const auto first = std::ranges::find_if(samples.times_ms, is_wanted);
    if (first == samples.times_ms.end()) return 0;
    DLOG_TRY_ASSIGN(Series* const series, into.find(labels_));
    points_.clear();
    for (auto at = first; at != samples.times_ms.end(); ++at) {
        if (!is_wanted(*at)) continue;
        const auto i = static_cast<std::size_t>(at - samples.times_ms.begin());
        points_.push_back({*at, value_at(i)});
        if (!are_deltas) continue;
        DLOG_TRY(
            into.add_delta(*series, {points_.back(), samples.delta_ids[i]}, samples.histograms));
    }
    if (!are_deltas) DLOG_TRY(into.add(*series, points_, samples.histograms));
    return points_.size();
}

Result<std::size_t> BlockReader::select(ByteView block, const Selection& selection,
                                        SeriesSet& into) {
    std::size_t count = 0;
    const auto take = [&](const tsblock::Entry& entry) -> Result<void> {
        DLOG_TRY_ASSIGN(const tsblock::Columns* const samples, intact(pages_.read(entry)));
        DLOG_TRY_ASSIGN(const std::size_t added, add_samples(*samples, selection, into));
        count += added;
        return {};
    };
    DLOG_TRY(each_chunk(block, selection, take));
    return count;
}

Result<void> BlockReader::each_series(ByteView block, const Selection& selection,
                                      const TakeLabels& take) {
    const tsblock::TimeRange times = times_of(selection);
    return each_chunk(block, selection, [&](const tsblock::Entry& entry) -> Result<void> {
        if (has_bound_in(entry, times)) return take(labels_);
        DLOG_TRY_ASSIGN(const tsblock::Columns* const samples, intact(pages_.read(entry)));
        const auto is_inside = [&](std::int64_t ms) { return times.contains(ms); };
        return std::ranges::any_of(samples->times_ms, is_inside) ? take(labels_) : Result<void>();
    });
}

Result<bool> BlockReader::each_label(ByteView block, const Selection& selection,
                                     std::string_view name, const TakeText& take) {
    const tsblock::TimeRange times = times_of(selection);
    DLOG_TRY_ASSIGN(const auto pages,
                    intact(tsblock::find_pages(block, tsblock::PageType::kLabels, times)));
    for (const tsblock::Page& page : *pages) {
        if (!name.empty() && !page.may_have(name)) continue;
        DLOG_TRY(api::check_cancelled(source_));
        DLOG_TRY_ASSIGN(const auto entries, intact(pages_.open(page)));
        std::optional<std::string_view> last;
        for (const tsblock::Entry& entry : *entries) {
            const std::string_view text = name.empty() ? entry.name : entry.key;
            if ((!name.empty() && entry.name != name) || text == last ||
                !entry.times.overlaps(times))
                continue;
            if (!has_bound_in(entry, times)) return false;
            DLOG_TRY(take(text));
            last = text;
        }
    }
    return true;
}

}  // namespace dlog::promql
