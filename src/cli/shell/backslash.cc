#include "cli/shell/backslash.h"

#include <algorithm>
#include <utility>

#include "base/quotes.h"
#include "base/trim.h"

namespace dlog::shell {

namespace {

using Kind = BackslashCommand::Kind;

constexpr std::string_view kWhitespace = " \t\r\n;";

/// Lists relations as `schema.name`, or as `name` in `public`, which is their topic's name in the
/// default database.
constexpr std::string_view kRelations =
    "(SELECT c.oid, CASE WHEN nspname = 'public' OR relpersistence = 't' THEN '' "
    "ELSE nspname || '.' END || relname AS topic, "
    "CASE WHEN relkind = 'v' THEN 'view' WHEN relkind = 'm' THEN 'materialized view' "
    "WHEN relkind = 'f' THEN 'external table' WHEN 'kind=stream' = ANY (reloptions) THEN 'stream' "
    "ELSE 'table' END AS kind "
    "FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
    "WHERE relkind IN ('r', 'v', 'm', 'f') "
    "AND nspname NOT IN ('pg_catalog', 'information_schema')) r";

std::string list_topics() {
    return "SELECT topic, kind FROM " + std::string(kRelations) +
           " WHERE NOT starts_with(topic, '__') ORDER BY 1;";
}

std::string describe(std::string_view topic) {
    if (topic.starts_with('"') && topic.ends_with('"') && topic.size() > 1) {
        topic = topic.substr(1, topic.size() - 2);
    }
    return "SELECT attname AS \"column\", format_type(atttypid, NULL) AS type FROM pg_attribute "
           "JOIN " +
           std::string(kRelations) +
           " ON r.oid = attrelid WHERE attnum > 0 AND topic = " + in_quotes(topic, '\'') +
           " ORDER BY attnum;";
}

bool is_period(std::string_view text) {
    return std::ranges::all_of(text, [](char c) { return (c >= '0' && c <= '9') || c == '.'; }) &&
           std::ranges::count(text, '.') < 2;
}

}  // namespace

std::optional<BackslashCommand> parse_backslash(std::string_view line) {
    line = trim(line, kWhitespace);
    if (line == "quit" || line == "exit") return BackslashCommand{Kind::kQuit, ""};
    if (line == "help") return BackslashCommand{Kind::kHelp, ""};
    if (!line.starts_with('\\')) return std::nullopt;
    const std::size_t end = std::min(line.find_first_of(kWhitespace), line.size());
    const std::string_view name = line.substr(1, end - 1);
    std::string rest(trim(line.substr(end), kWhitespace));
    if (name == "q") return BackslashCommand{Kind::kQuit, ""};
    if (name == "?" || name == "h") return BackslashCommand{Kind::kHelp, ""};
    if (name == "dt" || (name == "d" && rest.empty())) {
        return BackslashCommand{Kind::kAsk, list_topics()};
    }
    if (name == "l")
        return BackslashCommand{Kind::kAsk,
                                "SELECT datname AS database FROM pg_database ORDER BY 1;"};
    if (name == "dn")
        return BackslashCommand{Kind::kAsk,
                                "SELECT nspname AS schema FROM pg_namespace WHERE nspname <> "
                                "'information_schema' AND NOT starts_with(nspname, 'pg_') "
                                "ORDER BY 1;"};
    if (name == "d" || name == "d+") return BackslashCommand{Kind::kAsk, describe(rest)};
    if (name == "x") return BackslashCommand{Kind::kExpanded, ""};
    if (name == "format") return BackslashCommand{Kind::kFormat, std::move(rest)};
    if (name == "timing" && (rest.empty() || rest == "on" || rest == "off")) {
        return BackslashCommand{Kind::kTiming, std::move(rest)};
    }
    if (name == "watch" && is_period(rest)) {
        return BackslashCommand{Kind::kWatch, rest.empty() ? "2" : std::move(rest)};
    }
    return BackslashCommand{Kind::kUnknown, "\\" + std::string(name) +
                                                (rest.empty() ? "" : " " + rest) +
                                                " is not a valid command: try \\? for help"};
}

std::string_view backslash_help() {
    return R"(Statements end with a semicolon and may span several lines. Topics are tables.

  \d            list topics
  \d TOPIC      describe a topic's columns
  \dn           list schemas
  \l            list databases
  \x            toggle expanded output (one line per value)
  \format NAME  table, expanded, csv or json
  \timing       toggle statement timing
  \watch [N]    run the last statement every N seconds (2) until Ctrl-C
  \?            this help
  \q            quit (or Ctrl-D)

Tab completes names. Ctrl-C cancels the running statement, or clears the input.
)";
}

}  // namespace dlog::shell
