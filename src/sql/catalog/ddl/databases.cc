#include "ddl/databases.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/relations.h"
#include "ddl/schemas.h"
#include "schema/object.h"
#include "statements/names/databases.h"
#include "statements/names/names.h"

namespace dlog::ddl {
namespace {

constexpr char kDuplicateDatabase[] = "42P04";

Failure no_such_database(const std::string& name) {
    return fail(sqlstate::kInvalidCatalogName, "database " + quoted(name) + " does not exist");
}

/// Returns null if there is no such created database.
Result<contract::TopicPtr> lock_database(Database& database, const std::string& name) {
    if (names::is_default_database(name))
        return reject("the default database cannot be altered or dropped");
    if (!names::check_namespace_name("database", name)) return nullptr;
    const std::string topic = names::database_topic(name);
    DLOG_TRY_ASSIGN(const contract::TopicPtr found, database.lock(topic));
    return found && found->name == topic && !found->object.empty() ? found : nullptr;
}

/// Accepts the options of PostgreSQL's CREATE DATABASE whose value describes every database.
Done check_database_option(Database& database, const std::string& option,
                           const std::string& value) {
    const auto is_any = [](const std::string& text, std::initializer_list<std::string_view> all) {
        return std::ranges::count(all, text) > 0;
    };
    if (value == "default" || option == "strategy") return {};
    if (is_any(option, {"locale", "lc_collate", "lc_ctype", "icu_locale", "locale_provider"})) {
        if (!is_any(value, {"c", "posix", "c.utf8", "c.utf-8", "libc"}))
            database.notice(upper_ascii(option) + " is ignored: strings sort in byte order");
        return {};
    }
    if (option == "template" && !is_any(value, {"template0", "template1"}))
        return reject("a database cannot be copied from a template",
                      "Copy it with pg_dump and psql.");
    if (option == "template" || (option == "limit" && value == "-1") ||
        (option == "encoding" && is_any(value, {"utf8", "utf-8", "unicode", "6"})) ||
        (option == "tablespace" && value == "pg_default") ||
        (option == "allow_connections" && value == "true") ||
        (option == "is_template" && value == "false"))
        return {};
    return reject("this value of the database option " + quoted(option) + " is not supported",
                  "Omit the option. All databases use UTF8 and accept connections.");
}

/// Waits for this node's other sessions to leave the database. As PostgreSQL does, it allows 5
/// seconds, because a client that has just disconnected may still have a session.
Done wait_until_unused(Database& database, const std::string& name, bool is_forced) {
    constexpr int kAttempts = 100;
    const std::string sessions = " FROM pg_stat_activity WHERE datname = " + in_quotes(name, '\'');
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        DLOG_TRY_ASSIGN(const auto any, database.ask("SELECT min(pid)::VARCHAR" + sessions));
        if (!any) return {};
        if (is_forced) {
            DLOG_TRY(database.ask("SELECT count(pg_terminate_backend(pid))" + sessions));
            return {};
        }
        DLOG_TRY(database.ask("SELECT pg_sleep(0.05)"));
    }
    return fail(sqlstate::kObjectInUse,
                "database " + quoted(name) + " is being accessed by other users",
                "Close their sessions, or add WITH (FORCE).");
}

}  // namespace

Done create_database(Database& database, const parser::CreateDatabase& statement) {
    const std::string& name = statement.name;
    DLOG_TRY(names::check_namespace_name("database", name));
    for (const parser::Setting& option : statement.options)
        DLOG_TRY(check_database_option(database, option.name, option.value));
    if (names::is_default_database(lower_ascii(name)) || name == "template0")
        return fail(kDuplicateDatabase, "database " + quoted(name) + " already exists");
    const std::string topic = names::database_topic(name);
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    bool is_first = true;
    for (const contract::TopicPtr& other : topics) {
        is_first = is_first && other->object_kind() != "database";
        if (equal_ignoring_case(other->name, topic) && !other->object.empty())
            return fail(kDuplicateDatabase, "database " + quoted(name) + " already exists");
        // A prefixed ACL on a schema of this name would cover the database too.
        if (other->name.starts_with(topic) || other->name == names::schema_topic("", name))
            return fail(
                sqlstate::kDuplicateObject,
                "database " + quoted(name) + " conflicts with the topic " + quoted(other->name),
                "Choose another name, or drop that schema or topic first.");
    }
    DLOG_TRY(database.create(
        {.name = topic,
         .fields = {},
         .settings = {{std::string(schema::kObjectSetting), "database"}, {"partitions", "1"}}}));
    if (is_first)
        database.notice(
            "from now on, clients reach the default database only as \"dlog\", "
            "\"postgres\", \"template1\" or under their user name");
    if (!statement.owner) return {};
    DLOG_TRY_ASSIGN(const contract::TopicPtr created, database.find(topic));
    return set_owner(database, created, *statement.owner);
}

Done alter_database(Database& database, const parser::Alter& alter) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, lock_database(database, alter.name));
    if (topic == nullptr) return no_such_database(alter.name);
    return set_owner(database, topic, alter.first<parser::SetOwner>()->owner);
}

Done drop_database(Database& database, const parser::Drop& drop) {
    const std::string& name = drop.names.at(0);
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, lock_database(database, name));
    if (topic == nullptr && !drop.is_optional) return no_such_database(name);
    if (topic == nullptr) return database.skip_drop("database " + quoted(name));
    if (database.database_name() == name)
        return fail(sqlstate::kObjectInUse, "cannot drop the currently open database");
    DLOG_TRY(wait_until_unused(database, name, drop.is_forced));
    DLOG_TRY(drop_members(database, topic->name, true));
    return database.drop(topic);
}

}  // namespace dlog::ddl
