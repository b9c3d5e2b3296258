/// Recovers from a statement's text what DuckDB's parser drops: which names had quotes, and which
/// derived tables are LATERAL.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// A name as PostgreSQL reads it.
struct Identifier {
    /// In lower case, unless it has quotes.
    std::string name;
    /// Without quotes, it also finds a name in another case, such as a Kafka client may have given.
    bool is_quoted = false;
};

class SourceText {
  public:
    /// `text` must outlive it.
    explicit SourceText(std::string_view text);

    [[nodiscard]] std::size_t size() const { return text_.size(); }

    /// For a name without a position. If the text has it with and without quotes, it keeps its
    /// case.
    [[nodiscard]] Identifier identifier(const std::string& name) const;
    /// For the parts of the dotted name that starts at byte `at`.
    [[nodiscard]] std::vector<Identifier> identifiers(const std::vector<std::string>& parts,
                                                      duckdb::optional_idx at) const;
    /// Like `identifier`, but reads the name where a WITH query is defined with it.
    [[nodiscard]] Identifier with_query_name(const std::string& name) const;
    /// Like `identifier`, but reads the name where the statement creates or inserts into it.
    [[nodiscard]] Identifier target_name(const std::string& name) const;
    /// Like the last of `identifiers`, but also for a full name that has replaced the written one.
    [[nodiscard]] Identifier table_name(const std::vector<std::string>& parts,
                                        duckdb::optional_idx at) const;
    /// Whether any word or quoted name of the text is this one, ignoring case.
    [[nodiscard]] bool mentions(std::string_view name) const;

    /// Returns the start of the first `LATERAL (` from byte `from` on that encloses the whole
    /// query.
    [[nodiscard]] duckdb::optional_idx find_lateral(duckdb::SQLStatement& query,
                                                    std::size_t from) const;
    /// Returns `t` if the call `f(t.*)` starts at byte `at`.
    [[nodiscard]] std::optional<std::string> starred_table(duckdb::optional_idx at) const;
    /// Returns the end of the dotted name that starts at byte `at`.
    [[nodiscard]] std::size_t end_of_name(std::size_t at) const;
    /// Returns the end of the right table of the join whose first keyword is at byte `at`.
    [[nodiscard]] std::size_t end_of_join(std::size_t at) const;

  private:
    /// For a name that has both forms, takes the first place at which `is_it` holds.
    Identifier identifier_where(const std::string& name,
                                bool (*is_it)(const SqlToken& before, SqlReader after)) const;

    struct Range {
        std::size_t begin = 0;
        std::size_t end = 0;
    };

    [[nodiscard]] std::size_t offset_of(const char* place) const;

    std::string_view text_;
    std::set<std::string, std::less<>> quoted_;
    std::set<std::string_view> words_;
    /// In ascending order of their starts.
    std::vector<Range> laterals_;
};

}  // namespace dlog::duck
