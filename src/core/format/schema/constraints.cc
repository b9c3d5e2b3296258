#include "schema/constraints.h"

#include <array>
#include <utility>

#include "base/joined.h"
#include "base/text.h"
#include "schema/indexes.h"
#include "schema/names.h"
#include "schema/sql_parts.h"

namespace dlog::schema {

namespace {

/// In the order of `KeyAction`.
constexpr std::array<std::string_view, 5> kActions = {"NO ACTION", "RESTRICT", "CASCADE",
                                                      "SET NULL", "SET DEFAULT"};

bool read_columns(SqlReader& reader, std::string_view column, Constraint& constraint) {
    if (column.empty())
        constraint.columns = take_identifiers(reader).value_or(std::vector<std::string>());
    else
        constraint.columns = {std::string(column)};
    return !constraint.columns.empty();
}

void read_nulls(SqlReader& reader, Constraint& constraint) {
    if (!reader.take({"nulls", "distinct"}))
        constraint.has_equal_nulls = reader.take({"nulls", "not", "distinct"});
}

/// Skips PostgreSQL's index storage clauses: INCLUDE, WITH and TABLESPACE.
void skip_storage(SqlReader& reader) {
    if (reader.take({"include"})) (void)take_bracketed(reader);
    if (reader.take({"with"})) (void)take_bracketed(reader);
    if (reader.take({"using", "index", "tablespace"}) || reader.take({"tablespace"}))
        (void)reader.take_name();
}

bool read_action(SqlReader& reader, KeyAction& action) {
    if (reader.take({"restrict"})) {
        action = KeyAction::kRestrict;
    } else if (reader.take({"cascade"})) {
        action = KeyAction::kCascade;
    } else if (reader.take({"set", "null"})) {
        action = KeyAction::kSetNull;
    } else if (reader.take({"set", "default"})) {
        action = KeyAction::kSetDefault;
    } else {
        return reader.take({"no", "action"});
    }
    return true;
}

bool read_references(SqlReader& reader, Constraint& key) {
    key.kind = ConstraintKind::kForeignKey;
    if (!reader.take({"references"})) return false;
    key.table = joined(take_dotted_names(reader), ".");
    key.table_columns = take_identifiers(reader).value_or(std::vector<std::string>());
    (void)reader.take({"match", "simple"});
    while (true) {
        const bool is_delete = reader.take({"on", "delete"});
        if (!is_delete && !reader.take({"on", "update"})) return !key.table.empty();
        if (!read_action(reader, is_delete ? key.on_delete : key.on_update)) return false;
    }
}

void read_timing(SqlReader& reader, Constraint& constraint) {
    while (true) {
        if (reader.take({"deferrable"})) {
            constraint.is_deferrable = true;
        } else if (reader.take({"initially", "deferred"})) {
            constraint.is_deferrable = constraint.is_deferred = true;
        } else if (!reader.take({"not", "deferrable"}) &&
                   !reader.take({"initially", "immediate"})) {
            return;
        }
    }
}

bool read_kind(SqlReader& reader, std::string_view column, Constraint& read) {
    if (reader.take({"check"})) {
        read.condition = take_bracketed(reader).value_or("");
        (void)reader.take({"no", "inherit"});
        return !read.condition.empty();
    }
    if (!column.empty() && reader.peek().is("references"))
        return read_columns(reader, column, read) && read_references(reader, read);
    if (column.empty() && reader.take({"foreign", "key"}))
        return read_columns(reader, column, read) && read_references(reader, read);
    if (reader.take({"primary", "key"})) {
        read.kind = ConstraintKind::kPrimaryKey;
    } else if (reader.take({"unique"})) {
        read.kind = ConstraintKind::kUnique;
        read.is_unique = true;
        read_nulls(reader, read);
    } else {
        return false;
    }
    if (!read_columns(reader, column, read)) return false;
    skip_storage(reader);
    return true;
}

/// Returns the column of `city DESC` or `name text_pattern_ops`, or "" for an expression.
std::string column_of_key(std::string_view key) {
    SqlReader reader(key);
    const auto name = take_identifier(reader);
    const bool is_call = reader.peek().is_sign('(') || reader.peek().is_sign('.');
    return name && !is_call ? *name : "";
}

/// Parses one line of the setting, including the internal forms that SQL statements do not have.
std::optional<Constraint> read_line(SqlReader& reader) {
    Constraint read{.name = ""};
    if (reader.take({"referenced", "by"})) {
        read.kind = ConstraintKind::kReferencedBy;
        read.table = take_identifier(reader).value_or("");
        return read.table.empty() ? std::nullopt : std::optional(read);
    }
    if (reader.take({"identity"})) {
        read.kind = ConstraintKind::kIdentity;
        if (!read_columns(reader, {}, read) || read.columns.size() != 1) return std::nullopt;
        read.is_always = reader.take({"always"});
        return read;
    }
    read.is_unique = reader.take({"unique", "index"});
    if (!read.is_unique && !reader.take({"index"})) return read_constraint(reader);
    read.method = take_identifier(reader).value_or("");
    if (read.method.empty() || !read_index_keys(reader, read)) return std::nullopt;
    return read;
}

std::string index_text(const Constraint& index) {
    std::string text = index.is_unique ? "UNIQUE INDEX " : "INDEX ";
    text += quoted_if_needed(index.method) + " (" + joined(index.keys) + ')';
    if (index.has_equal_nulls) text += " NULLS NOT DISTINCT";
    return index.condition.empty() ? text : text + " WHERE (" + index.condition + ')';
}

std::string references_text(const Constraint& key) {
    std::string text =
        "FOREIGN KEY (" + identifiers_text(key.columns) + ") REFERENCES " + quoted_name(key.table);
    if (!key.table_columns.empty()) text += '(' + identifiers_text(key.table_columns) + ')';
    for (const auto& [words, action] :
         {std::pair(" ON UPDATE ", key.on_update), std::pair(" ON DELETE ", key.on_delete)}) {
        if (action != KeyAction::kNoAction)
            text.append(words).append(kActions.at(std::to_underlying(action)));
    }
    return text;
}

std::string without_timing(const Constraint& constraint) {
    const std::string columns = '(' + identifiers_text(constraint.columns) + ')';
    switch (constraint.kind) {
        case ConstraintKind::kPrimaryKey:
            return "PRIMARY KEY " + columns;
        case ConstraintKind::kUnique:
            return (constraint.has_equal_nulls ? "UNIQUE NULLS NOT DISTINCT " : "UNIQUE ") +
                   columns;
        case ConstraintKind::kCheck:
            return "CHECK (" + constraint.condition + ')';
        case ConstraintKind::kForeignKey:
            return references_text(constraint);
        case ConstraintKind::kReferencedBy:
            return "REFERENCED BY " + quoted_if_needed(constraint.table);
        case ConstraintKind::kIdentity:
            return "IDENTITY " + columns + (constraint.is_always ? " ALWAYS" : "");
        case ConstraintKind::kIndex:
            break;
    }
    return index_text(constraint);
}

}  // namespace

std::optional<Constraint> read_constraint(SqlReader& reader, std::string_view column) {
    Constraint read{.name = ""};
    if (!read_kind(reader, column, read) || read.columns.size() > kIndexColumnsMax)
        return std::nullopt;
    read_timing(reader, read);
    return read;
}

bool read_index_keys(SqlReader& reader, Constraint& index) {
    index.kind = ConstraintKind::kIndex;
    if (!reader.take_sign('(')) return false;
    do {
        const std::string_view key = take_until(reader);
        if (key.empty() || index.keys.size() == kIndexColumnsMax) return false;
        index.keys.emplace_back(key);
        index.columns.push_back(column_of_key(key));
    } while (reader.take_sign(','));
    if (!reader.take_sign(')')) return false;
    skip_storage(reader);
    read_nulls(reader, index);
    skip_storage(reader);
    if (!reader.take({"where"})) return true;
    SqlReader ahead = reader;
    const auto bracketed = take_bracketed(ahead);
    const bool is_whole = bracketed && (ahead.is_at_end() || ahead.peek().is_sign(';'));
    index.condition = is_whole ? *bracketed : take_until(reader);
    if (is_whole) reader = ahead;
    return !index.condition.empty();
}

std::expected<std::vector<Constraint>, std::string> parse_constraints(std::string_view text) {
    if (!is_utf8(text)) return std::unexpected("the constraints are not valid UTF-8");
    std::vector<Constraint> constraints;
    for (SqlReader reader(text); !reader.is_at_end();) {
        if (reader.take_sign(';')) continue;
        auto name = take_identifier(reader);
        auto read = name ? read_line(reader) : std::nullopt;
        if (!read || !(reader.is_at_end() || reader.take_sign(';'))) {
            return std::unexpected("constraint " + std::to_string(constraints.size() + 1) +
                                   " must be a name, a definition and a semicolon, such as "
                                   "users_email_key UNIQUE (email);");
        }
        read->name = *std::move(name);
        constraints.push_back(*std::move(read));
    }
    return constraints;
}

std::string constraint_definition(const Constraint& constraint) {
    return without_timing(constraint) + (constraint.is_deferrable ? " DEFERRABLE" : "") +
           (constraint.is_deferred ? " INITIALLY DEFERRED" : "");
}

std::string constraints_text(const std::vector<Constraint>& constraints) {
    return joined(constraints, "\n", [](const Constraint& constraint) {
        return quoted_if_needed(constraint.name) + ' ' + constraint_definition(constraint) + ';';
    });
}

}  // namespace dlog::schema
