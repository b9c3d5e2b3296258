#include "telemetry/promql/samples.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/sqlstate.h"
#include "telemetry/promql/deltas.h"

namespace dlog::promql {

Result<void> Samples::update_cover(const Selection& selection) {
    if (cache_ == nullptr || (cover_ && covered_ms_ <= selection.first_ms)) return {};
    cover_.reset();
    covered_ms_ = selection.first_ms;
    const auto use = [&](SampleCache& cache) -> Result<void> {
        DLOG_TRY_ASSIGN(cover_, cache.cover(request_, selection.first_ms, selection.last_ms));
        return {};
    };
    DLOG_TRY(cache_->with_lock(request_.source, use));
    if (!cover_) cache_ = nullptr;
    return {};
}

Result<void> Samples::take_snapshot() {
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, find_sample_topic(request_.log));
    return request_.snapshot.take(request_.log, topic);
}

Result<void> Samples::read_or_discard(const contract::BlockPtr& block,
                                      const ReadBlock& read_block) {
    const Result<void> read = read_block(block->bytes);
    if (read || read.error().sqlstate != sqlstate::kDataCorrupted) return read;
    has_discarded_ = true;
    DLOG_TRY(cache_->with_lock(request_.source, [&](SampleCache& cache) {
        cache.discard(block);
        return Result<void>();
    }));
    return read;
}

Result<void> Samples::each_source(const Selection& selection, const ReadBlock& read_block,
                                  const ReadTable& read_table) {
    // A statement looks the topic up again, so a later TRUNCATE hides samples of the snapshot.
    const auto read_and_validate = [&](SampleTable& table) -> Result<void> {
        DLOG_TRY(read_table(table));
        return take_snapshot();
    };
    if (cache_ != nullptr) blocks_.use_filters(cache_->page_filters());
    // A pack is less trusted than the cache's own blocks.
    blocks_.limit_pages(packs::kPageBytesMax);
    DLOG_TRY(packs_.each_source(selection, read_block, read_and_validate));
    blocks_.limit_pages(tsblock::PageReader::kPageBytesMax);
    DLOG_TRY(update_cover(selection));
    if (cover_) {
        for (const contract::BlockPtr& block : cover_->blocks)
            DLOG_TRY(read_or_discard(block, read_block));
        if (cover_->gaps.empty()) return {};
    }
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, find_sample_topic(request_.log));
    DLOG_TRY(request_.snapshot.take(request_.log, topic));
    if (!cover_ || cover_->blocks.empty()) {
        SampleTable table(request_.source, topic);
        return read_and_validate(table);
    }
    for (const Offsets& gap : cover_->gaps) {
        SampleTable table(request_.source, topic, gap);
        DLOG_TRY(read_and_validate(table));
    }
    return {};
}

Result<void> Samples::select(const Selection& selection, SeriesSet& into) {
    const auto read_block = [&](ByteView block) -> Result<void> {
        DLOG_TRY_ASSIGN(const std::size_t count, blocks_.select(block, selection, into));
        from_view_ += count;
        return {};
    };
    const auto read_table = [&](SampleTable& table) -> Result<void> {
        DLOG_TRY_ASSIGN(const std::size_t count, table.select(selection, into));
        from_sql_ += count;
        return {};
    };
    DLOG_TRY(each_source(selection, read_block, read_table));
    into.remove_derived_buckets();
    if (selection.keeps_deltas || into.delta_series().empty()) return {};
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, find_sample_topic(request_.log));
    SampleTable table(request_.source, topic);
    DLOG_TRY_ASSIGN(std::string relation,
                    packs_.relation(packs::kHasDeltas, {INT64_MIN, selection.first_ms}));
    table.read_from(std::move(relation));
    DLOG_TRY(accumulate_deltas(selection, table, into));
    DLOG_TRY(take_snapshot());
    if (packs_.is_whole()) return {};
    if (topic == nullptr) return {};
    // Retention may have advanced since the snapshot.
    DLOG_TRY_ASSIGN(const auto cuts, request_.snapshot.latest_cuts(request_.log, topic));
    into.has_partial_totals =
        std::ranges::any_of(cuts, [](const auto& range) { return range.first > 0; });
    return {};
}

Samples::ReadTable Samples::series_reader(const Selection& selection, const TakeLabels& take) {
    return [this, &selection, &take](SampleTable& table) {
        return table.each_series(selection, [&](const Labels& labels) {
            ++from_sql_;
            return take(labels);
        });
    };
}

Result<void> Samples::each_series(const Selection& selection, const TakeLabels& take) {
    return each_source(
        selection, [&](ByteView block) { return blocks_.each_series(block, selection, take); },
        series_reader(selection, take));
}

Result<void> Samples::each_label(const Selection& selection, std::string_view name,
                                 const TakeText& take) {
    const TakeLabels take_series = [&](const Labels& labels) -> Result<void> {
        if (!name.empty()) {
            const std::string_view value = labels.get(name);
            return value.empty() ? Result<void>() : take(value);
        }
        for (const Label& label : labels.all()) DLOG_TRY(take(label.name));
        return {};
    };
    if (!selection.filter.tests().empty()) return each_series(selection, take_series);
    const auto read_block = [&](ByteView block) -> Result<void> {
        DLOG_TRY_ASSIGN(const bool is_complete, blocks_.each_label(block, selection, name, take));
        return is_complete ? Result<void>() : blocks_.each_series(block, selection, take_series);
    };
    return each_source(selection, read_block, series_reader(selection, take_series));
}

}  // namespace dlog::promql
