#include "transfer/referenced_topics.h"

#include <algorithm>

#include "base/sql_lexer.h"
#include "schema/attached_topics.h"
#include "schema/constraints.h"
#include "schema/live.h"
#include "schema/metric_packs.h"
#include "schema/sequence.h"
#include "transfer/describe_configs.h"

namespace dlog::transfer {

namespace {

/// After one of these keywords, a comma no longer separates tables.
constexpr std::string_view kOtherClauses[] = {"select", "group", "order", "window", "values"};

/// Returns the last part of the next name, or an empty string if a function or a subquery follows.
std::string peek_relation(SqlLexer lexer) {
    for (;;) {
        const SqlToken name = lexer.next();
        if (name.kind != SqlToken::Kind::kWord && name.kind != SqlToken::Kind::kName) return {};
        const SqlToken next = lexer.next();
        if (next.is_sign('(') || name.is("select")) return {};
        if (!next.is_sign('.')) return name.value();
    }
}

}  // namespace

std::string target_of(const TopicDefinition& definition) {
    return schema::live_target_of(value_in(definition.settings, schema::kLiveQuerySetting));
}

bool is_pack_topic(const TopicDefinition& definition) {
    return definition.name == schema::kPackTopic &&
           definition.settings.contains(schema::kPackSourceSetting);
}

bool is_part_of(const TopicDefinition& needed, const std::string& topic) {
    if (std::ranges::count(schema::attached_topics(topic), needed.name) > 0) return true;
    if (is_pack_topic(needed)) return topic == schema::kPackedTopic;
    const auto sequence =
        schema::parse_sequence(value_in(needed.settings, schema::kSequenceSetting));
    return sequence && sequence->owner_table == topic;
}

std::vector<std::string> relations_in(std::string_view query) {
    std::vector<std::string> names;
    // One entry for each open parenthesis.
    std::vector<bool> is_in_from = {false};
    bool is_table_next = false;
    SqlLexer lexer(query);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next()) {
        if (token.is_sign('(')) is_in_from.push_back(is_table_next);
        if (token.is_sign(')') && is_in_from.size() > 1) is_in_from.pop_back();
        if (token.is("from")) is_in_from.back() = true;
        if (std::ranges::any_of(kOtherClauses, [&](auto word) { return token.is(word); })) {
            is_in_from.back() = false;
        }
        is_table_next = token.is("from") || token.is("join") ||
                        (is_in_from.back() && (token.is_sign(',') || token.is_sign('(')));
        if (is_table_next) names.push_back(peek_relation(lexer));
    }
    std::erase(names, "");
    return names;
}

}  // namespace dlog::transfer
