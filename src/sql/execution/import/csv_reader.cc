/// Reads delimited text (RFC 4180). DuckDB's sniffer detects the dialect and the header. The rows
/// are split here, because DuckDB's scanner does not tell on which line a row begins.
#include <algorithm>
#include <array>
#include <span>

#include <duckdb/common/multi_file/multi_file_states.hpp>
#include <duckdb/function/table/read_csv.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "base/ascii.h"
#include "base/text.h"
#include "base/trim.h"
#include "duck/vectors.h"
#include "import/file_reader.h"
#include "import/value_text.h"

namespace dlog::duck {
namespace {

constexpr const char* kUnclosedQuoteHint = "Check that each opening quote has a closing one.";

/// Excel names the delimiter in a first line such as `sep=;`.
bool is_delimiter_line(std::string_view line) {
    return line.size() == 5 && line.starts_with("sep=") && line[4] != '"';
}

bool is_number_or_date(std::string_view text) {
    return scan_number(text) || scan_moment(text);
}

/// Whether other programs write this text for NULL.
bool is_null_marker(std::string_view text) {
    constexpr std::array<std::string_view, 9> kMarkers = {"",     "na",  "n/a", "#n/a", "null",
                                                          "none", "\\n", "-",   "?"};
    return std::ranges::count(kMarkers, lower_ascii(text)) > 0;
}

/// Returns the default dialect, without columns, if DuckDB finds none.
CsvDialect run_csv_sniffer(const UploadedFile& sample, const contract::ImportCommand& command,
                           bool ignores_errors) {
    using duckdb::Value;
    const FileConnection connection(sample);
    // Rows must never be skipped, and apostrophes are data.
    duckdb::named_parameter_map_t named{{"hive_partitioning", Value::BOOLEAN(false)},
                                        {"skip", Value::BIGINT(0)},
                                        {"comment", Value("")},
                                        {"quote", Value("\"")},
                                        {"ignore_errors", Value::BOOLEAN(ignores_errors)}};
    if (command.delimiter) named["delim"] = Value(std::string(1, *command.delimiter));
    if (command.null) named["nullstr"] = Value::LIST({Value(*command.null), Value("")});
    duckdb::TableFunction function = duckdb::ReadCSVTableFunction::GetFunction();
    duckdb::vector<Value> inputs{Value(connection.path())};
    duckdb::vector<duckdb::LogicalType> no_types;
    duckdb::vector<std::string> no_names;
    const duckdb::TableFunctionRef no_reference;
    duckdb::TableFunctionBindInput input(inputs, named, no_types, no_names,
                                         function.function_info.get(), nullptr, function,
                                         no_reference);
    try {
        duckdb::vector<duckdb::LogicalType> types;
        duckdb::vector<std::string> names;
        const auto bound = function.bind(connection.context(), input, types, names);
        const auto& found = bound->Cast<duckdb::MultiFileBindData>()
                                .bind_data->Cast<duckdb::ReadCSVData>()
                                .options.dialect_options;
        return {.delimiter = found.state_machine_options.delimiter.GetValue().at(0),
                .escape = found.state_machine_options.escape.GetValue() == '\\' ? '\\' : '"',
                .has_header = found.header.GetValue(),
                .column_count = names.size()};
    } catch (const duckdb::OutOfMemoryException&) {
        throw;
    } catch (const std::exception&) {
        // The rows will report what is malformed, with their lines.
        return {};
    }
}

CsvDialect sniff_csv(const UploadedFile& file, const contract::ImportCommand& command) {
    constexpr std::size_t kSniffedBytes = 128 << 10;
    UploadedFile sample = file;
    const std::string head = file.bytes_at(0, kSniffedBytes);
    if (file.size > kSniffedBytes) sample.size = std::min(head.find_last_of("\r\n"), kSniffedBytes);
    // The sniffer takes 32 KiB for each column that the first line may have.
    const auto first_line = std::string_view(head).substr(0, head.find_first_of("\r\n"));
    for (const char sign : {',', ';', '|', '\t', command.delimiter.value_or(',')})
        if (std::cmp_greater(std::ranges::count(first_line, sign), 2 * TypeInference::kColumnsMax))
            sample.size = 0;
    CsvDialect dialect = run_csv_sniffer(sample, command, false);
    // One malformed row makes the file look like a single column.
    if (dialect.column_count <= 1) {
        const CsvDialect lenient = run_csv_sniffer(sample, command, true);
        if (lenient.column_count > 1) dialect = lenient;
    }
    // An unclosed quote does so even then, but the first line still shows the delimiter.
    if (dialect.column_count <= 1) {
        const std::size_t first = head.find_first_of(",;|\t\r\n");
        if (first != head.npos && head[first] != '\r' && head[first] != '\n')
            dialect = {.delimiter = head[first]};
    }
    dialect.delimiter = command.delimiter.value_or(dialect.delimiter);
    dialect.has_header = command.has_header.value_or(dialect.has_header);
    return dialect;
}

class CsvFileReader final : public FileReader {
  public:
    CsvFileReader(const UploadedFile& file, const contract::ImportCommand& command,
                  const CsvDialect& dialect)
        : command_(command), dialect_(dialect), window_(file) {
        const std::string_view line =
            window_.rest().substr(0, window_.rest().find_first_of("\r\n"));
        if (is_delimiter_line(line)) {
            dialect_ = {.delimiter = command.delimiter.value_or(line[4]),
                        .has_header = command.has_header.value_or(true)};
            window_.consume(line.size());
        }
        for (const char end : {dialect_.delimiter, '\r', '\n'})
            ends_field_[static_cast<unsigned char>(end)] = true;
        if (!next_row()) return;
        if (fault_ && dialect_.has_header) window_.fail(fault_->reason, fault_->hint);
        if (fields_.size() > TypeInference::kColumnsMax)
            file.fail("the first row has more than 1600 fields");
        for (const Field& field : fields_) names_.emplace_back(trim(value_of(field), " "));
        first_row_ = names_;
        if (!command.has_header && !fault_ && is_index_header()) dialect_.has_header = true;
        if (!dialect_.has_header) std::ranges::fill(names_, "");
        names_ = distinct_column_names(std::move(names_));
        if (dialect_.has_header) window_.consume(row_bytes_);
        row_bytes_ = 0;
    }

    FileColumns describe(TypeInference& inference) override {
        std::vector<ValueShape*> shapes;
        for (const std::string& name : names_) shapes.push_back(&inference.column(name));
        const std::uint64_t limit = command_.sample_rows;
        std::uint64_t rows = 0;
        std::uint64_t delimited_rows = 0;
        for (; (limit == 0 || rows < limit) && next_row(); ++rows) {
            if (names_.size() == 1 && !fields_[0].is_quoted && !command_.delimiter &&
                row_.find_first_of(",;|\t") != row_.npos)
                ++delimited_rows;
            for (std::size_t i = 0; i < shapes.size() && !fault_; ++i)
                if (!is_null(fields_[i], false))
                    TypeInference::observe_field(fields_[i].text, *shapes[i]);
        }
        FileColumns columns{.names = names_, .allows_positions = !dialect_.has_header};
        columns.dialect = dialect_;
        if (!command_.has_header && rows > 0) {
            columns.doubt = header_doubt(shapes);
            if (!dialect_.has_header) columns.first_row = first_row_;
        }
        if (delimited_rows > rows / 2)
            columns.doubt = {.message = "the file was read as one column",
                             .hint = "If title or comment lines precede the header, remove them."};
        return columns;
    }

    duckdb::vector<duckdb::LogicalType> start(const std::vector<ColumnPlan>& columns) override {
        columns_ = &columns;
        return duckdb::vector<duckdb::LogicalType>(columns.size(), duckdb::LogicalType::VARCHAR);
    }

    void read(FileBatch& batch) override {
        for (std::size_t bytes = 0; batch.lines.size() < STANDARD_VECTOR_SIZE &&
                                    bytes < TextWindow::kBatchBytes && next_row();
             bytes += row_bytes_) {
            const std::size_t row = batch.lines.size();
            for (std::size_t i = 0; i < columns_->size(); ++i) {
                const ColumnPlan& column = (*columns_)[i];
                const bool is_text = column.type.id() == duckdb::LogicalTypeId::VARCHAR;
                if (fault_ || is_null(fields_[column.position], is_text))
                    duckdb::FlatVector::SetNull(batch.values.data[i], row, true);
                else
                    set_text(batch.values.data[i], row, value_of(fields_[column.position]));
            }
            batch.lines.push_back(window_.line());
            batch.faults.push_back(std::move(fault_));
            if (command_.keeps_rejects) batch.records.emplace_back(row_);
        }
        batch.values.SetCardinality(batch.lines.size());
    }

    std::vector<std::string> column_names() const override { return names_; }

  private:
    struct Field {
        /// Without the enclosing quotes.
        std::string_view text;
        bool is_quoted = false;
        bool has_escapes = false;
    };

    /// pandas and R do not name the first column, which has the row numbers.
    bool is_index_header() const {
        return first_row_.size() > 1 && first_row_[0].empty() &&
               std::ranges::none_of(std::span(first_row_).subspan(1), [](const std::string& text) {
                   return is_null_marker(text) || is_number_or_date(text);
               });
    }

    /// A first row is certainly a header only if it has no numbers, and a name above typed values.
    std::optional<contract::Error> header_doubt(const std::vector<ValueShape*>& shapes) const {
        if (!dialect_.has_header)
            return {{.message = "the first row was read as data",
                     .hint = "If it names the columns, use --header true (in COPY: HEADER true)."}};
        for (std::size_t i = 0; i < shapes.size(); ++i)
            if (shapes[i]->kinds != 0 && (shapes[i]->kinds & ValueShape::kText) == 0 &&
                !is_null_marker(first_row_[i]) &&
                std::ranges::none_of(first_row_, is_number_or_date))
                return std::nullopt;
        return {{.message = "the first row was read as the names of the columns",
                 .hint = "If it is data, use --header false (in COPY: HEADER false)."}};
    }

    /// As in PostgreSQL, a quoted empty field is an empty string.
    bool is_null(const Field& field, bool is_text) const {
        if (field.is_quoted && is_text) return false;
        return field.text.empty() || field.text == command_.null;
    }

    bool is_escape_at(std::string_view text, std::size_t at) const {
        return text[at] == dialect_.escape && at + 1 < text.size() &&
               (text[at + 1] == '"' || text[at + 1] == dialect_.escape);
    }

    /// The result is valid until the next call.
    std::string_view value_of(const Field& field) {
        if (!field.has_escapes) return field.text;
        unescaped_.clear();
        for (std::size_t at = 0; at < field.text.size(); ++at) {
            if (is_escape_at(field.text, at)) ++at;
            unescaped_ += field.text[at];
        }
        return unescaped_;
    }

    /// Splits the next row, which stays at the start of the window. Returns false at the end.
    bool next_row() {
        for (;;) {
            window_.consume(std::exchange(row_bytes_, 0));
            if (window_.rest().empty() && !window_.extend("")) return false;
            while (!split_row(window_.rest()))
                if (!window_.extend(kUnclosedQuoteHint))
                    window_.fail("the file ends inside a quoted field", kUnclosedQuoteHint);
            // A blank line is a row only if there is one column.
            if (!row_.empty() || names_.size() == 1) break;
        }
        if (!fault_ && !names_.empty() && field_count_ != names_.size())
            fault_ = {
                .column = field_count_ < names_.size() ? names_[field_count_] : "",
                .reason = "expected " + plural(names_.size(), "field") + ", found " +
                          std::to_string(field_count_),
                .hint =
                    "Check the row, or give the delimiter with --delimiter (in COPY: DELIMITER)."};
        if (!fault_ && (fault_ = encoding_fault(row_))) {
            const auto bad = std::ranges::find_if_not(fields_, is_utf8, &Field::text);
            const auto position = static_cast<std::size_t>(bad - fields_.begin());
            if (position < names_.size()) fault_->column = names_[position];
        }
        return true;
    }

    /// Returns false if the row may continue after `text`.
    bool split_row(std::string_view text) {
        fields_.clear();
        field_count_ = 0;
        fault_.reset();
        std::size_t at = 0;
        for (;; ++at) {
            Field field;
            if (!take_quoted(text, at, field)) return false;
            const std::size_t begin = at;
            while (at < text.size() && !ends_field_[static_cast<unsigned char>(text[at])]) ++at;
            const std::string_view bare = text.substr(begin, at - begin);
            if (!field.is_quoted)
                field.text = bare;
            else if (!trim(bare, " ").empty() && !fault_)
                fault_ = {.column = field_count_ < names_.size() ? names_[field_count_] : "",
                          .reason = "text follows the closing quote",
                          .hint = "Double a quote inside a quoted field."};
            if (field_count_++ <= TypeInference::kColumnsMax) fields_.push_back(field);
            if (at == text.size() || text[at] != dialect_.delimiter) break;
        }
        // A line feed may follow a carriage return at the end of the window.
        if (at + 1 >= text.size() && !window_.has_whole_rest()) return false;
        row_ = text.substr(0, at);
        row_bytes_ = std::min(at + (text.substr(at).starts_with("\r\n") ? 2 : 1), text.size());
        return true;
    }

    /// Consumes a quoted field if one begins at `at`. Returns false if it does not end in `text`.
    bool take_quoted(std::string_view text, std::size_t& at, Field& field) const {
        std::size_t begin = at;
        while (begin < text.size() && text[begin] == ' ' && dialect_.delimiter != ' ') ++begin;
        if (begin == text.size() || text[begin++] != '"') return true;
        for (at = begin; at < text.size(); ++at) {
            if (is_escape_at(text, at)) {
                field.has_escapes = true;
                ++at;
            } else if (text[at] == '"') {
                field.text = text.substr(begin, at++ - begin);
                field.is_quoted = true;
                return true;
            }
        }
        return false;
    }

    const contract::ImportCommand& command_;
    CsvDialect dialect_;
    std::array<bool, 256> ends_field_{};
    TextWindow window_;
    std::vector<std::string> names_;
    std::vector<std::string> first_row_;
    const std::vector<ColumnPlan>* columns_ = nullptr;

    // The current row. `row_bytes_` includes the line break.
    std::string_view row_;
    std::size_t row_bytes_ = 0;
    std::vector<Field> fields_;
    std::size_t field_count_ = 0;
    std::optional<RowFault> fault_;
    std::string unescaped_;
};

}  // namespace

std::unique_ptr<FileReader> open_csv(const UploadedFile& file,
                                     const contract::ImportCommand& command,
                                     const std::optional<CsvDialect>& dialect) {
    return std::make_unique<CsvFileReader>(file, command,
                                           dialect ? *dialect : sniff_csv(file, command));
}

}  // namespace dlog::duck
