#include "cli/sql/migration/views.h"

#include <map>
#include <span>

#include "base/quotes.h"

namespace dlog::migration {

namespace {

/// Returns SQL that describes a type mismatch in a column of `v`, or yields NULL.
std::string type_check(std::string_view column, const std::string& type) {
    const std::string found = "typeof(v." + sql_identifier(column) + ")";
    return "CASE WHEN lower(" + found + ") <> lower(typeof(CAST(NULL AS " + type + "))) THEN " +
           sql_string(sql_identifier(column) + " is ") + " || " + found + " || " +
           sql_string(", not " + type) + " END";
}

/// Builds the query for one old entity, with one join per distinct reference path.
class ViewText {
  public:
    ViewText(const Schema& schema, EntityId start) : schema_(schema) {
        tables_[Steps()] = "t1";
        from_ = table_of(start) + " AS t1";
    }

    void add(const Path& path, std::string_view name) { add_text(value_of(path), name); }
    void add_nothing(const std::string& type, std::string_view name) {
        add_text("CAST(NULL AS " + type + ")", name);
    }
    [[nodiscard]] std::string text() const { return "SELECT " + columns_ + " FROM " + from_; }

    /// Returns a query that counts the rows for which the two paths differ.
    [[nodiscard]] std::string difference(const Path& left, const Path& right) {
        const std::string condition = value_of(left) + " IS DISTINCT FROM " + value_of(right);
        return "SELECT count(*) FROM " + from_ + " WHERE " + condition;
    }

  private:
    [[nodiscard]] std::string table_of(EntityId id) const {
        return "dlog." + sql_identifier(schema_.entities[id].name);
    }

    void add_text(const std::string& value, std::string_view name) {
        columns_.append(columns_.empty() ? "" : ", ").append(value);
        columns_.append(" AS ").append(sql_identifier(name));
    }

    /// A reference column holds the referenced key, so the last table need not be joined.
    std::string value_of(const Path& path) {
        if (path.steps.empty()) {
            return "t1." + sql_identifier(schema_.entities[path.start].key);
        }
        const std::string table = joined_table(std::span(path.steps).first(path.steps.size() - 1));
        return table + "." + sql_identifier(schema_.columns[path.steps.back()].name);
    }

    std::string joined_table(std::span<const ColumnId> steps) {
        const auto known = tables_.find(Steps(steps.begin(), steps.end()));
        if (known != tables_.end()) return known->second;
        const Column& last = schema_.columns[steps.back()];
        const std::string before = joined_table(steps.first(steps.size() - 1));
        const std::string name = "t" + std::to_string(tables_.size() + 1);
        from_ += " LEFT JOIN " + table_of(*last.to) + " AS " + name + " ON " + name + "." +
                 sql_identifier(schema_.entities[*last.to].key) + " = " + before + "." +
                 sql_identifier(last.name);
        tables_.emplace(Steps(steps.begin(), steps.end()), name);
        return name;
    }

    const Schema& schema_;
    std::string columns_;
    std::string from_;
    std::map<Steps, std::string> tables_;
};

}  // namespace

std::vector<View> views_of(const Migration& migration) {
    std::vector<View> views;
    for (EntityId id = 0; id < migration.before.entities.size(); ++id) {
        const Entity& entity = migration.before.entities[id];
        const EntityId start = migration.mapping.entities[id];
        ViewText text(migration.after, start);
        text.add({.start = start}, entity.key);
        std::string checks = type_check(entity.key, entity.key_type);
        for (ColumnId column = 0; column < migration.before.columns.size(); ++column) {
            const Column& old = migration.before.columns[column];
            if (old.from != id) continue;
            if (!old.to) checks += ", " + type_check(old.name, old.type);
            const std::optional<Path>& path = migration.mapping.columns[column].path;
            if (path) {
                text.add(*path, old.name);
            } else {
                text.add_nothing(old.type, old.name);
            }
        }
        const bool is_taken = migration.after.find_entity(entity.name).has_value();
        const std::string name = is_taken ? migration.before.name + "_" + entity.name : entity.name;
        views.push_back({.name = name,
                         .query = text.text(),
                         .type_check = "SELECT concat_ws(', ', " + checks +
                                       ") FROM (SELECT 1) AS one LEFT JOIN " +
                                       sql_identifier(name) + " AS v ON false"});
    }
    return views;
}

std::vector<RowCheck> row_checks_of(const Schema& schema) {
    std::vector<RowCheck> checks;
    for (const Equation& equation : schema.equations) {
        const auto& [left, right, line] = equation;
        checks.push_back({.line = line,
                          .text = schema.equation_text(equation),
                          .query = ViewText(schema, left.start).difference(left, right)});
    }
    return checks;
}

}  // namespace dlog::migration
