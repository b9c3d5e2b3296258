/// The interface of the readers of the file formats.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sqlstate.h"
#include "contract/import_command.h"
#include "duck/duckdb.h"
#include "import/inference.h"
#include "import/upload.h"

namespace dlog::duck {

/// The reason why a row cannot be imported.
struct RowFault {
    /// A column, or a nested value such as `items[].price`. Empty if the whole row is malformed.
    std::string column;
    std::string reason;
    std::string hint = {};
    const char* sqlstate = sqlstate::kBadCopyFileFormat;
};

/// A column of a file, and the column of the table that receives it.
struct ColumnPlan {
    std::size_t position = 0;
    std::string name_in_file;
    std::string name;
    duckdb::LogicalType type;
    /// The user gave the type, so values are converted as by CAST, which may round.
    bool is_cast = false;
    bool is_required = false;
    /// The table's SQL for the type, which may have a length or a precision that `type` lacks.
    std::string declared = {};
    /// Whether a typed number may be rounded to a REAL even without `is_cast`, as text is.
    bool rounds_to_real = true;
};

/// At most one vector's worth of rows, before their conversion.
struct FileBatch {
    /// One vector for each `ColumnPlan`. CSV and JSON values are still text.
    duckdb::DataChunk values;
    /// The line on which each row begins. Binary files number their rows instead.
    std::vector<std::uint64_t> lines;
    /// The first fault of each row.
    std::vector<std::optional<RowFault>> faults;
    /// The text of each row. Only text files fill it, and only if the import keeps rejects.
    std::vector<std::string> records;
};

struct CsvDialect {
    char delimiter = ',';
    char escape = '"';
    bool has_header = true;
    std::size_t column_count = 0;
};

struct FileColumns {
    /// Distinct. Empty for an empty file.
    std::vector<std::string> names;
    /// The columns may be matched by position if their names differ from the table's. That would
    /// lose the first row of a CSV file if it was mistaken for a header.
    bool allows_positions = false;
    /// The file's schema names the columns, as in Parquet and Arrow.
    bool has_schema = false;
    /// The first row of a CSV file, if it was detected to be data and not a header.
    std::vector<std::string> first_row = {};
    /// The JSON members that only some rows have.
    std::vector<std::string> sparse_names = {};
    /// Warns that the file's layout may have been misread, if no table's columns can confirm it.
    std::optional<contract::Error> doubt = {};
    CsvDialect dialect = {};
};

/// One thread's share of the row groups of a Parquet file, in ascending order.
class RowGroupCursor {
  public:
    virtual ~RowGroupCursor() = default;
    /// Fills an empty chunk, which stays empty at the end. Returns the index of its row group.
    virtual std::size_t read(duckdb::DataChunk& to) = 0;
};

/// Reads a file once: call either `describe`, or `start` and then `read`. Throws 22P04 if the file
/// as a whole cannot be read. The file and the command must outlive the reader.
class FileReader {
  public:
    virtual ~FileReader() = default;

    /// Adds the sample to `inference`.
    virtual FileColumns describe(TypeInference& inference) = 0;
    /// Selects the columns, which must outlive the reader, and returns the types of their vectors.
    virtual duckdb::vector<duckdb::LogicalType> start(const std::vector<ColumnPlan>& columns) = 0;
    /// Fills an empty batch, which stays empty at the end of the file.
    virtual void read(FileBatch& batch) = 0;
    [[nodiscard]] virtual bool has_lines() const { return true; }

    /// Returns the names that `describe` would, without reading a row. Empty for JSON.
    [[nodiscard]] virtual std::vector<std::string> column_names() const { return {}; }
    /// After `start`: omits the rows in which this column of the plan fails the filter. Returns
    /// false if the format cannot do that.
    virtual bool push_down(std::size_t /*column*/, const duckdb::TableFilter& /*filter*/) {
        return false;
    }
    /// An alternative to `read`, which several threads may call. Null except for Parquet.
    [[nodiscard]] virtual std::unique_ptr<RowGroupCursor> share() { return nullptr; }
};

/// Detects the format, unless the command names it.
[[nodiscard]] std::unique_ptr<FileReader> open_file_reader(const UploadedFile& file,
                                                           const contract::ImportCommand& command);

/// Detects the dialect, unless it is given.
[[nodiscard]] std::unique_ptr<FileReader> open_csv(const UploadedFile& file,
                                                   const contract::ImportCommand& command,
                                                   const std::optional<CsvDialect>& dialect = {});
/// With `is_sampled`, `describe` reads only the sample. A plan's names need then not be those of
/// the file, so they are matched ignoring case.
[[nodiscard]] std::unique_ptr<FileReader> open_json(const UploadedFile& file,
                                                    const contract::ImportCommand& command,
                                                    bool is_sampled = false);
[[nodiscard]] std::unique_ptr<FileReader> open_parquet(const UploadedFile& file);
[[nodiscard]] std::unique_ptr<FileReader> open_arrow(const UploadedFile& file);

/// Checks one field of a Parquet or Arrow schema: its number among all fields, its depth, and the
/// size of its group. DuckDB recurses on each level, and compares each pair of a STRUCT's members.
void expect_modest_schema(const UploadedFile& file, std::size_t number, std::size_t depth,
                          std::size_t group_size);

/// Names the unnamed columns, and appends _1, _2 and so on to repeated names, as DuckDB does.
[[nodiscard]] std::vector<std::string> distinct_column_names(std::vector<std::string> names);

/// A sliding window over a text file, which counts lines and omits a byte order mark.
class TextWindow {
  public:
    static constexpr std::size_t kRecordBytesMax = std::size_t{16} << 20;
    /// A batch ends once its rows have this size.
    static constexpr std::size_t kBatchBytes = std::size_t{4} << 20;

    explicit TextWindow(const UploadedFile& file);

    /// The unconsumed bytes, valid until `extend`.
    [[nodiscard]] std::string_view rest() const { return std::string_view(bytes_).substr(at_); }
    /// The line on which `rest` begins.
    [[nodiscard]] std::uint64_t line() const { return line_; }
    [[nodiscard]] bool has_whole_rest() const { return read_bytes_ == file_.size; }
    /// Returns the next bytes, and moves past them.
    std::string_view consume(std::size_t count);
    /// Appends to `rest`. Returns false at the end of the file. Throws with `hint` if `rest`
    /// exceeds the size of a record.
    bool extend(const char* hint);
    /// Throws for an error on the current line.
    [[noreturn]] void fail(const std::string& message, std::string hint = {}) const;

  private:
    const UploadedFile& file_;
    std::string bytes_;
    std::size_t at_ = 0;
    std::size_t read_bytes_ = 0;
    std::uint64_t line_ = 1;
    char line_end_ = '\n';
};

/// Returns nothing if `text` is UTF-8.
[[nodiscard]] std::optional<RowFault> encoding_fault(std::string_view text);

}  // namespace dlog::duck
