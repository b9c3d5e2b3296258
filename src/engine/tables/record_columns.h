/// Turns the records of a cursor into DuckDB's vectors, a chunk at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "types/json_fields.h"
#include "tables/scan_plan.h"
#include "tables/table.h"
#include "contract/log.h"

namespace dlog::duck {

/// A key, a value or a header as SQL shows it: with escapes such as `\xFF` if it is no UTF-8.
std::string text_of_bytes(std::string_view bytes);

/// A declared column, with its type as the reader knows it.
struct DeclaredColumn {
    Source source = Source::kField;
    duckdb::LogicalType type;
};

/// For one thread.
class RecordColumns {
  public:
    /// `sources` are the columns of the chunks. `declared` are all of the topic, in their order:
    /// `_error` and `_rest` depend on each.
    RecordColumns(duckdb::ClientContext& context, contract::TopicPtr topic,
                  std::vector<Source> sources, std::vector<DeclaredColumn> declared);

    /// Goes on with these records, and leaves out those whose time is not within `timestamps`.
    void open(std::int32_t partition, std::unique_ptr<contract::Cursor> cursor, Bounds timestamps);
    /// Fills `out` with the next rows. Returns false if the cursor has none left.
    bool read(duckdb::DataChunk& out);

  private:
    /// Chooses up to a vector of records. None are left if it chooses none.
    void choose_records();
    void fill_record_parts(duckdb::DataChunk& out);
    /// The declared columns to be read for `out`, in their order.
    std::vector<JsonFields::Target> targets_in(duckdb::DataChunk& out);
    void fill_fields(duckdb::DataChunk& out);
    /// Null if the chunks have no such column.
    duckdb::Vector* find(Source source, duckdb::DataChunk& out) const;

    const contract::TopicPtr topic_;
    const std::vector<Source> sources_;
    const std::vector<DeclaredColumn> declared_;
    JsonFields json_;
    duckdb::DataChunk unseen_;  ///< the declared columns that are read for `_error` alone

    std::int32_t partition_ = 0;
    Bounds timestamps_;
    std::unique_ptr<contract::Cursor> cursor_;
    contract::RecordsPtr records_;
    std::size_t next_record_ = 0;
    /// The records of one chunk, and the memory that they lie in.
    std::vector<contract::Record> chosen_;
    std::vector<contract::RecordsPtr> held_;
};

}  // namespace dlog::duck
