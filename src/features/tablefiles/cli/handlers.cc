#include "tablefiles/cli/handlers.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "base/decimal.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/table.h"
#include "port/clock.h"
#include "tablefiles/mapped/mapped_table.h"
#include "tablefiles/mapped/refresher.h"

namespace dlog::cli {

namespace {

constexpr std::string_view kTailIgnored =
    "ignored, since this is a copy or the machine has restarted";

int report_table_failure(const mapped::Error& error) {
    return error.kind == mapped::ErrorKind::kCluster ? tell(error.cause)
                                                     : tell(kFailed, error.text);
}

/// Reports an error for the commands that only read a table file.
int report_unreadable(const mapped::Error& error) {
    if (error.kind == mapped::ErrorKind::kUnfit) return tell(kFailed, error.text);
    return tell(kFailed, error.text + "\n  `dlog table build TOPIC FILE` creates a table file");
}

/// The data that `dlog table info` prints.
struct Summary {
    std::string topic;
    tablefile::Header header;
    std::uint32_t checksum = 0;
    std::uint64_t file_bytes = 0;
    std::uint64_t change_bytes = 0;
    bool is_tail_ignored = false;
    tablefile::Progress progress;

    [[nodiscard]] std::string bits_per_key() const {
        return decimal(header.key_count == 0 ? 0 : 8.0 * header.function_bytes / header.key_count,
                       2);
    }
};

mapped::Result<Summary> summarize(const std::string& path) {
    DLOG_TRY_ASSIGN(mapped::MappedTable opened, mapped::MappedTable::open(path));
    DLOG_TRY_ASSIGN(const mapped::MappedFile* const file, opened.current());
    const tablefile::Table& table = file->table;
    Summary summary{.topic = std::string(table.topic()),
                    .header = table.header(),
                    .checksum = table.checksum()};
    DLOG_TRY_ASSIGN(summary.progress, mapped::converted(table.tail().progress(), path));
    DLOG_TRY_ASSIGN(summary.file_bytes, mapped::converted(file->file.size()));
    DLOG_TRY_ASSIGN(summary.is_tail_ignored, mapped::converted(table.tail().is_foreign(), path));
    DLOG_TRY_ASSIGN(const std::uint64_t used, mapped::converted(table.tail().file_bytes(), path));
    const std::uint64_t changes = tablefile::Layout(summary.header).changes;
    summary.change_bytes = std::max(used, changes) - changes;
    return summary;
}

std::string offset_text(const tablefile::Position& position) {
    return std::to_string(position.next.value);
}

std::string table_summary_json(const Summary& summary) {
    return json_object({{"topic", json_string(summary.topic)},
                        {"keys", std::to_string(summary.header.key_count)},
                        {"builder", json_string(name_of(summary.header.builder))},
                        {"bits_per_key", summary.bits_per_key()},
                        {"stride", std::to_string(summary.header.stride)},
                        {"bytes", std::to_string(summary.file_bytes)},
                        {"tail_bytes", std::to_string(summary.change_bytes)},
                        {"is_tail_ignored", json_bool(summary.is_tail_ignored)},
                        {"checksum", json_string(hex(summary.checksum, 8))},
                        {"as_of", json_string(utc_text(summary.progress.as_of))},
                        {"offsets", json_array(summary.progress.partitions, offset_text)},
                        {"lag", std::to_string(summary.progress.lag())}}) +
           '\n';
}

std::string summary_text(const Summary& summary) {
    const tablefile::Header& header = summary.header;
    const std::string places =
        header.stride == 0 ? "found by their offsets"
                           : "at their index, " + std::to_string(header.stride) + " bytes each";
    return table_text(
        {{"topic", summary.topic},
         {"entries", plural(header.key_count, "key") + ", " + places},
         {"function",
          std::string(name_of(header.builder)) + ", " + size_text(header.function_bytes)},
         {"size", size_text(summary.file_bytes)},
         {"tail", summary.is_tail_ignored ? std::string(kTailIgnored)
                                          : size_text(summary.change_bytes) + " of later changes"},
         {"checksum", hex(summary.checksum, 8)},
         {"as of", summary.progress.as_of == tablefile::kNeverCurrent
                       ? "unknown: an open transaction held records back"
                       : utc_text(summary.progress.as_of)},
         {"offsets", joined(summary.progress.partitions, " ", offset_text)},
         {"lag", std::to_string(summary.progress.lag())}});
}

/// Prints the refresher's progress and warnings.
class RefreshReporter final : public mapped::Listener {
  public:
    RefreshReporter(const port::Clock& clock, const mapped::RefresherConfig& config, bool is_json)
        : clock_(clock), topic_(config.topic), path_(config.path), is_json_(is_json) {}

    void read(std::uint64_t records, std::uint64_t bytes) override {
        if (!progress_) progress_.emplace(::isatty(STDERR_FILENO) == 1, clock_.now(), 0);
        progress_->update(clock_.now(), records, bytes);
        records_ = records;
        bytes_ = bytes;
    }

    void built(std::uint64_t spread_keys) override {
        end_progress();
        if (spread_keys > 0) {
            say(plural(spread_keys, "key") +
                " had records in several partitions: the latest timestamp was used");
        }
        const auto summary = summarize(path_);
        if (!summary) return say(summary.error().text);
        if (summary->progress.as_of == tablefile::kNeverCurrent) {
            say("an open transaction holds back " +
                plural(static_cast<std::uint64_t>(summary->progress.lag()), "offset") +
                " of topic " + topic_);
        }
        static_cast<void>(write_out(is_json_ ? table_summary_json(*summary)
                                             : printable(path_) + ": " +
                                                   plural(summary->header.key_count, "key") + ", " +
                                                   size_text(summary->file_bytes) + '\n'));
    }

    void lacks_settings() override {
        say("cannot read the settings of topic " + topic_ +
            ", which should be compacted and not encrypted");
    }

    void skips_misplaced() override {
        say("skipping records of topic " + topic_ +
            " that are in the wrong partition\n  produce with Java's partitioner, which librdkafka "
            "calls murmur2_random");
    }

    void rebuilds(const mapped::Error& reason) override {
        say(reason.text + "\n  reading the topic from its start");
    }

    void follows() override {
        has_begun_ = true;
        say("following topic " + topic_);
    }

    void stands_by() override {
        has_begun_ = true;
        say("another process keeps " + path_ + " up to date; standing by until it exits");
    }

    /// Retry only after a successful start, since an initial failure is probably a usage error.
    bool failed(const mapped::Error& error) override {
        if (has_begun_) say(error.text + "\n  trying again");
        return has_begun_;
    }

  private:
    void end_progress() {
        if (progress_) progress_->finish(clock_.exact_now(), records_, bytes_);
        progress_.reset();
    }

    void say(std::string text) {
        end_progress();
        if (text != said_) tell(kOk, text);
        said_ = std::move(text);
    }

    const port::Clock& clock_;
    const std::string topic_;
    const std::string path_;
    const bool is_json_;
    std::optional<Progress> progress_;
    std::uint64_t records_ = 0;
    std::uint64_t bytes_ = 0;
    bool has_begun_ = false;
    std::string said_;
};

std::expected<hashing::Secret, std::string> read_secret(std::string_view text) {
    constexpr std::size_t kDigits = 32;
    if (text.size() != kDigits ||
        std::ranges::any_of(text, [](char c) { return hex_value(c) < 0; })) {
        return unexpected("--secret takes 32 hexadecimal digits, as `openssl rand -hex 16` prints");
    }
    std::array<std::uint8_t, kDigits / 2> bytes{};
    for (std::size_t i = 0; i < kDigits; ++i) {
        bytes[i / 2] = static_cast<std::uint8_t>(bytes[i / 2] * 16 + hex_value(text[i]));
    }
    return load_little_endian<hashing::Secret>(bytes.data());
}

std::expected<mapped::RefresherConfig, std::string> read_config(const Invocation& invocation) {
    mapped::RefresherConfig config{.topic = invocation.arguments.at(0),
                                   .path = invocation.arguments.at(1),
                                   .builder = hashing::builder_named(invocation.option("builder")),
                                   .threads = std::max(std::thread::hardware_concurrency(), 1U)};
    if (invocation.is_given("secret")) {
        DLOG_TRY_ASSIGN(config.secret, read_secret(invocation.option("secret")));
    }
    if (invocation.is_given("threads")) {
        DLOG_TRY_ASSIGN(const auto threads,
                        whole_number("threads", invocation.option("threads"), 1, 1024));
        config.threads = static_cast<unsigned>(threads);
    }
    return config;
}

using Work = port::Task<mapped::Result<void>> (mapped::Refresher::*)();

port::Task<int> keep(Session& session, mapped::RefresherConfig config, Work work, bool is_json) {
    RefreshReporter narrator(session.ports.clock, config, is_json);
    mapped::Refresher keeper(session.cluster, std::move(config), narrator);
    const auto done = co_await (keeper.*work)();
    co_return done ? kOk : report_table_failure(done.error());
}

/// No graceful shutdown is needed: the file stays consistent wherever the refresher is killed.
int run_refresher(const Invocation& invocation, Work work) {
    auto config = read_config(invocation);
    if (!config) return tell(kUsage, config.error());
    return run_session(invocation, [&](Session& session) {
        return keep(session, *std::move(config), work, invocation.is_on("json"));
    });
}

/// Verifies the file, and returns a summary of its contents.
mapped::Result<std::string> check_all(const std::string& path) {
    DLOG_TRY_ASSIGN(mapped::MappedTable opened, mapped::MappedTable::open(path));
    DLOG_TRY_ASSIGN(mapped::MappedFile* const file, opened.current());
    tablefile::Table& table = file->table;
    DLOG_TRY_ASSIGN(const std::size_t changes, mapped::converted(table.verify(), path));
    const std::uint32_t keys = table.header().key_count;
    return plural(keys, "key") + (table.tail().is_foreign().value_or(false)
                                      ? "; its tail is " + std::string(kTailIgnored)
                                      : ", and " + plural(changes, "change") + " in its tail");
}

}  // namespace

int table_build(const Invocation& invocation) {
    return run_refresher(invocation, &mapped::Refresher::build);
}

int table_follow(const Invocation& invocation) {
    return run_refresher(invocation, &mapped::Refresher::follow);
}

int table_get(const Invocation& invocation) {
    auto table = mapped::MappedTable::open(invocation.arguments.front());
    if (!table) return report_unreadable(table.error());
    const auto keys = std::span(invocation.arguments).subspan(1);
    int exit_code = kOk;
    for (const std::string& key : keys) {
        const auto value = table->get(key);
        if (!value) return report_unreadable(value.error());
        if (!*value) {
            exit_code = tell(kFailed, "there is no key \"" + printable(key) + "\"");
            continue;
        }
        const std::string line = invocation.is_on("json")
                                     ? json_object({{"key", json_bytes(as_bytes(key))},
                                                    {"value", json_bytes(as_bytes(**value))}})
                                     : (keys.size() > 1 ? key + '\t' : "").append(**value);
        if (!write_out(line + '\n')) return kFailed;
    }
    return exit_code;
}

int table_info(const Invocation& invocation) {
    const auto summary = summarize(invocation.arguments.front());
    if (!summary) return report_unreadable(summary.error());
    const bool is_json = invocation.is_on("json");
    return write_out(is_json ? table_summary_json(*summary) : summary_text(*summary)) ? kOk
                                                                                      : kFailed;
}

int table_verify(const Invocation& invocation) {
    const std::string& path = invocation.arguments.front();
    const auto content = check_all(path);
    if (!content) return report_unreadable(content.error());
    return write_out(printable(path) + " is valid: " + *content + '\n') ? kOk : kFailed;
}

}  // namespace dlog::cli
