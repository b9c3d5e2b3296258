/// The rows of one file, in the types of the table.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "contract/import_command.h"
#include "duck/duckdb.h"
#include "import/file_reader.h"
#include "import/import_functions.h"

namespace dlog::duck {

struct FilePlan {
    const UploadedFile* file = nullptr;
    std::vector<ColumnPlan> columns;
    /// The text of the last columns, which come from the file's path.
    std::vector<duckdb::Value> path_values = {};

    [[nodiscard]] duckdb::vector<duckdb::LogicalType> types() const;
};

/// A bad row throws an error with its file, line and column, unless the command keeps rejects. The
/// arguments must outlive this object.
class ConvertedRows {
  public:
    /// Limits the rejects of one import.
    static constexpr std::size_t kRejectBytesMax = std::size_t{128} << 20;

    ConvertedRows(duckdb::ClientContext& context, const contract::ImportCommand& command,
                  const FilePlan& plan, std::size_t earlier_reject_bytes);

    /// Leaves `out` empty at the end of the file.
    void read(duckdb::DataChunk& out);

    [[nodiscard]] ImportReport& rejects() { return rejects_; }
    /// The first value of each column that is not NULL.
    [[nodiscard]] const std::vector<duckdb::Value>& examples() const { return examples_; }

  private:
    void reject_row(std::size_t row);
    [[nodiscard]] std::string record_of(std::size_t row);
    void keep_examples(duckdb::DataChunk& rows);

    duckdb::ClientContext& context_;
    const contract::ImportCommand& command_;
    const FilePlan& plan_;
    const std::size_t earlier_reject_bytes_;
    const std::vector<ColumnPlan> stored_;
    std::unique_ptr<FileReader> reader_;
    FileBatch batch_;
    ImportReport rejects_;
    std::vector<duckdb::Value> examples_;
    bool has_examples_ = false;
};

}  // namespace dlog::duck
