#include "search/table_reader.h"

#include <algorithm>
#include <utility>

#include "duck/errors.h"
#include "duck/vectors.h"
#include "operators/scan_parts.h"
#include "search/keyed_reader.h"
#include "tables/record_lookup.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using columnar::OffsetSpan;

/// A record with a vector has kilobytes, so skipping this many costs as much as a new read.
constexpr std::int64_t kVectorGapMax = 64;

/// Generates records that have only an offset, without reading the log.
class HitCursor : public contract::Cursor {
  public:
    explicit HitCursor(std::vector<std::int64_t> offsets) : offsets_(std::move(offsets)) {}

    contract::Result<contract::RecordsPtr> next() override {
        const auto count = std::min<std::size_t>(offsets_.size() - next_, STANDARD_VECTOR_SIZE);
        if (count == 0) return contract::RecordsPtr();
        next_ += count;
        return std::make_shared<Hits>(std::span(offsets_).subspan(next_ - count, count));
    }

  private:
    struct Hits : contract::Records {
        explicit Hits(std::span<const std::int64_t> offsets) : list(offsets.size()) {
            for (std::size_t i = 0; i < list.size(); ++i) list[i].offset = offsets[i];
            records_ = list;
        }
        std::vector<contract::Record> list;
    };

    const std::vector<std::int64_t> offsets_;
    std::size_t next_ = 0;
};

std::vector<Source> sources_of_columns(const LogTable& table, const ScanColumns& columns) {
    std::vector<Source> sources;
    for (const duckdb::column_t column : columns) sources.push_back(table.source(column));
    return sources;
}

class LogTableReader final : public TableReader {
  public:
    LogTableReader(duckdb::ClientContext& context, ScanData scan, const ScanColumns& columns)
        : scan_(std::move(scan)), records_(context, scan_, columns) {
        cuts_ = partitions_to_read(context, scan_);
        types_ = records_.types();
    }

    void scan(const Piece& cut, OffsetSpan offsets, const Use& use) override {
        records_.open(cut, offsets);
        while (duckdb::DataChunk* const rows = records_.read()) use(*rows);
    }

    void fetch(const Piece& cut, std::vector<std::int64_t> offsets, const Use& use) override {
        records_.open(cut, std::move(offsets));
        while (duckdb::DataChunk* const rows = records_.read()) use(*rows);
    }

  private:
    const ScanData scan_;
    LogReader records_;
};

}  // namespace

std::vector<IndexedSpan> split_by_segments(duckdb::ClientContext& context, const LogTable& table,
                                           const SearchIndex* index, std::span<const Piece> cuts) {
    std::vector<IndexedSpan> spans;
    for (const Piece& cut : cuts) {
        // A row store keeps the rows whose records retention has deleted.
        std::int64_t next = is_keyed(table) ? 0 : cut.range.first;
        const auto add_gap = [&](std::int64_t end) {
            if (next < end) spans.push_back({&cut, {next, end}, nullptr});
        };
        SegmentParts parts;
        if (index != nullptr) parts = find_segments(context, *index, cut.partition, cut.range);
        for (SegmentPart& part : parts) {
            add_gap(part.offsets.first);
            spans.push_back({&cut, part.offsets, std::move(part.segment)});
            next = part.offsets.end;
        }
        add_gap(cut.range.end);
    }
    return spans;
}

std::vector<std::int64_t> find_matches(const IndexedSpan& span, const fulltext::Query& query) {
    return value_or_raise(
        span.segment->text().search(query, {span.offsets.first, span.offsets.end}));
}

void keep_matches(duckdb::DataChunk& rows, duckdb::idx_t column, const fulltext::Query& query) {
    const Texts texts(rows.data[column], rows.size());
    duckdb::SelectionVector chosen(rows.size());
    duckdb::idx_t count = 0;
    for (duckdb::idx_t row = 0; row < rows.size(); ++row)
        if (const auto text = texts.at(row); text && value_or_raise(query.matches(*text)))
            chosen.set_index(count++, row);
    if (count < rows.size()) rows.Slice(chosen, count);
}

LogReader::LogReader(duckdb::ClientContext& context, const ScanData& scan,
                     const ScanColumns& columns)
    : context_(context),
      scan_(scan),
      log_(LogTransaction::of(context, scan.table.ParentCatalog()).log()),
      sources_(sources_of_columns(scan.table, columns)),
      records_(context, scan.table.topic(), sources_, declared_columns(scan.table)) {
    const auto hidden = scan.table.GetVirtualColumns();
    duckdb::vector<duckdb::LogicalType> types;
    for (const duckdb::column_t column : columns)
        types.push_back(hidden.contains(column)
                            ? hidden.at(column).type
                            : scan.table.GetColumn(duckdb::LogicalIndex(column)).Type());
    rows_.Initialize(context, types);
}

void LogReader::open(const Piece& cut, OffsetSpan offsets) {
    const Piece piece{cut.partition, cut.range.part(offsets.first, offsets.end)};
    const bool has_headers = std::ranges::count(sources_, Source::kHeaders) > 0;
    records_.open(cut.partition,
                  open_piece(log_, scan_, piece, has_headers ? Needs::kHeaders : Needs::kRecords),
                  scan_.timestamps);
}

void LogReader::open(const Piece& cut, std::vector<std::int64_t> offsets) {
    const auto is_position = [](Source source) {
        return source == Source::kPartition || source == Source::kOffset || source == Source::kRow;
    };
    // Compaction may have removed a record since it was indexed.
    if (std::ranges::all_of(sources_, is_position) && scan_.timestamps.has_all() &&
        cut.range.compacted_end == 0)
        return records_.open(cut.partition, std::make_unique<HitCursor>(std::move(offsets)), {});
    const contract::TopicPtr& topic = scan_.table.topic();
    const bool has_vectors = std::ranges::any_of(
        topic->fields, [](const auto& field) { return field.type.starts_with("VECTOR"); });
    const contract::Scan wanted{.topic = topic,
                                .partition = cut.partition,
                                .range = cut.range,
                                .needs_headers = std::ranges::count(sources_, Source::kHeaders) > 0,
                                .must_be_complete = true};
    records_.open(
        cut.partition,
        read_found(log_, wanted, std::move(offsets), has_vectors ? kVectorGapMax : kReadGapMax),
        scan_.timestamps);
}

duckdb::DataChunk* LogReader::read() {
    if (context_.IsInterrupted()) throw duckdb::InterruptException();
    return records_.read(rows_) ? &rows_ : nullptr;
}

std::unique_ptr<TableReader> TableReader::open(
    duckdb::ClientContext& context, duckdb::LogicalGet& get, const ScanColumns& columns,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>> filters) {
    if (get.function.name == kKeyedScanName)
        return open_keyed_reader(context, get.bind_data->Cast<KeyedScanData>(), columns);
    ScanData scan = get.bind_data->Cast<ScanData>();
    take_bounds(context, get, &scan, filters);
    return std::make_unique<LogTableReader>(context, std::move(scan), columns);
}

LogTable* scanned_table(const duckdb::LogicalGet& get) {
    if (get.function.name == kKeyedScanName) return &get.bind_data->Cast<KeyedScanData>().table;
    return get.function.name == kScanName ? &get.bind_data->Cast<ScanData>().table : nullptr;
}

}  // namespace dlog::duck
