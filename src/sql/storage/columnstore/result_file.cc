#include "columnstore/result_file.h"

#include <algorithm>
#include <utility>

#include <duckdb/catalog/catalog_entry/copy_function_catalog_entry.hpp>
#include <duckdb/common/arrow/arrow_appender.hpp>
#include <duckdb/common/arrow/arrow_converter.hpp>
#include <duckdb/common/type_visitor.hpp>
#include <duckdb/main/client_data.hpp>
#include <duckdb/storage/buffer_manager.hpp>

#include "columnstore/arrow_stream.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/vector_type.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using Types = duckdb::vector<LogicalType>;

/// Replaces a type that some or all file readers do not support.
LogicalType plain_type(const LogicalType& type) {
    if (is_vector(type)) return with_plain_vectors(type);
    switch (type.id()) {
        // DuckDB would write 128-bit integers to Parquet as floating-point numbers.
        case LogicalTypeId::HUGEINT:
        case LogicalTypeId::UHUGEINT:
            return LogicalType::DECIMAL(38, 0);
        case LogicalTypeId::SQLNULL:
        case LogicalTypeId::UNKNOWN:
        case LogicalTypeId::BIT:
        case LogicalTypeId::BIGNUM:
        case LogicalTypeId::ENUM:
        case LogicalTypeId::GEOMETRY:
        case LogicalTypeId::TIME_NS:
        case LogicalTypeId::TIME_TZ:
        case LogicalTypeId::UNION:
        case LogicalTypeId::VARIANT:
            return LogicalType::VARCHAR;
        default:
            return type;
    }
}

/// Parquet has no fixed-size lists, and DuckDB 1.5 miscounts the elements of NULL arrays. Its
/// intervals have neither microseconds nor a sign.
LogicalType plain_parquet_type(const LogicalType& type) {
    if (type.id() == LogicalTypeId::INTERVAL) return LogicalType::VARCHAR;
    if (is_jsonb(type)) return LogicalType::JSON();
    if (type.id() != LogicalTypeId::ARRAY) return plain_type(type);
    return LogicalType::LIST(duckdb::ArrayType::GetChildType(type));
}

/// Arrow has JSON and UUID only as extension types, which few readers support.
LogicalType plain_arrow_type(const LogicalType& type) {
    const bool is_text = holds_json(type) || type.id() == LogicalTypeId::UUID;
    return is_text ? LogicalType::VARCHAR : plain_type(type);
}

template <class Replace>
Types replaced(const Types& types, const Replace& replace) {
    Types all;
    for (const LogicalType& type : types)
        all.push_back(duckdb::TypeVisitor::VisitReplace(type, replace));
    return all;
}

/// A file system that appends all writes to a string instead of storing them. DuckDB's Parquet
/// writer can write only to a file.
class PassingFiles : public duckdb::FileSystem {
  public:
    explicit PassingFiles(std::string& to) : to_(to) {}

    duckdb::unique_ptr<duckdb::FileHandle> OpenFile(
        const std::string& path, duckdb::FileOpenFlags flags,
        duckdb::optional_ptr<duckdb::FileOpener> /*opener*/) override {
        return duckdb::make_uniq<Handle>(*this, path, flags);
    }
    std::int64_t Write(duckdb::FileHandle& /*handle*/, void* buffer, std::int64_t size) override {
        to_.append(static_cast<const char*>(buffer), static_cast<std::size_t>(size));
        size_ += size;
        return size;
    }
    std::int64_t GetFileSize(duckdb::FileHandle& /*handle*/) override { return size_; }
    void FileSync(duckdb::FileHandle& /*handle*/) override {}
    std::string GetName() const override { return "PassingFiles"; }

  private:
    struct Handle : duckdb::FileHandle {
        using FileHandle::FileHandle;
        void Close() override {}
    };

    std::string& to_;
    std::int64_t size_ = 0;
};

/// Writes Parquet through DuckDB's COPY function, one row group at a time.
class ParquetWriter final : public FileWriter {
  public:
    ParquetWriter(duckdb::ClientContext& context, const duckdb::vector<std::string>& names,
                  Types types, const ParquetOptions& options = {})
        : FileWriter(std::move(types)), context_(context) {
        context.RunFunctionInTransaction([&] {
            const auto& entry =
                duckdb::Catalog::GetSystemCatalog(context)
                    .GetEntry<duckdb::CopyFunctionCatalogEntry>(context, DEFAULT_SCHEMA, "parquet");
            function_ = duckdb::make_uniq<duckdb::CopyFunction>(entry.function);
            duckdb::CopyInfo info;
            for (const auto& [name, value] : options) info.options[name] = {value};
            duckdb::CopyFunctionBindInput input(info, function_->function_info);
            bound_ = function_->copy_to_bind(context, input, names, this->types());
            open();
        });
    }

    /// DuckDB's default row group size, with a byte limit for large rows. Encoding a group takes
    /// several times its size in buffers that DuckDB does not track.
    Group group_max() const override {
        const std::size_t memory_bytes =
            duckdb::BufferManager::GetBufferManager(*context_.db).GetMaxMemory();
        return {.rows = 122'880, .bytes = std::min<std::size_t>(16 << 20, memory_bytes / 32)};
    }
    void write(duckdb::unique_ptr<duckdb::ColumnDataCollection> group) override {
        const auto prepared =
            function_->prepare_batch(context_, *bound_, *state_, std::move(group));
        function_->flush_batch(context_, *bound_, *state_, *prepared);
    }
    void finish() override { function_->copy_to_finalize(context_, *bound_, *state_); }

  private:
    /// The COPY function opens its file through the session's file system, which denies all access.
    /// So `files_` replaces that file system during the call.
    void open() {
        auto& session_files = duckdb::ClientData::Get(context_).client_file_system;
        struct Swap {
            duckdb::unique_ptr<duckdb::FileSystem>& a;
            duckdb::unique_ptr<duckdb::FileSystem>& b;
            Swap(duckdb::unique_ptr<duckdb::FileSystem>& one,
                 duckdb::unique_ptr<duckdb::FileSystem>& other)
                : a(one), b(other) {
                std::swap(a, b);
            }
            Swap(const Swap&) = delete;
            Swap& operator=(const Swap&) = delete;
            ~Swap() { std::swap(a, b); }
        };
        const Swap swap(session_files, files_);
        state_ = function_->copy_to_initialize_global(context_, *bound_, "answer.parquet");
    }

    duckdb::ClientContext& context_;
    duckdb::unique_ptr<duckdb::FileSystem> files_ = duckdb::make_uniq<PassingFiles>(bytes_);
    duckdb::unique_ptr<duckdb::CopyFunction> function_;
    duckdb::unique_ptr<duckdb::FunctionData> bound_;
    duckdb::unique_ptr<duckdb::GlobalFunctionData> state_;
};

/// Owns a structure of Arrow's C data interface, and calls its `release` at the end.
template <class Struct>
class Owned {
  public:
    Owned() { value_.Init(); }
    Owned(const Owned&) = delete;
    Owned& operator=(const Owned&) = delete;
    ~Owned() {
        if (value_.release != nullptr) value_.release(&value_);
    }
    Struct& operator*() { return value_; }

  private:
    Struct value_;
};

class ArrowWriter final : public FileWriter {
  public:
    ArrowWriter(duckdb::ClientContext& context, const duckdb::vector<std::string>& names,
                Types types)
        : FileWriter(std::move(types)), properties_(context.GetClientProperties()) {
        duckdb::ArrowConverter::ToArrowSchema(&*schema_, this->types(), names, properties_);
        append_arrow_schema(bytes_, *schema_);
    }

    Group group_max() const override { return {.rows = 65'536, .bytes = 4 << 20}; }
    void write(duckdb::unique_ptr<duckdb::ColumnDataCollection> group) override {
        duckdb::ArrowAppender appender(types(), group->Count(), properties_, {});
        for (duckdb::DataChunk& rows : group->Chunks())
            appender.Append(rows, 0, rows.size(), rows.size());
        Owned<ArrowArray> array;
        *array = appender.Finalize();
        append_arrow_batch(bytes_, *schema_, *array);
    }
    void finish() override { append_arrow_end(bytes_); }

  private:
    duckdb::ClientProperties properties_;
    Owned<ArrowSchema> schema_;
};

}  // namespace

void append_cast(duckdb::ClientContext& context, duckdb::ColumnDataCollection& group,
                 duckdb::DataChunk& rows) {
    duckdb::DataChunk cast;
    cast.InitializeEmpty(group.Types());
    cast.SetCardinality(rows.size());
    for (std::size_t i = 0; i < cast.ColumnCount(); ++i) {
        if (rows.data[i].GetType() == group.Types()[i]) {
            cast.data[i].Reference(rows.data[i]);
            continue;
        }
        duckdb::Vector column(group.Types()[i], rows.size());
        duckdb::VectorOperations::Cast(context, rows.data[i], column, rows.size());
        cast.data[i].Reference(column);
    }
    group.Append(cast);
}

std::unique_ptr<FileWriter> make_file_writer(duckdb::ClientContext& context,
                                             contract::FileFormat format,
                                             duckdb::vector<std::string> names, const Types& types,
                                             const ParquetOptions& options) {
    duckdb::QueryResult::DeduplicateColumns(names);
    if (format == contract::FileFormat::kParquet)
        return std::make_unique<ParquetWriter>(context, names, replaced(types, plain_parquet_type),
                                               options);
    return std::make_unique<ArrowWriter>(context, names, replaced(types, plain_arrow_type));
}

std::unique_ptr<FileWriter> make_parquet_writer(duckdb::ClientContext& context,
                                                const duckdb::vector<std::string>& names,
                                                Types types, const ParquetOptions& options) {
    return std::make_unique<ParquetWriter>(context, names, std::move(types), options);
}

}  // namespace dlog::duck
