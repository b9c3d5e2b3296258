#include "tiers/publication/planner.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"

namespace dlog::publication {
namespace {

using Files = std::vector<FilePtr>;

/// A file of this size is not merged.
constexpr std::int64_t kLargeFileBytes = 32 << 20;
/// A trimmed file of this size is split in halves, so that the next trims rewrite less and less.
constexpr std::int64_t kSplitFileBytes = 1 << 20;
constexpr std::ptrdiff_t kMergedFilesMin = 8;
/// A merge has at least this many times the offsets of each input. A record is therefore rewritten
/// a logarithmic number of times.
constexpr std::int64_t kMergeGrowth = 4;

void drop_all(Layer& layer) {
    for (Files& files : layer.partitions) files.clear();
}

/// Returns the start of the longest suffix that is worth merging, or `end`.
Files::const_iterator find_suffix(Files::const_iterator begin, Files::const_iterator end) {
    auto found = end;
    std::int64_t largest = 0;
    for (auto at = end; at != begin;) {
        const Range& range = (*--at)->range;
        largest = std::max(largest, range.end - range.first);
        const std::int64_t total = end[-1]->range.end - range.first;
        if (end - at >= kMergedFilesMin && largest <= total / kMergeGrowth) found = at;
    }
    return found;
}

/// Small files before a final one get no new neighbours, so they are merged once and for all.
void plan_merges(const Files& files, Job job, std::vector<Job>& jobs) {
    for (auto begin = files.begin(); begin != files.end();) {
        const auto end = std::ranges::find(begin, files.end(), true, &File::is_final);
        job.is_final = end != files.end();
        if (!job.is_final) begin = find_suffix(begin, end);
        if (end - begin > 1) {
            job.range = {(*begin)->range.first, end[-1]->range.end, job.range.epoch};
            jobs.push_back(job);
        }
        begin = std::ranges::find(end, files.end(), false, &File::is_final);
    }
}

bool lacks_rows(const Layer& layer, LogRanges log) {
    const auto is_current = [](const Files& files, const Range& range) {
        if (files.empty()) return range.first == range.end;
        return files[0]->range.first == range.first && files[0]->range.end >= range.end;
    };
    return !std::ranges::equal(layer.partitions, log, is_current);
}

}  // namespace

std::vector<std::int64_t> Layer::ends(LogRanges log) const {
    DLOG_ASSERT(partitions.size() == log.size(), partitions.size(), log.size());
    std::vector<std::int64_t> all;
    for (const Files& files : partitions)
        all.push_back(files.empty() ? log[all.size()].first : files.back()->range.end);
    return all;
}

void adopt_schema(Layers& layers, iceberg::Schema schema, bool is_keyed, LogRanges log) {
    const auto matches = [&](const Layer& layer) {
        return layer.schema.id == schema.id && layer.is_keyed == is_keyed;
    };
    if (layers.size() > 1 && !matches(layers.back())) layers.pop_back();
    if (!layers.empty() && matches(layers.back())) return;
    layers.push_back({std::move(schema), is_keyed, std::vector<Files>(log.size())});
}

void finish_rebuild(Layers& layers, LogRanges log) {
    if (layers.size() > 1 &&
        std::ranges::equal(layers[1].ends(log), layers[0].ends(log), std::greater_equal()))
        layers.erase(layers.begin());
}

void drop_deleted(Layer& layer, LogRanges log) {
    if (layer.is_keyed && layer.partitions.size() > log.size()) drop_all(layer);
    layer.partitions.resize(log.size());
    const auto is_deleted = [&](const FilePtr& file) {
        return file->range.end <= log[static_cast<std::size_t>(file->partition)].first;
    };
    const auto are_deleted = [&](const Files& all) { return std::ranges::all_of(all, is_deleted); };
    if (!layer.is_keyed) {
        for (Files& files : layer.partitions) std::erase_if(files, is_deleted);
    } else if (std::ranges::all_of(layer.partitions, are_deleted)) {
        drop_all(layer);
    }
}

std::vector<std::int32_t> epochs_to_check(const Layer& layer, LogRanges log) {
    std::vector<std::int32_t> epochs;
    for (const Files& files : layer.partitions) {
        const Range& now = log[epochs.size()];
        const Range& last = files.empty() ? now : files.back()->range;
        const bool is_known =
            last.epoch == now.epoch || last.end <= std::max(now.first, last.first);
        epochs.push_back(is_known ? -1 : last.epoch);
    }
    return epochs;
}

bool drop_lost(Layer& layer, LogRanges log, std::span<const std::int64_t> epoch_ends) {
    const std::vector<std::int32_t> epochs = epochs_to_check(layer, log);
    DLOG_ASSERT(epoch_ends.size() == epochs.size(), epoch_ends.size(), epochs.size());
    bool has_dropped = false;
    for (std::size_t i = 0; i < epochs.size(); ++i) {
        // If the log has the last file's records, it also has all earlier ones.
        const auto is_lost = [&](const Range& range) {
            return range.end > log[i].end ||
                   (epochs[i] >= 0 && range.epoch == epochs[i] && range.end > epoch_ends[i]);
        };
        for (Files& files = layer.partitions[i]; !files.empty() && is_lost(files.back()->range);) {
            files.pop_back();
            has_dropped = true;
        }
    }
    if (has_dropped && layer.is_keyed) drop_all(layer);
    return has_dropped;
}

Range Job::next() const {
    if (partition == kAllRows) return {0, files.empty() ? INT64_MAX : 0};
    const std::int64_t first = files.empty() ? range.first : files.back()->range.end;
    return {first, first < cut ? cut : range.end, range.epoch};
}

bool Job::accepts(std::int64_t first, std::int64_t end) const {
    const Range wanted = next();
    const bool may_begin_later = is_first && files.empty();
    return (may_begin_later ? first >= wanted.first : first == wanted.first) && first < end &&
           end <= wanted.end;
}

void Job::add(std::int64_t first, std::int64_t end, iceberg::DataFile data) {
    DLOG_ASSERT(partition != kAllRows && accepts(first, end), first, end);
    // A file that ends early has reached the builder's limit.
    const bool is_full = end < next().end || data.bytes >= kLargeFileBytes;
    // The builder's epoch could be later than the last check of the earlier files.
    files.push_back(std::make_shared<const File>(partition, Range{first, end, range.epoch},
                                                 std::move(data), is_final || is_full));
}

void Job::add_rows(LogRanges sources, iceberg::DataFile data) {
    DLOG_ASSERT(partition == kAllRows && files.empty(), partition);
    for (const Range& source : sources) {
        files.push_back(std::make_shared<const File>(static_cast<std::int32_t>(files.size()),
                                                     source, std::exchange(data, {}), true));
    }
}

std::vector<Job> plan(const Layer& layer, Step step, LogRanges log) {
    std::vector<Job> jobs;
    if (layer.is_keyed) {
        if (step == Step::kAppend && lacks_rows(layer, log))
            jobs.push_back({.partition = Job::kAllRows});
        return jobs;
    }
    const std::vector<std::int64_t> ends = layer.ends(log);
    for (std::size_t i = 0; i < log.size(); ++i) {
        const Files& files = layer.partitions[i];
        Job job{.step = step, .partition = static_cast<std::int32_t>(i), .range = log[i]};
        if (step == Step::kMerge) {
            plan_merges(files, job, jobs);
        } else if (step == Step::kAppend && ends[i] < log[i].end) {
            job.range.first = ends[i];
            job.is_first = files.empty();
            jobs.push_back(job);
        } else if (step == Step::kTrim && !files.empty() && files[0]->range.first != log[i].first) {
            // The log start also moves back, if a new leader has missed its last move.
            const bool is_split = files[0]->data.bytes >= kSplitFileBytes;
            job.range.end = files[0]->range.end;
            job.is_first = true;
            if (is_split) job.cut = job.range.first + (job.range.end - job.range.first) / 2;
            job.is_final = is_split || files[0]->is_final;
            jobs.push_back(job);
        }
    }
    return jobs;
}

bool apply(Layer& layer, const Job& job) {
    if (job.files.empty()) return false;
    if (job.partition == Job::kAllRows) {
        DLOG_ASSERT(job.files.size() == layer.partitions.size(), job.files.size());
        for (const FilePtr& file : job.files)
            layer.partitions[static_cast<std::size_t>(file->partition)] = {file};
        return true;
    }
    if (job.step != Step::kAppend && job.files.back()->range.end != job.range.end) return false;
    Files& files = layer.partitions.at(static_cast<std::size_t>(job.partition));
    const auto end_of = [](const FilePtr& file) { return file->range.end; };
    const auto first = std::ranges::upper_bound(files, job.range.first, {}, end_of);
    const auto last = std::ranges::upper_bound(files, job.range.end, {}, end_of);
    files.insert(files.erase(first, last), job.files.begin(), job.files.end());
    const auto is_gap = [](const FilePtr& one, const FilePtr& next) {
        return one->range.end != next->range.first;
    };
    DLOG_ASSERT(std::ranges::adjacent_find(files, is_gap) == files.end(), job.range.first);
    return true;
}

}  // namespace dlog::publication
