/// Writes down what the names of a query have resolved to, so that it can be stored as text.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <duckdb/parser/tableref/joinref.hpp>

#include "duck/duckdb.h"
#include "translate/scopes/from_list.h"
#include "translate/scopes/resolver.h"
#include "translate/scopes/source_text.h"

namespace dlog::duck {

/// It is among the used columns of a table whose whole row the query may take apart by name.
inline constexpr char kRowFields[] = "*";

/// DuckDB's parser copies some expressions, so a position may be reported several times.
class StoredText {
  public:
    explicit StoredText(const SourceText& source) : source_(source) {}

    /// `columns` are the topic's. Column aliases are positional, so they use those that they
    /// rename.
    void add_topic(const FromItem& item, const std::vector<std::string>& columns,
                   std::size_t alias_count);
    void use(const FromColumn& column);
    void use_row(const FromItem& item) {
        if (stored_names_.contains(&item)) whole_rows_.insert(item.topic);
    }
    /// Notes that the query selects a field of any value.
    void note_field() { has_field_ = true; }
    void note_unresolved() { is_complete_ = false; }

    /// Puts the name of the column's table before the reference at byte `at`.
    void qualify(const FromColumn& column, duckdb::optional_idx at);
    /// Notes that the text refers to the item by its present name.
    void keep_name(const FromItem& item) { named_.insert(&item); }
    void replace_name(duckdb::optional_idx at, std::string text);
    /// The join has got the columns of USING in the place of NATURAL.
    void replace_natural(const duckdb::JoinRef& join);

    /// The items must still exist.
    [[nodiscard]] ResolvedQuery finish(std::string_view text) &&;

  private:
    struct Edit {
        std::size_t size = 0;
        std::string text;
    };

    std::string qualifier_of(const FromItem& item);

    const SourceText& source_;
    std::map<std::size_t, Edit> edits_;
    std::map<std::size_t, const FromItem*> qualified_;
    std::set<const FromItem*> named_;
    /// By the position of their tables.
    std::map<std::size_t, std::string> added_aliases_;
    /// For each item of a topic, the topic's names of its columns by DuckDB's.
    std::map<const FromItem*, std::map<std::string, std::string>> stored_names_;
    std::map<std::string, std::set<std::string>> columns_;
    std::set<std::string> whole_rows_;
    bool has_field_ = false;
    bool is_complete_ = true;
};

}  // namespace dlog::duck
