/// The tables of a FROM clause or of one join, and their columns in the order of `*`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "duck/sql_trees.h"
#include "translate/scopes/source_text.h"

namespace dlog::duck {

/// A table, subquery or function in FROM.
struct FromItem {
    /// Null for the target of a write.
    duckdb::TableRef* ref = nullptr;
    /// Its alias, or else its own name. A subquery without an alias gets one.
    std::string name = {};
    /// False if the text could not use `name` as a qualifier.
    bool has_written_name = true;
    /// The name of the stored table or view, if it is one.
    std::string topic = {};
    /// It may have more columns than are listed.
    bool is_open = false;
    /// False if the case of its column names may not be PostgreSQL's.
    bool has_exact_names = true;
    /// Its columns in DuckDB, which appends a number to a repeated name.
    duckdb::vector<std::string> engine_names = {};
    /// DuckDB names them so only if they become its column aliases.
    bool is_derived = false;
    /// The names of a table's columns if it has column aliases, which do not change its row type.
    std::vector<std::string> field_names = {};
};

struct FromColumn {
    enum class Kind : std::uint8_t {
        kPlain,
        kSystem,     ///< `*` leaves it out.
        kQualified,  ///< It needs its table's name, because USING has merged it with another.
        kMerged,     ///< The result of USING, which belongs to no table.
    };
    struct Source {
        FromItem* item = nullptr;
        std::string engine_name;
    };

    std::string name;
    /// A column of a FULL JOIN is the first of several that is not NULL.
    std::vector<Source> sources;
    Kind kind = Kind::kPlain;

    [[nodiscard]] FromItem& item() const { return *sources.front().item; }
};

/// Returns a reference that has the same meaning in DuckDB. May add aliases to its tables.
[[nodiscard]] ExpressionTree qualified_reference(const FromColumn& column);

class FromList {
  public:
    using Columns = std::vector<const FromColumn*>;

    FromList() = default;
    /// `names` are the item's columns, without those of the system.
    FromList(FromItem& item, const std::vector<std::string>& names);

    void add_column(FromItem& item, const std::string& name, FromColumn::Kind kind);
    void append(FromList other);
    /// Appends the right table of a join, and puts the columns of USING first.
    void merge(FromList right, const std::vector<Identifier>& names, duckdb::JoinType type);
    /// Returns the columns of a NATURAL JOIN with `right`. Neither may be open.
    [[nodiscard]] std::vector<Identifier> common_names(const FromList& right) const;

    /// Returns the columns that DuckDB finds for the name, ignoring case. Without `item`, it has no
    /// qualifier.
    [[nodiscard]] Columns find(const std::string& name, const FromItem* item = nullptr) const;
    [[nodiscard]] std::vector<FromItem*> find_items(const std::string& name) const;
    /// Returns the known columns of `*`, or of `item.*`.
    [[nodiscard]] Columns star(const FromItem* item = nullptr) const;
    /// Returns outputs that make DuckDB list the columns of `*` in PostgreSQL's order. Throws 0A000
    /// if that is unknown.
    [[nodiscard]] ExpressionTrees expand_star() const;

    [[nodiscard]] bool is_open() const { return is_open_; }
    [[nodiscard]] bool has_merged_columns() const { return has_merged_columns_; }
    [[nodiscard]] const std::vector<FromItem*>& items() const { return items_; }
    [[nodiscard]] std::size_t size() const { return columns_.size(); }
    /// For a join whose common columns are unknown.
    void lose_order();

  private:
    void add(FromColumn column);
    /// Returns the column of one side of USING, which now needs a qualifier, or null.
    FromColumn* take_for_using(const Identifier& column);

    std::vector<FromItem*> items_;
    /// An open item has an entry without a name, which stands for its unknown columns.
    std::vector<FromColumn> columns_;
    duckdb::case_insensitive_map_t<std::vector<std::size_t>> places_;
    bool is_open_ = false;
    bool has_merged_columns_ = false;
    bool is_order_known_ = true;
};

}  // namespace dlog::duck
