#include "backup/foreign_keys.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "base/text.h"
#include "client/sql_session.h"
#include "schema/constraints.h"
#include "schema/names.h"

namespace dlog::backup {

using port::Task;
using schema::Constraint;
using schema::ConstraintKind;
using transfer::TopicDefinition;

namespace {

std::vector<Constraint> constraints_in(const TopicDefinition& table) {
    return schema::parse_constraints(transfer::setting_of(table, schema::kConstraintsSetting))
        .value_or(std::vector<Constraint>());
}

/// A foreign key, identified by the referencing table and its name.
struct ForeignKey {
    std::string table;
    std::string name;
    std::string referenced;
};

bool lists_key(const TopicDefinition& referenced, const ForeignKey& key) {
    const Constraint line{
        .name = key.name, .kind = ConstraintKind::kReferencedBy, .table = key.table};
    return std::ranges::count(constraints_in(referenced), line) > 0;
}

/// Returns the error message of the first statement that fails.
Task<std::optional<std::string>> run_statements(client::Cluster& cluster, std::string text) {
    const auto session = co_await client::SqlSession::open(&cluster, cluster.default_deadline());
    if (!session) co_return session.error().text();
    if (const auto sent = co_await (*session)->ask(std::move(text)); !sent) {
        co_return sent.error().text();
    }
    for (std::optional<std::string> error;;) {
        const auto message = co_await (*session)->next();
        if (!message) co_return message.error().text();
        if (const auto* failure = std::get_if<client::SqlFailure>(&*message)) {
            error = failure->message + (failure->detail.empty() ? "" : ": " + failure->detail);
            if (error->ends_with('.')) error->pop_back();
        }
        if (!std::holds_alternative<client::SqlReady>(*message)) continue;
        (*session)->close();
        co_return error;
    }
}

/// Returns why the key does not hold, if it still exists.
Task<Result<std::optional<std::string>>> restore_key(client::Cluster& cluster,
                                                     const Manifest* manifest, ForeignKey key) {
    std::vector<std::string> names = {key.table, key.referenced};
    DLOG_CO_TRY_ASSIGN(const auto tables, co_await transfer::read_definitions(
                                              cluster, names, cluster.default_deadline()));
    // A missing dependency has been reported before the restore.
    if (tables.size() < names.size()) co_return std::nullopt;
    const std::vector<Constraint> constraints = constraints_in(tables[0]);
    const auto found = std::ranges::find_if(constraints, [&](const Constraint& one) {
        return one.kind == ConstraintKind::kForeignKey && one.name == key.name &&
               one.table == key.referenced;
    });
    if (found == constraints.end()) co_return std::nullopt;
    const std::string alter = "ALTER TABLE " + schema::quoted_name(key.table);
    const std::string constraint = " CONSTRAINT " + schema::quoted_name(key.name);
    std::string statements = alter + " VALIDATE" + constraint;
    std::string advice;
    if (!lists_key(tables[1], key)) {
        const std::string repair = alter + " DROP" + constraint + ", ADD" + constraint + ' ' +
                                   schema::constraint_definition(*found);
        advice = "; to enforce it, run " + repair;
        // A topic's owner can name any table in its settings. Only the referenced table's own
        // entry shows that the key was created with the privilege to reference it.
        const SavedTopic* const saved = manifest->find(key.referenced);
        if (saved == nullptr || saved->definition.id != tables[1].id ||
            !lists_key(saved->definition, key)) {
            co_return "the backup does not have this table " + key.referenced + advice;
        }
        statements += "; " + repair;
    }
    const auto error = co_await run_statements(cluster, std::move(statements));
    co_return error ? std::optional(*error + advice) : std::nullopt;
}

}  // namespace

Task<Result<std::vector<std::string>>> restore_foreign_keys(Destination at,
                                                            client::Cluster& cluster,
                                                            const Manifest* manifest,
                                                            std::vector<RestoredTable> tables) {
    std::set<std::string_view> restored;
    for (const RestoredTable& table : tables) restored.insert(table.name);
    std::vector<ForeignKey> keys;
    for (const auto& [saved, name] : tables) {
        for (const Constraint& one : constraints_in(*saved)) {
            const bool is_referencing = one.kind == ConstraintKind::kForeignKey;
            if (!is_referencing && one.kind != ConstraintKind::kReferencedBy) continue;
            if (name == saved->name && !restored.contains(one.table)) {
                keys.push_back(is_referencing ? ForeignKey{name, one.name, one.table}
                                              : ForeignKey{one.table, one.name, name});
            } else if (name != saved->name && is_referencing) {
                // A copy that is restored for inspection must not constrain the original's tables.
                at.observer.noted("the foreign key " + printable(one.name) + " of " + name +
                                  " is not enforced: drop it or add it again before you write");
            }
        }
    }
    std::vector<std::string> shortfalls;
    for (const ForeignKey& key : keys) {
        DLOG_CO_TRY_ASSIGN(const auto reason, co_await restore_key(cluster, manifest, key));
        if (!reason) continue;
        shortfalls.push_back(printable("the foreign key " + key.name + " of " + key.table +
                                       " may not hold: " + *reason));
    }
    co_return shortfalls;
}

}  // namespace dlog::backup
