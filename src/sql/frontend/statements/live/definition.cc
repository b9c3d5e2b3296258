#include "statements/live/definition.h"

#include <utility>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "schema/live.h"
#include "schema/sql_parts.h"

namespace dlog::live {

namespace {

std::unexpected<contract::Error> no_syntax(std::string message, std::string hint) {
    return contract::fail(sqlstate::kSyntaxError, std::move(message), std::move(hint));
}

std::unexpected<contract::Error> no_emit() {
    return no_syntax("EMIT must appear once, at the end of the query",
                     "Write EMIT CHANGES, or EMIT FINAL WITHIN INTERVAL '10' SECOND.");
}

/// Copies tokens with the whitespace and comments between them, except where a clause was removed.
class TextCopy {
  public:
    void add(std::string& to, std::string_view token) {
        if (!to.empty()) to += end_ == nullptr ? " " : std::string_view(end_, token.data());
        to += token;
        end_ = token.data() + token.size();
    }
    void cut() { end_ = nullptr; }

  private:
    const char* end_ = nullptr;
};

}  // namespace

contract::Result<Definition> read_definition(std::string_view text) {
    Definition definition{.query = ""};
    const schema::LiveQueryParts parts = schema::split_live_query(text);
    DLOG_TRY_ASSIGN(NamedValues given, parse_named_values(parts.options));
    DLOG_TRY_ASSIGN(definition.options, take_options(given));
    if (!given.empty()) return no_syntax("unknown option " + given.begin()->first, "");
    SqlReader reader(parts.query);
    TextCopy copy;
    std::string* part = &definition.query;
    int depth = 0;
    while (!reader.is_at_end()) {
        const SqlToken token = reader.peek();
        if (depth == 0 && definition.target.empty() && reader.take({"into"})) {
            definition.target = joined(schema::take_dotted_names(reader), ".");
            if (definition.target.empty()) return no_syntax("INTO needs a topic's name", "");
            copy.cut();
        } else if (SqlReader ahead = reader; depth == 0 && (reader.take({"emit", "changes"}) ||
                                                            reader.take({"emit", "final"}))) {
            if (part != &definition.query) return no_emit();
            definition.is_final = ahead.take({"emit", "final"});
            part = reader.take({"within"}) ? &definition.within : nullptr;
            if (part != nullptr && reader.is_at_end()) return no_emit();
        } else {
            if (part == nullptr) return no_emit();
            depth += token.is_sign('(') ? 1 : token.is_sign(')') ? -1 : 0;
            copy.add(*part, token.text);
            reader.skip();
        }
    }
    if (definition.query.empty()) return no_syntax("a SELECT is missing", "");
    return definition;
}

std::string definition_text(const Definition& definition) {
    const std::string options = options_text(definition.options);
    return (options.empty() ? "" : "OPTIONS (" + options + ") ") + query_text(definition);
}

std::string query_text(const Definition& definition) {
    std::string text = definition.query;
    if (!definition.target.empty()) text = "INTO " + in_quotes(definition.target, '"') + ' ' + text;
    if (definition.closes_windows()) text += definition.is_final ? " EMIT FINAL" : " EMIT CHANGES";
    if (!definition.within.empty()) text += " WITHIN " + definition.within;
    return text;
}

}  // namespace dlog::live
