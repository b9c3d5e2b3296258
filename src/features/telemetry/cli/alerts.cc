#include <cstddef>
#include <string>

#include "base/result.h"
#include "base/split.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "telemetry/cli/handlers.h"
#include "telemetry/promql/alerting/rule_file.h"

namespace dlog::cli {

namespace {

alerting::Result<std::size_t> count_rules(const std::string& file) {
    std::string text(alerting::builtin_rules());
    if (file != alerting::kBuiltinFile) {
        DLOG_TRY_ASSIGN(text, read_text(file));
    }
    DLOG_TRY_ASSIGN(const auto groups, alerting::parse_rule_file(file, text));
    std::size_t count = 0;
    for (const alerting::GroupPtr& group : groups) count += group->rules.size();
    return count;
}

}  // namespace

int alerts_check(const Invocation& invocation) {
    int exit_code = kOk;
    for (const std::string& file : invocation.arguments) {
        const auto count = count_rules(file);
        if (!count) {
            for (const auto line : split_at(count.error(), '\n')) exit_code = tell(kFailed, line);
        } else if (!write_out(printable(file) + ": " + std::to_string(*count) +
                              (*count == 1 ? " rule\n" : " rules\n"))) {
            return kFailed;
        }
    }
    return exit_code;
}

}  // namespace dlog::cli
