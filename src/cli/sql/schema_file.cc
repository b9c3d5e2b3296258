#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/quotes.h"
#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "cli/sql/handlers.h"
#include "cli/sql/migration/proof.h"
#include "cli/sql/migration/schema_file.h"
#include "cli/sql/migration/views.h"
#include "cli/sql/results.h"
#include "client/admin/admin.h"
#include "client/sql_session.h"
#include "protocol/error_code.h"

namespace dlog::cli {

namespace {

using migration::Verdict;

/// The topic setting that makes SQL show a view instead of the topic.
constexpr std::string_view kViewSetting = "view";

struct Checked {
    migration::Migration migration;
    std::vector<migration::EquationProof> equations;
    migration::LossProof loss;

    [[nodiscard]] bool is_proven() const {
        return std::ranges::all_of(equations, [](const migration::EquationProof& proof) {
            return proof.holds == Verdict::kYes;
        });
    }
};

/// The error names the file and the line.
std::expected<Checked, std::string> check_file(const std::string& name) {
    DLOG_TRY_ASSIGN(const std::string text, read_text(name));
    auto migration = migration::parse_schema_file(text);
    if (!migration) {
        const auto& [line, what] = migration.error();
        return unexpected(name + ":" + std::to_string(line) + ": " + what);
    }
    const migration::PathRules before(migration->before);
    const migration::PathRules after(migration->after);
    Checked checked{.equations = migration::prove_equations(*migration, after)};
    if (checked.is_proven()) checked.loss = prove_lossless(*migration, before, after);
    checked.migration = *std::move(migration);
    return checked;
}

std::string_view word_of(Verdict verdict) {
    return verdict == Verdict::kYes ? "yes" : verdict == Verdict::kNo ? "no" : "unknown";
}

std::string migration_loss_text(const Checked& checked, const std::string& file) {
    const auto& [verdict, line, why] = checked.loss;
    const std::string place = line == 0 ? "" : file + ":" + std::to_string(line) + ": ";
    switch (verdict) {
        case Verdict::kYes:
            return "lossless: " + checked.migration.after.name + " can store all data that " +
                   checked.migration.before.name + " can, and return it unchanged\n";
        case Verdict::kNo:
            return "not lossless: " + place + why + "\n";
        case Verdict::kUnknown:
            break;
    }
    return "not known to be lossless: " + place + why + "\n";
}

std::string schema_report_text(const Checked& checked, const std::string& file) {
    std::string text;
    for (const auto& [line, holds, what] : checked.equations) {
        text += file + ":" + std::to_string(line) + ": " + what + "\n";
    }
    if (!checked.is_proven()) return text;
    const migration::Migration& migration = checked.migration;
    text += migration.before.name + " is preserved in " + migration.after.name + "\n";
    return text + migration_loss_text(checked, file);
}

std::string report_json(const Checked& checked) {
    std::vector<std::string> equations;
    for (const auto& [line, holds, what] : checked.equations) {
        equations.push_back(json_object({{"line", std::to_string(line)},
                                         {"holds", json_string(word_of(holds))},
                                         {"text", json_string(what)}}));
    }
    return json_object({{"equations", json_array(equations)},
                        {"is_proven", json_bool(checked.is_proven())},
                        {"lossless", json_string(word_of(checked.loss.is_lossless))},
                        {"reason", json_string(checked.loss.text)}}) +
           "\n";
}

std::string create_text(const migration::View& view) {
    return "CREATE OR REPLACE TEMP VIEW " + in_quotes(view.name, '"') + " AS " + view.query;
}

/// Returns 0 if there is no such table.
port::Task<client::Result<std::uint64_t>> count_rows(client::SqlSession* sql, std::string table) {
    std::uint64_t count = 0;
    DLOG_CO_TRY(co_await sql->ask("SELECT count(*) FROM " + in_quotes(table, '"')));
    DLOG_CO_TRY(co_await read_rows(sql, [&](const client::SqlRow& row) {
        count = std::stoull(std::string(row.values.at(0).value_or("0")));
    }));
    co_return count;
}

/// Creates the views temporarily, to check that the topics have the expected columns and types, and
/// that no view has fewer rows than the old table.
port::Task<client::Result<bool>> try_views(client::SqlSession* sql,
                                           const std::vector<migration::View>* views) {
    for (const migration::View& view : *views) {
        DLOG_CO_TRY_ASSIGN(const std::uint64_t before, co_await count_rows(sql, view.name));
        DLOG_CO_TRY_ASSIGN(const bool is_good,
                           co_await run_sql(sql, create_text(view), {.is_quiet = true}));
        if (!is_good) co_return false;
        std::string wrong_types;
        DLOG_CO_TRY_ASSIGN(const bool are_types_known,
                           co_await run_sql(sql, view.type_check, {.is_quiet = true},
                                            [&](const client::SqlRow& row) {
                                                wrong_types = row.values.at(0).value_or("");
                                            }));
        if (!are_types_known) co_return false;
        if (!wrong_types.empty()) {
            static_cast<void>(
                tell(kFailed, "nothing was changed: in " + view.name + ", " + wrong_types));
            co_return false;
        }
        DLOG_CO_TRY_ASSIGN(const std::uint64_t after, co_await count_rows(sql, view.name));
        if (after >= before) continue;
        static_cast<void>(tell(
            kFailed, "nothing was changed: " + view.name + " has " + std::to_string(before) +
                         " rows, and the view in its place would have " + std::to_string(after) +
                         "\n  move the rows first, with INSERT INTO ... SELECT ... FROM " +
                         view.name));
        co_return false;
    }
    co_return true;
}

/// Stores the view in the topic's settings, creating the topic if necessary.
port::Task<client::Result<void>> store_view(client::Cluster* cluster, const migration::View* view,
                                            Instant deadline) {
    std::vector<client::NewTopic> topics;
    topics.push_back({.name = view->name,
                      .partition_count = 1,
                      .configs = {{std::string(kViewSetting), view->query}}});
    DLOG_CO_TRY_ASSIGN(const auto made,
                       co_await client::create_topics(*cluster, std::move(topics), deadline));
    const client::Result<void>& outcome = made.at(0).result;
    if (outcome) co_return {};
    if (outcome.error().code != protocol::ErrorCode::kTopicAlreadyExists) {
        co_return unexpected(outcome.error());
    }
    std::vector<client::SettingChange> changes;
    changes.push_back({.name = std::string(kViewSetting), .value = view->query});
    co_return co_await client::alter_settings(
        *cluster, {.kind = client::ConfigTarget::Kind::kTopic, .name = view->name},
        std::move(changes), false, deadline);
}

/// Reports rows that violate an equation of the new schema. The views still return them unchanged.
port::Task<client::Result<void>> check_rows(client::SqlSession* sql,
                                            const std::vector<migration::RowCheck>* checks,
                                            const std::string* file) {
    for (const migration::RowCheck& check : *checks) {
        const auto tell_broken = [&](const client::SqlRow& row) {
            const std::string count(row.values.at(0).value_or("0"));
            if (count == "0") return;
            static_cast<void>(write_out(*file + ":" + std::to_string(check.line) + ": " + count +
                                        " rows violate " + check.text + "\n"));
        };
        DLOG_CO_TRY(co_await run_sql(sql, check.query, {.is_quiet = true}, tell_broken));
    }
    co_return {};
}

port::Task<int> store_views(Session* session, std::vector<migration::View> views,
                            std::vector<migration::RowCheck> checks, std::string file) {
    const auto sql = co_await client::SqlSession::open(&session->cluster, session->deadline(),
                                                       session->statement_timeout);
    if (!sql) co_return tell(sql.error());
    const auto is_good = co_await try_views(sql->get(), &views);
    if (!is_good) co_return tell(is_good.error());
    if (!*is_good) co_return kFailed;
    const auto checked = co_await check_rows(sql->get(), &checks, &file);
    if (!checked) co_return tell(checked.error());
    for (const migration::View& view : views) {
        const auto stored = co_await store_view(&session->cluster, &view, session->deadline());
        if (!stored) co_return tell(view.name, stored.error());
        static_cast<void>(write_out(view.name + " is a view now\n"));
    }
    co_return kOk;
}

}  // namespace

int schema_check(const Invocation& invocation) {
    const std::string& file = invocation.arguments.front();
    const auto checked = check_file(file);
    if (!checked) return tell(kFailed, checked.error());
    static_cast<void>(write_out(invocation.is_on("json") ? report_json(*checked)
                                                         : schema_report_text(*checked, file)));
    return checked->is_proven() ? kOk : kFailed;
}

int schema_migrate(const Invocation& invocation) {
    const std::string& file = invocation.arguments.front();
    const auto checked = check_file(file);
    if (!checked) return tell(kFailed, checked.error());
    if (!checked->is_proven()) {
        static_cast<void>(write_out(schema_report_text(*checked, file)));
        return tell(kFailed, "nothing was changed");
    }
    std::vector<migration::View> views = migration::views_of(checked->migration);
    if (invocation.is_on("print")) {
        for (const migration::View& view : views) {
            static_cast<void>(write_out(create_text(view) + ";\n"));
        }
        return kOk;
    }
    const int code = run_session(invocation, [&](Session& session) {
        return store_views(&session, std::move(views), row_checks_of(checked->migration.after),
                           file);
    });
    if (code == kOk) static_cast<void>(write_out(migration_loss_text(*checked, file)));
    return code;
}

}  // namespace dlog::cli
