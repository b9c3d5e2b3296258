#include "duck/index_command.h"

#include <initializer_list>
#include <utility>

#include "base/ascii.h"
#include "base/sql_reader.h"
#include "cypher/tokens.h"

namespace dlog::duck {
namespace {

using Refusal = std::optional<engine::Error>;

engine::Error not_possible(std::string message, std::string hint) {
    return {.sqlstate = "0A000", .message = std::move(message), .hint = std::move(hint)};
}

engine::Error syntax_error(const SqlReader& reader) {
    return {.sqlstate = "42601",
            .message = reader.is_at_end()
                           ? "syntax error at end of input"
                           : "syntax error at or near \"" + std::string(reader.peek().text) + '"'};
}

Refusal expect_end(SqlReader& reader) {
    while (reader.take_sign(';')) {
    }
    return reader.is_at_end() ? Refusal() : syntax_error(reader);
}

/// Takes `dlog.public.` or a part of it. Returns false if another name stands before a dot.
bool take_schema(SqlReader& reader) {
    for (SqlReader ahead = reader;; reader = ahead) {
        const auto name = ahead.take_name();
        if (!name || !ahead.take_sign('.')) return true;
        const std::string lower = lower_ascii(*name);
        if (lower != "dlog" && lower != "public" && lower != "main") return false;
    }
}

/// In lower case unless it stands in quotes, as in PostgreSQL.
std::optional<std::string> take_index_name(SqlReader& reader) {
    std::string name = reader.peek().value();
    return reader.take_name() ? std::optional(std::move(name)) : std::nullopt;
}

Refusal read_column(SqlReader& reader, schema::Index& index) {
    const bool is_expression = reader.peek().is_sign('(');
    auto name = reader.take_name();
    if (!name && !is_expression) return syntax_error(reader);
    const SqlToken next = reader.peek();
    if (next.kind == SqlToken::Kind::kSign && !next.is_sign(',') && !next.is_sign(')'))
        return not_possible("an index of an expression is not possible",
                            "Keep the expression's value in a column, and make an index of that.");
    if (reader.take({"collate"}))
        return not_possible("an index has texts in the order of their bytes", "Leave out COLLATE.");
    // Django sends these. They ask for the order of bytes, which each index has.
    if (!reader.take({"text_pattern_ops"})) reader.take({"varchar_pattern_ops"});
    schema::read_index_order(reader,
                             index.columns.emplace_back(schema::IndexColumn{*std::move(name)}));
    if (reader.peek().kind != SqlToken::Kind::kWord || !reader.peek().value().ends_with("_ops"))
        return {};
    return not_possible("there is no operator class " + reader.peek().value(), "Leave it out.");
}

Refusal read_method(SqlReader& reader, schema::Index& index) {
    index.kind = schema::kBtreeIndex;
    if (!reader.take({"using"})) return {};
    const auto kind = reader.take_name();
    if (!kind) return syntax_error(reader);
    index.kind = lower_ascii(*kind);
    if (index.kind == schema::kBtreeIndex || index.kind == schema::kHashIndex) return {};
    if (index.kind != schema::kPropertyIndex)
        return not_possible("there are no indexes of the kind " + index.kind,
                            "Leave out USING. An index serves =, IN, ranges and ORDER BY.");
    index.label = reader.take_name().value_or("");
    return index.label.empty() ? syntax_error(reader) : Refusal();
}

/// Reads what follows the name of the table.
Refusal read_definition(SqlReader& reader, schema::Index& index) {
    if (auto refusal = read_method(reader, index)) return refusal;
    if (!reader.take_sign('(')) return syntax_error(reader);
    do {
        if (auto refusal = read_column(reader, index)) return refusal;
    } while (reader.take_sign(','));
    if (!reader.take_sign(')')) return syntax_error(reader);
    if (reader.take({"where"}))
        return not_possible("a partial index is not possible",
                            "Leave out WHERE, and put its columns first in the index.");
    if (reader.take({"include"}))
        return not_possible("an index holds no values: it leads to the rows", "Leave out INCLUDE.");
    for (const std::string_view word : {"with", "tablespace"})
        if (reader.take({word}))
            return not_possible("an index is not stored, so it has no settings for that",
                                "Leave out " + upper_ascii(word) + '.');
    return expect_end(reader);
}

std::optional<IndexCommand> read_create(SqlReader& reader, bool is_unique) {
    IndexCommand command;
    // No statement ever waits for an index.
    reader.take({"concurrently"});
    command.is_optional = reader.take({"if", "not", "exists"});
    if (command.is_optional && reader.peek().is("on")) command.refusal = syntax_error(reader);
    if (!reader.peek().is("on")) command.index.name = take_index_name(reader).value_or("");
    if (!reader.take({"on"})) return std::nullopt;
    reader.take({"only"});
    if (!take_schema(reader)) return std::nullopt;
    command.table = reader.take_name().value_or("");
    if (command.table.empty()) return std::nullopt;
    if (!command.refusal) command.refusal = read_definition(reader, command.index);
    if (is_unique)
        command.refusal = not_possible(
            "a UNIQUE index is not possible: other clients write to the topic too",
            "Leave out UNIQUE. Only the PRIMARY KEY of a table keeps its values apart.");
    return command;
}

std::optional<IndexCommand> read_drop(SqlReader& reader) {
    IndexCommand command{.is_drop = true};
    reader.take({"concurrently"});
    command.is_optional = reader.take({"if", "exists"});
    do {
        auto name = take_schema(reader) ? take_index_name(reader) : std::nullopt;
        if (!name) return std::nullopt;
        command.names.push_back(*std::move(name));
    } while (reader.take_sign(','));
    // CASCADE and RESTRICT have no effect, because no other object can depend on an index.
    if (!reader.take({"cascade"})) reader.take({"restrict"});
    command.refusal = expect_end(reader);
    return command;
}

/// Reads `ALTER TABLE name ADD` with a constraint, which no topic can be given later.
std::optional<IndexCommand> read_added_constraint(SqlReader& reader) {
    reader.take({"if", "exists"});
    reader.take({"only"});
    auto table = take_schema(reader) ? reader.take_name() : std::nullopt;
    if (!table || !reader.take({"add"})) return std::nullopt;
    if (reader.take({"constraint"})) reader.take_name();
    IndexCommand command{.table = *std::move(table)};
    if (reader.take({"primary", "key"}))
        command.refusal = not_possible(
            "a PRIMARY KEY cannot be added to a table that exists",
            "Create a new table with the key, and fill it with INSERT INTO ... SELECT.");
    else if (reader.take({"unique"}))
        command.refusal = not_possible(
            "a UNIQUE constraint is not possible: other clients write to the topic too",
            "Leave it out. Only the PRIMARY KEY of a table keeps its values apart; CREATE INDEX "
            "makes searches fast.");
    else if (reader.take({"check"}) || reader.take({"foreign", "key"}))
        command.refusal = not_possible(
            "a topic checks no constraints but PRIMARY KEY and NOT NULL: other clients write to it "
            "too",
            "Leave this statement out.");
    return command.refusal ? std::optional(std::move(command)) : std::nullopt;
}

/// Like `SqlReader`, for the tokens of Cypher.
class CypherReader {
  public:
    explicit CypherReader(std::vector<cypher::Token> tokens) : tokens_(std::move(tokens)) {}

    /// Takes all of these words and signs, or none.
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
    /// Empty if there is none.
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
            command.refusal = {.sqlstate = "42601",
                               .message = "variable `" + variable +
                                          "` is not defined: FOR calls the node `" + node + '`'};
        if (index.columns.emplace_back(schema::IndexColumn{reader.take_name()}).name.empty())
            return false;
    } while (reader.take({","}));
    return reader.take({")"});
}

}  // namespace

std::optional<IndexCommand> read_sql_index_command(std::string_view text) {
    SqlReader reader(text);
    if (reader.take({"create", "index"})) return read_create(reader, false);
    if (reader.take({"create", "unique", "index"})) return read_create(reader, true);
    if (reader.take({"drop", "index"})) return read_drop(reader);
    if (reader.take({"alter", "table"})) return read_added_constraint(reader);
    if (reader.take({"alter", "index"}))
        return IndexCommand{.refusal = not_possible("an index cannot be renamed or changed",
                                                    "Use DROP INDEX, then CREATE INDEX.")};
    if (reader.take({"reindex"}))
        return IndexCommand{.refusal = not_possible(
                                "REINDEX is not needed",
                                "Leave it out: the node keeps its indexes in order by itself.")};
    return std::nullopt;
}

std::optional<IndexCommand> read_cypher_index_command(std::string graph, std::string_view text) {
    // Spares nearly all queries a second reading.
    if (!lower_ascii(text).contains("index")) return std::nullopt;
    auto tokens = cypher::read_tokens(text);
    if (!tokens) return std::nullopt;
    CypherReader reader(*std::move(tokens));
    IndexCommand command{.table = std::move(graph), .is_cypher = true};
    if (reader.take({"drop", "index"})) {
        command.is_drop = true;
        if (command.names.emplace_back(reader.take_name()).empty()) return std::nullopt;
        command.is_optional = reader.take({"if", "exists"});
    } else {
        // RANGE is Neo4j's name for the kind that an index has by default.
        const bool is_create =
            reader.take({"create", "index"}) || reader.take({"create", "range", "index"});
        if (!is_create || !read_node_index(reader, command)) return std::nullopt;
    }
    return reader.take_end() ? std::optional(std::move(command)) : std::nullopt;
}

}  // namespace dlog::duck
