#include <algorithm>

#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/sequences.h"
#include "ddl/tables.h"
#include "ddl/views.h"

namespace dlog::ddl {

using schema::Constraint;

namespace {

bool has(const std::vector<std::string>& names, const std::string& name) {
    return std::ranges::find(names, name) != names.end();
}

/// Runs the SQL prefix `verb` on each temporary table. Returns the topic names of the other tables.
Result<std::vector<std::string>> find_topics(Database& database,
                                             const std::vector<std::string>& names,
                                             const std::string& verb, bool is_optional) {
    std::vector<std::string> found;
    for (const std::string& name : names) {
        if (database.is_temporary(name)) {
            DLOG_TRY(database.ask(verb + quoted(name)));
            continue;
        }
        DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(name));
        if (topic == nullptr && !is_optional) return Failure(database.missing(name));
        if (topic == nullptr)
            DLOG_TRY(database.skip_drop("table " + quoted(name)));
        else if (topic->sequence)
            return fail(sqlstate::kWrongObjectType, quoted(name) + " is not a table",
                        "It is a sequence.");
        else if (!has(found, topic->name))
            found.push_back(topic->name);
    }
    return found;
}

Done drop_table(Database& database, const std::string& name, const std::vector<std::string>& all,
                bool cascades, bool purges) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.find(name));
    // A missing topic was a view that CASCADE already dropped with an earlier table in the list.
    if (topic == nullptr) return {};
    DLOG_TRY(check_is_table(*topic));
    DLOG_TRY(cascades ? drop_views_of(database, name) : check_no_view(database, name));
    Table table = table_of(topic);
    DLOG_TRY(drop_referring_keys(
        database, table, "table " + name, cascades,
        [&](const Table& referring, const Constraint&) { return !has(all, referring.name); }));
    for (const Constraint& key : std::vector(table.constraints))
        if (key.kind == schema::ConstraintKind::kForeignKey && !has(all, key.table))
            DLOG_TRY(drop_constraint(database, table, key.name, true));
    DLOG_TRY_ASSIGN(const auto sequences, owned_sequences(database, name));
    const auto remove = [&](const contract::TopicPtr& one) {
        return purges ? database.purge(one) : database.drop(one);
    };
    for (const contract::TopicPtr& sequence : sequences) {
        DLOG_TRY(detach_sequence(database, sequence, cascades, all));
        DLOG_TRY(remove(sequence));
    }
    if (!table.topic->constraints.empty()) DLOG_TRY(drop_conflict_table(database, name));
    return remove(table.topic);
}

/// Adds the tables whose foreign keys reference a listed table, or fails without CASCADE.
Done add_referring(Database& database, std::vector<std::string>& names, bool cascades) {
    for (std::size_t i = 0; i < names.size(); ++i) {
        DLOG_TRY_ASSIGN(Table table, load_table(database, names[i]));
        DLOG_TRY(change_referring_keys(database, table, [&](Table& other, Constraint&) -> Done {
            if (has(names, other.name)) return {};
            if (!cascades)
                return reject("cannot truncate a table referenced in a foreign key constraint",
                              "Truncate table " + quoted(other.name) +
                                  " at the same time, or use TRUNCATE ... CASCADE.");
            database.notice("truncate cascades to table " + quoted(other.name));
            names.push_back(other.name);
            return {};
        }));
    }
    return {};
}

}  // namespace

Done drop_tables(Database& database, const parser::Drop& drop) {
    DLOG_TRY_ASSIGN(const auto uses, database.temporary_sequence_uses());
    DLOG_TRY_ASSIGN(const auto names,
                    find_topics(database, drop.names, "DROP TABLE temp.", drop.is_optional));
    for (const SequenceUse& use : uses) {
        const schema::Sequence* const sequence = database.temporary_sequence(use.sequence);
        if (sequence == nullptr || sequence->owner_table != use.table ||
            !has(drop.names, use.table))
            continue;
        parser::Drop owned = drop;
        owned.names = {use.sequence};
        DLOG_TRY(drop_sequences(database, owned));
    }
    for (const std::string& name : names)
        DLOG_TRY(drop_table(database, name, names, drop.cascades, drop.purges));
    return {};
}

Done drop_external(Database& database, const parser::Drop& drop) {
    const bool is_table = drop.kind == parser::ObjectKind::kExternalTable;
    const std::string noun = is_table ? "external table" : "external location";
    for (const std::string& name : drop.names) {
        DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(name));
        if (!topic && !drop.is_optional) return Failure(database.missing(name));
        if ((topic && (!topic->external || is_external_location(*topic) == is_table)) ||
            (is_table && database.is_temporary(name)))
            return fail(sqlstate::kWrongObjectType, quoted(name) + " is not an " + noun);
        if (!is_table)
            DLOG_TRY(topic ? database.purge(topic) : database.skip_drop(noun + ' ' + quoted(name)));
    }
    return is_table ? drop_tables(database, drop) : Done();
}

Done truncate_tables(Database& database, const parser::Truncate& truncate) {
    DLOG_TRY_ASSIGN(auto names, find_topics(database, truncate.names, "DELETE FROM temp.", false));
    DLOG_TRY(add_referring(database, names, truncate.cascades));
    for (const std::string& name : names) {
        DLOG_TRY(database.empty(name));
        if (!truncate.restarts_identity) continue;
        DLOG_TRY_ASSIGN(const auto sequences, owned_sequences(database, name));
        for (const contract::TopicPtr& sequence : sequences)
            DLOG_TRY(
                change_sequence(database, sequence, {.restart = std::optional<std::int64_t>()}));
    }
    return {};
}

}  // namespace dlog::ddl
