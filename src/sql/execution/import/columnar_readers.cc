/// Reads the files that declare their types: Parquet with DuckDB's reader, and Arrow IPC with
/// nanoarrow, which validates each record batch before DuckDB converts it.
#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <mutex>
#include <span>

#include <duckdb/function/table/arrow.hpp>

// DuckDB's headers declare Arrow's C interface too, so they come first.
#include <nanoarrow/nanoarrow_ipc.h>

#include "base/quotes.h"
#include "base/text.h"
#include "duck/errors.h"
#include "duck/parquet_file.h"
#include "iceberg/parquet_footer.h"
#include "import/arrow_framing.h"
#include "import/file_reader.h"
#include "import/stored_values.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;

constexpr std::size_t kArrowBatchBytesMax = std::size_t{256} << 20;
/// The bytes that nanoarrow may still allocate in the current call.
thread_local std::size_t arrow_allowance = 0;

class ColumnarReader : public FileReader {
  public:
    FileColumns describe(TypeInference& inference) override {
        const auto names = column_names();
        for (std::size_t i = 0; i < names.size(); ++i) {
            if (!is_utf8(names[i]) || !is_utf8(types_[i].ToString()))
                file_.fail("the file is corrupt: a column name is not in UTF-8");
            auto& declared = inference.column(names[i]).declared;
            if (std::ranges::count(declared, types_[i]) == 0) declared.push_back(types_[i]);
        }
        return {.names = names, .allows_positions = true, .has_schema = true};
    }

    duckdb::vector<LogicalType> start(const std::vector<ColumnPlan>& columns) override {
        columns_ = &columns;
        duckdb::vector<LogicalType> types;
        for (const ColumnPlan& column : columns) {
            selected_.push_back(column.position);
            types.push_back(types_[column.position]);
            if (const auto part = unsupported_part(types.back()))
                reject("the file's column for " + in_quotes(column.name, '"') + " has " + *part,
                       "Write the column as JSON or as text.");
        }
        return types;
    }

    void read(FileBatch& batch) override {
        guarded([&] {
            scan(batch.values);
            expect_in_range(batch.values);
        });
        for (std::size_t i = 0; i < batch.values.size(); ++i) batch.lines.push_back(++row_count_);
        batch.faults.resize(batch.values.size());
    }

    bool has_lines() const override { return false; }
    std::vector<std::string> column_names() const override {
        return distinct_column_names({names_.begin(), names_.end()});
    }

  protected:
    ColumnarReader(const UploadedFile& file, const char* format)
        : file_(file), connection_(file), format_(format) {}

    /// Leaves `to` empty at the end of the file.
    virtual void scan(duckdb::DataChunk& to) = 0;

    /// Converts a library's exceptions to one error. Some corruption raises an internal error,
    /// after which DuckDB would invalidate the database for all sessions.
    void guarded(const std::function<void()>& use_library) const {
        try {
            use_library();
        } catch (const std::exception& thrown) {
            const duckdb::ErrorData cause(thrown);
            if (cause.Type() == duckdb::ExceptionType::OUT_OF_MEMORY ||
                cause.ExtraInfo().contains("sqlstate"))
                throw;
            if (cause.Type() == duckdb::ExceptionType::NOT_IMPLEMENTED)
                file_.fail("the file uses an unsupported type or encoding",
                           "Write such columns as text or DOUBLE.", printable(cause.RawMessage()));
            if (cause.Type() == duckdb::ExceptionType::CONVERSION)
                file_.fail("the file has a value outside the range of its SQL type",
                           "Write its column as text.", printable(cause.RawMessage()));
            file_.fail(std::string("the file is corrupt or is not ") + format_ + " file",
                       "Check that the file is complete, and that its format is the one named.",
                       printable(error_from(cause, {}).message));
        }
    }

    void expect_in_range(duckdb::DataChunk& rows) const {
        for (std::size_t i = 0; i < columns_->size() && rows.size() > 0; ++i)
            if (!are_in_range(rows.data[i], rows.size()))
                fail_column((*columns_)[i], "a value outside the range of its type",
                            "The file is corrupt. Write it again.");
    }

    [[noreturn]] void fail_column(const ColumnPlan& column, const std::string& fault,
                                  std::string hint) const {
        file_.fail("column " + in_quotes(printable(column.name_in_file), '"') + " has " + fault,
                   std::move(hint));
    }

    [[noreturn]] void fail_lost_nanoseconds(const ColumnPlan& column) const {
        const std::string type = column_type_text(types_[column.position]);
        fail_column(column, "nanoseconds, which " + printable(type.substr(0, 100)) + " cannot hold",
                    "To allow rounding, name its type with --type COLUMN=TYPE (in COPY: TYPES).");
    }

    const UploadedFile& file_;
    const FileConnection connection_;
    const std::vector<ColumnPlan>* columns_ = nullptr;
    duckdb::vector<std::string> names_;
    duckdb::vector<LogicalType> types_;
    duckdb::vector<duckdb::column_t> selected_;
    std::uint64_t row_count_ = 0;

  private:
    const char* const format_;
};

class ParquetFileReader final : public ColumnarReader {
  public:
    explicit ParquetFileReader(const UploadedFile& file) : ColumnarReader(file, "a Parquet") {
        guarded([&] {
            read_schema();
            parquet_.emplace(connection_.context(), connection_.path());
        });
        names_ = parquet_->names();
        types_ = parquet_->types();
    }

    bool push_down(std::size_t column, const duckdb::TableFilter& filter) override {
        select_columns();
        parquet_->filter(selected_.at(column), filter.Copy());
        return true;
    }

    std::unique_ptr<RowGroupCursor> share() override {
        std::unique_ptr<RowGroupCursor> cursor;
        guarded([&] {
            start_scan();
            cursor = std::make_unique<Cursor>(*this);
        });
        return cursor;
    }

  private:
    class Cursor final : public RowGroupCursor {
      public:
        explicit Cursor(ParquetFileReader& file)
            : file_(file), reader_(file.connection_.context(), *file.parquet_) {}

        std::size_t read(duckdb::DataChunk& to) override {
            std::size_t group = 0;
            file_.guarded([&] {
                while (to.size() == 0 && !reader_.has_ended()) {
                    file_.file_.source->check_cancel();
                    group = reader_.group();
                    duckdb::DataChunk& rows = reader_.read();
                    if (file_.selected_.empty())
                        to.SetCardinality(rows);
                    else
                        to.Reference(rows);
                }
                file_.expect_in_range(to);
            });
            return group;
        }

      private:
        ParquetFileReader& file_;
        ParquetFile::Reader reader_;
    };

    void select_columns() {
        for (const duckdb::column_t column : selected_) parquet_->select(column);
    }

    void start_scan() {
        const std::lock_guard lock(start_mutex_);
        if (has_started_) return;
        if (!raw_footer_.empty()) expect_no_lost_nanoseconds();
        select_columns();
        parquet_->start(connection_.context());
        has_started_ = true;
    }

    void read_schema() {
        constexpr std::size_t kFooterBytesMax = std::size_t{128} << 20;
        const std::size_t trailer = file_.size - iceberg::kTrailerBytes;
        const auto size = iceberg::footer_bytes(file_.bytes_at(trailer, iceberg::kTrailerBytes));
        if (!size || *size > std::min(trailer, kFooterBytesMax))
            throw duckdb::IOException("the footer is missing, encrypted or larger than 128 MiB");
        const std::string footer = file_.bytes_at(trailer - *size, *size);
        const auto schema = iceberg::parse_schema(footer);
        if (!schema) throw duckdb::IOException("the schema is malformed or larger than 1 MiB");
        // The number of children that each enclosing group still has.
        std::vector<std::int64_t> open;
        for (std::size_t i = 0; i < schema->size(); ++i) {
            while (!open.empty() && open.back() == 0) open.pop_back();
            if (!open.empty()) --open.back();
            const std::int64_t child_count = (*schema)[i].child_count;
            expect_modest_schema(file_, i, open.size(), static_cast<std::size_t>(child_count));
            open.push_back(child_count);
            // DuckDB would read it as a DOUBLE, and for some widths as a wrong one.
            if ((*schema)[i].precision > duckdb::DecimalType::MaxWidth())
                file_.fail("the file has a DECIMAL column of more than 38 digits",
                           "Write the column as text, or with a smaller precision.");
        }
        if (std::ranges::any_of(*schema, [](const auto& each) { return !each.raw.empty(); }))
            raw_footer_ = iceberg::with_raw_nanoseconds(footer, *schema);
    }

    /// DuckDB has no option to report rounding, so the columns are read again with another footer.
    void expect_no_lost_nanoseconds() {
        const FileConnection connection(file_, raw_footer_);
        ParquetFile raw(connection.context(), connection.path());
        std::vector<const ColumnPlan*> checked;
        for (const ColumnPlan& column : *columns_) {
            const LogicalType& type = types_[column.position];
            if (column.is_cast || type == LogicalType::TIMESTAMP_NS ||
                type == raw.types().at(column.position))
                continue;
            raw.select(column.position);
            checked.push_back(&column);
        }
        if (checked.empty()) return;
        raw.start(connection.context());
        for (ParquetFile::Reader reader(connection.context(), raw); !reader.has_ended();) {
            file_.source->check_cancel();
            duckdb::DataChunk& rows = reader.read();
            for (std::size_t i = 0; i < checked.size() && rows.size() > 0; ++i)
                if (loses_nanoseconds(rows.data[i], rows.size(), types_[checked[i]->position]))
                    fail_lost_nanoseconds(*checked[i]);
        }
    }

    void scan(duckdb::DataChunk& to) override {
        if (!cursor_) cursor_ = share();
        cursor_->read(to);
    }

    /// Empty unless some column has nanoseconds.
    std::string raw_footer_;
    std::optional<ParquetFile> parquet_;
    std::mutex start_mutex_;
    bool has_started_ = false;
    std::unique_ptr<RowGroupCursor> cursor_;
};

std::span<ArrowSchema* const> arrow_children(const ArrowSchema& schema) {
    return {schema.children, static_cast<std::size_t>(schema.n_children)};
}

using ArrowTypeTest = std::optional<std::string> (*)(const ArrowSchema&);

/// Returns the first description that `test` gives of the type or of a type within it.
std::optional<std::string> find_arrow_part(const ArrowSchema& schema, ArrowTypeTest test) {
    if (auto found = test(schema)) return found;
    for (const ArrowSchema* const child : arrow_children(schema))
        if (auto found = find_arrow_part(*child, test)) return found;
    return schema.dictionary == nullptr ? std::nullopt : find_arrow_part(*schema.dictionary, test);
}

/// DuckDB fails on these valid types as it does on corruption.
std::optional<std::string> unreadable_arrow_type(const ArrowSchema& schema) {
    const std::string_view format = schema.format;
    if (format == "+s" && schema.n_children == 0) return "a struct without members";
    if (format.starts_with("d:") && format.contains(",-")) return "a decimal with a negative scale";
    return std::nullopt;
}

/// A union would lose its tags, and a pandas period would become its ordinal number.
std::optional<std::string> inexact_arrow_type(const ArrowSchema& schema) {
    if (std::string_view(schema.format).starts_with("+u")) return "a union";
    ArrowStringView found{};
    if (ArrowMetadataGetValue(schema.metadata, ArrowCharView("ARROW:extension:name"), &found) !=
            NANOARROW_OK ||
        found.data == nullptr)
        return std::nullopt;
    const std::string name(found.data, static_cast<std::size_t>(found.size_bytes));
    // DuckDB writes its own types, such as HUGEINT, as opaque ones.
    if (name == "arrow.uuid" || name == "arrow.json" || name == "arrow.bool8" ||
        name == "arrow.opaque")
        return std::nullopt;
    return "the extension type " + printable(name.substr(0, 100));
}

/// An Arrow file is a stream between a magic number and a footer, so both are read sequentially.
class ArrowFileReader final : public ColumnarReader {
  public:
    explicit ArrowFileReader(const UploadedFile& file)
        : ColumnarReader(file, "an Arrow"),
          messages_(check_arrow_framing(file)),
          position_(messages_.begin) {
        ArrowIpcInputStream input{
            .read = read_input,
            .release = [](ArrowIpcInputStream* self) { self->release = nullptr; },
            .private_data = this};
        guarded([&] {
            call([&] { return ArrowIpcArrayStreamReaderInit(&stream(), &input, nullptr); });
            call([&] { return stream().get_schema(&stream(), &schema_.arrow_schema); });
            for (const ArrowSchema* const column : arrow_children(schema_.arrow_schema))
                if (const auto part = find_arrow_part(*column, unreadable_arrow_type))
                    file_.fail(
                        "column " +
                            in_quotes(printable(column->name == nullptr ? "" : column->name), '"') +
                            " has " + *part + ", which is not supported",
                        "Cast the column to another type, or leave it out of the file.");
            duckdb::ArrowTableFunction::PopulateArrowTableSchema(connection_.context(), table_,
                                                                 schema_.arrow_schema);
        });
        names_ = table_.GetNames();
        types_ = table_.GetTypes();
    }

    duckdb::vector<LogicalType> start(const std::vector<ColumnPlan>& columns) override {
        for (const ColumnPlan& column : columns) {
            const ArrowSchema& schema = *arrow_children(schema_.arrow_schema)[column.position];
            if (const auto part = find_arrow_part(schema, inexact_arrow_type);
                part && !column.is_cast)
                fail_column(column, *part + ", which no SQL type holds exactly",
                            "To convert the stored values, name a type with --type COLUMN=TYPE (in "
                            "COPY: TYPES).");
        }
        return ColumnarReader::start(columns);
    }

  private:
    ArrowArrayStream& stream() { return stream_.arrow_array_stream; }

    /// No exception may pass through C code.
    static int read_input(ArrowIpcInputStream* input, std::uint8_t* to, std::int64_t count,
                          std::int64_t* done, ArrowError* /*error*/) {
        auto& self = *static_cast<ArrowFileReader*>(input->private_data);
        if (count < 0) return EINVAL;
        const std::size_t part =
            std::min(static_cast<std::size_t>(count), self.messages_.end - self.position_);
        try {
            self.file_.read(std::exchange(self.position_, self.position_ + part), part, to);
        } catch (const std::exception&) {
            self.input_error_ = std::current_exception();
            return EIO;
        }
        *done = static_cast<std::int64_t>(part);
        return NANOARROW_OK;
    }

    void call(const std::function<int()>& use_nanoarrow) {
        file_.source->check_cancel();
        arrow_allowance = kArrowBatchBytesMax;
        const int status = use_nanoarrow();
        if (input_error_) std::rethrow_exception(input_error_);
        if (status == NANOARROW_OK) return;
        if (status == ENOMEM || stream().release == nullptr) fail_large_arrow_batch(file_);
        const std::string message = printable(stream().get_last_error(&stream()));
        if (status == ENOTSUP)
            file_.fail("the file uses an unsupported Arrow feature: " + message,
                       "Write it as Parquet, or in Polars with compat_level=CompatLevel.oldest().");
        throw duckdb::IOException(message);
    }

    void scan(duckdb::DataChunk& to) override {
        const auto rows_left = [&] {
            if (!batch_) return duckdb::idx_t{0};
            return static_cast<duckdb::idx_t>(batch_->chunk->arrow_array.length) -
                   batch_->chunk_offset;
        };
        while (rows_left() == 0) {
            batch_.reset();
            auto next = duckdb::make_uniq<duckdb::ArrowArrayWrapper>();
            call([&] { return stream().get_next(&stream(), &next->arrow_array); });
            const ArrowArray& rows = next->arrow_array;
            if (rows.release == nullptr && row_count_ == messages_.row_count) return;
            // nanoarrow returns some errors as the end of the stream.
            if (rows.release == nullptr) throw duckdb::IOException("a record batch is invalid");
            for (const ColumnPlan& column : *columns_)
                if (!column.is_cast &&
                    loses_nanoseconds(*rows.children[column.position],
                                      *schema_.arrow_schema.children[column.position]))
                    fail_lost_nanoseconds(column);
            batch_.emplace(std::move(next), connection_.context());
            batch_->column_ids = selected_;
        }
        to.SetCardinality(std::min<duckdb::idx_t>(rows_left(), STANDARD_VECTOR_SIZE));
        duckdb::ArrowTableFunction::ArrowToDuckDB(*batch_, table_.GetColumns(), to, false);
        batch_->chunk_offset += to.size();
    }

    const ArrowMessages messages_;
    std::size_t position_;
    std::exception_ptr input_error_;
    duckdb::ArrowArrayStreamWrapper stream_;
    duckdb::ArrowSchemaWrapper schema_;
    duckdb::ArrowTableSchema table_;
    std::optional<duckdb::ArrowScanLocalState> batch_;
};

}  // namespace

// nanoarrow calls these instead of realloc and malloc (cmake/nanoarrow.cmake), because a file's
// headers decide how much it allocates. Small allocations always succeed, since not all are
// checked.
extern "C" void* dlog_arrow_realloc(void* block, std::size_t size) {
    constexpr std::size_t kSmallBytes = 4096;
    if (size > std::max(arrow_allowance, kSmallBytes)) return nullptr;
    arrow_allowance -= std::min(size, arrow_allowance);
    return std::realloc(block, size);
}

extern "C" void* dlog_arrow_malloc(std::size_t size) {
    return dlog_arrow_realloc(nullptr, size);
}

std::unique_ptr<FileReader> open_parquet(const UploadedFile& file) {
    return std::make_unique<ParquetFileReader>(file);
}

std::unique_ptr<FileReader> open_arrow(const UploadedFile& file) {
    return std::make_unique<ArrowFileReader>(file);
}

}  // namespace dlog::duck
