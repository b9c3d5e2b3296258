#include "operators/scan_parts.h"

#include <algorithm>
#include <utility>

#include <duckdb/planner/filter/constant_filter.hpp>

#include "columnstore/column_layout.h"
#include "contract/staged_log.h"
#include "duck/errors.h"
#include "tables/record_lookup.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using columnar::OffsetSpan;

/// The number of offsets that a thread claims at a time when it reads from the log.
constexpr std::int64_t kPieceSize = std::int64_t{1} << 18;
/// A column file gets one scan thread per this many offsets, about one row group.
constexpr std::int64_t kSeatSize = std::int64_t{1} << 17;
/// Fewer records than this are cheaper to read from the log than to extract from a row group.
constexpr std::int64_t kCutMin = 2000;

/// Reading a record from the log costs about as much as scanning this many rows of a file.
constexpr std::int64_t kRowsPerRecord = 32;

/// Whether the file is cheaper to read than the records at its offsets `covered`. Any range of
/// offsets is spread over all row groups of a clustered file.
bool is_file_cheaper(const ScanRequest& request, const columnar::FileName& name,
                     OffsetSpan covered) {
    if (covered != name.offsets && covered.size() < kCutMin) return false;
    if (name.clustering == 0 || (request.filters && !request.filters->filters.empty())) return true;
    const bool ends_soon =
        request.data.order == ScanOrder::kFirstRows && request.data.timestamps.has_all();
    return !ends_soon && covered.size() * kRowsPerRecord >= name.offsets.size();
}

/// Whether the error indicates a corrupt file, rather than a cancellation or lack of memory.
bool is_corruption(const std::exception& thrown) {
    const auto type = duckdb::ErrorData(thrown).Type();
    return type != duckdb::ExceptionType::INTERRUPT && type != duckdb::ExceptionType::OUT_OF_MEMORY;
}

/// Returns the id that a filter requires a declared string column to equal, or an empty string.
std::string wanted_id(const ScanRequest& request) {
    for (std::size_t place = 0; place < request.sources.size(); ++place) {
        const duckdb::TableFilter* const filter = request.filter_at(place);
        if (request.sources[place] < Source::kField || filter == nullptr ||
            request.types[place] != duckdb::LogicalType::VARCHAR ||
            filter->filter_type != duckdb::TableFilterType::CONSTANT_COMPARISON)
            continue;
        const auto& comparison = filter->Cast<duckdb::ConstantFilter>();
        if (comparison.comparison_type != duckdb::ExpressionType::COMPARE_EQUAL) continue;
        std::string text = comparison.constant.ToString();
        if (is_plain_id(text)) return text;
    }
    return {};
}

Needs needs_of(const ScanRequest& request) {
    const auto is_offset = [](Source source) {
        return source == Source::kPartition || source == Source::kOffset || source == Source::kRow;
    };
    const auto needs_no_json = [&](Source source) {
        return is_offset(source) || source == Source::kTimestamp || source >= Source::kField;
    };
    if (request.has(Source::kHeaders)) return Needs::kHeaders;
    if (std::ranges::all_of(request.sources, is_offset)) return Needs::kOffsets;
    const bool reads_frames = request.data.table.topic()->subjects.encodes_values &&
                              std::ranges::all_of(request.sources, needs_no_json) &&
                              wanted_id(request).empty();
    return reads_frames ? Needs::kFrames : Needs::kRecords;
}

}  // namespace

std::vector<DeclaredColumn> declared_columns(const LogTable& table) {
    std::vector<DeclaredColumn> columns;
    for (std::size_t i = 0; i < table.sources().size(); ++i)
        if (table.sources()[i] >= Source::kField)
            columns.push_back(
                {table.sources()[i], table.GetColumns().GetColumn(duckdb::LogicalIndex(i)).Type()});
    return columns;
}

ScanParts::ScanParts(duckdb::ClientContext& context, ScanRequest request)
    : request_(std::move(request)),
      needs_(needs_of(request_)),
      log_(LogTransaction::of(context, request_.data.table.ParentCatalog()).log()),
      // The log also checks the user's read privilege here.
      ranges_(LogTransaction::of(context, request_.data.table.ParentCatalog())
                  .ranges(request_.data.table.topic())),
      stable_ends_(LogTransaction::of(context, request_.data.table.ParentCatalog())
                       .staged()
                       .stable_ends_of(*request_.data.table.topic())) {
    const contract::Topic& topic = *request_.data.table.topic();
    if (may_have_files(topic) && !contract::StagedTopic::is_new(topic) && !request_.data.ends &&
        request_.benefits_from_files())
        store_ = SessionState::of(context)->columns;
    const auto is_declared = [](Source source) { return source >= Source::kField; };
    if (std::ranges::any_of(request_.sources, is_declared) && !request_.has(Source::kError))
        misfit_count_ = MisfitCounts::of(context).add_scan(topic.name);
    for (const Piece& partition : ranges_to_read(context, request_.data)) add_partition(partition);
}

void ScanParts::add_part(const Piece& partition, OffsetSpan offsets,
                         std::vector<ColumnFilePtr> files) {
    if (offsets.is_empty()) return;
    const std::int64_t seats = (offsets.size() - 1) / (files.empty() ? kPieceSize : kSeatSize) + 1;
    threads_max_ += static_cast<std::size_t>(seats);
    Part& part = parts_.emplace_back();
    part.piece = {partition.partition, partition.range.part(offsets.first, offsets.end)};
    part.files = std::move(files);
    part.seats = seats;
    part.next_offset = offsets.first;
}

void ScanParts::add_partition(const Piece& partition) {
    OffsetSpan left{partition.range.first, partition.range.end};
    if (!store_ || needs_no_records(request_.data, partition, needs_))
        return add_part(partition, left);
    // Time travel may exclude transactions that the snapshot shows.
    const OffsetSpan stable{
        0, std::min(partition.range.stable_end(),
                    stable_ends_.at(static_cast<std::size_t>(partition.partition)))};
    const auto files = store_->files(request_.data.table.topic()->id, partition.partition);
    for (auto file = files.begin(); file != files.end();) {
        const auto next = std::find_if_not(std::next(file), files.end(),
                                           [](const auto& each) { return each->is_sorted_copy(); });
        const OffsetSpan in_file = (*file)->name().offsets;
        const OffsetSpan covered = left.within(in_file).within(stable);
        if (is_file_cheaper(request_, (*file)->name(), covered)) {
            add_part(partition, {left.first, covered.first});
            add_part(partition, covered, {file, next});
            left.first = covered.end;
        }
        file = next;
    }
    add_part(partition, left);
}

std::shared_ptr<FileScan> ScanParts::open_file(duckdb::ClientContext& context, const Part& part) {
    const ColumnFilePtr& file = part.files.front();
    const contract::TopicPtr& topic = request_.data.table.topic();
    const std::int32_t epoch = ranges_.at(static_cast<std::size_t>(part.piece.partition)).epoch;
    if (!value_or_raise(store_->check_records(file, log_, topic, epoch))) return nullptr;
    if (!store_->check_bytes(file)) return nullptr;
    const OffsetSpan offsets{part.piece.range.first, part.piece.range.end};
    std::shared_ptr<FileScan> scan;
    try {
        scan = FileScan::open(context, *store_, request_, part.files, offsets);
    } catch (const std::exception& thrown) {
        if (!is_corruption(thrown)) throw;
        store_->remove_corrupt(file);
    }
    if (!scan) return nullptr;
    // The errors in a file with other columns may no longer apply.
    if (misfit_count_ && scan->has_rows() && file->name().columns == hash_of_columns(*topic))
        *misfit_count_ += scan->count_errors(context, *file, request_.data, offsets);
    file->touch();
    log_.charge(scan->bytes());
    ++file_count_;
    if (scan->is_narrowed()) ++narrowed_count_;
    if (scan->sorts()) ++resorted_count_;
    // This file lacks a needed column. Record demand for a new file with the topic's current
    // columns, which might avoid reading the log.
    if (scan->file() != nullptr && !scan->has_rows() &&
        file->name().columns != hash_of_columns(*topic))
        note_read(part.piece.partition, offsets);
    return scan;
}

void ScanParts::note_read(std::int32_t partition, OffsetSpan offsets) {
    offsets = offsets.within({0, stable_ends_.at(static_cast<std::size_t>(partition))});
    if (store_ && !offsets.is_empty())
        store_->note_read(request_.data.table.topic()->id, partition, offsets);
}

duckdb::InsertionOrderPreservingMap<std::string> ScanParts::describe() const {
    duckdb::InsertionOrderPreservingMap<std::string> lines;
    lines["Column files"] = std::to_string(file_count_);
    if (narrowed_count_ > 0) lines["Sorted copies"] = std::to_string(narrowed_count_);
    if (resorted_count_ > 0) lines["Resorted files"] = std::to_string(resorted_count_);
    if (group_count_ > 0)
        lines["Row groups"] = std::to_string(groups_read_) + " of " + std::to_string(group_count_);
    lines["Records"] = std::to_string(record_count_);
    return lines;
}

ScanParts::Worker::Worker(duckdb::ClientContext& context, ScanParts& parts)
    : context_(context),
      parts_(parts),
      records_(context, parts.request_.data.table.topic(), parts.request_.sources,
               declared_columns(parts.request_.data.table)) {}

ScanParts::Worker::Read ScanParts::Worker::read(duckdb::DataChunk& out) {
    if (has_records_) {
        has_records_ = records_.read(out);
        parts_.record_count_ += static_cast<std::int64_t>(out.size());
        if (parts_.misfit_count_) *parts_.misfit_count_ += records_.take_misfit_count();
        // Record demand only for a fully read range, not if the statement stops early, as with
        // LIMIT.
        if (!has_records_)
            parts_.note_read(parts_.parts_[part_].piece.partition, std::exchange(piece_, {}));
        return Read::kUnfiltered;
    }
    if (reader_) return read_file(out);
    return take_work() ? Read::kFiltered : Read::kEnd;
}

ScanParts::Worker::Read ScanParts::Worker::read_file(duckdb::DataChunk& out) {
    Part& part = parts_.parts_[part_];
    if (reader_->has_ended()) {
        const std::int64_t group_count = reader_->stored().group_count();
        parts_.groups_read_ += reader_->stored().groups_read();
        reader_.reset();
        scan_.reset();
        // This closes the file once the other threads have read their last row groups.
        const std::lock_guard lock(part.mutex);
        part.scan.reset();
        if (group_count > 0 && !std::exchange(part.is_counted, true))
            parts_.group_count_ += group_count;
        return Read::kFiltered;
    }
    step_ = reader_->group();
    if (scan_->has_rows()) {
        scan_->show(reader_->read(), out);
        return Read::kFiltered;
    }
    open_found(FileScan::read_offsets(*reader_));
    return Read::kFiltered;
}

void ScanParts::Worker::open_found(std::vector<std::int64_t> offsets) {
    const ScanData& data = parts_.request_.data;
    const contract::Scan wanted{.topic = data.table.topic(),
                                .partition = parts_.parts_[part_].piece.partition,
                                .range = parts_.parts_[part_].piece.range,
                                .needs_headers = parts_.needs_ == Needs::kHeaders,
                                .must_be_complete = true};
    records_.open(wanted.partition, read_found(parts_.log_, wanted, std::move(offsets)),
                  data.timestamps);
    has_records_ = true;
}

bool ScanParts::Worker::take_work() {
    const ScanData& data = parts_.request_.data;
    for (; part_ < parts_.parts_.size(); ++part_, step_ = 0, has_seat_ = false) {
        Part& part = parts_.parts_[part_];
        if (!std::exchange(has_seat_, true) && part.seats-- <= 0) continue;
        std::unique_lock lock(part.mutex);
        const contract::OffsetRange& range = part.piece.range;
        if (!std::exchange(part.is_opened, true) && !part.files.empty()) {
            part.scan = parts_.open_file(context_, part);
            if (part.scan) part.next_offset = range.end;
        }
        if (part.scan && part.scan->file() == nullptr) {
            open_found(std::exchange(part.scan, nullptr)->found());
            return true;
        }
        if (part.scan) {
            scan_ = part.scan;
            if (scan_->sorts()) part.scan.reset();
            lock.unlock();
            reader_.emplace(context_, *scan_);
            return true;
        }
        if (part.next_offset == range.end) continue;
        const Piece piece{
            part.piece.partition,
            range.part(part.next_offset, std::min(part.next_offset + kPieceSize, range.end))};
        part.next_offset = piece.range.end;
        lock.unlock();
        step_ = static_cast<duckdb::idx_t>((piece.range.first - range.first) / kPieceSize);
        if (!needs_no_records(data, piece, parts_.needs_))
            piece_ = {piece.range.first, piece.range.end};
        auto cursor = open_piece(parts_.log_, data, piece, parts_.needs_);
        // These records have no index yet, and searching their bytes is cheaper than parsing them.
        if (std::string id = wanted_id(parts_.request_); !id.empty())
            cursor = keep_with_id(std::move(cursor), std::move(id), parts_.record_count_);
        records_.open(piece.partition, std::move(cursor), data.timestamps);
        has_records_ = true;
        return true;
    }
    return false;
}

}  // namespace dlog::duck
