#include "translate/scopes/scope.h"

#include <algorithm>
#include <array>
#include <optional>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

/// Keywords that DuckDB parses as columns, the synonyms of a record's fields, and window bounds.
constexpr std::array<std::string_view, 19> kImplicitColumns = {
    "current_catalog", "current_date",      "current_role", "current_schema",
    "current_time",    "current_timestamp", "current_user", "localtime",
    "localtimestamp",  "session_user",      "user",         "partition",
    "offset",          "timestamp",         "key",          "value",
    "headers",         "window_start",      "window_end"};

class ColumnSearch {
  public:
    ColumnSearch(const NameScope& scope, duckdb::optional_idx at) : innermost_(scope), at_(at) {}

    /// Returns nothing if no visible table has the name.
    std::optional<ColumnMatch> find_qualified(const Identifier& table, const Identifier& column) {
        const auto [level, item] = find_table(table);
        if (item == nullptr) return std::nullopt;
        ColumnMatch match{.part_count = 2};
        const FromList::Columns found = level->tables.find(column.name, item);
        match.column = choose(found, column, true);
        if (match.column == nullptr && !column.is_quoted)
            match.column = choose(found, column, false);
        if (match.column == nullptr && !found.empty())
            reject_spelling(column.name, found[0]->name, at_);
        for (const NameScope* scope = &innermost_; scope != nullptr; scope = scope->outer) {
            // DuckDB goes on to an outer table of that name only if the column is missing.
            if (scope == level && (match.column != nullptr || item->is_open)) break;
            for (const FromItem* const other : scope->tables.find_items(table.name)) {
                if (scope == level || scope->tables.find(column.name, other).empty()) continue;
                if (match.column != nullptr || item->is_open) reject_shared_alias(table.name);
                fail(sqlstate::kUndefinedColumn,
                     "column " + table.name + '.' + column.name + " does not exist");
            }
        }
        match.is_captured = match.column != nullptr && is_renamed(*match.column);
        return match;
    }

    ColumnMatch find_unqualified(const Identifier& column) {
        for (const bool is_exact : {true, false}) {
            if (!is_exact && column.is_quoted) break;
            for (const NameScope* scope = &innermost_; scope != nullptr; scope = scope->outer) {
                if (scope->is_hidden) continue;
                const FromList::Columns found = scope->tables.find(column.name);
                if (is_ambiguous(found, column, is_exact)) return leave_ambiguous(found);
                if (const FromColumn* const one = choose(found, column, is_exact))
                    return match_at(*scope, *one, found.size() > 1);
                if (scope->tables.is_open() && found.empty()) return undecided(column.name);
            }
        }
        if (const FromItem* const row = find_table(column).second) return {.row = row};
        expect_unknown_to_engine(column);
        return {};
    }

    /// Throws if DuckDB would take a qualifier that PostgreSQL does not see.
    void expect_no_table(const Identifier& table) const {
        for (const NameScope* scope = &innermost_; scope != nullptr; scope = scope->outer) {
            if (scope->tables.find_items(table.name).empty()) continue;
            const std::string entry = " FROM-clause entry for table " + in_quotes(table.name, '"');
            if (!scope->is_hidden) fail(sqlstate::kUndefinedTable, "missing" + entry);
            fail(sqlstate::kUndefinedTable, "invalid reference to" + entry, kLateralHint);
        }
    }

  private:
    static constexpr const char* kLateralHint =
        "That table cannot be referenced from this part of the query. A subquery needs LATERAL.";

    [[noreturn]] void fail(const char* state, std::string message, std::string hint = {}) const {
        raise({.sqlstate = state, .message = std::move(message), .hint = std::move(hint)}, at_);
    }

    [[noreturn]] void reject_shared_alias(const std::string& name) const {
        fail(sqlstate::kFeatureNotSupported,
             "cannot refer to the outer table " + in_quotes(name, '"') +
                 ", because an inner one has that name too",
             "Give one of them another alias.");
    }

    static bool is_spelled(const FromColumn& column, const Identifier& written, bool is_exact) {
        return !is_exact || column.name == written.name ||
               (!column.item().has_exact_names && lower_ascii(column.name) == written.name);
    }

    static bool is_renamed(const FromColumn& column) {
        return !equal_ignoring_case(column.sources[0].engine_name, column.name);
    }

    /// Whether several tables have the column, which DuckDB reports or resolves itself.
    static bool is_ambiguous(const FromList::Columns& found, const Identifier& written,
                             bool is_exact) {
        const FromItem* first = nullptr;
        return std::ranges::any_of(found, [&](const FromColumn* column) {
            if (!is_spelled(*column, written, is_exact)) return false;
            if (first == nullptr) first = &column->item();
            return first != &column->item();
        });
    }

    /// DuckDB would prefer the column of a USING.
    ColumnMatch leave_ambiguous(const FromList::Columns& found) const {
        if (std::ranges::contains(found, FromColumn::Kind::kMerged, &FromColumn::kind))
            reject_ambiguity(found[0]->name);
        return {};
    }

    [[noreturn]] void reject_ambiguity(const std::string& name) const {
        fail(sqlstate::kAmbiguousColumn,
             "column reference " + in_quotes(name, '"') + " is ambiguous");
    }

    /// DuckDB would take the first of two columns of one table.
    const FromColumn* choose(FromList::Columns found, const Identifier& written,
                             bool is_exact) const {
        std::erase_if(found, [&](auto* column) { return !is_spelled(*column, written, is_exact); });
        if (found.size() > 1) reject_ambiguity(written.name);
        return found.empty() ? nullptr : found[0];
    }

    std::pair<const NameScope*, const FromItem*> find_table(const Identifier& table) const {
        for (const bool is_exact : {true, false})
            for (const NameScope* scope = &innermost_; scope != nullptr; scope = scope->outer) {
                if (scope->is_hidden) continue;
                for (const FromItem* const item : scope->tables.find_items(table.name))
                    if (item->name == table.name ||
                        (!is_exact && (!table.is_quoted || !item->has_exact_names)))
                        return {scope, item};
            }
        return {};
    }

    static bool has_alias(const NameScope& scope, const std::string& name) {
        return scope.aliases != nullptr && scope.aliases->contains(name);
    }

    ColumnMatch match_at(const NameScope& level, const FromColumn& column, bool has_twin) const {
        ColumnMatch match{.column = &column,
                          .is_captured = has_twin || is_renamed(column),
                          .is_fragile = &level != &innermost_ || level.tables.items().size() > 1};
        bool is_qualifier_taken = false;
        for (const NameScope* scope = &innermost_; scope != &level; scope = scope->outer) {
            match.is_captured |= !scope->tables.find(column.name).empty() ||
                                 !scope->tables.find_items(column.name).empty() ||
                                 has_alias(*scope, column.name) || scope->tables.is_open();
            for (const FromItem* const other : scope->tables.find_items(column.item().name)) {
                // PostgreSQL would take the qualifier for the inner table.
                match.is_fragile = false;
                is_qualifier_taken |= !scope->tables.find(column.name, other).empty();
            }
        }
        if (match.is_captured && is_qualifier_taken) reject_shared_alias(column.item().name);
        return match;
    }

    ColumnMatch undecided(const std::string& name) const {
        for (const NameScope* scope = &innermost_; scope != nullptr; scope = scope->outer)
            if (has_alias(*scope, name) && scope->outer != nullptr)
                return {.uncertain = innermost_.select};
        return {};
    }

    void expect_unknown_to_engine(const Identifier& column) const {
        const std::string missing = "column " + in_quotes(column.name, '"') + " does not exist";
        for (const NameScope* scope = &innermost_; scope != nullptr; scope = scope->outer) {
            const FromList::Columns found = scope->tables.find(column.name);
            if (!found.empty() && scope->is_hidden)
                fail(sqlstate::kUndefinedColumn, missing, kLateralHint);
            if (!found.empty()) reject_spelling(column.name, found[0]->name, at_);
            if (has_alias(*scope, column.name) &&
                !std::ranges::contains(kImplicitColumns, column.name))
                fail(sqlstate::kUndefinedColumn, missing,
                     "An output's alias is only valid as a whole item of ORDER BY or GROUP BY. "
                     "Repeat its expression, or use a subquery.");
        }
    }

    const NameScope& innermost_;
    const duckdb::optional_idx at_;
};

}  // namespace

ColumnMatch match_column(const NameScope& scope, std::span<const Identifier> parts,
                         duckdb::optional_idx at) {
    ColumnSearch search(scope, at);
    if (parts.size() == 1) return search.find_unqualified(parts[0]);
    if (const auto match = search.find_qualified(parts[0], parts[1])) return *match;
    // Unlike PostgreSQL, DuckDB has `column.field`.
    const ColumnMatch match = search.find_unqualified(parts[0]);
    if (match.column == nullptr) search.expect_no_table(parts[0]);
    return match;
}

void reject_spelling(const std::string& written, const std::string& column,
                     duckdb::optional_idx at) {
    raise({.sqlstate = sqlstate::kUndefinedColumn,
           .message = "column " + in_quotes(written, '"') + " does not exist",
           .hint = "Did you mean " + in_quotes(column, '"') + "? Quoted names are case-sensitive."},
          at);
}

}  // namespace dlog::duck
