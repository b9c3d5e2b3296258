#include "backend/copy_writer.h"

#include <utility>

#include "backend/values.h"
#include "base/result.h"
#include "contract/parquet_import.h"
#include "pgtypes/arrays.h"

namespace dlog::backend {

namespace {

/// Returns an array element type that accepts any value of the column. INSERT casts it afterwards.
std::string element_type_name(const contract::Column& column) {
    // A numeric without its precision would lose digits, and an array may be multidimensional.
    const bool is_cast_later = column.type == contract::Type::kNumeric ||
                               (column.is_list && column.type != contract::Type::kJson);
    return is_cast_later ? "TEXT"
                         : sql_name({.name = {}, .type = column.type, .is_list = column.is_list});
}

std::string insert_text(const CopyCommand& command, std::span<const contract::Column> columns) {
    if (command.format.file) return contract::parquet_import_text(command.table, command.columns);
    std::string text = "INSERT INTO " + std::string(command.table) + " " +
                       std::string(command.columns) + " OVERRIDING SYSTEM VALUE SELECT ";
    for (std::size_t at = 0; at < columns.size(); ++at) {
        if (at > 0) text += ", ";
        text += "unnest(CAST($" + std::to_string(at + 1) + " AS " + element_type_name(columns[at]) +
                "[]))";
    }
    return text;
}

}  // namespace

contract::Result<std::uint64_t> run_to_end(contract::Statement& statement,
                                           std::span<const std::optional<std::string>> values) {
    DLOG_TRY_ASSIGN(const auto rows, statement.run(values));
    while (true) {
        DLOG_TRY_ASSIGN(const contract::Chunk* const chunk, rows->next());
        if (chunk == nullptr) return rows->affected();
    }
}

contract::Result<std::uint64_t> run_text(contract::Session& session, std::string_view text) {
    DLOG_TRY_ASSIGN(const auto statement, session.prepare(text));
    return run_to_end(*statement, {});
}

CopyWriter::CopyWriter(const CopyCommand& command, std::vector<std::string> names,
                       bool owns_transaction)
    : owns_transaction_(owns_transaction),
      is_file_(command.format.file.has_value()),
      reader_(command.format, names),
      columns_(names.size(), "{") {}

contract::Result<std::unique_ptr<CopyWriter>> CopyWriter::begin(contract::Session& session,
                                                                const CopyCommand& command,
                                                                pgtypes::Encoding encoding) {
    // Prepare first, so that errors are reported before the client sends any data.
    DLOG_TRY_ASSIGN(const auto table, session.prepare(command.select()));
    const std::span columns = table->columns();
    std::vector<std::string> names;
    for (const contract::Column& column : columns) names.push_back(column.name);
    // If there are no columns, add a placeholder name. The INSERT below is then rejected.
    if (names.empty()) names.emplace_back();
    const bool owns_transaction = session.transaction() == contract::TransactionState::kNone;
    std::unique_ptr<CopyWriter> writer(new CopyWriter(command, std::move(names), owns_transaction));
    writer->encoding_ = command.format.encoding.value_or(encoding);
    if (command.format.is_binary) {
        std::vector<std::int32_t> oids;
        for (const contract::Column& column : columns) oids.push_back(oid_of(column));
        writer->binary_reader_.emplace(std::move(oids), encoding);
    }
    DLOG_TRY_ASSIGN(writer->insert_, session.prepare(insert_text(command, columns)));
    if (owns_transaction) DLOG_TRY(run_text(session, "BEGIN"));
    return writer;
}

contract::Result<void> CopyWriter::pass_on(std::optional<std::string> piece) {
    DLOG_TRY_ASSIGN(row_count_, run_to_end(*insert_, {&piece, 1}));
    return {};
}

/// Appends the values of complete rows to the per-column arrays.
void CopyWriter::keep() {
    for (std::size_t at = 0; at < values_.size(); ++at) {
        std::string& column = *columns_[at % columns_.size()];
        const std::size_t before = column.size();
        if (before > 1) column += ',';
        if (values_[at]) {
            pgtypes::append_array_element(column, *values_[at]);
        } else {
            column += "NULL";
        }
        kept_bytes_ += column.size() - before;
    }
    row_count_ += values_.size() / columns_.size();
    values_.clear();
}

contract::Result<void> CopyWriter::write() {
    for (auto& column : columns_) *column += '}';
    DLOG_TRY(run_to_end(*insert_, columns_));
    for (auto& column : columns_) *column = "{";
    kept_bytes_ = 0;
    return {};
}

contract::Result<void> CopyWriter::feed(std::string_view bytes) {
    if (is_file_) return pass_on(std::string(bytes));
    if (binary_reader_) {
        DLOG_TRY(binary_reader_->feed(bytes, values_));
    } else if (needs_conversion(encoding_)) {
        DLOG_TRY_ASSIGN(const std::string text, to_utf8(encoding_, bytes));
        DLOG_TRY(reader_.feed(text, values_));
    } else {
        DLOG_TRY(reader_.feed(bytes, values_));
    }
    keep();
    if (kept_bytes_ >= kInsertBytes) return write();
    return {};
}

contract::Result<std::uint64_t> CopyWriter::finish(contract::Session& session) {
    if (binary_reader_) DLOG_TRY(binary_reader_->finish());
    DLOG_TRY(is_file_ ? pass_on(std::nullopt) : reader_.finish(values_));
    keep();
    if (kept_bytes_ > 0) DLOG_TRY(write());
    if (owns_transaction_) DLOG_TRY(run_text(session, "COMMIT"));
    return row_count_;
}

void CopyWriter::give_up(contract::Session& session) const {
    if (!owns_transaction_) return;
    // A failed commit has already ended the transaction.
    if (session.transaction() != contract::TransactionState::kNone) {
        (void)run_text(session, "ROLLBACK");
    }
}

}  // namespace dlog::backend
