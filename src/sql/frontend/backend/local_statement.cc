#include "backend/local_statement.h"

#include <utility>

#include "base/result.h"

namespace dlog::backend {

namespace {

/// Returns a whole table as one chunk.
class TableRows final : public contract::Rows {
  public:
    TableRows(LocalStatement::Table table, std::size_t column_count) : table_(std::move(table)) {
        chunk_.row_count = table_.size();
        columns_.resize(column_count);
        for (std::size_t column = 0; column < column_count; ++column) {
            for (const std::vector<std::string>& row : table_) {
                columns_[column].emplace_back(row[column]);
            }
            chunk_.columns.push_back({.data = columns_[column].data()});
        }
    }
    [[nodiscard]] contract::Result<const contract::Chunk*> next() override {
        const bool is_end = std::exchange(is_read_, true) || chunk_.row_count == 0;
        return is_end ? nullptr : &chunk_;
    }
    [[nodiscard]] std::uint64_t affected() const override { return 0; }

  private:
    const LocalStatement::Table table_;
    std::vector<std::vector<std::string_view>> columns_;
    contract::Chunk chunk_;
    bool is_read_ = false;
};

}  // namespace

LocalStatement::LocalStatement(std::string_view tag, const std::vector<std::string>& columns,
                               Run run)
    : tag_(tag), run_(std::move(run)) {
    for (const std::string& name : columns) columns_.push_back({.name = name});
}

contract::Result<std::unique_ptr<contract::Rows>> LocalStatement::run(
    std::span<const std::optional<std::string>> values) {
    DLOG_TRY_ASSIGN(Table table, run_(values));
    return std::make_unique<TableRows>(std::move(table), columns_.size());
}

std::shared_ptr<contract::Statement> quiet(std::string_view tag,
                                           std::function<contract::Result<void>()> act) {
    return std::make_shared<LocalStatement>(
        tag, std::vector<std::string>(),
        [act = std::move(act)](LocalStatement::Values) -> contract::Result<LocalStatement::Table> {
            DLOG_TRY(act());
            return LocalStatement::Table();
        });
}

}  // namespace dlog::backend
