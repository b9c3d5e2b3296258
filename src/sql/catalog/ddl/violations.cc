#include "ddl/violations.h"

#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "schema/names.h"
#include "schema/sql_parts.h"
#include "statements/parser/fragments.h"

namespace dlog::ddl {

namespace {

std::string key_text(const std::string& keys, const std::string& values) {
    return "Key (" + keys + ")=(" + values + ")";
}

}  // namespace

std::vector<std::string> unique_keys(const schema::Constraint& unique) {
    std::vector<std::string> keys;
    for (std::size_t i = 0; i < unique.columns.size(); ++i) {
        if (!unique.columns[i].empty()) {
            keys.push_back(quoted(unique.columns[i]));
            continue;
        }
        keys.push_back('(' + std::string(parser::parse_index_key(unique.keys.at(i)).expression) +
                       ')');
    }
    return keys;
}

contract::Error duplicate_key(const schema::Constraint& unique, const std::string& values) {
    std::string keys;
    for (std::size_t i = 0; i < unique.columns.size(); ++i) {
        keys += i == 0 ? "" : ", ";
        keys += unique.columns[i].empty() ? unique.keys[i] : schema::quoted_name(unique.columns[i]);
    }
    return {.sqlstate = sqlstate::kUniqueViolation,
            .message = "duplicate key value violates unique constraint " + quoted(unique.name),
            .detail = key_text(keys, values) + " already exists."};
}

contract::Error missing_key(const std::string& table, const schema::Constraint& key,
                            const std::string& values) {
    return {.sqlstate = sqlstate::kForeignKeyViolation,
            .message = "insert or update on table " + quoted(table) +
                       " violates foreign key constraint " + quoted(key.name),
            .detail = key_text(schema::identifiers_text(key.columns), values) +
                      " is not present in table " + quoted(key.table) + '.'};
}

contract::Error referenced_key(const std::string& table, const schema::Constraint& key,
                               const std::string& values) {
    return {.sqlstate = sqlstate::kForeignKeyViolation,
            .message = "update or delete on table " + quoted(key.table) +
                       " violates foreign key constraint " + quoted(key.name) + " on table " +
                       quoted(table),
            .detail = key_text(schema::identifiers_text(key.table_columns), values) +
                      " is still referenced from table " + quoted(table) + '.'};
}

contract::Error failed_check(const std::string& table, const schema::Constraint& check,
                             const std::string& values) {
    return {.sqlstate = sqlstate::kCheckViolation,
            .message = "new row for relation " + quoted(table) + " violates check constraint " +
                       quoted(check.name),
            .detail = "Failing row contains (" + values + ")."};
}

contract::Error hidden_reference() {
    return {.sqlstate = sqlstate::kInsufficientPrivilege,
            .message = "permission denied for a table whose foreign key refers to this one",
            .hint = "Run the statement as a user with privileges on both tables."};
}

}  // namespace dlog::ddl
