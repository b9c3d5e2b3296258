/// Keeps the parts of a registry record that a statement does not change when it rewrites the row.
///
/// A row is only a view of its record: columns have no nanoseconds, and the latest version may lack
/// some of its fields. So the record is read again, and only the changed members are replaced. If
/// the latest version cannot hold the others, the statement fails.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "serde/decoding/record_decoder.h"
#include "tables/keyed_rows.h"
#include "tables/keyed_table.h"
#include "tables/write_set.h"

namespace dlog::duck {

class StoredValues {
  public:
    /// The table's topic must have a value subject.
    StoredValues(duckdb::ClientContext& context, KeyedTable& table);

    struct Update {
        /// Identifies the row as it was read.
        const RowChange* old = nullptr;
        std::string* value = nullptr;
    };
    /// Applies `merged` to each value. Call it before the updates are added to the write set.
    void complete(const std::vector<Update>& updates);
    /// Throws if any record of the table cannot be rewritten.
    void check_all();
    /// Returns the `stored` object with the columns that read differently in `row`.
    [[nodiscard]] std::string merged(std::string_view stored, std::string_view row);

  private:
    /// Calls `use` with the offset and the stored value of each record in the range.
    template <class Use>
    void read(std::int32_t partition, const contract::OffsetRange& range, Use use);
    /// The result is valid until the next call.
    std::string_view decode(std::int32_t partition, std::int64_t offset, std::string_view value);

    duckdb::ClientContext& context_;
    KeyedTable& table_;
    decoding::RecordDecoder decoder_;
    JsonReader reader_;
    KeyedRows rows_;
};

}  // namespace dlog::duck
