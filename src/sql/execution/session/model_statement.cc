#include "session/model_statement.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/sqlstate.h"
#include "duck/duckdb.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

/// The tokens of an SQL string, without comments.
class ModelTokens {
  public:
    explicit ModelTokens(const std::string& text) : text_(text) {
        for (const auto& token : duckdb::Parser::Tokenize(text))
            if (token.type != duckdb::SimplifiedTokenType::SIMPLIFIED_TOKEN_COMMENT)
                starts_.push_back(token.start);
    }

    std::size_t size() const { return starts_.size(); }
    /// Returns the token's byte offset, or the text's length if `at` is past the last token.
    std::size_t start(std::size_t at) const { return at < size() ? starts_[at] : text_.size(); }
    bool is(std::size_t at, std::string_view word) const {
        if (at >= size()) return false;
        const std::string_view rest = std::string_view(text_).substr(starts_[at]);
        return duckdb::StringUtil::CIEquals(std::string(rest.substr(0, word.size())),
                                            std::string(word)) &&
               (rest.size() == word.size() || !is_of_word(word.back()) ||
                !is_of_word(rest[word.size()]));
    }

  private:
    static bool is_of_word(char c) {
        return duckdb::StringUtil::CharacterIsAlphaNumeric(c) || c == '_';
    }

    const std::string& text_;
    std::vector<std::size_t> starts_;
};

/// A data model: a kind of table with a fixed set of columns.
struct Model {
    std::string_view word;     ///< the keyword after CREATE
    std::string_view columns;  ///< the table's column definitions
    std::string_view settings;
};

constexpr std::array kModels{
    Model{.word = "documents",
          .columns = "id VARCHAR PRIMARY KEY, doc JSON",
          .settings = "model = 'document'"},
    // Each term is an IRI, blank node or literal in N-Triples syntax. The default graph's name is
    // empty.
    Model{.word = "facts",
          .columns = "subject VARCHAR, predicate VARCHAR, object VARCHAR, graph VARCHAR, "
                     "periods JSON, author VARCHAR, source VARCHAR, "
                     "PRIMARY KEY (subject, predicate, object, graph)",
          .settings = "model = 'facts', \"min.compaction.lag.ms\" = '9223372036854775807'"},
    // A node has labels. A relationship has a type and the ids of its start and end nodes.
    Model{.word = "graph",
          .columns = "id BIGINT PRIMARY KEY, labels VARCHAR[], type VARCHAR, "
                     "\"from\" BIGINT, \"to\" BIGINT, props JSON",
          .settings = "model = 'graph'"},
};

}  // namespace

std::string expand_models(std::string text, RewritePropertyGraph rewrite_property_graph) {
    const std::string lower = duckdb::StringUtil::Lower(text);
    if (std::ranges::none_of(kModels, [&](const Model& m) { return lower.contains(m.word); }))
        return text;
    const ModelTokens tokens(text);
    std::string expanded;
    std::size_t copied = 0;
    const auto replace = [&](std::size_t from, std::size_t to, std::string_view with) {
        expanded += text.substr(copied, from - copied);
        expanded += with;
        copied = to;
    };
    for (std::size_t at = 0; at + 2 < tokens.size(); ++at) {
        const bool begins = at == 0 || tokens.is(at - 1, ";");
        if (!begins || !tokens.is(at, "create")) continue;
        if (tokens.is(at + 1, "property") && tokens.is(at + 2, "graph")) {
            if (rewrite_property_graph == nullptr)
                raise(sqlstate::kFeatureNotSupported,
                      "CREATE PROPERTY GRAPH requires the graphs feature, which this build lacks");
            std::size_t end = at;
            while (end < tokens.size() && !tokens.is(end, ";")) ++end;
            const std::size_t from = tokens.start(at);
            replace(from, tokens.start(end),
                    rewrite_property_graph(text.substr(from, tokens.start(end) - from)));
            continue;
        }
        const auto* const model = std::ranges::find_if(
            kModels, [&](const Model& one) { return tokens.is(at + 1, one.word); });
        if (model == kModels.end()) continue;
        replace(tokens.start(at + 1), tokens.start(at + 2), "TABLE ");
        std::size_t name = at + 2;
        if (tokens.is(name, "if")) name += 3;  // IF NOT EXISTS
        while (tokens.is(name + 1, ".")) name += 2;
        const std::size_t options = name + 1;
        const bool has_options = tokens.is(options, "with") && tokens.is(options + 1, "(");
        const std::string table =
            " (" + std::string(model->columns) + ") WITH (" + std::string(model->settings);
        replace(tokens.start(options), tokens.start(options + (has_options ? 2 : 0)),
                table + (has_options ? ", " : ")"));
    }
    return expanded + text.substr(copied);
}

}  // namespace dlog::duck
