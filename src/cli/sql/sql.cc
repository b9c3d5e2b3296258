#include "cli/sql/sql.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sql_lexer.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "cli/shell/backslash.h"
#include "cli/shell/line_editor.h"
#include "cli/shell/statement_reader.h"
#include "cli/sql/file_copy.h"
#include "cli/sql/results.h"
#include "client/record_time.h"
#include "client/sql_session.h"
#include "port/clock.h"
#include "port/spawn.h"

namespace dlog::cli {

namespace {

/// Fetches names for tab completion. The limit truncates the list on very large clusters.
constexpr std::string_view kNames =
    "SELECT unnest([table_schema, table_name, column_name]) FROM information_schema.columns "
    "WHERE table_schema NOT IN ('pg_catalog', 'information_schema') UNION "
    "SELECT matviewname FROM pg_matviews LIMIT 20000";

std::string history_file() {
    if (const char* const state = std::getenv("XDG_STATE_HOME")) {
        return std::string(state) + "/dlog/sql_history";
    }
    const char* const home = std::getenv("HOME");
    return home == nullptr ? "" : std::string(home) + "/.local/state/dlog/sql_history";
}

/// The interactive SQL shell.
class Shell {
  public:
    Shell(Session& session, client::SqlSession& sql, ResultStyle style, std::string database)
        : database_(std::move(database)),
          session_(session),
          sql_(sql),
          style_(style),
          editor_(history_file(), [this](std::string_view word) { return complete(word); }) {}

    static port::Task<int> run(Shell* self) {
        self->session_.interrupt = [self] { self->interrupted(); };
        static_cast<void>(write_out("Type \\? for help, \\q to quit.\n"));
        if (const auto known = co_await self->learn_names(); !known) co_return tell(known.error());
        while (!self->is_done_) {
            std::optional<shell::LineEditor::Line> line;
            const bool is_first = self->reader_.rest().empty();
            const std::string prompt =
                self->database_ + (is_first ? '=' : self->reader_.state()) + "> ";
            co_await self->session_.ports.spawn.offload([&] { line = self->editor_.read(prompt); });
            if (!line) break;
            if (line->is_interrupted) {
                self->reader_.clear();
                continue;
            }
            const auto taken = co_await self->take(std::move(line->text), is_first);
            if (!taken) co_return tell(taken.error());
        }
        self->session_.interrupt = nullptr;
        co_return kOk;
    }

  private:
    port::Task<client::Result<void>> take(std::string line, bool is_first) {
        if (is_first) {
            if (auto command = shell::parse_backslash(line)) {
                editor_.remember(line);
                co_return co_await obey(*std::move(command));
            }
        }
        reader_.add_line(line);
        while (auto statement = reader_.next()) {
            editor_.remember(*statement);
            last_ = *statement;
            DLOG_CO_TRY(co_await ask(*std::move(statement)));
        }
        co_return {};
    }

    port::Task<client::Result<void>> ask(std::string statement) {
        const Instant began = session_.ports.clock.exact_now();
        is_asking_ = true;
        const auto done = co_await run_sql_with_files(&session_, &sql_, statement, style_);
        is_asking_ = false;
        if (!done) co_return unexpected(done.error());
        if (shows_timing_) {
            const Duration time = session_.ports.clock.exact_now() - began;
            std::printf("Time: %.3f ms\n", static_cast<double>(time.ns) / 1e6);
            std::fflush(stdout);
        }
        // CREATE, DROP and ALTER may have changed the names used for completion.
        const char first = statement.empty() ? ' ' : lower_ascii(statement.front());
        if (first == 'c' || first == 'd' || first == 'a') DLOG_CO_TRY(co_await learn_names());
        co_return {};
    }

    port::Task<client::Result<void>> obey(shell::BackslashCommand command) {
        switch (command.kind) {
            case shell::BackslashCommand::Kind::kAsk:
                co_return co_await ask(std::move(command.text));
            case shell::BackslashCommand::Kind::kWatch:
                co_return co_await watch(std::atof(command.text.c_str()));
            case shell::BackslashCommand::Kind::kTiming:
                shows_timing_ = command.text.empty() ? !shows_timing_ : command.text == "on";
                static_cast<void>(
                    write_out(shows_timing_ ? "Timing is on.\n" : "Timing is off.\n"));
                break;
            case shell::BackslashCommand::Kind::kExpanded:
                style_.format = style_.format == rows::Format::kExpanded ? rows::Format::kTable
                                                                         : rows::Format::kExpanded;
                break;
            case shell::BackslashCommand::Kind::kFormat:
                if (const auto format = rows::format_named(command.text)) {
                    style_.format = *format;
                } else {
                    tell(kUsage, "\\format takes table, expanded, csv or json");
                }
                break;
            case shell::BackslashCommand::Kind::kHelp:
                static_cast<void>(write_out(shell::backslash_help()));
                break;
            case shell::BackslashCommand::Kind::kQuit:
                is_done_ = true;
                break;
            case shell::BackslashCommand::Kind::kUnknown:
                tell(kUsage, command.text);
                break;
        }
        co_return {};
    }

    port::Task<client::Result<void>> watch(double seconds) {
        if (last_.empty()) {
            tell(kUsage, "\\watch has no previous statement to repeat");
            co_return {};
        }
        is_watching_ = true;
        const ResultStyle style = std::exchange(
            style_, {.format = style_.format, .is_human_readable = true, .has_pager = false});
        const Duration pause{static_cast<std::int64_t>(std::max(seconds, 0.1) * 1e9)};
        client::Result<void> result;
        while (is_watching_ && result) {
            result = co_await ask(last_);
            const Instant next = session_.ports.clock.now() + pause;
            while (is_watching_ && result && session_.ports.clock.now() < next) {
                co_await port::sleep_for(session_.ports.clock, milliseconds(100));
            }
        }
        style_ = style;
        co_return result;
    }

    /// Handles Ctrl-C outside the prompt: stops \watch and cancels the running statement.
    void interrupted() {
        is_watching_ = false;
        if (is_asking_) session_.ports.spawn.spawn(cancel(&sql_, session_.deadline()));
    }
    static port::Task<void> cancel(client::SqlSession* sql, Instant deadline) {
        static_cast<void>(co_await sql->cancel(deadline));
    }

    port::Task<client::Result<void>> learn_names() {
        DLOG_CO_TRY(co_await sql_.ask(std::string(kNames)));
        names_.clear();
        DLOG_CO_TRY(co_await read_rows(&sql_, [this](const client::SqlRow& row) {
            if (row.values.at(0)) names_.emplace(*row.values[0]);
        }));
        co_return {};
    }
    /// Needs no lock, because nothing else accesses `names_` while a line is being read.
    std::vector<std::string> complete(std::string_view word) const {
        std::vector<std::string> found;
        for (const std::string& name : names_) {
            if (equal_ignoring_case(word, std::string_view(name).substr(0, word.size())))
                found.push_back(name);
        }
        return found;
    }

    const std::string database_;
    Session& session_;
    client::SqlSession& sql_;
    ResultStyle style_;
    shell::StatementReader reader_;
    std::set<std::string> names_;
    shell::LineEditor editor_;
    std::string last_;
    bool shows_timing_ = false;
    bool is_asking_ = false;
    bool is_watching_ = false;
    bool is_done_ = false;
};

struct SqlPlan {
    /// Not set in interactive mode.
    std::optional<std::vector<std::string>> texts;
    ResultStyle style;
    /// The binary output format, "parquet" or "arrow". Empty for text output.
    std::string file_format;
    bool uses_record_time = false;
    std::string database;  ///< empty for the default database
};

/// Splits `texts` into statements, and wraps the last one in a COPY that outputs `format`.
std::vector<std::string> with_file(const std::vector<std::string>& texts,
                                   const std::string& format) {
    std::vector<std::string> statements;
    for (const std::string& text : texts) {
        for (const std::string_view statement : split_statements(text))
            statements.emplace_back(statement);
    }
    // The newline keeps a trailing comment from swallowing the closing parenthesis.
    if (!statements.empty()) {
        statements.back() = "COPY (" + statements.back() + "\n) TO STDOUT (FORMAT " + format + ")";
    }
    return statements;
}

port::Task<int> run_sql_plan(Session& session, SqlPlan plan) {
    const auto sql = co_await client::open_sql_session(
        &session.cluster, plan.uses_record_time, session.deadline(), session.statement_timeout, {},
        plan.database);
    if (!sql) co_return tell(sql.error());
    if (!plan.texts) {
        Shell shell(session, **sql, plan.style, plan.database.empty() ? "dlog" : plan.database);
        co_return co_await Shell::run(&shell);
    }
    if (!plan.file_format.empty()) {
        plan.texts = with_file(*plan.texts, plan.file_format);
        plan.style.is_quiet = true;
    }
    for (std::string& text : *plan.texts) {
        // In non-interactive mode, only backslash commands that run a statement are supported.
        auto command = shell::parse_backslash(text);
        if (command && command->kind == shell::BackslashCommand::Kind::kAsk)
            text = std::move(command->text);
        const auto done = co_await run_sql_with_files(&session, sql->get(), text, plan.style);
        if (!done) co_return tell(done.error());
        if (!*done) co_return kFailed;
    }
    co_return kOk;
}

std::expected<SqlScript, std::string> plain_script(const Invocation& invocation,
                                                   std::vector<std::string> texts) {
    return SqlScript{.texts = std::move(texts), .database = invocation.option("database")};
}

}  // namespace

int run_as_sql(const Invocation& invocation, SqlTranslator translate) {
    const bool is_typed = ::isatty(STDIN_FILENO) == 1 && ::isatty(STDOUT_FILENO) == 1;
    SqlPlan plan;
    if (const auto format = rows::format_named(invocation.option("format"))) {
        plan.style.format = *format;
    } else {
        plan.file_format = invocation.option("format");
        if (::isatty(STDOUT_FILENO) == 1) {
            return tell(kUsage, "--format " + plan.file_format +
                                    " is binary: redirect the output, as in > rows." +
                                    plan.file_format);
        }
    }
    auto texts = texts_of(invocation, !is_typed);
    if (!texts) return tell(kUsage, texts.error());
    auto script = translate(invocation, *std::move(texts));
    if (!script) return tell(kUsage, script.error());
    const bool is_shell = script->texts.empty();
    plan.uses_record_time = script->uses_record_time;
    plan.database = std::move(script->database);
    if (!is_shell) plan.texts = std::move(script->texts);
    const bool is_table =
        plan.file_format.empty() &&
        (plan.style.format == rows::Format::kTable || plan.style.format == rows::Format::kExpanded);
    plan.style.is_human_readable = is_shell || is_table;
    plan.style.has_pager = is_shell;
    return run_session(
        invocation, [&](Session& session) { return run_sql_plan(session, std::move(plan)); },
        is_shell);
}

int sql(const Invocation& invocation) {
    return run_as_sql(invocation, plain_script);
}

}  // namespace dlog::cli
