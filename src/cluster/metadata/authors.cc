#include "metadata/authors.h"

#include <set>
#include <string_view>
#include <utility>

#include "metadata/features.h"
#include "metadata/state.h"
#include "schema/authors.h"
#include "schema/columns.h"

namespace dlog::metadata {
namespace {

constexpr std::size_t kAuthorsBytesMax = 32'767;

std::string_view setting_or_empty(const ConfigMap& topic, std::string_view name) {
    const auto found = topic.find(name);
    return found == topic.end() ? std::string_view() : found->second;
}

std::set<std::string> sql_definitions(const ConfigMap& topic) {
    std::set<std::string> definitions = {std::string(setting_or_empty(topic, "view"))};
    if (const auto columns = schema::parse_columns(setting_or_empty(topic, schema::kSetting)))
        for (const schema::Column& column : *columns) definitions.insert(column.default_value);
    definitions.erase("");
    return definitions;
}

}  // namespace

std::expected<void, std::string> record_authors(const State& state, const Author& author,
                                                const ConfigMap& present, ConfigMap& next) {
    const std::string name(schema::kAuthorsSetting);
    const std::string_view stored = setting_or_empty(present, name);
    const std::string_view given = setting_or_empty(next, name);
    const bool names_others = author.may_add_others && !given.empty() && given != stored;
    const bool rewrites_all = names_others || (!stored.empty() && !next.contains(name));
    const auto kept = rewrites_all ? std::set<std::string>() : sql_definitions(present);
    const schema::AuthorList known(names_others ? given : rewrites_all ? "" : stored);

    schema::AuthorList list;
    for (const std::string& sql : sql_definitions(next)) {
        schema::Authors authors = known.of(sql);
        const bool is_replaced = names_others && author.is_super && !authors.empty();
        if (!kept.contains(sql) && !is_replaced && !author.user.empty())
            authors.insert(author.user);
        list.add(sql, authors);
    }
    std::string text = list.text();
    if (text.size() > kAuthorsBytesMax)
        return std::unexpected(
            "Configuration sql.authors would exceed 32767 bytes: the topic has too many defaults, "
            "or their authors are in too many groups.");
    next.erase(name);
    if (!text.empty() && state.feature_level() >= kAuthorsLevel) next[name] = std::move(text);
    return {};
}

}  // namespace dlog::metadata
