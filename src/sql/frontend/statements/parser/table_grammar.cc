// CREATE TABLE, the actions of ALTER TABLE, and CREATE INDEX.

#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/quotes.h"
#include "schema/authors.h"
#include "schema/sql_parts.h"
#include "statements/parser/fragments.h"
#include "statements/parser/grammar.h"

namespace dlog::parser {
namespace {

// ---- Columns and constraints

bool ends_type(const SqlReader& reader) {
    const SqlToken& token = reader.peek();
    return token.is("using") || token.is("as") || ends_default(reader);
}

void read_collation(Tokens& tokens) {
    if (!tokens.take({"collate"})) return;
    if (tokens.take({"pg_catalog"})) tokens.take_sign('.');
    if (const std::string name = tokens.name(); name != "default" && name != "C" && name != "POSIX")
        tokens.reject("column collations are not supported: text is sorted in byte order",
                      "Omit COLLATE here, and specify it in ORDER BY.");
}

/// Reads the clause after GENERATED.
Identity read_identity(Tokens& tokens) {
    Identity identity{.is_always = tokens.take({"always"})};
    if (!identity.is_always) tokens.expect_words({"by", "default"});
    tokens.expect_words({"as"});
    tokens.expect_words({"identity"});
    if (!tokens.take_sign('(')) return identity;
    tokens.expect(parser::read_sequence_options(tokens, identity.options));
    tokens.expect_sign(')');
    return identity;
}

std::string read_constraint_name(Tokens& tokens) {
    return tokens.take({"constraint"}) ? tokens.name() : "";
}

/// `column` is as for `schema::read_constraint`.
schema::Constraint read_constraint(Tokens& tokens, std::string name, std::string_view column = {}) {
    if (tokens.is_at({"exclude"}))
        tokens.reject("EXCLUDE constraints are not supported", "Use UNIQUE or CHECK.");
    const SqlReader start = tokens.ahead();
    auto constraint = schema::read_constraint(tokens, column);
    tokens.expect(constraint.has_value());
    if (!constraint) return {};
    constraint->name = std::move(name);
    constraint->condition = tokens.stored(constraint->condition);
    if (constraint->kind == schema::ConstraintKind::kForeignKey)
        constraint->table = tokens.reread(start, {"references"},
                                          [&] { return tokens.relation(names::Role::kTarget); });
    return *std::move(constraint);
}

bool is_at_table_constraint(const Tokens& tokens) {
    SqlReader ahead = tokens.ahead();
    return is_at_constraint(tokens) ||
           (ahead.take({"exclude"}) && (ahead.take({"using"}) || ahead.take_sign('(')));
}

void expect_no_computed_column(Tokens& tokens, const Column& column) {
    if (tokens.is_at({"as"}))
        tokens.fail(sqlstate::kSyntaxError,
                    "syntax error in generated column " + in_quotes(column.name, '"'),
                    "Write NAME TYPE GENERATED ALWAYS AS (expression) STORED, or VIRTUAL.");
}

/// Reads one attribute or constraint after the column's type. `is_nullable` says that it has NULL.
void read_attribute(Tokens& tokens, Column& column, bool& is_nullable) {
    const auto expect_first = [&](bool is_first, const char* problem) {
        if (!is_first)
            tokens.fail(sqlstate::kSyntaxError,
                        problem + (" for column " + in_quotes(column.name, '"')));
    };
    // An attribute such as NOT NULL does not keep its name.
    std::string name = read_constraint_name(tokens);
    expect_no_computed_column(tokens, column);
    if (tokens.take({"not", "null"})) {
        column.is_required = true;
    } else if (tokens.take({"null"})) {
        is_nullable = true;
    } else if (tokens.take({"default"})) {
        expect_first(column.default_value.empty(), "multiple default values specified");
        column.default_value = tokens.stored(tokens.expression(ends_default));
    } else if (tokens.take({"member"})) {
        column.member = tokens.string();
        tokens.expect(!column.member.empty());
    } else if (tokens.is_at({"collate"})) {
        read_collation(tokens);
    } else if (auto generation = schema::take_generation(tokens)) {
        expect_first(!column.generation, "multiple generation clauses specified");
        generation->expression = tokens.stored(generation->expression);
        column.generation = std::move(generation);
    } else if (tokens.take({"generated"})) {
        expect_first(!column.identity, "multiple identity specifications");
        column.identity = read_identity(tokens);
    } else {
        column.constraints.push_back(read_constraint(tokens, std::move(name), column.name));
    }
    expect_first(!is_nullable || (!column.is_required && !column.identity),
                 "conflicting NULL/NOT NULL declarations");
}

Column read_column(Tokens& tokens) {
    Column column{.name = tokens.name()};
    expect_no_computed_column(tokens, column);
    column.type = read_type(tokens);
    for (bool is_nullable = false; tokens.is_at_word();)
        read_attribute(tokens, column, is_nullable);
    return column;
}

// ---- CREATE TABLE

Like read_like(Tokens& tokens) {
    constexpr std::array<std::string_view, 9> kParts = {"comments", "compression", "constraints",
                                                        "defaults", "generated",   "identity",
                                                        "indexes",  "statistics",  "storage"};
    Like like{.source = tokens.relation(names::Role::kUse)};
    for (bool includes = false;
         (includes = tokens.take({"including"})) || tokens.take({"excluding"}); tokens.skip()) {
        const auto is_named = [&](std::string_view part) {
            return tokens.is_at({part}) || tokens.is_at({"all"});
        };
        tokens.expect(std::ranges::any_of(kParts, is_named));
        for (const std::string_view part : kParts) {
            if (is_named(part) && includes) like.parts.insert(part);
            if (is_named(part) && !includes) like.parts.erase(part);
        }
    }
    return like;
}

void read_elements(Tokens& tokens, CreateTable& table) {
    tokens.expect_sign('(');
    while (!tokens.is_at_end() && !tokens.peek().is_sign(')')) {
        if (tokens.take({"like"}))
            table.elements.emplace_back(read_like(tokens));
        else if (is_at_table_constraint(tokens))
            table.elements.emplace_back(read_constraint(tokens, read_constraint_name(tokens)));
        else
            table.elements.emplace_back(read_column(tokens));
        if (!tokens.take_sign(',')) break;
    }
    tokens.expect_sign(')');
}

Setting read_setting(Tokens& tokens) {
    const auto literal = schema::take_string(tokens);
    Setting setting{.name = literal ? *literal : tokens.name()};
    while (tokens.take_sign('.')) setting.name += '.' + tokens.name();
    if (!tokens.take_sign('=')) return setting;
    setting.value = tokens.expression();
    SqlReader simple(setting.value);
    auto value = simple.take_name();
    if (!value) value = schema::take_string(simple);
    setting.is_expression = !value || !simple.is_at_end();
    setting.value = setting.is_expression ? tokens.stored(setting.value) : value.value_or("");
    return setting;
}

/// A data model: a kind of table with a fixed set of columns.
struct Model {
    std::string_view keyword;
    std::string_view elements;
    std::string_view settings;
};

constexpr std::array kModels{
    Model{.keyword = "documents",
          .elements = "(id VARCHAR PRIMARY KEY, doc JSON)",
          .settings = "(model = 'document')"},
    // Each term is an IRI, blank node or literal in N-Triples syntax. The default graph's name is
    // empty.
    Model{.keyword = "facts",
          .elements = "(subject VARCHAR, predicate VARCHAR, object VARCHAR, graph VARCHAR, "
                      "periods JSON, author VARCHAR, source VARCHAR, "
                      "PRIMARY KEY (subject, predicate, object, graph))",
          .settings = "(model = 'facts', \"min.compaction.lag.ms\" = '9223372036854775807')"},
    // A node has labels. A relationship has a type and the ids of its start and end nodes.
    Model{.keyword = "graph",
          .elements = "(id BIGINT PRIMARY KEY, labels VARCHAR[], type VARCHAR, "
                      "\"from\" BIGINT, \"to\" BIGINT, props JSON)",
          .settings = "(model = 'graph')"},
};

// ---- ALTER TABLE

Action reject_table_action(Tokens& tokens) {
    tokens.expect(tokens.is_at_word());
    tokens.reject("unsupported ALTER TABLE action: " + upper_ascii(tokens.peek().value()),
                  "It can add, drop, change and rename columns and constraints, rename the "
                  "table, and SET (name = value) for the topic's settings.");
    return {};
}

Action read_alter_identity(Tokens& tokens, std::string column) {
    AlterIdentity change{std::move(column)};
    do {
        const std::size_t begin = tokens.offset();
        if (tokens.take({"set", "generated", "always"})) {
            change.is_always = true;
        } else if (tokens.take({"set", "generated", "by", "default"})) {
            change.is_always = false;
        } else {
            const std::size_t option = tokens.take({"set"}) ? tokens.offset() : begin;
            tokens.expect(parser::read_sequence_options(tokens, change.options));
            if (tokens.offset() == option) return reject_table_action(tokens);
        }
    } while (tokens.is_at_word());
    return change;
}

Action read_column_action(Tokens& tokens) {
    tokens.take({"column"});
    std::string column = tokens.name();
    if (tokens.take({"set", "data", "type"}) || tokens.take({"type"})) {
        SetType change{std::move(column), read_type(tokens)};
        if (tokens.take({"using"})) change.value = tokens.stored(tokens.expression());
        return change;
    }
    SqlReader options = tokens.ahead();
    if (tokens.take({"set", "statistics"}) || tokens.take({"set", "storage"}) ||
        tokens.take({"set", "compression"}) ||
        ((options.take({"set"}) || options.take({"reset"})) && options.take_sign('('))) {
        tokens.expression();
        return Tune{std::move(column)};
    }
    if (tokens.take({"set", "not", "null"})) return SetNotNull{std::move(column)};
    if (tokens.take({"drop", "not", "null"})) return SetNotNull{std::move(column), false};
    if (tokens.take({"set", "default"}))
        return SetDefault{std::move(column), tokens.stored(tokens.expression())};
    if (tokens.take({"drop", "default"})) return SetDefault{std::move(column)};
    if (tokens.take({"set", "expression", "as"}))
        return SetExpression{std::move(column), tokens.stored(tokens.bracketed())};
    if (tokens.take({"drop", "expression"}))
        return SetExpression{std::move(column), {}, tokens.take({"if", "exists"})};
    if (tokens.take({"add", "generated"}))
        return AddIdentity{std::move(column), read_identity(tokens)};
    if (tokens.take({"drop", "identity"}))
        return DropIdentity{std::move(column), tokens.take({"if", "exists"})};
    return read_alter_identity(tokens, std::move(column));
}

Action read_addition(Tokens& tokens) {
    if (!is_at_table_constraint(tokens)) {
        tokens.take({"column"});
        return AddColumn{tokens.take({"if", "not", "exists"}), read_column(tokens)};
    }
    AddConstraint added{read_constraint(tokens, read_constraint_name(tokens))};
    const schema::ConstraintKind kind = added.constraint.kind;
    if (kind == schema::ConstraintKind::kCheck || kind == schema::ConstraintKind::kForeignKey)
        added.is_valid = !tokens.take({"not", "valid"});
    return added;
}

Action read_renaming(Tokens& tokens) {
    const bool is_constraint = tokens.take({"constraint"});
    if (!is_constraint) tokens.take({"column"});
    std::string from = tokens.name();
    tokens.expect_words({"to"});
    if (is_constraint) return RenameConstraint{std::move(from), tokens.name()};
    return RenameColumn{std::move(from), tokens.name()};
}

// ---- CREATE INDEX

/// Reads `(column [operator class]) [WITH (...)]` of a fulltext or hnsw index.
void read_search_keys(Tokens& tokens, schema::Index& index, bool is_unique) {
    const std::string lacks = "access method " + in_quotes(index.kind, '"') + " does not support ";
    if (is_unique) tokens.reject(lacks + "unique indexes");
    tokens.expect_sign('(');
    do {
        const auto name = tokens.take_name();
        if (name) {
            schema::IndexColumn& column = index.columns.emplace_back(*name);
            schema::read_operator_class(tokens, column);
            schema::read_index_order(tokens, column);
        }
        tokens.expect(!tokens.is_at_end() && (name || tokens.peek().is_sign('(')));
        if (!tokens.peek().is_sign(',') && !tokens.peek().is_sign(')'))
            tokens.reject(lacks + "expressions", "Index a generated column instead.");
    } while (tokens.take_sign(','));
    tokens.expect_sign(')');
    if (tokens.is_at({"include"})) tokens.reject(lacks + "included columns");
    tokens.expect(schema::read_index_options(tokens, index));
    if (tokens.is_at({"where"}))
        tokens.reject(lacks + "partial indexes",
                      "Remove WHERE. Queries with a filter use the index.");
}

}  // namespace

bool is_at_constraint(const SqlReader& reader) {
    SqlReader ahead = reader;
    return ahead.take({"constraint"}) || ahead.take({"primary", "key"}) || ahead.take({"unique"}) ||
           ahead.take({"check"}) || ahead.take({"foreign", "key"});
}

bool ends_default(const SqlReader& reader) {
    constexpr std::array kWords = {"primary",   "unique",  "check",      "references",
                                   "generated", "collate", "constraint", "default"};
    if (std::ranges::any_of(kWords, [&](const char* word) { return reader.peek().is(word); }))
        return true;
    if (SqlReader clause = reader; clause.take({"member"}) && schema::take_string(clause))
        return true;
    SqlReader ahead = reader;
    if (ahead.take({"not", "null"})) return true;
    // A NULL followed by one of these keywords is part of a CASE expression.
    return ahead.take({"null"}) && !ahead.take({"end"}) && !ahead.take({"else"}) &&
           !ahead.take({"when"});
}

std::string read_type(Tokens& tokens) {
    std::string type = tokens.with_full_name(tokens.expression(ends_type), names::Kind::kType);
    read_collation(tokens);
    return type;
}

std::vector<Setting> read_settings(Tokens& tokens) {
    std::vector<Setting> settings;
    tokens.expect_sign('(');
    do {
        Setting setting = read_setting(tokens);
        const std::string& name = setting.name;
        // A staged table would use this setting before the controller validates it, which would
        // reveal the privileges of the users that it names.
        if (name == schema::kAuthorsSetting)
            tokens.reject("sql.authors cannot be set in SQL", "Use dlog topic alter.");
        const bool is_storage = name == "fillfactor" || name == "oids" ||
                                name.starts_with("autovacuum_") || name.starts_with("toast");
        if (!is_storage) settings.push_back(std::move(setting));
    } while (tokens.take_sign(','));
    tokens.expect_sign(')');
    return settings;
}

CreateTable read_create_table(Tokens& tokens, CreateTable::Kind kind) {
    CreateTable table{.kind = kind, .is_optional = tokens.take({"if", "not", "exists"})};
    table.name = kind == CreateTable::Kind::kTemporary
                     ? tokens.unbound_name()
                     : tokens.subject(names::Kind::kRelation, names::Role::kNew);
    read_elements(tokens, table);
    if (tokens.is_at({"inherits"})) tokens.reject("table inheritance is not supported");
    if (tokens.take_any({"partition", "partitioned", "sorted"}))
        tokens.reject("PARTITION BY and SORTED BY are not supported: topics are partitioned by key",
                      "Set the partition count using WITH (partitions = 3).");
    tokens.take({"using", "heap"});
    tokens.take({"without", "oids"});
    if (tokens.take({"with"})) table.settings = read_settings(tokens);
    if (tokens.is_at({"on", "commit", "delete"}))
        tokens.reject("ON COMMIT DELETE ROWS is not supported");
    tokens.take({"on", "commit", "preserve", "rows"});
    table.drops_at_commit = tokens.take({"on", "commit", "drop"});
    tokens.take({"tablespace", "pg_default"});
    return table;
}

std::optional<CreateTable> read_create_model(Tokens& tokens) {
    const auto* const model =
        std::ranges::find_if(kModels, [&](const Model& one) { return tokens.take({one.keyword}); });
    if (model == kModels.end()) return std::nullopt;
    CreateTable table{.is_optional = tokens.take({"if", "not", "exists"})};
    table.name = tokens.relation(names::Role::kNew);
    Tokens elements(model->elements);
    read_elements(elements, table);
    Tokens settings(model->settings);
    table.settings = read_settings(settings);
    if (tokens.take({"with"})) table.settings.append_range(read_settings(tokens));
    return table;
}

Action read_table_action(Tokens& tokens) {
    if (auto action = read_common_action(tokens)) return *std::move(action);
    if (tokens.take({"add"})) return read_addition(tokens);
    if (tokens.take({"drop", "constraint"}))
        return DropConstraint{tokens.take({"if", "exists"}), tokens.name(), tokens.take_cascade()};
    if (tokens.take({"drop", "column"}) || tokens.take({"drop"}))
        return DropColumn{tokens.take({"if", "exists"}), tokens.name(), tokens.take_cascade()};
    if (tokens.take({"validate", "constraint"})) return ValidateConstraint{tokens.name()};
    if (tokens.take({"rename"})) return read_renaming(tokens);
    if (tokens.take({"set", "with", "rowid"})) return AddRowIds{};
    if (SqlReader ahead = tokens.ahead(); ahead.take({"set"}) && ahead.take_sign('(')) {
        tokens.skip();
        return SetSettings{read_settings(tokens)};
    }
    if (tokens.take({"replica", "identity"}) || tokens.take({"cluster", "on"})) {
        tokens.expression();
        return Tune{};
    }
    if (tokens.take({"set", "without", "cluster"}) || tokens.take({"set", "without", "oids"}) ||
        tokens.take({"set", "logged"}) || tokens.take({"set", "unlogged"}))
        return Tune{};
    if (tokens.take({"alter"}) && !tokens.is_at({"constraint"})) return read_column_action(tokens);
    return reject_table_action(tokens);
}

CreateIndex read_create_index(Tokens& tokens, bool is_unique) {
    // CONCURRENTLY is ignored, because statements never wait for an index.
    tokens.take({"concurrently"});
    CreateIndex index{.is_optional = tokens.take({"if", "not", "exists"})};
    schema::Constraint& definition = index.definition;
    definition.is_unique = is_unique;
    if (!tokens.is_at({"on"})) definition.name = tokens.name();
    tokens.expect(!index.is_optional || !definition.name.empty());
    tokens.expect_words({"on"});
    tokens.take({"only"});
    index.table = tokens.relation(names::Role::kTarget);
    definition.method = tokens.take({"using"}) ? tokens.name() : std::string(schema::kBtreeIndex);
    if (definition.method == schema::kPropertyIndex) {
        index.label = tokens.take_name().value_or("");
        tokens.expect(!index.label.empty());
    }
    if (schema::Index search{.name = definition.name, .kind = definition.method};
        search.is_search())
        read_search_keys(tokens, index.search.emplace(std::move(search)), is_unique);
    else
        tokens.expect(schema::read_index_keys(tokens, definition));
    definition.condition = tokens.stored(definition.condition);
    for (std::string& key : definition.keys)
        if (const IndexKey read = parse_index_key(key); read.column.name.empty())
            key = tokens.stored(read.expression) + key.substr(read.expression.size());
    return index;
}

}  // namespace dlog::parser
