/// The form of COPY FROM STDIN whose data is a file that the engine reads itself
/// (docs/guides/sql/import-files.md).
///
/// The engine prepares it as a statement with one parameter. Each execution appends the parameter's
/// bytes to the file. If the command names several files, an empty value begins the next one. NULL
/// ends the upload and runs the import, in the transaction that the caller has opened.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"

namespace dlog::contract {

enum class ImportFormat : std::uint8_t { kAuto, kCsv, kJson, kParquet, kArrow };

/// The meaning of a date such as 01/02/2026.
enum class DateOrder : std::uint8_t {
    kAuto,  ///< the only order that fits the sample
    kIso,   ///< none: it is text
    kDayFirst,
    kMonthFirst,
};

struct ImportCommand {
    enum class Create : std::uint8_t { kNever, kIfMissing, kAlways };
    static constexpr std::uint64_t kSampleRows = 50'000;

    /// SQL text. `columns` is parenthesized or empty.
    std::string table;
    std::string columns = {};
    ImportFormat format = ImportFormat::kAuto;
    Create create = Create::kNever;
    bool is_dry_run = false;
    /// Bad rows go to `import_rejects()` instead of failing the import.
    bool keeps_rejects = false;
    std::vector<std::string> key = {};
    /// Column names alternate with their types.
    std::vector<std::string> types = {};
    /// The names of the files. They are never opened.
    std::vector<std::string> names = {};
    /// The rows of each file that determine the types. 0 means all.
    std::uint64_t sample_rows = kSampleRows;
    /// The members that lead to the rows of a JSON document, separated by dots.
    std::string path = {};
    std::optional<char> delimiter = {};
    std::optional<bool> has_header = {};
    std::optional<std::string> null = {};
    DateOrder date_order = DateOrder::kAuto;

    /// Sets an option that has one value, as SQL, the command line and HTTP spell it. `name` is
    /// lowercase.
    [[nodiscard]] Result<void> set(std::string_view name, const std::string& value);
    /// Returns the statement.
    [[nodiscard]] std::string text() const;

    bool operator==(const ImportCommand&) const = default;
};

/// Returns nothing for any other statement, such as a COPY in one of PostgreSQL's formats.
[[nodiscard]] Result<std::optional<ImportCommand>> parse_import(std::string_view text);

/// These queries return the outcome of the session's last import.
inline constexpr std::string_view kImportColumnsQuery =
    "SELECT name, type, example, is_new FROM import_columns()";
inline constexpr std::string_view kImportRejectsQuery =
    "SELECT file, line, column_name, reason, record FROM import_rejects()";

}  // namespace dlog::contract
