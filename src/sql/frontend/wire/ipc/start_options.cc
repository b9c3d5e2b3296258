#include "wire/ipc/start_options.h"

#include <concepts>
#include <string_view>

#include "base/format_version.h"
#include "base/parse_number.h"

namespace dlog::ipc {

namespace {

std::string format_argument() {
    return "format=" + std::to_string(kFormatVersion);
}

/// Calls `visit` with each option's name and a reference to its value.
template <class Options, class Visit>
void visit_all(Options& options, Visit visit) {
    visit("memory-bytes", options.engine.memory_bytes);
    visit("spill-folder", options.engine.spill_dir);
    visit("tables-folder", options.engine.tables_dir);
    visit("table-tail-records", options.engine.table_tail_records);
    visit("threads", options.engine.threads);
    visit("columns-folder", options.engine.columns_dir);
    visit("columns-bytes", options.engine.columns_bytes);
    visit("serves-always", options.engine.serves_always);
    visit("uses-builder", options.engine.uses_builder);
    visit("is-builder", options.engine.is_builder);
    visit("publishes-iceberg", options.engine.publishes_iceberg);
    visit("spill-bytes", options.engine.spill_bytes);
    visit("column-group-rows", options.engine.column_group_rows);
    visit("columns-cpu-percent", options.columns_cpu_percent);
    visit("process-bytes", options.process_bytes);
    visit("statements-max", options.statements_max);
    visit("cores", options.core_count);
    visit("key-bytes", options.key_bytes);
}

bool read(std::string_view text, std::string& to) {
    to = text;
    return true;
}

bool read(std::string_view text, bool& to) {
    to = text == "1";
    return to || text == "0";
}

bool read(std::string_view text, std::integral auto& to) {
    return parse_into(text, to);
}

}  // namespace

std::vector<std::string> to_arguments(const StartOptions& options) {
    std::vector<std::string> arguments{format_argument()};
    visit_all(options, [&](std::string_view name, const auto& value) {
        std::string argument = std::string(name) + "=";
        if constexpr (std::integral<std::decay_t<decltype(value)>>) {
            argument += std::to_string(value);
        } else {
            argument += value;
        }
        arguments.push_back(std::move(argument));
    });
    return arguments;
}

std::expected<StartOptions, std::string> parse_arguments(std::span<const char* const> arguments) {
    // A running node starts whichever engine an upgrade or a build has put beside it.
    if (arguments.empty() || arguments.front() != format_argument()) {
        return std::unexpected("the node must have " + format_argument() +
                               ": restart it if this program was replaced");
    }
    StartOptions options;
    for (const std::string_view argument : arguments.subspan(1)) {
        const std::size_t sign = argument.find('=');
        bool is_known = false;
        visit_all(options, [&](std::string_view name, auto& value) {
            if (sign == std::string_view::npos || name != argument.substr(0, sign)) return;
            is_known = read(argument.substr(sign + 1), value);
        });
        if (!is_known) return std::unexpected("invalid argument: " + std::string(argument));
    }
    return options;
}

}  // namespace dlog::ipc
