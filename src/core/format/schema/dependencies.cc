#include "schema/dependencies.h"

#include <utility>

#include "base/result.h"
#include "schema/authors.h"

namespace dlog::schema {
namespace {

/// These bound the work and the text that a forged record causes in other users' sessions.
constexpr std::size_t kTopicNameBytesMax = 249;
constexpr std::size_t kSpellingsMax = 8;

}  // namespace

std::string dependencies_text(const Dependencies& dependencies) {
    if (dependencies == Dependencies()) return {};
    std::vector<Comment> lines = {{"sql", "hash", dependencies.sql_hash}};
    for (const Dependency& object : dependencies.objects) {
        lines.push_back(
            {object.is_approximate ? "approximate" : "object", object.written, object.topic});
        for (const auto& [written, member] : object.columns)
            lines.push_back({"column", written, member == written ? "" : member});
    }
    return comments_text(lines);
}

std::expected<Dependencies, std::string> parse_dependencies(std::string_view text) {
    DLOG_TRY_ASSIGN(const std::vector<Comment> lines, parse_comments(text));
    Dependencies all;
    for (const auto& [kind, name, value] : lines) {
        if (kind == "sql")
            all.sql_hash = value;
        else if ((kind == "object" || kind == "approximate") && !value.empty())
            all.objects.push_back({name, value, {}, kind == "approximate"});
        else if (kind == "column" && !all.objects.empty())
            all.objects.back().columns.push_back({name, value.empty() ? name : value});
        else
            return std::unexpected("it must list objects, each followed by its columns");
    }
    std::map<std::string_view, std::size_t> spellings;
    for (const Dependency& object : all.objects)
        if (object.topic.size() > kTopicNameBytesMax || ++spellings[object.topic] > kSpellingsMax)
            return std::unexpected("it has a name that is too long, or that is repeated too often");
    return all;
}

std::string dependencies_setting(std::string_view sql, std::vector<Dependency> objects) {
    return dependencies_text({definition_hash(sql), std::move(objects)});
}

bool describes(const Dependencies& dependencies, std::string_view sql) {
    return !dependencies.sql_hash.empty() && dependencies.sql_hash == definition_hash(sql);
}

std::map<std::string, std::string> settings_after(const Renames& renames, Dependencies dependencies,
                                                  std::vector<LiveInput> inputs) {
    const auto follow = [&](auto& objects) {
        bool has_changed = false;
        for (auto& object : objects) {
            const auto renamed = renames.find(object.topic);
            if (renamed == renames.end()) continue;
            object.topic = renamed->second;
            has_changed = true;
        }
        return has_changed;
    };
    std::map<std::string, std::string> settings;
    if (follow(dependencies.objects))
        settings.emplace(kDependenciesSetting, dependencies_text(dependencies));
    if (follow(inputs)) settings.emplace(kLiveInputsSetting, inputs_text(inputs));
    return settings;
}

}  // namespace dlog::schema
