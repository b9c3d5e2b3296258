#include "graphs/sparql/fact_record.h"

#include "base/json_text.h"

namespace dlog::sparql {

std::string record_key(const Fact& fact) {
    std::string key;
    for (const std::string* const term :
         {&fact.subject, &fact.predicate, &fact.object, &fact.graph}) {
        key += key.empty() ? '[' : ',';
        append_json_string(key, *term);
    }
    return key + ']';
}

std::string record_value(const Fact& fact, std::string_view author, std::string_view source) {
    std::string value;
    const auto add = [&](std::string_view name, std::string_view text) {
        value += value.empty() ? '{' : ',';
        append_json_string(value, name);
        value += ':';
        append_json_string(value, text);
    };
    add("subject", fact.subject);
    add("predicate", fact.predicate);
    add("object", fact.object);
    add("graph", fact.graph);
    if (!author.empty()) add("author", author);
    if (!source.empty()) add("source", source);
    return value + '}';
}

}  // namespace dlog::sparql
