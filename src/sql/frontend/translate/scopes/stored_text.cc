#include "translate/scopes/stored_text.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "schema/names.h"

namespace dlog::duck {

void StoredText::add_topic(const FromItem& item, const std::vector<std::string>& columns,
                           std::size_t alias_count) {
    auto& names = stored_names_[&item];
    for (std::size_t i = 0; i < std::min({alias_count, columns.size(), item.engine_names.size()});
         ++i) {
        names[item.engine_names[i]] = columns[i];
        columns_[item.topic].insert(columns[i]);
    }
}

void StoredText::use(const FromColumn& column) {
    for (const auto& [item, name] : column.sources)
        if (const auto renamed = stored_names_.find(item);
            renamed != stored_names_.end() && !renamed->second.contains(name))
            columns_[item->topic].insert(name);
}

void StoredText::qualify(const FromColumn& column, duckdb::optional_idx at) {
    // The column of a join's USING takes precedence over later ones anyway.
    if (at.IsValid() && column.kind != FromColumn::Kind::kMerged && column.item().has_written_name)
        qualified_[at.GetIndex()] = &column.item();
}

void StoredText::replace_name(duckdb::optional_idx at, std::string text) {
    if (at.IsValid())
        edits_[at.GetIndex()] = {source_.end_of_name(at.GetIndex()) - at.GetIndex(),
                                 std::move(text)};
}

void StoredText::replace_natural(const duckdb::JoinRef& join) {
    if (!join.query_location.IsValid() || edits_.contains(join.query_location.GetIndex())) return;
    replace_name(join.query_location, "");
    const auto quoted = [](const std::string& name) { return schema::quoted_name(name); };
    edits_[source_.end_of_join(join.query_location.GetIndex())].text +=
        join.using_columns.empty() ? " ON true"
                                   : " USING (" + joined(join.using_columns, ", ", quoted) + ')';
}

/// A full name is no qualifier once a dump has split it, so its last part becomes an alias.
std::string StoredText::qualifier_of(const FromItem& item) {
    if (item.topic.empty() || !item.ref->alias.empty() || !item.name.contains('.') ||
        !item.ref->query_location.IsValid() || named_.contains(&item))
        return item.name;
    const std::size_t at = item.ref->query_location.GetIndex();
    if (const auto known = added_aliases_.find(at); known != added_aliases_.end())
        return known->second;
    const std::string last = item.name.substr(item.name.rfind('.') + 1);
    std::string alias = last;
    while (alias.empty() || source_.mentions(alias) ||
           std::ranges::contains(added_aliases_ | std::views::values, alias))
        alias =
            (alias == last ? last + '_' + std::to_string(added_aliases_.size() + 1) : alias + '_');
    edits_[source_.end_of_name(at)].text.insert(0, " AS " + schema::quoted_name(alias));
    return added_aliases_[at] = alias;
}

ResolvedQuery StoredText::finish(std::string_view text) && {
    for (const auto& [at, item] : qualified_)
        edits_[at] = {0, schema::quoted_name(qualifier_of(*item)) + '.'};
    for (const std::string& topic : whole_rows_)
        if (has_field_) columns_[topic].insert(kRowFields);
    ResolvedQuery query{.text = {}, .columns = std::move(columns_), .is_complete = is_complete_};
    std::size_t copied = 0;
    for (const auto& [at, edit] : edits_) {
        query.text.append(text.substr(copied, at - copied));
        // Keep tokens apart, as in `SELECT"a"`.
        if (!query.text.empty() && is_letter(query.text.back()) && !edit.text.starts_with(' '))
            query.text += ' ';
        query.text += edit.text;
        copied = at + edit.size;
        if (edit.text.empty() && text.substr(copied).starts_with(' ')) ++copied;
    }
    query.text.append(text.substr(copied));
    return query;
}

}  // namespace dlog::duck
