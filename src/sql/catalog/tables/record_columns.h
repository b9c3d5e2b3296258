/// Decodes the records of a cursor into DuckDB vectors, one chunk at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "duck/types/frame_fields.h"
#include "duck/types/json_fields.h"
#include "tables/scan_plan.h"
#include "tables/table.h"
#include "translate/generation/generation.h"

namespace dlog::duck {

/// Returns a key, value or header as SQL shows it, with escapes such as `\xFF` if it is not valid
/// UTF-8.
std::string text_of_bytes(std::string_view bytes);

/// A declared column, with its type as resolved by the reading session.
struct DeclaredColumn {
    Source source = Source::kField;
    duckdb::LogicalType type;
};

/// Not thread-safe.
class RecordColumns {
  public:
    /// `sources` are the output columns. `declared` lists all of the topic's declared columns in
    /// order, because `_error` and `_rest` depend on all of them.
    RecordColumns(duckdb::ClientContext& context, contract::TopicPtr topic,
                  std::vector<Source> sources, std::vector<DeclaredColumn> declared);

    /// Switches to this cursor. Records whose timestamp is outside `timestamps` are skipped.
    void open(std::int32_t partition, std::unique_ptr<contract::Cursor> cursor, Bounds timestamps);
    /// Fills `out` with the next rows. Returns false if the cursor has none left.
    bool read(duckdb::DataChunk& out);
    /// Returns the number of records since the last call that had a value for an output column, but
    /// got NULL there.
    std::int64_t take_misfit_count() { return std::exchange(misfit_count_, 0); }

  private:
    /// Fills `chosen_` with up to one vector of records. It stays empty at the end of the cursor.
    void choose_records();
    void fill_record_parts(duckdb::DataChunk& out);
    /// Returns the declared columns that must be decoded for `out`, in order.
    std::vector<JsonFields::Target> targets_in(duckdb::DataChunk& out);
    void fill_fields(duckdb::DataChunk& out);
    /// `count_before` is the number of misfits in earlier chunks.
    void fill_generated(duckdb::DataChunk& out, std::int64_t count_before);
    /// Returns null if the output has no such column.
    duckdb::Vector* find(Source source, duckdb::DataChunk& out) const;

    const contract::TopicPtr topic_;
    const std::vector<Source> sources_;
    const std::vector<DeclaredColumn> declared_;
    /// By position in `Topic::fields`: the generated columns that the output needs, and whether one
    /// of them reads a field.
    std::vector<GenerationPtr> generations_;
    std::vector<bool> is_input_;
    JsonFields json_;
    /// Created at the first value that the cursor has not decoded.
    std::optional<FrameFields> frames_;
    duckdb::DataChunk
        unseen_;  ///< the declared columns that only `_error` or a generated column needs

    std::int64_t misfit_count_ = 0;
    std::int32_t partition_ = 0;
    Bounds timestamps_;
    std::unique_ptr<contract::Cursor> cursor_;
    contract::RecordsPtr records_;
    std::size_t next_record_ = 0;
    /// The records of one chunk, and the batches that own their memory.
    std::vector<contract::Record> chosen_;
    std::vector<contract::RecordsPtr> held_;
};

}  // namespace dlog::duck
