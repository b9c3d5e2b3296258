#include "backend/copy_writer.h"

#include <utility>

#include "backend/values.h"
#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/text.h"
#include "contract/copied_rows.h"

namespace dlog::backend {

namespace {

/// Returns the unquoted name, without its schema.
std::string copied_table_name(std::string_view table) {
    std::string name;
    SqlLexer lexer(table);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next()) {
        name = token.value();
    }
    return name;
}

std::string shown_copy_value(const CopyReader::Value& value) {
    constexpr std::size_t kShownBytes = 100;
    if (!value) return "null input";
    return '"' + printable(std::string_view(*value).substr(0, kShownBytes)) +
           (value->size() > kShownBytes ? "...\"" : "\"");
}

std::string insert_text(const CopyCommand& command) {
    if (!command.import.empty()) return std::string(command.import);
    return contract::copied_rows_text(command.table, command.columns);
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
      is_file_(!command.import.empty()),
      reader_(command.format, names),
      table_(copied_table_name(command.table)),
      columns_(std::move(names)) {}

contract::Result<std::unique_ptr<CopyWriter>> CopyWriter::begin(contract::Session& session,
                                                                const CopyCommand& command,
                                                                pgtypes::Encoding encoding) {
    // Prepare first, so that errors are reported before the client sends any data.
    std::vector<contract::Column> columns;
    if (command.import.empty()) {
        DLOG_TRY_ASSIGN(const auto table, session.prepare(command.select()));
        columns.assign(table->columns().begin(), table->columns().end());
        DLOG_TRY(command.format.check_columns(columns));
    }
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
    DLOG_TRY_ASSIGN(writer->insert_, session.prepare(insert_text(command)));
    if (owns_transaction) DLOG_TRY(run_text(session, "BEGIN"));
    return writer;
}

contract::Result<void> CopyWriter::pass_on(std::optional<std::string> piece) {
    DLOG_TRY_ASSIGN(row_count_, run_to_end(*insert_, {&piece, 1}));
    return {};
}

std::string CopyWriter::context_at(std::size_t line) const {
    return "COPY " + table_ + ", line " + std::to_string(line);
}

contract::Result<void> CopyWriter::parse(std::optional<std::string_view> bytes) {
    contract::Result<void> parsed;
    if (binary_reader_) {
        parsed = bytes ? binary_reader_->feed(*bytes, values_) : binary_reader_->finish();
    } else if (!bytes) {
        parsed = reader_.finish(values_);
    } else if (needs_conversion(encoding_)) {
        DLOG_TRY_ASSIGN(const std::string text, to_utf8(encoding_, *bytes));
        parsed = reader_.feed(text, values_);
    } else {
        parsed = reader_.feed(*bytes, values_);
    }
    if (parsed) return {};
    const std::size_t next_row = row_count_ + values_.size() / columns_.size() + 1;
    parsed.error().context = context_at(binary_reader_ ? next_row : reader_.line());
    return parsed;
}

contract::Result<void> CopyWriter::write() {
    const std::vector<std::size_t> lines = reader_.take_lines();
    auto inserted = run_to_end(*insert_, values_);
    if (!inserted) {
        contract::Error error = std::move(inserted).error();
        const std::size_t position = std::exchange(error.position, 0);
        if (position == 0) return std::unexpected(std::move(error));
        const std::size_t row = (position - 1) / columns_.size();
        error.context = context_at(binary_reader_ ? row_count_ + row + 1 : lines.at(row)) +
                        ", column " + columns_[(position - 1) % columns_.size()] + ": " +
                        shown_copy_value(values_.at(position - 1));
        return std::unexpected(std::move(error));
    }
    row_count_ += values_.size() / columns_.size();
    values_.clear();
    kept_bytes_ = 0;
    return {};
}

contract::Result<void> CopyWriter::feed(std::string_view bytes) {
    if (is_file_) return pass_on(std::string(bytes));
    // A client may send all data in one message, whose values would take many times its size.
    constexpr std::size_t kCopyPieceBytes = 64 << 10;
    for (std::size_t at = 0; at < bytes.size(); at += kCopyPieceBytes) {
        const std::string_view piece = bytes.substr(at, kCopyPieceBytes);
        DLOG_TRY(parse(piece));
        kept_bytes_ += piece.size();
        const std::size_t memory = kept_bytes_ + values_.size() * sizeof(CopyReader::Value);
        if (memory >= kInsertBytes && !values_.empty()) DLOG_TRY(write());
    }
    return {};
}

contract::Result<std::uint64_t> CopyWriter::finish(contract::Session& session) {
    DLOG_TRY(is_file_ ? pass_on(std::nullopt) : parse(std::nullopt));
    if (!values_.empty()) DLOG_TRY(write());
    if (!is_file_) DLOG_TRY(run_to_end(*insert_, {}));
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
