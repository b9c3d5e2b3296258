#include "wire/report.h"

#include <string>

#include "base/sqlstate.h"

namespace dlog::wire {

namespace {

std::string_view name_of(Severity severity) {
    switch (severity) {
        case Severity::kNotice:
            return "NOTICE";
        case Severity::kWarning:
            return "WARNING";
        case Severity::kError:
            return "ERROR";
        case Severity::kFatal:
            return "FATAL";
    }
    return "ERROR";
}

/// Returns the quoted name after the last `word` in `message`, or an empty string.
std::string_view name_after(std::string_view message, std::string_view word) {
    const std::size_t found = message.rfind(std::string(word) + " \"");
    if (found == std::string_view::npos) return {};
    message.remove_prefix(found + word.size() + 2);
    return message.substr(0, message.find('"'));
}

}  // namespace

void write_report(Output& output, Severity severity, const Error& error, pgtypes::Encoding encoding,
                  const SplitTableName& split) {
    const auto write_field = [&](char type, std::string_view text) {
        if (text.empty()) return;
        output.byte(static_cast<std::uint8_t>(type));
        output.c_string(readable_in(encoding, text));
    };
    output.begin(severity < Severity::kError ? 'N' : 'E');
    write_field('S', name_of(severity));
    write_field('V', name_of(severity));
    write_field('C', error.sqlstate);
    write_field('M', error.message.empty() ? "unknown error" : error.message);
    write_field('D', error.detail);
    write_field('H', error.hint);
    if (error.position > 0) write_field('P', std::to_string(error.position));
    write_field('W', error.context);
    // Frameworks expect the names for a constraint violation in separate error fields.
    if (error.sqlstate.starts_with("23")) {
        std::string_view table = name_after(error.message, "relation");
        if (table.empty()) table = name_after(error.message, "table");
        if (split && !table.empty()) {
            const auto [schema, name] = split(table);
            write_field('s', schema);
            write_field('t', name);
        }
        write_field('c', name_after(error.message, "column"));
        write_field('n', name_after(error.message, "constraint"));
    }
    // JDBC, asyncpg and other drivers prepare a statement again if the error names this routine.
    const bool is_stale = error.sqlstate == sqlstate::kFeatureNotSupported &&
                          error.message.starts_with("cached plan");
    if (is_stale) write_field('R', "RevalidateCachedQuery");
    output.byte(0);
    output.end();
}

Error protocol_violation(std::string_view message_name, std::string_view fault) {
    return {
        .sqlstate = sqlstate::kProtocolViolation,
        .message = "malformed message: " + std::string(message_name) + ", " + std::string(fault)};
}

}  // namespace dlog::wire
