#include "commands/index_command.h"

#include <initializer_list>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "cypher/parser/tokens.h"

namespace dlog::duck {
namespace {

/// Reads Cypher tokens, like `SqlReader` for SQL.
class CypherReader {
  public:
    explicit CypherReader(std::vector<cypher::Token> tokens) : tokens_(std::move(tokens)) {}

    /// Consumes the whole sequence of keywords and punctuation, or nothing.
    bool take(std::initializer_list<std::string_view> texts) {
        std::size_t next = next_;
        for (const std::string_view text : texts) {
            const cypher::Token& token = tokens_[next++];
            const bool is_plain = token.kind == Kind::kName || token.kind == Kind::kSign;
            if (!is_plain || !equal_ignoring_case(token.text, text)) return false;
        }
        next_ = next;
        return true;
    }
    /// Returns an empty string if the next token is not a name.
    std::string take_name() {
        const Kind kind = tokens_[next_].kind;
        return kind == Kind::kName || kind == Kind::kQuotedName ? tokens_[next_++].text : "";
    }
    bool take_end() {
        take({";"});
        return tokens_[next_].kind == Kind::kEnd;
    }

  private:
    using Kind = cypher::Token::Kind;

    std::vector<cypher::Token> tokens_;
    std::size_t next_ = 0;
};

/// Reads `[name] [IF NOT EXISTS] FOR (n:Label) ON (n.a, n.b)`.
bool read_node_index(CypherReader& reader, IndexCommand& command) {
    schema::Index& index = command.index;
    index.kind = schema::kPropertyIndex;
    const auto take_until_node = [&] {
        command.is_optional |= reader.take({"if", "not", "exists"});
        return reader.take({"for", "("});
    };
    if (!take_until_node()) {
        index.name = reader.take_name();
        if (!take_until_node()) return false;
    }
    const std::string node = reader.take_name();
    if (node.empty() || !reader.take({":"})) return false;
    index.label = reader.take_name();
    if (index.label.empty() || !reader.take({")", "on", "("})) return false;
    do {
        const std::string variable = reader.take_name();
        if (variable.empty() || !reader.take({"."})) return false;
        if (variable != node)
            command.rejection = {.sqlstate = sqlstate::kSyntaxError,
                                 .message = "variable `" + variable +
                                            "` is not defined: FOR names the node `" + node + '`'};
        if (index.columns.emplace_back(schema::IndexColumn{reader.take_name()}).name.empty())
            return false;
    } while (reader.take({","}));
    return reader.take({")"});
}

}  // namespace

std::optional<IndexCommand> read_cypher_index_command(std::string graph, std::string_view text) {
    // Fast path: avoids tokenizing most queries a second time.
    if (!lower_ascii(text).contains("index")) return std::nullopt;
    auto tokens = cypher::read_tokens(text);
    if (!tokens) return std::nullopt;
    CypherReader reader(*std::move(tokens));
    IndexCommand command{.table = std::move(graph)};
    if (reader.take({"drop", "index"})) {
        command.is_drop = true;
        command.index.name = reader.take_name();
        if (command.index.name.empty()) return std::nullopt;
        command.is_optional = reader.take({"if", "exists"});
    } else {
        // RANGE is Neo4j's name for the default index type.
        const bool is_create =
            reader.take({"create", "index"}) || reader.take({"create", "range", "index"});
        if (!is_create || !read_node_index(reader, command)) return std::nullopt;
    }
    return reader.take_end() ? std::optional(std::move(command)) : std::nullopt;
}

}  // namespace dlog::duck
