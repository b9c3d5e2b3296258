#include "ddl/recorded_columns.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/hex.h"
#include "base/result.h"
#include "crypto/digest/hash.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/table.h"
#include "schema/descriptor_settings.h"

namespace dlog::ddl {

namespace {

/// Leaves room for the canonical form within the limit of a setting.
constexpr std::size_t kRecordedBytesMax = 30 << 10;

/// `lines` has the types. Without it, the view has no record.
Done save_record(Database& database, const std::string& view,
                 const std::optional<std::string>& lines) {
    DLOG_TRY_ASSIGN(Table table, read_table(database, view));
    schema::ViewColumns recorded;
    if (lines && lines->size() <= kRecordedBytesMax) {
        recorded = view_columns_of(table.topic->view,
                                   schema::parse_view_columns(*lines).value_or(recorded).columns);
    }
    // Only this record has the new names, by which the view has just been bound.
    if (has_renamed_columns(*table.topic)) {
        const std::vector<contract::Field>& known = table.topic->view_columns.columns;
        if (recorded.columns.size() != known.size()) return {};
        for (std::size_t i = 0; i < known.size(); ++i)
            recorded.columns[i].set_member(known[i].member());
    }
    if (recorded == table.topic->view_columns) return {};
    return save_table(
        database, table,
        {{std::string(schema::kViewColumnsSetting), schema::view_columns_text(recorded)}});
}

}  // namespace

std::string query_digest(const std::string& query) {
    return hex(digest::hash_of(digest::Hash::kSha256, as_bytes(query)));
}

Done record_columns(Database& database, const std::string& view) {
    DLOG_TRY_ASSIGN(
        const auto lines,
        database.ask("SELECT string_agg('type \"' || replace(column_name, '\"', '\"\"') || "
                     "'\" ''' || replace(column_type, '''', '''''') || '''', ' ') "
                     "FROM (DESCRIBE SELECT * FROM public." +
                     quoted(view) + ')'));
    return save_record(database, view, lines);
}

Done record_columns_above(Database& database, const std::string& relation,
                          const std::string& column) {
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    std::set<std::string> seen = {relation};
    for (std::vector<std::string> changed = {relation}; !changed.empty();) {
        const std::string below = std::move(changed.back());
        changed.pop_back();
        for (const contract::TopicPtr& view : topics) {
            if (view->view.empty() || seen.contains(view->name) ||
                !reads(database, *view, below, below == relation ? column : ""))
                continue;
            changed.push_back(*seen.insert(view->name).first);
            const bool may_alter = database.may_alter(view->name);
            if (!may_alter && recorded_columns(*view).empty()) continue;
            if (!may_alter)
                return reject("cannot alter the type of a column of " + quoted(relation) +
                                  " because the view " + quoted(view->name) +
                                  " reads it, and you may not alter it",
                              "Drop the view, and create it again afterwards.");
            DLOG_TRY_ASSIGN(const contract::TopicPtr locked, database.lock(view->name));
            // A view that no longer binds has no columns.
            if (locked != nullptr && !record_columns(database, view->name))
                DLOG_TRY(save_record(database, view->name, std::nullopt));
        }
    }
    return {};
}

std::vector<contract::Field> recorded_columns(const contract::Topic& view) {
    if (view.view_columns.query_sha256 != query_digest(view.view)) return {};
    std::vector<contract::Field> fields = view.view_columns.columns;
    for (contract::Field& field : fields)
        if (field.type == "VARCHAR") field.type = "TEXT";
    return fields;
}

std::vector<contract::Field> visible_columns(const contract::Topic& relation) {
    if (relation.sequence) return {};
    return relation.view.empty() ? relation.fields : recorded_columns(relation);
}

bool has_renamed_columns(const contract::Topic& view) {
    const auto is_renamed = [](const auto& column) { return !column.member_clause.empty(); };
    return std::ranges::any_of(view.view_columns.columns, is_renamed) &&
           view.view_columns.query_sha256 == query_digest(view.view);
}

schema::ViewColumns view_columns_of(const std::string& query,
                                    std::vector<contract::Field> columns) {
    return {query_digest(query), std::move(columns)};
}

}  // namespace dlog::ddl
