#include "cli/sql/results.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sql_words.h"
#include "base/text.h"
#include "base/trim.h"
#include "cli/session.h"

namespace dlog::cli {

namespace {

constexpr std::size_t kWriteBytes = 64 << 10;

// Type OIDs from `pg_type`.
constexpr std::int32_t kBool = 16;
constexpr std::int32_t kNumbers[] = {20, 21, 23, 26, 700, 701, 1700};
constexpr std::int32_t kJson[] = {114, 3802};

std::vector<rows::Column> result_columns(const client::SqlColumns& columns) {
    std::vector<rows::Column> all;
    for (const client::SqlColumn& column : columns.columns) {
        all.push_back({.name = column.name,
                       .is_number = std::ranges::find(kNumbers, column.type) != std::end(kNumbers),
                       .is_boolean = column.type == kBool,
                       .is_json = std::ranges::find(kJson, column.type) != std::end(kJson)});
    }
    return all;
}

/// Like `printable`, but preserves newlines.
std::string printable_lines(std::string_view text) {
    std::string shown;
    while (!text.empty()) {
        const std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(text.size(), line.size() + 1));
        shown.append(printable(line)).append("\n");
    }
    return shown;
}

/// Buffered standard output, optionally piped through a pager.
class Output {
  public:
    explicit Output(bool has_pager) : wants_pager_(has_pager) {}
    Output(const Output&) = delete;
    Output& operator=(const Output&) = delete;
    ~Output() { finish(); }

    void add(std::string_view text) {
        text_ += text;
        if (text_.size() >= kWriteBytes) flush();
    }
    void flush() {
        if (wants_pager_ && pager_ == nullptr && !text_.empty()) open_pager();
        if (pager_ != nullptr) {
            std::fwrite(text_.data(), 1, text_.size(), pager_);
            std::fflush(pager_);
        } else if (!write_out(text_)) {
            has_reader_ = false;
        }
        text_.clear();
    }
    void finish() {
        flush();
        if (pager_ != nullptr) ::pclose(std::exchange(pager_, nullptr));
    }

    [[nodiscard]] bool has_reader() const { return has_reader_; }

  private:
    void open_pager() {
        const char* const wanted = std::getenv("PAGER");
        const std::string command = wanted != nullptr && *wanted != 0 ? wanted : "less";
        // Show text that fits on the screen without waiting for a key; do not break long lines.
        ::setenv("LESS", "-FRSX", 0);
        const std::string program = command.substr(0, command.find(' '));
        wants_pager_ = std::system(("command -v " + program + " >/dev/null 2>&1").c_str()) == 0;
        if (!wants_pager_) return;
        ::signal(SIGPIPE, SIG_IGN);
        pager_ = ::popen(command.c_str(), "w");
    }

    bool wants_pager_;
    bool has_reader_ = true;
    std::string text_;
    std::FILE* pager_ = nullptr;
};

/// Prints the messages of a query response as they arrive.
class ResultPrinter {
  public:
    ResultPrinter(std::string_view text, ResultStyle style, RowWatcher watcher)
        : text_(text), style_(style), watcher_(std::move(watcher)), output_(style.has_pager) {}

    void take(const client::SqlColumns& columns) {
        if (style_.is_quiet) return;
        is_plan_ = style_.format == rows::Format::kTable && columns.columns.size() == 2 &&
                   columns.columns[1].name == "explain_value";
        if (is_plan_) return;
        printer_ =
            rows::make_printer(style_.format, result_columns(columns), style_.is_human_readable);
    }
    void take(const client::SqlRow& row) {
        if (watcher_) watcher_(row);
        if (is_plan_) output_.add(printable_lines(row.values.at(1).value_or("")));
        if (printer_ != nullptr) output_.add(printer_->row(row.values));
    }
    void take(const client::SqlCopyData& data) { output_.add(data.bytes); }
    void take(const client::SqlCopyWanted& /*wanted*/) {}
    void take(const client::SqlDone& done) {
        if (std::exchange(is_plan_, false)) return;
        if (printer_ != nullptr) {
            output_.add(std::exchange(printer_, nullptr)->end());
        } else if (style_.is_human_readable && !done.tag.empty()) {
            output_.add(done.tag + "\n");
        }
    }
    void take(const client::SqlFailure& failure) {
        printer_.reset();
        output_.finish();
        std::fputs(failure_text(failure, text_).c_str(), stderr);
        is_good_ = false;
    }
    void take(const client::SqlNotice& notice) {
        std::fprintf(stderr, "%s\n", printable(notice.message).c_str());
    }
    void take(const client::SqlReady& /*ready*/) { output_.finish(); }
    void take(const client::SqlCancelKey& /*key*/) {}
    /// Flushes buffered output. Returns false if standard output is closed.
    [[nodiscard]] bool flush() {
        if (printer_ != nullptr) output_.add(printer_->flush());
        output_.flush();
        return output_.has_reader();
    }
    [[nodiscard]] bool is_good() const { return is_good_; }

  private:
    const std::string_view text_;
    const ResultStyle style_;
    const RowWatcher watcher_;
    Output output_;
    std::unique_ptr<rows::Printer> printer_;
    /// Whether the result is an EXPLAIN plan, which table formatting would collapse onto one line.
    bool is_plan_ = false;
    bool is_good_ = true;
};

/// Formats a DETAIL or HINT. Continuation lines are indented, so that they cannot be mistaken for
/// `dlog`'s own output.
std::string explanation(std::string_view head, std::string_view text) {
    std::string shown;
    for (text = trim(text); !text.empty();) {
        const std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(text.size(), line.size() + 1));
        shown.append(shown.empty() ? head : "    ").append(printable(trim(line))).append("\n");
    }
    return shown;
}

}  // namespace

port::Task<client::Result<bool>> run_sql(client::SqlSession* session, std::string text,
                                         ResultStyle style, RowWatcher watcher,
                                         std::function<void()> on_message) {
    DLOG_CO_TRY(co_await session->ask(text));
    const bool is_endless = has_keywords(text, {"subscribe"});
    if (is_endless) style.has_pager = false;
    ResultPrinter answer(text, style, std::move(watcher));
    for (;;) {
        // The broker cancels the statement when this process exits.
        if (is_endless && !session->has_input() && !answer.flush()) co_return true;
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await session->next());
        if (on_message) on_message();
        std::visit([&](const auto& part) { answer.take(part); }, message);
        if (std::holds_alternative<client::SqlCopyWanted>(message)) {
            DLOG_CO_TRY(co_await session->copy_fail(
                "dlog sql needs a file, as in COPY t FROM 'rows.csv' or '/dev/stdin'"));
        }
        if (std::holds_alternative<client::SqlReady>(message)) co_return answer.is_good();
    }
}

std::string failure_text(const client::SqlFailure& failure, std::string_view text) {
    std::string shown = "ERROR:  " + printable(failure.message) + "\n";
    if (failure.position > 0) {
        // The position counts characters, not bytes.
        std::size_t at = 0;
        for (std::uint32_t left = failure.position - 1; left > 0 && at < text.size(); --left) {
            do ++at;
            while (at < text.size() && (static_cast<unsigned char>(text[at]) & 0xC0U) == 0x80U);
        }
        const std::size_t begin = at == 0 ? 0 : text.rfind('\n', at - 1) + 1;
        const std::string_view line = text.substr(begin, text.find('\n', begin) - begin);
        const std::string head =
            "LINE " + std::to_string(1 + std::ranges::count(text.substr(0, begin), '\n')) + ": ";
        shown += head + printable(line) + "\n" +
                 std::string(head.size() + printable(text.substr(begin, at - begin)).size(), ' ') +
                 "^\n";
    }
    return shown + explanation("DETAIL:  ", failure.detail) + explanation("HINT:  ", failure.hint) +
           explanation("CONTEXT:  ", failure.context);
}

}  // namespace dlog::cli
