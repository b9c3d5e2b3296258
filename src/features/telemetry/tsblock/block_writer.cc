#include "telemetry/tsblock/block_writer.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/calendar.h"
#include "base/result.h"

namespace dlog::tsblock {
namespace {

/// A page ends at this uncompressed size. A query decompresses a whole page for one series.
constexpr std::size_t kPageBytes = 16 << 10;
/// A smaller page continues in the next window, so that sparse series do not bloat the directory.
constexpr std::size_t kWindowPageBytesMin = 4 << 10;
/// The hash table node of a series, the smallest allocations of its columns, and its state in
/// `Run`.
constexpr std::size_t kBufferedSeriesBytes = 384;
/// The state of a chunk in `Run`, and its entry without the name and the key.
constexpr std::size_t kBufferedChunkBytes = 48;

void put_times(Bytes& out, TimeRange times) {
    put_signed(out, times.first_ms);
    put_unsigned(out, static_cast<std::uint64_t>(times.last_ms) -
                          static_cast<std::uint64_t>(times.first_ms));
}

/// Returns the number of bytes allocated.
template <class T>
std::size_t append_value(std::vector<T>& column, const T& value) {
    const std::size_t capacity = column.capacity();
    column.push_back(value);
    return (column.capacity() - capacity) * sizeof(T);
}

/// Whether a sample that follows `samples` begins another chunk. For unsorted samples, this is true
/// at least as often as it will be after sorting, apart from rounding to full chunks.
bool begins_next_chunk(const Columns& samples, std::int64_t ms) {
    const std::vector<std::int64_t>& times = samples.times_ms;
    return !times.empty() && (times.size() % chunk_samples_max(samples.kind) == 0 ||
                              floor_divide(times.back(), kWindowMs) != floor_divide(ms, kWindowMs));
}

void sort_by_time(Columns& samples) {
    if (std::ranges::is_sorted(samples.times_ms)) return;
    std::vector<std::size_t> order(samples.times_ms.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::sort(order, {}, [&](std::size_t i) { return samples.times_ms[i]; });
    const auto reorder = [&]<class T>(std::vector<T>& column) {
        std::vector<T> sorted(column.size());
        for (std::size_t i = 0; i < column.size(); ++i) sorted[i] = std::move(column[order[i]]);
        column = std::move(sorted);
    };
    reorder(samples.times_ms);
    reorder(samples.floats);
    reorder(samples.histograms);
    reorder(samples.delta_ids);
}

std::string_view take_key_text(FieldReader& key) {
    return as_text(key.bytes(key.fixed<std::uint32_t>()));
}

struct OpenPage {
    PageType type = PageType::kSeries;
    TimeRange times = {};
    std::string_view first_name = {};
    std::string_view last_name = {};
    Bytes entries = {};
    Bytes chunks = {};

    void add(std::string_view name, std::string_view key, TimeRange range, std::size_t chunk_size) {
        first_name = entries.empty() ? name : std::min(first_name, name);
        last_name = std::max(last_name, name);
        times.extend(range);
        put_text(entries, name);
        put_text(entries, key);
        put_times(entries, range);
        put_unsigned(entries, chunk_size);
    }
};

}  // namespace

/// Turns the buffered samples into pages, in the order of window, metric name and key.
class BlockWriter::Run {
  public:
    explicit Run(BlockWriter& writer) : writer_(writer) {}

    codec::Result<Bytes> write() && {
        const std::vector<Cut> cuts = cut_series();
        for (std::size_t i = 0; i < cuts.size(); ++i) {
            DLOG_TRY(add_chunk(cuts[i]));
            if (i + 1 == cuts.size() || cuts[i + 1].window != cuts[i].window)
                DLOG_TRY(end_window());
        }
        DLOG_TRY(close_if(series_page_, 1));
        DLOG_TRY(close_if(label_page_, 1));
        return std::move(out_);
    }

  private:
    using Keyed = std::pair<const std::string, Series>;
    /// The samples of one chunk.
    struct Cut {
        std::int64_t window = 0;
        std::size_t rank = 0;  ///< in the order of name, key and time
        const Keyed* series = nullptr;
        std::uint32_t first = 0;
        std::uint32_t count = 0;
    };

    std::vector<Cut> cut_series() {
        std::vector<Keyed*> all;
        for (Keyed& keyed : writer_.series_) all.push_back(&keyed);
        std::ranges::sort(all, {},
                          [](const Keyed* one) { return std::tie(one->second.name, one->first); });
        std::vector<Cut> cuts;
        for (Keyed* keyed : all) {
            Columns& samples = keyed->second.samples;
            sort_by_time(samples);
            for (std::uint32_t i = 0; i < samples.times_ms.size(); ++i) {
                const std::int64_t window = floor_divide(samples.times_ms[i], kWindowMs);
                if (i == 0 || cuts.back().window != window ||
                    cuts.back().count == chunk_samples_max(samples.kind))
                    cuts.push_back({window, cuts.size(), keyed, i});
                ++cuts.back().count;
            }
        }
        std::ranges::sort(cuts, {}, [](const Cut& cut) { return std::pair(cut.window, cut.rank); });
        return cuts;
    }

    codec::Result<void> add_chunk(const Cut& cut) {
        const auto& [name, key_bytes, samples] = cut.series->second;
        const std::string_view key(cut.series->first.data(), key_bytes);
        const TimeRange times{samples.times_ms[cut.first],
                              samples.times_ms[cut.first + cut.count - 1]};
        const std::size_t position = series_page_.chunks.size();
        encode_chunk(samples, cut.first, cut.count, series_page_.chunks);
        series_page_.add(name, key, times, series_page_.chunks.size() - position);
        for (FieldReader in(as_bytes(key)); !in.empty();) {
            const std::string_view label_name = take_key_text(in);
            labels_[{label_name, take_key_text(in)}].extend(times);
        }
        return close_if(series_page_, kPageBytes);
    }

    codec::Result<void> end_window() {
        std::vector<std::pair<Label, TimeRange>> labels(labels_.begin(), labels_.end());
        labels_ = Labels();
        std::ranges::sort(labels, {}, &std::pair<Label, TimeRange>::first);
        for (const auto& [label, times] : labels) {
            label_page_.add(label.first, label.second, times, 0);
            DLOG_TRY(close_if(label_page_, kPageBytes));
        }
        DLOG_TRY(close_if(label_page_, kWindowPageBytesMin));
        return close_if(series_page_, kWindowPageBytesMin);
    }

    /// Writes the page if it has at least `bytes_min`.
    codec::Result<void> close_if(OpenPage& page, std::size_t bytes_min) {
        if (page.entries.size() + page.chunks.size() < bytes_min) return {};
        Bytes& directory = writer_.directory_;
        put_unsigned(directory, std::to_underlying(page.type));
        put_times(directory, page.times);
        put_text(directory, page.first_name.substr(0, kNamePrefixBytes));
        put_text(directory, page.last_name.substr(0, kNamePrefixBytes));
        for (const Bytes* plain : {&page.entries, &page.chunks}) {
            const std::size_t position = out_.size();
            if (!plain->empty())
                DLOG_TRY(codec::compress(codec::Compression::kZstd, *plain, 1, out_));
            put_unsigned(directory, out_.size() - position);
        }
        writer_.times_.extend(page.times);
        page = {.type = page.type};
        return {};
    }

    using Label = std::pair<std::string_view, std::string_view>;
    struct LabelHash {
        std::size_t operator()(const Label& label) const {
            const std::hash<std::string_view> hash;
            return hash(label.first) * 31 + hash(label.second);
        }
    };
    using Labels = std::unordered_map<Label, TimeRange, LabelHash>;

    BlockWriter& writer_;
    Bytes out_;
    OpenPage series_page_{PageType::kSeries};
    OpenPage label_page_{PageType::kLabels};
    Labels labels_;  ///< of the current window
};

BlockWriter::Series& BlockWriter::series(std::string_view name, std::string_view key, Kind kind) {
    lookup_.assign(key).push_back(static_cast<char>(kind));
    const auto [found, is_new] = series_.try_emplace(lookup_);
    if (is_new) {
        found->second = {std::string(name), key.size(), {kind}};
        buffered_bytes_ += kBufferedSeriesBytes + name.size() + key.size();
    }
    return found->second;
}

void BlockWriter::add(Series& series, const Sample& sample) {
    Columns& to = series.samples;
    // A flush repeats the key for each chunk, which is most of the size of a sparse series.
    if (begins_next_chunk(to, sample.ms))
        buffered_bytes_ += kBufferedChunkBytes + series.name.size() + series.key_bytes;
    buffered_bytes_ += append_value(to.times_ms, sample.ms);
    if (has_floats(to.kind)) buffered_bytes_ += append_value(to.floats, sample.value);
    if (has_histograms(to.kind)) {
        buffered_bytes_ +=
            append_value(to.histograms, sample.histogram) + sample.histogram->bytes();
    }
    if (has_delta_ids(to.kind)) buffered_bytes_ += append_value(to.delta_ids, sample.delta_id);
}

void BlockWriter::add(Series& series, const Columns& samples) {
    const Kind kind = samples.kind;
    DLOG_ASSERT(series.samples.kind == kind, series.samples.kind, kind);
    for (std::size_t i = 0; i < samples.times_ms.size(); ++i) {
        add(series, Sample{.ms = samples.times_ms[i],
                           .value = has_floats(kind) ? samples.floats[i] : 0,
                           .histogram = has_histograms(kind) ? samples.histograms[i] : nullptr,
                           .delta_id = has_delta_ids(kind) ? samples.delta_ids[i] : 0});
    }
}

codec::Result<Bytes> BlockWriter::flush() {
    DLOG_TRY_ASSIGN(Bytes bytes, Run(*this).write());
    series_.clear();
    buffered_bytes_ = 0;
    flushed_bytes_ += bytes.size();
    return bytes;
}

Bytes BlockWriter::finish() && {
    DLOG_ASSERT(series_.empty(), series_.size());
    put_fixed(directory_, flushed_bytes_);
    put_fixed(directory_, times_.first_ms);
    put_fixed(directory_, times_.last_ms);
    put_bytes(directory_, as_bytes(kBlockMagic));
    return std::move(directory_);
}

}  // namespace dlog::tsblock
