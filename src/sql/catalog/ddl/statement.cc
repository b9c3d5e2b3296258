#include "ddl/statement.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/databases.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/indexes.h"
#include "ddl/schemas.h"
#include "ddl/sequences.h"
#include "ddl/tables.h"
#include "ddl/user_types.h"
#include "ddl/views.h"

namespace dlog::ddl {

namespace {

using parser::ObjectKind;

/// Names the commented part in `comment`, and returns the table that stores it.
Result<Table> find_commented(Database& database, const parser::Comment& statement,
                             schema::Comment& comment) {
    if (statement.kind == ObjectKind::kIndex) {
        comment.kind = "index";
        DLOG_TRY_ASSIGN(comment.name, local_name(database, statement.name));
        return table_of_index(database, statement.name);
    }
    DLOG_TRY_ASSIGN(Table table, load_table(database, statement.name));
    comment.kind = "table";
    comment.name = statement.part;
    if (statement.kind == ObjectKind::kConstraint) {
        comment.kind = "constraint";
        if (comment.name != table.key_name() && table.find_constraint(comment.name) == nullptr)
            return fail(sqlstate::kUndefinedObject, "constraint " + quoted(comment.name) +
                                                        " for table " + quoted(statement.name) +
                                                        " does not exist");
    } else if (statement.kind == ObjectKind::kColumn) {
        comment.kind = "column";
        Table columns{.name = table.name, .fields = table.fields};
        if (!table.topic->view.empty()) {
            DLOG_TRY_ASSIGN(const auto listed, columns_of_relation(database, table.name));
            for (const std::string& column : listed) columns.fields.push_back({column, ""});
        }
        DLOG_TRY_ASSIGN(const contract::Field* const field, columns.field(statement.part));
        comment.name = field->name;
    }
    return table;
}

bool is_built_in_extension(const std::string& name) {
    return name == "vector" || name == "plpgsql" || name == "uuid-ossp" || name == "pgcrypto";
}

/// Migrations that are reversed, and tools that clean a database, drop their extensions.
Done drop_extensions(Database& database, const parser::Drop& drop) {
    for (const std::string& name : drop.names) {
        if (is_built_in_extension(name))
            database.notice("extension " + quoted(name) + " is built in, so nothing is dropped");
        else if (!drop.is_optional)
            return fail(sqlstate::kUndefinedObject,
                        "extension " + quoted(name) + " does not exist");
    }
    return {};
}

/// Has one overload for each kind of statement.
struct Runner {
    Database& database;
    const std::string& text;

    Done operator()(const parser::CreateTable& table) const {
        return create_table(database, table);
    }
    Done operator()(const parser::CreateIndex& index) const {
        return create_index(database, index, text);
    }
    Done operator()(const parser::CreateView& view) const { return create_view(database, view); }
    Done operator()(const parser::CreateSequence& sequence) const {
        return create_sequence(database, sequence);
    }
    Done operator()(const parser::CreateSchema& created) const {
        return create_schema(database, created);
    }
    Done operator()(const parser::CreateDatabase& created) const {
        return create_database(database, created);
    }
    Done operator()(const parser::CreateEnum& type) const { return create_enum(database, type); }
    Done operator()(const parser::CreateDomain& type) const {
        return create_domain(database, type);
    }
    Done operator()(const parser::Undrop& undrop) const { return undrop_table(database, undrop); }
    Done operator()(const parser::Truncate& truncate) const {
        return truncate_tables(database, truncate);
    }
    Done operator()(const parser::SetConstraints& change) const {
        return database.defer(change.names, change.is_deferred);
    }

    Done operator()(const parser::Alter& alter) const {
        using enum ObjectKind;
        DLOG_ASSERT(!alter.actions.empty(), alter.name);
        switch (alter.kind) {
            case kView:
            case kMaterializedView:
                return alter_view(database, alter, text);
            case kSequence:
                return alter_sequence(database, alter);
            case kIndex:
                return alter_index(database, alter);
            case kType:
                return alter_type(database, alter);
            case kSchema:
                return alter_schema(database, alter);
            case kDatabase:
                return alter_database(database, alter);
            default:
                return alter_table(database, alter, text);
        }
    }

    Done operator()(const parser::Drop& drop) const {
        using enum ObjectKind;
        switch (drop.kind) {
            case kView:
            case kMaterializedView:
            case kContinuousQuery:
                return drop_views(database, drop);
            case kExternalTable:
            case kExternalLocation:
                return drop_external(database, drop);
            case kSequence:
                return drop_sequences(database, drop);
            case kIndex:
                return drop_indexes(database, drop);
            case kType:
                return drop_types(database, drop);
            case kSchema:
                return drop_schemas(database, drop);
            case kDatabase:
                return drop_database(database, drop);
            case kExtension:
                return drop_extensions(database, drop);
            default:
                return drop_tables(database, drop);
        }
    }

    Done operator()(const parser::Comment& statement) const {
        // pg_dump emits these comments automatically.
        if (statement.kind == ObjectKind::kSchema || statement.kind == ObjectKind::kExtension) {
            database.notice("the comment is ignored: schemas and extensions cannot have comments");
            return {};
        }
        if (statement.kind == ObjectKind::kType) return comment_on_type(database, statement);
        schema::Comment comment;
        DLOG_TRY_ASSIGN(Table table, find_commented(database, statement, comment));
        table.set_comment(comment.kind, comment.name, statement.text);
        return save_table(database, table);
    }

    /// Only checks that the tables and columns exist, because maintenance is automatic.
    Done operator()(const parser::Maintain& maintain) const {
        for (const auto& [name, columns] : maintain.targets) {
            if (database.is_temporary(name)) continue;
            DLOG_TRY_ASSIGN(Table table, read_table(database, name));
            for (const std::string& column : columns) DLOG_TRY(table.field(column));
        }
        return {};
    }

    Done operator()(const parser::CreateExtension& extension) const {
        const std::string& name = extension.name;
        if (!is_built_in_extension(name))
            return reject("extension " + quoted(name) + " is not available",
                          "The only PostgreSQL extension in DLog is vector.");
        // Every schema that Rails dumps from PostgreSQL requests plpgsql. Frameworks create
        // uuid-ossp or pgcrypto before they give a key a random default.
        if (name == "plpgsql")
            database.notice("extension \"plpgsql\" is ignored: procedures are not supported");
        else if (name != "vector")
            database.notice("extension " + quoted(name) + " provides only " +
                            (name == "pgcrypto" ? "gen_random_uuid()" : "uuid_generate_v4()") +
                            ", which needs no CREATE EXTENSION");
        return {};
    }
};

}  // namespace

Done run(Database& database, const parser::Definition& statement, const std::string& text) {
    return std::visit(Runner{database, text}, statement);
}

}  // namespace dlog::ddl
