#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/sql/handlers.h"
#include "cli/sql/results.h"
#include "cli/sql/transfer.h"
#include "cli/table.h"
#include "contract/import_command.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

struct ImportPlan {
    std::string topic;
    contract::ImportCommand command;
    std::vector<std::string> paths = {};
    /// 0 if a file is a pipe.
    std::uint64_t total_bytes = 0;
    std::string rejects_path = {};
};

std::expected<void, std::string> read_import_options(const Invocation& invocation,
                                                     contract::ImportCommand& command) {
    for (const std::string option :
         {"format", "path", "sample", "delimiter", "header", "null", "date-order"}) {
        if (!invocation.is_given(option)) continue;
        const auto set =
            command.set(option == "date-order" ? "date_order" : option, invocation.option(option));
        if (!set) return unexpected(set.error().message);
    }
    for (const std::string& key : invocation.all("key")) static_cast<void>(command.set("key", key));
    for (const std::string& type : invocation.all("type")) {
        const std::size_t sign = type.rfind('=');
        if (sign == std::string::npos)
            return unexpected("--type must be COLUMN=TYPE, as in --type zip=TEXT");
        command.types.push_back(type.substr(0, sign));
        command.types.push_back(type.substr(sign + 1));
    }
    return {};
}

std::expected<ImportPlan, std::string> plan_import(const Invocation& invocation) {
    namespace fs = std::filesystem;
    const std::string& topic = invocation.arguments.at(0);
    ImportPlan plan{.topic = topic,
                    .command = {.table = in_quotes(topic, '"'),
                                .create = contract::ImportCommand::Create::kIfMissing,
                                .is_dry_run = invocation.is_on("dry-run"),
                                .keeps_rejects = invocation.is_given("rejects")},
                    .rejects_path = invocation.option("rejects")};
    DLOG_TRY(read_import_options(invocation, plan.command));
    bool has_pipe = false;
    for (const std::string& argument : std::span(invocation.arguments).subspan(1)) {
        const bool is_input = argument == "-";
        const auto paths =
            is_input ? std::vector<std::string>{"/dev/stdin"} : files_named(argument);
        if (paths.empty())
            return unexpected("found no file to read at " + argument +
                              "\n  name a file, a glob pattern, a directory of Parquet files, or - "
                              "for standard input");
        for (const std::string& path : paths) {
            std::error_code failed;
            if (fs::equivalent(path, plan.rejects_path, failed))
                return unexpected("--rejects would overwrite " + path + ", which is an input file");
            plan.total_bytes += fs::file_size(path, failed);
            has_pipe = has_pipe || failed;
            plan.paths.push_back(path);
            plan.command.names.push_back(is_input ? "stdin" : printable(path));
        }
    }
    if (has_pipe) plan.total_bytes = 0;
    // `dlog topic import *.csv` would leave out the first file, and name the table after it.
    std::error_code ignored;
    if (fs::path(topic).has_extension() && fs::is_regular_file(topic, ignored) &&
        std::ranges::count(plan.paths, topic) == 0)
        return unexpected(topic +
                          " is a file, but the first argument names the table\n  as in "
                          "`dlog topic import flights flights.csv`");
    return plan;
}

std::string reject_line(const client::SqlRow& row) {
    const auto field = [](const std::optional<std::string_view>& value) {
        const std::string_view text = value.value_or("");
        return text.find_first_of(",\"\r\n") == text.npos ? std::string(text)
                                                          : in_quotes(text, '"');
    };
    return joined(row.values, ",", field) + "\n";
}

/// One run of the import. The client commits, so that the rejected rows are saved before the others
/// are, and so that a pipe that Ctrl-C has cut short is never taken for a whole file. A failing
/// step prints the error and returns the exit code.
class TopicImport final : private port::Timer {
  public:
    using Step = port::Task<std::expected<void, int>>;

    TopicImport(Session& session, client::SqlSession& sql, const ImportPlan& plan)
        : session_(session),
          sql_(sql),
          plan_(plan),
          shows_progress_(::isatty(STDERR_FILENO) == 1) {}

    Step run() {
        std::unique_ptr<files::NewFile> rejects;
        if (plan_.command.keeps_rejects) {
            auto file = files::NewFile::create(plan_.rejects_path);
            if (!file) co_return fail(file.error());
            rejects = *std::move(file);
        }
        DLOG_CO_TRY(co_await query("BEGIN"));
        const auto transfer = co_await upload(&sql_, plan_.command.text(), plan_.paths,
                                              [this](std::size_t bytes) { show_progress(bytes); });
        if (!transfer) co_return fail(transfer.error());
        draw("");
        for (const std::string& warning : transfer->warnings) tell(kOk, "warning: " + warning);
        if (transfer->failure) co_return fail(*transfer->failure);
        DLOG_CO_TRY(co_await query(std::string(contract::kImportColumnsQuery),
                                   [this](const client::SqlRow& row) { keep_column(row); }));
        if (rejects) DLOG_CO_TRY(co_await save_rejects(rejects.get()));
        is_committing_ = !plan_.command.is_dry_run;
        DLOG_CO_TRY(co_await query(is_committing_ ? "COMMIT" : "ROLLBACK"));
        report(transfer->rows);
        co_return {};
    }

    /// A commit that has started runs to its end, so that its outcome is known.
    void stop() {
        if (is_committing_) return;
        is_stopped_ = true;
        sql_.close();
    }

  private:
    std::string outcome() const {
        return is_committing_ ? "the outcome is unknown: look at the table before you import again"
                              : "nothing was imported";
    }
    std::unexpected<int> fail(const std::string& text) const {
        draw("");
        return unexpected(tell(kFailed, text + "\n  " + outcome()));
    }
    std::unexpected<int> fail(const client::Error& error) const {
        if (is_stopped_) return fail(std::string("stopped"));
        draw("");
        const int exit_code = tell(error);
        return unexpected(tell(exit_code, outcome()));
    }
    std::unexpected<int> fail(const client::SqlFailure& failure) {
        // These classes of errors mean that the transaction was rolled back, except for 40003.
        if (failure.sqlstate.starts_with("23") || failure.sqlstate.starts_with("42") ||
            (failure.sqlstate.starts_with("40") && failure.sqlstate != "40003"))
            is_committing_ = false;
        std::string text = failure.message;
        for (const std::string& more : {failure.detail, failure.hint})
            if (!more.empty()) text += "\n  " + more;
        return fail(text);
    }

    Step query(std::string statement, RowWatcher watcher = [](const client::SqlRow&) {}) {
        if (const auto sent = co_await sql_.ask(std::move(statement)); !sent)
            co_return fail(sent.error());
        const auto failure = co_await read_rows(&sql_, std::move(watcher));
        if (!failure) co_return fail(failure.error());
        if (*failure) co_return fail(**failure);
        co_return {};
    }

    Step save_rejects(files::NewFile* file) {
        auto written = file->append("file,line,column,reason,record\n");
        DLOG_CO_TRY(co_await query(std::string(contract::kImportRejectsQuery),
                                   [&](const client::SqlRow& row) {
                                       ++rejected_;
                                       if (written) written = file->append(reject_line(row));
                                   }));
        if (written) written = file->close();
        if (written) written = file->publish();
        if (!written) co_return fail(written.error());
        co_return {};
    }

    void keep_column(const client::SqlRow& row) {
        if (row.values.size() != 4) return;
        is_new_ = row.values[3] == "t";
        auto& cells = columns_.emplace_back();
        for (std::size_t i = 0; i < 3; ++i) cells.push_back(printable(row.values[i].value_or("")));
    }

    /// 0 bytes mean that all files have been sent.
    void show_progress(std::size_t bytes) {
        sent_bytes_ += bytes;
        const Instant now = session_.ports.clock.now();
        if (bytes > 0 && now - drawn_at_ < milliseconds(200)) return;
        drawn_at_ = now;
        if (bytes == 0) return fired();
        draw(progress_bar(sent_bytes_, plan_.total_bytes) + size_text(sent_bytes_) + " sent");
    }
    /// The node does not report the progress of the load, so this shows its duration.
    void fired() override {
        port::Clock& clock = session_.ports.clock;
        const auto elapsed_s = static_cast<std::int64_t>((clock.now() - drawn_at_).seconds());
        draw(size_text(sent_bytes_) + " sent, the node is " +
             (is_committing_ ? "committing" : "loading") +
             " the rows: " + std::to_string(elapsed_s) + " s");
        if (shows_progress_ && !is_armed()) clock.arm(*this, clock.now() + milliseconds(500));
    }
    void draw(const std::string& line) const {
        if (shows_progress_) std::fprintf(stderr, "\r%-78s\r", line.c_str());
    }

    void report(std::uint64_t rows) const {
        draw("");
        const bool is_dry_run = plan_.command.is_dry_run;
        std::string text = is_new_ || is_dry_run ? table_text(columns_) : "";
        text += (is_dry_run ? "would import " : "imported ") + plural(rows, "row") + " into " +
                (is_new_ ? "the new table " : "") + printable(plan_.topic) + "\n";
        static_cast<void>(write_out(text));
        if (rejected_ > 0)
            tell(kOk, "rejected " + plural(rejected_, "row") + ": see " + plan_.rejects_path);
    }

    Session& session_;
    client::SqlSession& sql_;
    const ImportPlan& plan_;
    const bool shows_progress_;
    Instant drawn_at_ = {};
    std::uint64_t sent_bytes_ = 0;
    std::uint64_t rejected_ = 0;
    std::vector<std::vector<std::string>> columns_ = {{"COLUMN", "TYPE", "EXAMPLE"}};
    bool is_new_ = false;
    bool is_committing_ = false;
    bool is_stopped_ = false;
};

port::Task<int> run_topic_import(Session& session, ImportPlan plan) {
    const auto sql = co_await client::SqlSession::open(&session.cluster, session.deadline(),
                                                       session.statement_timeout);
    if (!sql) co_return tell(sql.error());
    TopicImport work(session, **sql, plan);
    session.stop = [&work] { work.stop(); };
    const auto done = co_await work.run();
    session.stop = nullptr;
    co_return done ? kOk : done.error();
}

}  // namespace

int topic_import(const Invocation& invocation) {
    auto plan = plan_import(invocation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(
        invocation, [&](Session& session) { return run_topic_import(session, *std::move(plan)); },
        true);
}

}  // namespace dlog::cli
