#include "cli/sql/file_statement.h"

#include "base/ascii.h"
#include "base/sql_reader.h"
#include "schema/external.h"

namespace dlog::cli {

namespace {

/// Empty if the extension is unknown.
std::string format_of(std::string_view extension, bool is_import) {
    const std::string lower = lower_ascii(extension);
    if (lower == ".parquet" || lower == ".csv" || lower == ".arrow") return lower.substr(1);
    for (const char* const detected :
         {".json", ".jsonl", ".ndjson", ".tsv", ".feather", ".arrows", ".ipc", ".gz", ".zst"})
        if (is_import && lower == detected) return "auto";
    return {};
}

bool names_format(SqlReader options) {
    for (; !options.is_at_end(); options.skip()) {
        if (options.peek().is("format")) return true;
    }
    return false;
}

}  // namespace

std::optional<std::string> FileStatement::for_node(std::string_view extension) const {
    const std::string start = std::string(head) + (is_import ? " STDIN " : " STDOUT ");
    const std::string format = format_of(extension, is_import);
    SqlReader reader(options);
    reader.take({"with"});
    if (reader.is_at_end()) {
        if (format.empty()) return std::nullopt;
        // With MATCH, a file without a header fails instead of silently losing its first row.
        const char* const header = format != "csv" ? "" : is_import ? ", HEADER MATCH" : ", HEADER";
        return start + "(FORMAT " + format + header + ")";
    }
    if (format.empty() || !reader.peek().is_sign('(') || names_format(reader))
        return start + std::string(options);
    const auto list = static_cast<std::size_t>(reader.peek().text.data() - options.data());
    return start + "(FORMAT " + format + ", " + std::string(options.substr(list + 1));
}

std::optional<FileStatement> parse_file_statement(std::string_view text) {
    SqlReader reader(text);
    if (!reader.take({"copy"})) return std::nullopt;
    for (int depth = 0; depth > 0 || !(reader.peek().is("from") || reader.peek().is("to"));
         reader.skip()) {
        if (reader.is_at_end()) return std::nullopt;
        if (reader.peek().is_sign('(')) ++depth;
        if (reader.peek().is_sign(')')) --depth;
    }
    const bool is_import = reader.peek().is("from");
    reader.skip();
    const SqlToken path = reader.peek();
    if (path.kind != SqlToken::Kind::kString || schema::is_url(path.value())) return std::nullopt;
    const auto at = static_cast<std::size_t>(path.text.data() - text.data());
    const std::string_view options = text.substr(at + path.text.size());
    return FileStatement{.is_import = is_import,
                         .path = path.value(),
                         .head = text.substr(0, at),
                         .options = options};
}

}  // namespace dlog::cli
