// CREATE of views, sequences, namespaces and types, and the statements that all objects share.

#include <tuple>
#include <utility>

#include "base/ascii.h"
#include "schema/sql_parts.h"
#include "statements/parser/fragments.h"
#include "statements/parser/grammar.h"

namespace dlog::parser {
namespace {

schema::SequenceOptions read_options_of_sequence(Tokens& tokens) {
    schema::SequenceOptions options;
    tokens.expect(parser::read_sequence_options(tokens, options));
    return options;
}

Setting read_database_option(Tokens& tokens) {
    if (tokens.take({"connection"})) tokens.expect(tokens.is_at({"limit"}));
    Setting option{.name = tokens.name()};
    tokens.take_sign('=');
    option.value = tokens.take_sign('-') ? "-" : "";
    tokens.expect(!tokens.is_at_end() && tokens.peek().kind != SqlToken::Kind::kSign);
    option.value += lower_ascii(tokens.peek().value());
    tokens.skip();
    return option;
}

std::string read_label(Tokens& tokens) {
    constexpr std::size_t kLabelBytesMax = 63;  // PostgreSQL's NAMEDATALEN - 1
    std::string label = tokens.string();
    if (label.size() > kLabelBytesMax)
        tokens.fail(sqlstate::kInvalidName, "invalid enum label: it is longer than 63 bytes");
    return label;
}

/// Reads `[CONSTRAINT name] { NOT NULL | NULL | CHECK (condition) }`. Returns nothing for NULL.
std::optional<DomainConstraint> read_domain_constraint(Tokens& tokens) {
    DomainConstraint constraint{.name = tokens.take({"constraint"}) ? tokens.name() : ""};
    if (tokens.take({"null"})) return std::nullopt;
    if (tokens.take({"not", "null"})) return constraint;
    tokens.expect_words({"check"});
    constraint.condition = tokens.stored(tokens.bracketed());
    return constraint;
}

/// The actions of ALTER TYPE and ALTER DOMAIN.
Action read_type_action(Tokens& tokens) {
    if (tokens.take({"add", "value"})) {
        AddLabel added{tokens.take({"if", "not", "exists"}), read_label(tokens)};
        added.is_after = tokens.take({"after"});
        if (added.is_after || tokens.take({"before"})) added.neighbor = read_label(tokens);
        return added;
    }
    if (tokens.take({"set", "not", "null"})) return SetNotNull{};
    if (tokens.take({"drop", "not", "null"})) return SetNotNull{{}, false};
    if (tokens.take({"set", "default"})) return SetDefault{{}, tokens.stored(tokens.expression())};
    if (tokens.take({"drop", "default"})) return SetDefault{};
    if (tokens.take({"drop", "constraint"}))
        return DropConstraint{tokens.take({"if", "exists"}), tokens.name(), tokens.take_cascade()};
    if (tokens.take({"validate", "constraint"})) return ValidateConstraint{tokens.name()};
    if (!tokens.is_at({"add", "attribute"}) && tokens.take({"add"})) {
        auto constraint = read_domain_constraint(tokens);
        tokens.expect(constraint.has_value());
        if (constraint) constraint->is_valid = !tokens.take({"not", "valid"});
        return std::move(constraint).value_or(DomainConstraint());
    }
    if (tokens.is_at({"rename", "value"}))
        tokens.reject("RENAME VALUE is not supported: records hold the label as text",
                      "Use ADD VALUE, and UPDATE the rows.");
    tokens.expect(tokens.is_at_word());
    tokens.reject("unsupported ALTER TYPE or DOMAIN action: " + upper_ascii(tokens.peek().value()),
                  "It can change the name and the owner, ADD VALUE to an enum, and change a "
                  "domain's default, NOT NULL and constraints.");
    return {};
}

Action read_view_action(Tokens& tokens) {
    if (tokens.is_at({"rename"}) && !tokens.is_at({"rename", "constraint"}))
        return read_table_action(tokens);
    tokens.reject(
        "only the owner and name of a view, and the column names of a stored view, can be altered",
        "Drop and recreate it.");
    return {};
}

Action read_action(Tokens& tokens, ObjectKind kind) {
    using enum ObjectKind;
    if (kind == kIndex && !tokens.is_at({"rename", "to"}))
        tokens.reject("an index can only be renamed", "Use DROP INDEX, then CREATE INDEX.");
    if (kind == kDatabase && !tokens.is_at({"owner", "to"}))
        tokens.reject("only the owner of a database can be altered",
                      "A client can send settings when it connects: options=-c name=value.");
    if ((kind == kIndex || kind == kSchema) && tokens.take({"rename", "to"}))
        return Rename{tokens.name()};
    if (auto action = read_common_action(tokens)) return *std::move(action);
    tokens.expect(kind != kSchema && !tokens.is_at_statement_end());
    if (kind == kSequence) return read_options_of_sequence(tokens);
    if (kind == kType) return read_type_action(tokens);
    if (kind == kView || kind == kMaterializedView) return read_view_action(tokens);
    return read_table_action(tokens);
}

bool is_in_no_schema(ObjectKind kind) {
    return kind == ObjectKind::kSchema || kind == ObjectKind::kDatabase ||
           kind == ObjectKind::kExtension;
}

std::string read_object_name(Tokens& tokens, ObjectKind kind, bool is_optional) {
    if (is_in_no_schema(kind)) return tokens.name();
    tokens.take({"only"});
    return tokens.subject(kind == ObjectKind::kIndex  ? names::Kind::kIndex
                          : kind == ObjectKind::kType ? names::Kind::kType
                                                      : names::Kind::kRelation,
                          is_optional ? names::Role::kOptional : names::Role::kTarget);
}

ObjectKind read_commented_kind(Tokens& tokens) {
    using enum ObjectKind;
    if (tokens.take({"column"})) return kColumn;
    if (tokens.take({"constraint"})) return kConstraint;
    if (tokens.take({"index"})) return kIndex;
    if (tokens.take({"schema"})) return kSchema;
    if (tokens.take({"extension"})) return kExtension;
    if (tokens.take_any({"type", "domain"})) return kType;
    if (!tokens.take_any({"table", "view", "sequence"}) && !tokens.take({"external", "table"}) &&
        !tokens.take({"foreign", "table"}) && !tokens.take({"materialized", "view"}))
        tokens.reject(
            "COMMENT is supported only on tables, sequences, columns, indexes and constraints");
    return kTable;
}

}  // namespace

bool read_sequence_options(Tokens& tokens, schema::SequenceOptions& options) {
    const SqlReader start = tokens.ahead();
    const schema::SequenceOptions before = options;
    if (!schema::read_sequence_options(tokens, options)) return false;
    if (options.owner_table != before.owner_table && !options.owner_column.empty())
        options.owner_table =
            tokens.reread(start, {"owned", "by"}, [&] { return tokens.column_of_table().first; });
    if (options.name != before.name)
        options.name = tokens.reread(start, {"sequence", "name"}, [&] { return tokens.sibling(); });
    return true;
}

Role read_role(Tokens& tokens) {
    if (tokens.take_any({"current_user", "current_role", "session_user"})) return {};
    return {tokens.name()};
}

std::optional<Action> read_common_action(Tokens& tokens) {
    if (tokens.take({"rename", "to"})) return Rename{tokens.sibling()};
    if (tokens.take({"set", "schema"})) return Rename{tokens.subject_in_schema()};
    if (tokens.take({"owner", "to"})) return SetOwner{read_role(tokens)};
    return std::nullopt;
}

std::string read_comment_text(Tokens& tokens) {
    tokens.expect_words({"is"});
    return tokens.take({"null"}) ? "" : tokens.string();
}

CreateView read_create_view(Tokens& tokens, bool replaces) {
    CreateView view{.replaces = replaces, .is_optional = tokens.take({"if", "not", "exists"})};
    view.name = tokens.relation(names::Role::kNew);
    view.columns = schema::take_identifiers(tokens).value_or(view.columns);
    if (tokens.is_at({"with"}))
        tokens.reject("view options are not supported",
                      "A view runs with the privileges of the querying user.");
    tokens.expect_words({"as"});
    tokens.expect(begins_query(tokens.peek().text));
    view.query = tokens.stored(tokens.rest());
    return view;
}

CreateSequence read_create_sequence(Tokens& tokens, bool is_temporary) {
    CreateSequence sequence{.is_temporary = is_temporary,
                            .is_optional = tokens.take({"if", "not", "exists"})};
    sequence.name = is_temporary ? tokens.unbound_name() : tokens.relation(names::Role::kNew);
    sequence.options = read_options_of_sequence(tokens);
    return sequence;
}

CreateSchema read_create_schema(Tokens& tokens) {
    CreateSchema created{.is_optional = tokens.take({"if", "not", "exists"})};
    if (!tokens.is_at({"authorization"})) created.name = tokens.name();
    if (tokens.take({"authorization"})) created.owner = read_role(tokens);
    if (tokens.take_any({"create", "grant"}))
        tokens.reject("CREATE SCHEMA cannot contain other statements", "Run them after it.");
    return created;
}

CreateDatabase read_create_database(Tokens& tokens) {
    CreateDatabase database{.name = tokens.name()};
    tokens.take({"with"});
    while (!tokens.is_at_statement_end()) {
        if (!tokens.take({"owner"})) {
            database.options.push_back(read_database_option(tokens));
            continue;
        }
        tokens.take_sign('=');
        if (!tokens.take({"default"})) database.owner = read_role(tokens);
    }
    return database;
}

CreateEnum read_create_enum(Tokens& tokens) {
    CreateEnum type{.is_optional = tokens.take({"if", "not", "exists"})};
    type.name = tokens.object(names::Kind::kType, names::Role::kNew);
    if (!tokens.take({"as", "enum"}))
        tokens.reject("CREATE TYPE supports only AS ENUM",
                      "For a composite type, use jsonb or STRUCT(name type, ...).");
    tokens.expect_sign('(');
    if (tokens.take_sign(')')) return type;
    do type.labels.push_back(read_label(tokens));
    while (tokens.take_sign(','));
    tokens.expect_sign(')');
    return type;
}

CreateDomain read_create_domain(Tokens& tokens) {
    CreateDomain domain{.name = tokens.object(names::Kind::kType, names::Role::kNew)};
    tokens.take({"as"});
    domain.base = read_type(tokens);
    while (tokens.is_at_word()) {
        if (tokens.take({"default"})) {
            if (!domain.default_value.empty())
                tokens.fail(sqlstate::kSyntaxError, "multiple default expressions");
            domain.default_value = tokens.stored(tokens.expression(ends_default));
        } else if (auto constraint = read_domain_constraint(tokens)) {
            domain.constraints.push_back(*std::move(constraint));
        }
    }
    return domain;
}

CreateExtension read_create_extension(Tokens& tokens) {
    tokens.take({"if", "not", "exists"});
    CreateExtension extension{tokens.name()};
    tokens.take({"with"});
    // The available extensions are built in, so these options change nothing.
    while (tokens.is_at_word()) {
        if (tokens.take({"cascade"})) continue;
        tokens.expect(tokens.take_any({"schema", "version"}));
        if (!schema::take_string(tokens)) tokens.name();
    }
    return extension;
}

Alter read_alter(Tokens& tokens, ObjectKind kind) {
    Alter alter{.kind = kind,
                .is_optional = !is_in_no_schema(kind) && tokens.take({"if", "exists"})};
    alter.name = read_object_name(tokens, kind, alter.is_optional);
    const bool is_table = kind == ObjectKind::kTable || kind == ObjectKind::kExternalTable;
    do alter.actions.push_back(read_action(tokens, kind));
    while (is_table && tokens.take_sign(','));
    return alter;
}

Drop read_drop(Tokens& tokens, ObjectKind kind) {
    if (kind == ObjectKind::kIndex) tokens.take({"concurrently"});
    Drop drop{.kind = kind, .is_optional = tokens.take({"if", "exists"})};
    do drop.names.push_back(read_object_name(tokens, kind, drop.is_optional));
    while (kind != ObjectKind::kDatabase && tokens.take_sign(','));
    if (kind == ObjectKind::kDatabase) {
        tokens.take({"with"});
        drop.is_forced = tokens.take_sign('(');
        if (drop.is_forced) tokens.expect(tokens.take({"force"}) && tokens.take_sign(')'));
        return drop;
    }
    drop.cascades = tokens.take_cascade();
    if (kind == ObjectKind::kTable || kind == ObjectKind::kExternalTable)
        drop.purges = tokens.take({"purge"});
    return drop;
}

Undrop read_undrop(Tokens& tokens) {
    return {tokens.relation(names::Role::kTarget),
            tokens.take({"as"}) ? tokens.relation(names::Role::kNew) : ""};
}

Truncate read_truncate(Tokens& tokens) {
    tokens.take({"table"});
    std::vector<std::string> tables;
    do tables.push_back(read_object_name(tokens, ObjectKind::kTable, false));
    while (tokens.take_sign(','));
    return {std::move(tables),
            !tokens.take({"continue", "identity"}) && tokens.take({"restart", "identity"}),
            tokens.take_cascade()};
}

Comment read_comment(Tokens& tokens) {
    Comment comment{.kind = read_commented_kind(tokens)};
    if (comment.kind == ObjectKind::kConstraint) {
        comment.part = tokens.name();
        tokens.expect_words({"on"});
    }
    if (comment.kind == ObjectKind::kColumn)
        std::tie(comment.name, comment.part) = tokens.column_of_table();
    else
        comment.name = read_object_name(tokens, comment.kind, false);
    comment.text = read_comment_text(tokens);
    return comment;
}

Maintain read_maintain(Tokens& tokens) {
    (void)schema::take_bracketed(tokens);
    while (tokens.take_any({"full", "freeze", "verbose", "analyze"})) {
    }
    Maintain maintain;
    if (tokens.is_at_statement_end()) return maintain;
    do {
        maintain.targets.push_back(
            {tokens.relation(names::Role::kTarget),
             schema::take_identifiers(tokens).value_or(std::vector<std::string>())});
    } while (tokens.take_sign(','));
    return maintain;
}

SetConstraints read_set_constraints(Tokens& tokens) {
    SetConstraints change;
    if (!tokens.take({"all"})) {
        do change.names.push_back(tokens.unbound_name());
        while (tokens.take_sign(','));
    }
    change.is_deferred = tokens.take({"deferred"});
    if (!change.is_deferred) tokens.expect_words({"immediate"});
    return change;
}

}  // namespace dlog::parser
