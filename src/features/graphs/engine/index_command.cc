#include "graphs/engine/index_command.h"

#include <initializer_list>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "graphs/cypher/parser/tokens.h"

namespace dlog::duck {
namespace {

/// Each `take` function consumes tokens only if they match.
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

/// Reads `[name] [IF NOT EXISTS]`, and the FOR or ON after it.
bool read_index_name(CypherReader& reader, IndexCommand& command) {
    const auto take_until_target = [&] {
        command.is_optional |= reader.take({"if", "not", "exists"});
        return reader.take({"for"}) || reader.take({"on"});
    };
    if (take_until_target()) return true;
    command.index.name = reader.take_name();
    return take_until_target();
}

/// Reads `n.a, n.b`, or `a, b` if `node` is empty.
bool read_properties_of(const std::string& node, CypherReader& reader, IndexCommand& command) {
    do {
        const std::string variable = node.empty() ? "" : reader.take_name();
        if (!node.empty() && (variable.empty() || !reader.take({"."}))) return false;
        if (variable != node)
            command.rejection = {.sqlstate = sqlstate::kSyntaxError,
                                 .message = "variable `" + variable +
                                            "` is not defined: FOR names the node `" + node + '`'};
        const std::string name = reader.take_name();
        if (name.empty()) return false;
        command.index.columns.push_back({name});
    } while (reader.take({","}));
    return true;
}

/// Reads `(n:Label) ON (n.a)` for an index, and `(n:Label) REQUIRE n.a IS UNIQUE` for a constraint.
/// Scripts for Neo4j 3 have `:Label(a)` and ASSERT instead.
bool read_index_target(CypherReader& reader, IndexCommand& command) {
    const bool has_node = reader.take({"("});
    const std::string node = has_node ? reader.take_name() : "";
    if ((has_node && node.empty()) || !reader.take({":"})) return false;
    command.index.kind = schema::kPropertyIndex;
    command.index.label = reader.take_name();
    if (command.index.label.empty() || (has_node && !reader.take({")"}))) return false;
    if (!command.is_constraint) {
        return (!has_node || reader.take({"on"})) && reader.take({"("}) &&
               read_properties_of(node, reader, command) && reader.take({")"});
    }
    if (!has_node || !(reader.take({"require"}) || reader.take({"assert"}))) return false;
    const bool has_brackets = reader.take({"("});
    return read_properties_of(node, reader, command) && (!has_brackets || reader.take({")"})) &&
           (reader.take({"is", "unique"}) || reader.take({"is", "node", "unique"}));
}

}  // namespace

std::optional<IndexCommand> read_cypher_index_command(std::string graph, std::string_view text) {
    // Fast path: avoids tokenizing most queries a second time.
    const std::string lower = lower_ascii(text);
    if (!lower.contains("index") && !lower.contains("constraint")) return std::nullopt;
    auto tokens = cypher::read_tokens(text);
    if (!tokens) return std::nullopt;
    CypherReader reader(*std::move(tokens));
    IndexCommand command{.is_drop = reader.take({"drop"}), .table = std::move(graph)};
    if (!command.is_drop && !reader.take({"create"})) return std::nullopt;
    command.is_constraint = reader.take({"constraint"});
    // RANGE is Neo4j's name for the default index type.
    if (!command.is_constraint && !reader.take({"index"}) && !reader.take({"range", "index"}))
        return std::nullopt;
    if (command.is_drop) {
        command.index.name = reader.take_name();
        if (command.index.name.empty()) return std::nullopt;
        command.is_optional = reader.take({"if", "exists"});
    } else if (!read_index_name(reader, command) || !read_index_target(reader, command)) {
        return std::nullopt;
    }
    return reader.take_end() ? std::optional(std::move(command)) : std::nullopt;
}

}  // namespace dlog::duck
