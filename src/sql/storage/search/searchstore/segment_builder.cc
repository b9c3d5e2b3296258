#include "search/searchstore/segment_builder.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/quotes.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/vector_type.h"
#include "operators/keyed_scan.h"
#include "session/running_query.h"

namespace dlog::duck {
namespace {

using columnar::OffsetSpan;

constexpr std::chrono::milliseconds kSegmentTickInterval(50);
constexpr std::size_t kSegmentWriteBytes = 2 << 20;
/// A low estimate of the memory per indexed text. It bounds the rows that a build sorts.
constexpr std::int64_t kIndexedTextBytesMin = 128;

/// Counts memory that DuckDB has not allocated against its limit.
class SegmentMemory {
  public:
    explicit SegmentMemory(duckdb::ClientContext& context) : database_(context.db) {}
    SegmentMemory(const SegmentMemory&) = delete;
    SegmentMemory& operator=(const SegmentMemory&) = delete;
    ~SegmentMemory() { database_->GetBufferManager().FreeReservedMemory(bytes_); }

    /// Throws 53200 if the memory is not available.
    void grow_to(std::size_t bytes) {
        if (bytes <= bytes_) return;
        database_->GetBufferManager().ReserveMemory(bytes - bytes_);
        bytes_ = bytes;
    }

  private:
    const duckdb::shared_ptr<duckdb::DatabaseInstance> database_;
    std::size_t bytes_ = 0;
};

template <class T>
T indexed_or_raise(fulltext::Result<T> result) {
    if (!result) raise(sqlstate::kSystemError, "cannot index text: " + result.error().message);
    if constexpr (!std::is_void_v<T>) return *std::move(result);
}

/// One partition of the indexed table, in a transaction that lasts as long as the session.
class IndexedRows {
  public:
    IndexedRows(DuckSession& session, const SearchIndex& index, std::int32_t partition)
        : session_(session) {
        duckdb::ClientContext& context = session.context();
        if (const auto begun = context.Query("BEGIN", false); begun->HasError())
            begun->ThrowError();
        context.RunFunctionInTransaction([&] { pin(index, partition); });
    }

    [[nodiscard]] const contract::OffsetRange& cut() const { return cut_; }
    [[nodiscard]] const duckdb::LogicalType& type() const { return type_; }

    /// Selects `_offset`, and then the indexed column if `with_values` is true.
    std::unique_ptr<RunningQuery> select(OffsetSpan offsets, bool with_values,
                                         const std::string& clauses = "") const {
        const std::string sql = "SELECT _offset" + (with_values ? ", " + column_ : "") + from_ +
                                " AND _offset >= " + std::to_string(offsets.first) +
                                " AND _offset < " + std::to_string(offsets.end) + clauses;
        const auto pending = session_.context().PendingQuery(sql, true);
        auto result = pending->HasError() ? nullptr : result_of(*pending);
        if (!result) {
            session_.discard_corrupt_stores(pending->GetErrorObject());
            pending->ThrowError();
        }
        return std::make_unique<RunningQuery>(session_, std::move(result), sql);
    }

  private:
    void pin(const SearchIndex& index, std::int32_t partition) {
        duckdb::ClientContext& context = session_.context();
        LogTable* const table = find_log_table(context, "", index.topic->name);
        std::vector<SearchIndex> indexes;
        if (table != nullptr && table->topic()->id == index.topic->id)
            indexes = search_indexes(table->topic());
        const auto same = std::ranges::find(indexes, index.series, &SearchIndex::series);
        if (same == indexes.end())
            raise(sqlstate::kSerializationFailure,
                  "the table was altered or dropped while its index was being built");
        cut_ = LogTransaction::of(context, table->ParentCatalog())
                   .ranges(table->topic())
                   .at(static_cast<std::size_t>(partition));
        // Aliases keep a declared column from hiding `_offset` or `_partition`.
        std::string aliases;
        for (std::size_t i = 0; i < table->sources().size(); ++i) {
            aliases += (i == 0 ? "c" : ", c") + std::to_string(i);
            if (table->sources()[i] != same->column) continue;
            column_ = 'c' + std::to_string(i);
            type_ = table->GetColumn(duckdb::LogicalIndex(i)).Type();
        }
        const std::size_t dimensions = vector_dimensions(type_).value_or(0);
        if (index.is_fulltext() ? type_.id() != duckdb::LogicalTypeId::VARCHAR
                                : dimensions == 0 || dimensions > schema::kHnswDimensionsMax)
            reject("index \"" + index.definition.name + "\" does not support type " +
                       index.field().type,
                   "Drop the index.");
        from_ = " FROM " + in_quotes(index.topic->name, '"') + " AS t(" + aliases +
                ") WHERE _partition = " + std::to_string(partition);
    }

    DuckSession& session_;
    contract::OffsetRange cut_;
    duckdb::LogicalType type_;
    std::string column_;
    std::string from_;
};

/// The builder of either index method.
class MethodBuilder {
  public:
    MethodBuilder(const SearchIndex& index, const duckdb::LogicalType& type) {
        if (index.is_fulltext()) {
            text_.emplace(indexed_or_raise(fulltext::SegmentBuilder::create(
                schema::fulltext_analyzer(index.definition).value())));
            return;
        }
        const std::size_t dimensions = vector_dimensions(type).value();
        const schema::HnswOptions options = schema::hnsw_options(index.definition).value();
        graph_.emplace(dimensions, options);
        row_bytes_ = static_cast<std::int64_t>(4 * dimensions + 8 * options.m + 64);
    }

    /// An estimate of the memory per row.
    [[nodiscard]] std::int64_t row_bytes() const { return row_bytes_; }
    /// The peak memory if the segment were finished now.
    [[nodiscard]] std::size_t bytes() const {
        return text_ ? 2 * text_->memory_bytes() : graph_->memory_bytes();
    }

    /// `values` must be flat.
    void add(std::int64_t offset, duckdb::Vector& values, std::size_t row) {
        if (duckdb::FlatVector::IsNull(values, row)) return;
        if (text_) {
            const duckdb::string_t& text =
                duckdb::FlatVector::GetData<duckdb::string_t>(values)[row];
            return indexed_or_raise(text_->add(offset, {text.GetData(), text.GetSize()}));
        }
        graph_->add(offset, VectorCells(values, row + 1).at(row).value());
    }

    /// Passes the index to `write`, and frees the builder's memory.
    void finish(const std::function<void(ByteView)>& write) {
        if (text_) return write(as_bytes(indexed_or_raise(std::move(*text_).finish())));
        graph_->finish(write);
        graph_.reset();
    }

  private:
    std::optional<fulltext::SegmentBuilder> text_;
    std::optional<hnsw::Builder> graph_;
    std::int64_t row_bytes_ = kIndexedTextBytesMin;
};

/// Returns the end of the offsets that hold the first `row_count` rows of a keyed table.
std::int64_t end_of_first_rows(const IndexedRows& table, OffsetSpan offsets,
                               std::int64_t row_count) {
    if (offsets.size() <= row_count) return offsets.end;
    const auto query =
        table.select(offsets, false, " ORDER BY 1 LIMIT 1 OFFSET " + std::to_string(row_count));
    const auto rows = value_or_raise(query->next());
    return rows ? rows->GetValue(0, 0).GetValue<std::int64_t>() : offsets.end;
}

/// Adds rows until the memory limit is reached, and shortens `offsets` to them. Returns their
/// count.
std::int64_t add_segment_rows(const IndexedRows& table, const SegmentJob& job, OffsetSpan& offsets,
                              MethodBuilder& builder, SegmentMemory& memory) {
    // A keyed table's rows are not in offset order. Vectors need no order, and sorting them would
    // take as much memory as the graph, so their range is chosen in advance.
    const bool is_keyed = job.index.topic->is_keyed();
    const bool is_ordered = !is_keyed || job.index.is_fulltext();
    if (is_keyed)
        offsets.end = end_of_first_rows(table, offsets, job.bytes_max / builder.row_bytes() + 1);
    const auto query = table.select(offsets, true, is_keyed && is_ordered ? " ORDER BY 1" : "");
    std::int64_t row_count = 0;
    std::int64_t reached = offsets.first;
    auto tick_due = std::chrono::steady_clock::now();
    while (const auto rows = value_or_raise(query->next())) {
        rows->Flatten();
        const auto* const found = duckdb::FlatVector::GetData<std::int64_t>(rows->data[0]);
        for (std::size_t row = 0; row < rows->size(); ++row) {
            if (is_ordered && found[row] < reached)
                raise(sqlstate::kInternalError, "the rows of a segment are not in offset order");
            builder.add(found[row], rows->data[1], row);
            ++row_count;
            reached = is_ordered ? found[row] + 1 : offsets.first + row_count;
            if (is_ordered && std::cmp_greater_equal(builder.bytes(), job.bytes_max)) {
                offsets.end = reached;
                return row_count;
            }
            if (row % 16 != 0 || std::chrono::steady_clock::now() < tick_due) continue;
            memory.grow_to(builder.bytes());
            job.tick(reached);
            tick_due = std::chrono::steady_clock::now() + kSegmentTickInterval;
        }
    }
    return row_count;
}

SegmentPtr write_segment_file(const SegmentJob& job, const columnar::FileName& name,
                              MethodBuilder& builder, const std::string& trailer) {
    NewColumnFile file(*job.store, name, job.replaced_bytes);
    // Each append is synced, so small pieces are collected and large ones are divided.
    std::string piece;
    builder.finish([&](ByteView bytes) {
        for (std::string_view left = as_text(bytes); !left.empty();) {
            const std::string_view part = left.substr(0, kSegmentWriteBytes - piece.size());
            piece += part;
            left.remove_prefix(part.size());
            if (piece.size() < kSegmentWriteBytes) continue;
            value_or_raise(file.append(piece));
            piece.clear();
            job.tick(name.offsets.end);
        }
    });
    value_or_raise(file.append(piece + trailer));
    const ColumnFilePtr finished = value_or_raise(file.finish());
    SegmentPtr segment = Segment::map(finished, job.index.is_fulltext());
    if (!segment) job.store->remove_corrupt(finished);
    return segment;
}

SegmentPtr keep_segment_in_memory(duckdb::ClientContext& context, const SegmentJob& job,
                                  const columnar::FileName& name, MethodBuilder& builder,
                                  const std::string& trailer) {
    struct Held {
        explicit Held(duckdb::ClientContext& context) : memory(context) {}
        SegmentMemory memory;
        std::string bytes;
    };
    const auto held = std::make_shared<Held>(context);
    builder.finish([&](ByteView bytes) { held->bytes += as_text(bytes); });
    held->bytes += trailer;
    held->bytes.shrink_to_fit();
    held->memory.grow_to(held->bytes.size());
    return Segment::open(name, job.index.is_fulltext(), as_bytes(held->bytes), held);
}

}  // namespace

OffsetSpan indexable_offsets(const contract::Topic& topic, const contract::OffsetRange& range) {
    // Compaction removes rows of a log that has no PRIMARY KEY. Such a topic never has files.
    const bool may_lose_rows = !topic.is_keyed() && !has_segment_files(topic);
    const std::int64_t first = std::max(range.first, may_lose_rows ? range.compacted_end : 0);
    // A segment is validated by leader epoch, so none can be built if the leader reports none.
    return {first, range.epoch == contract::kNoEpoch ? first : range.stable_end()};
}

SegmentPtr build_segment(DuckSession& session, const SegmentJob& job) {
    const contract::Topic& topic = *job.index.topic;
    const IndexedRows table(session, job.index, job.partition);
    columnar::FileName name{.topic_id = topic.id,
                            .partition = job.partition,
                            .offsets = job.offsets.within(indexable_offsets(topic, table.cut())),
                            .epoch = table.cut().epoch,
                            .series = job.index.series};
    if (name.offsets.is_empty()) return nullptr;
    SegmentMemory memory(session.context());
    MethodBuilder builder(job.index, table.type());
    SegmentTrailer trailer{.cut = table.cut(), .built_ms = now_ms()};
    trailer.row_count = add_segment_rows(table, job, name.offsets, builder, memory);
    trailer.build_bytes = static_cast<std::int64_t>(builder.bytes());
    if (!topic.is_keyed()) trailer.cut = {.first = name.offsets.first, .end = name.offsets.end};
    memory.grow_to(builder.bytes());
    SegmentPtr segment =
        job.store != nullptr
            ? write_segment_file(job, name, builder, trailer.encode())
            : keep_segment_in_memory(session.context(), job, name, builder, trailer.encode());
    if (!segment) raise(sqlstate::kDataCorrupted, "a new index segment cannot be read");
    return segment;
}

void count_current_rows(DuckSession& session, const SearchIndex& index, std::int32_t partition,
                        std::span<const SegmentPtr> segments) {
    const IndexedRows table(session, index, partition);
    const auto query = table.select({0, segments.back()->offsets().end}, false);
    std::vector<std::int64_t> counts(segments.size());
    const auto end_of = [](const SegmentPtr& segment) { return segment->offsets().end; };
    while (const auto rows = value_or_raise(query->next())) {
        rows->Flatten();
        for (const std::int64_t offset :
             std::span(duckdb::FlatVector::GetData<std::int64_t>(rows->data[0]), rows->size())) {
            const auto home = std::ranges::upper_bound(segments, offset, {}, end_of);
            if (offset >= (*home)->offsets().first)
                ++counts[static_cast<std::size_t>(home - segments.begin())];
        }
    }
    for (std::size_t i = 0; i < segments.size(); ++i) segments[i]->current_rows = counts[i];
}

}  // namespace dlog::duck
