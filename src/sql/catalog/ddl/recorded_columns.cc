#include "ddl/recorded_columns.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/hex.h"
#include "base/result.h"
#include "crypto/digest/hash.h"
#include "ddl/syntax.h"
#include "ddl/table.h"

namespace dlog::ddl {

namespace {

/// The record shares the size limit of a setting with the user's comments.
constexpr std::size_t kRecordedBytesMax = 16 << 10;

schema::Comment query_digest(const std::string& query) {
    return {"query", "sha256", hex(digest::hash_of(digest::Hash::kSha256, as_bytes(query)))};
}

std::vector<schema::Comment> comments_in(std::string_view text) {
    return schema::parse_comments(text).value_or(std::vector<schema::Comment>());
}

/// `lines` has the types. Without it, the view has no record.
Done save_record(Database& database, const std::string& view,
                 const std::optional<std::string>& lines) {
    DLOG_TRY_ASSIGN(Table table, read_table(database, view));
    std::erase_if(table.comments, [](const schema::Comment& comment) {
        return comment.kind == "query" || comment.kind == "type";
    });
    if (lines && lines->size() <= kRecordedBytesMax) {
        table.comments.push_back(query_digest(table.topic->view));
        std::ranges::move(comments_in(*lines), std::back_inserter(table.comments));
    }
    return save_table(database, table);
}

}  // namespace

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
                !database.view_refers_to(*view, below, below == relation ? column : ""))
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
    std::vector<contract::Field> fields;
    const auto comments = comments_in(view.comments);
    if (std::ranges::count(comments, query_digest(view.view)) == 0) return fields;
    for (const auto& [kind, name, type] : comments)
        if (kind == "type") fields.push_back({name, type == "VARCHAR" ? "TEXT" : type});
    return fields;
}

std::string comments_for_query(const contract::Topic& view, const std::string& query) {
    auto comments = comments_in(view.comments);
    std::ranges::replace(comments, query_digest(view.view), query_digest(query));
    return schema::comments_text(comments);
}

}  // namespace dlog::ddl
