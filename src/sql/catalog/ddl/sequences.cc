#include "ddl/sequences.h"

#include <algorithm>
#include <utility>

#include "access/tenant.h"
#include "base/ascii.h"
#include "base/assert.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/errors.h"
#include "ddl/relations.h"
#include "ddl/schemas.h"
#include "schema/names.h"
#include "statements/names/names.h"

namespace dlog::ddl {

using schema::Sequence;
using schema::SequenceOptions;

namespace {

Result<Sequence> checked(std::expected<Sequence, std::string> sequence) {
    if (!sequence) return fail(sqlstate::kInvalidParameterValue, std::move(sequence).error());
    return *std::move(sequence);
}

/// Returns null if the sequence does not exist and `is_optional` is true.
Result<contract::TopicPtr> find_sequence(Database& database, const std::string& name,
                                         bool is_optional) {
    DLOG_TRY_ASSIGN(contract::TopicPtr topic, database.lock(name));
    if (topic != nullptr && !topic->sequence)
        return fail(sqlstate::kWrongObjectType, quoted(name) + " is not a sequence");
    if (topic == nullptr && !is_optional) return Failure(database.missing(name));
    return topic;
}

/// A sequence's topic has the columns of a PostgreSQL sequence, plus a key.
Done add_topic(Database& database, const std::string& name, const Sequence& sequence,
               SequenceValue value) {
    Table table{.name = name,
                .fields = {{.name = "last_value", .type = "BIGINT"},
                           {.name = "log_cnt", .type = "BIGINT"},
                           {.name = "is_called", .type = "BOOLEAN"},
                           {.name = "id", .type = "INTEGER", .is_key = true}}};
    Settings settings = keyed_settings();
    settings[std::string(schema::kSequenceSetting)] = schema::sequence_text(sequence);
    DLOG_TRY(save_table(database, table, std::move(settings)));
    return database.set_value(table.topic, value);
}

/// Normalizes the OWNED BY table and column to their stored spelling.
Done resolve_owner(Database& database, Sequence& sequence) {
    if (sequence.owner_table.empty()) return {};
    DLOG_TRY_ASSIGN(Table owner, read_table(database, sequence.owner_table));
    DLOG_TRY_ASSIGN(const contract::Field* const column, owner.field(sequence.owner_column));
    sequence.owner_table = owner.name;
    sequence.owner_column = column->name;
    return {};
}

Failure in_use(const std::string& sequence, const std::string& table, const std::string& column,
               std::string hint) {
    return fail(sqlstate::kDependentObjectsStillExist,
                "cannot drop sequence " + sequence + " because column " + column + " of table " +
                    table + " requires it",
                std::move(hint));
}

bool is_identity_of(const Table& table, const std::string& sequence) {
    return std::ranges::any_of(table.constraints, [&](const auto& line) {
        return line.kind == schema::ConstraintKind::kIdentity && line.name == sequence;
    });
}

/// Calls `change` for each column whose default is the sequence's next value, and saves its table.
Done change_users(Database& database, const std::string& sequence,
                  const std::function<Done(Table&, contract::Field&)>& change,
                  const std::vector<std::string>& skipped = {}) {
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const contract::TopicPtr& topic : topics) {
        const auto uses = [&](const contract::Field& field) {
            if (schema::sequence_in(field.default_value) != sequence) return false;
            // A default does not count as a dependency if its author may not use the sequence.
            const Done checked_use = database.check_default(topic, field);
            return checked_use || checked_use.error().sqlstate != sqlstate::kInsufficientPrivilege;
        };
        if (std::ranges::count(skipped, topic->name) > 0 ||
            std::ranges::none_of(topic->fields, uses))
            continue;
        DLOG_TRY_ASSIGN(Table table, load_table(database, topic->name));
        for (contract::Field& field : table.fields)
            if (uses(field)) DLOG_TRY(change(table, field));
        DLOG_TRY(save_table(database, table));
    }
    return {};
}

/// Like `detach_sequence`, for the session's temporary tables.
Done detach_from_temporary(Database& database, const std::string& name, bool cascades) {
    DLOG_TRY_ASSIGN(const auto uses, database.temporary_sequence_uses());
    for (const auto& [table, column, sequence] : uses) {
        if (sequence != name) continue;
        if (!cascades)
            return in_use(name, table, column,
                          "Use DROP ... CASCADE to drop the column's default too.");
        DLOG_TRY(database.ask("ALTER TABLE temp." + quoted(table) + " ALTER " + quoted(column) +
                              " DROP DEFAULT"));
    }
    return {};
}

Done check_not_identity(Database& database, const contract::Topic& sequence) {
    const std::string owner = sequence.sequence.value_or(Sequence()).owner_table;
    if (owner.empty()) return {};
    DLOG_TRY_ASSIGN(const contract::TopicPtr table, database.find(owner));
    if (table == nullptr || !is_identity_of(table_of(table), sequence.name)) return {};
    return reject("cannot change ownership of identity sequence " + quoted(sequence.name));
}

/// Topic names allow fewer characters than column names.
std::string as_topic_name(std::string name) {
    std::ranges::replace_if(name, [](char c) { return !is_alphanumeric(c); }, '_');
    return name;
}

}  // namespace

Result<SequenceRange> next_range(const std::string& name, const Sequence& sequence,
                                 SequenceValue value, std::int64_t wanted) {
    DLOG_ASSERT(wanted > 0 && sequence.increment != 0, wanted, sequence.increment);
    const bool is_rising = sequence.increment > 0;
    const std::int64_t begin = is_rising ? sequence.least : sequence.most;
    const std::int64_t end = is_rising ? sequence.most : sequence.least;
    // 128-bit arithmetic prevents overflow in the sums below.
    __extension__ using Wide = __int128;
    Wide next = Wide(value.last) + (value.is_called ? sequence.increment : 0);
    const bool is_beyond = is_rising ? next > end : next < end;
    if (is_beyond && !sequence.is_cycling)
        return fail(sqlstate::kSequenceGeneratorLimitExceeded,
                    std::string("nextval: reached ") + (is_rising ? "maximum" : "minimum") +
                        " value of sequence " + quoted(name) + " (" + std::to_string(end) + ')');
    if (next < sequence.least || next > sequence.most) next = begin;
    const Wide count = std::min<Wide>(wanted, (end - next) / sequence.increment + 1);
    return SequenceRange{.next = static_cast<std::int64_t>(next),
                         .last = static_cast<std::int64_t>(next + (count - 1) * sequence.increment),
                         .count = static_cast<std::int64_t>(count)};
}

Done create_sequence(Database& database, const parser::CreateSequence& statement) {
    const auto& [name, is_temporary, is_optional, options] = statement;
    DLOG_TRY_ASSIGN(Sequence sequence, checked(schema::make_sequence(options)));
    Done is_free = is_temporary ? Done() : check_free(database, name);
    if (is_temporary && database.temporary_sequence(name) != nullptr)
        is_free = fail(sqlstate::kDuplicateTable, "relation " + quoted(name) + " already exists");
    if (!is_free && is_optional && is_free.error().sqlstate == sqlstate::kDuplicateTable) {
        database.notice(is_free.error().message + ", skipping");
        return {};
    }
    DLOG_TRY(std::move(is_free));
    if (is_temporary) return database.set_temporary_sequence(name, std::move(sequence));
    DLOG_TRY(resolve_owner(database, sequence));
    return add_topic(database, name, sequence, {.last = sequence.start});
}

Done alter_sequence(Database& database, const parser::Alter& alter) {
    const std::string& name = alter.name;
    if (database.temporary_sequence(name) != nullptr)
        return reject("a temporary sequence cannot be changed",
                      "Use setval, or recreate the sequence.");
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic,
                    find_sequence(database, name, alter.is_optional));
    if (topic == nullptr) {
        database.notice("sequence " + quoted(name) + " does not exist, skipping");
        return {};
    }
    if (alter.actions.size() == 1) {
        if (const auto* const change = alter.first<parser::SetOwner>())
            return set_owner(database, topic, change->owner);
        if (const auto* const rename = alter.first<parser::Rename>())
            return rename_sequence(database, topic, rename->name);
        if (const auto* const options = alter.first<SequenceOptions>()) {
            if (options->owner_table) DLOG_TRY(check_not_identity(database, *topic));
            return change_sequence(database, topic, *options);
        }
    }
    return fail(sqlstate::kWrongObjectType, quoted(name) + " is not a table",
                "Use ALTER SEQUENCE.");
}

Done detach_sequence(Database& database, const contract::TopicPtr& topic, bool cascades,
                     const std::vector<std::string>& skipped) {
    const auto detach = [&](Table& table, contract::Field& field) -> Done {
        const bool is_identity = is_identity_of(table, topic->name);
        if (is_identity || !cascades)
            return in_use(topic->name, table.name, field.name,
                          is_identity ? "Use ALTER COLUMN ... DROP IDENTITY."
                                      : "Use DROP ... CASCADE to drop the column's default too.");
        field.default_value.clear();
        return {};
    };
    return change_users(database, topic->name, detach, skipped);
}

Done drop_sequences(Database& database, const parser::Drop& drop) {
    for (const std::string& name : drop.names) {
        DLOG_TRY(detach_from_temporary(database, name, drop.cascades));
        if (database.temporary_sequence(name) != nullptr) {
            DLOG_TRY(database.set_temporary_sequence(name, std::nullopt));
            continue;
        }
        DLOG_TRY_ASSIGN(const contract::TopicPtr topic,
                        find_sequence(database, name, drop.is_optional));
        if (topic == nullptr) {
            DLOG_TRY(database.skip_drop("sequence " + quoted(name)));
            continue;
        }
        DLOG_TRY(detach_sequence(database, topic, drop.cascades));
        DLOG_TRY(database.drop(topic));
    }
    return {};
}

Result<std::string> add_column_sequence(Database& database, const Table& table,
                                        contract::Field& column, SequenceOptions options,
                                        bool is_temporary) {
    options.type = sequence_type(column.type);
    if (options.type->empty())
        return fail(sqlstate::kInvalidParameterValue,
                    "identity column type must be smallint, integer, or bigint");
    options.owner_table = table.name;
    options.owner_column = column.name;
    DLOG_TRY_ASSIGN(const Sequence sequence, checked(schema::make_sequence(options)));
    std::string name = options.name;
    if (name.empty()) {
        DLOG_TRY_ASSIGN(const auto taken, relation_names(database, &table));
        const std::string stem = is_temporary ? as_topic_name(table.name) : table.name;
        DLOG_TRY_ASSIGN(const std::string prefix, prefix_of(database, stem));
        name = prefix + choose_name(stem.substr(prefix.size()), {names::escaped_name(column.name)},
                                    "seq", [&](const std::string& one) {
                                        return taken.contains(lower_ascii(prefix + one));
                                    });
    }
    column.default_value = next_value_of(name);
    column.is_required = !column.is_key;
    if (is_temporary) {
        DLOG_TRY(database.set_temporary_sequence(name, sequence));
        return name;
    }
    DLOG_TRY(check_free(database, name, &table));
    DLOG_TRY(add_topic(database, name, sequence, {.last = sequence.start}));
    return name;
}

Done change_sequence(Database& database, const contract::TopicPtr& topic,
                     const SequenceOptions& options) {
    const Sequence before = topic->sequence.value();
    DLOG_TRY_ASSIGN(Sequence sequence, checked(schema::make_sequence(options, before)));
    if (options.owner_table) DLOG_TRY(resolve_owner(database, sequence));
    Table table = table_of(topic);
    if (sequence != before)
        DLOG_TRY(save_table(database, table,
                            {{std::string(schema::kSequenceSetting), sequence_text(sequence)}}));
    if (!options.restart) return {};
    const std::int64_t value = options.restart->value_or(sequence.start);
    if (value < sequence.least || value > sequence.most)
        return fail(sqlstate::kInvalidParameterValue, "RESTART value (" + std::to_string(value) +
                                                          ") is outside of the sequence's bounds");
    return database.set_value(table.topic, {.last = value});
}

Done rename_sequence(Database& database, const contract::TopicPtr& topic, const std::string& name) {
    DLOG_TRY(check_free(database, name));
    DLOG_TRY(change_users(database, topic->name, [&](Table& table, contract::Field& field) {
        field.default_value = next_value_of(name);
        for (schema::Constraint& line : table.constraints)
            if (line.kind == schema::ConstraintKind::kIdentity && line.name == topic->name)
                line.name = name;
        return Done();
    }));
    return database.rename(topic, name);
}

Result<std::vector<contract::TopicPtr>> owned_sequences(Database& database,
                                                        const std::string& table,
                                                        std::string_view column) {
    DLOG_TRY_ASSIGN(auto topics, database.topics());
    DLOG_TRY_ASSIGN(const contract::TopicPtr owner, database.find(table));
    // Any user can name any table as a sequence's owner, and that must not block DDL on the table.
    const auto is_foreign = [&](const std::string& name) {
        const auto uses = [&](const contract::Field& field) {
            return schema::sequence_in(field.default_value) == name;
        };
        return owner && std::ranges::none_of(owner->fields, uses) && !database.may_alter(name);
    };
    std::erase_if(topics, [&](const contract::TopicPtr& topic) {
        if (!topic->sequence || access::tenant_of(topic->name) != access::tenant_of(table))
            return true;
        const auto& sequence = topic->sequence;
        return sequence->owner_table != table ||
               (!column.empty() && sequence->owner_column != column) || is_foreign(topic->name);
    });
    return topics;
}

std::string next_value_of(const std::string& sequence) {
    return "nextval(" + in_quotes(schema::quoted_name(sequence), '\'') + ')';
}

Done change_owner(Database& database, const std::vector<contract::TopicPtr>& sequences,
                  const std::string& table, const std::string& column) {
    for (const contract::TopicPtr& topic : sequences) {
        const auto before = topic->sequence.value_or(schema::Sequence());
        DLOG_TRY(change_sequence(
            database, topic,
            {.owner_table = table, .owner_column = column.empty() ? before.owner_column : column}));
    }
    return {};
}

}  // namespace dlog::ddl
