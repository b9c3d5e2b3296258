#include "cli/settings.h"

#include "base/json.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/session.h"
#include "daemon/config.h"
#include "protocol/error_code.h"

namespace dlog::cli {

namespace {

/// Converts a size such as "64MiB" to a byte count. Other values pass through for the broker to
/// validate.
std::string plain_bytes(const std::string& text) {
    const auto bytes = daemon::parse_bytes(text);
    return bytes ? std::to_string(*bytes) : text;
}

std::string outcome_json(const Outcome& outcome, std::string_view done) {
    if (outcome.result) {
        return json_object({{"name", json_string(outcome.name)}, {"result", json_string(done)}});
    }
    const client::Error& error = outcome.result.error();
    return json_object({{"name", json_string(outcome.name)},
                        {"result", json_string("failed")},
                        {"error", json_string(protocol::error_code_name(error.code))},
                        {"message", json_string(error.text())}});
}

}  // namespace

std::expected<std::pair<std::string, std::string>, std::string> parse_setting(
    std::string_view option, const std::string& text) {
    const std::size_t equals = text.find('=');
    if (equals == std::string::npos || equals == 0) {
        return std::unexpected(std::string(option) + "\"" + text + "\" is not KEY=VALUE");
    }
    std::string name = text.substr(0, equals);
    std::string value = text.substr(equals + 1);
    if (name.ends_with(".bytes")) value = plain_bytes(value);
    return std::pair{std::move(name), std::move(value)};
}

int report(const std::vector<Outcome>& outcomes, std::string_view done, bool is_json) {
    int exit_code = kOk;
    std::string lines;
    std::vector<std::string> values;
    for (const Outcome& outcome : outcomes) {
        if (is_json) values.push_back(outcome_json(outcome, done));
        if (outcome.result) {
            lines += std::string(done) + ' ' + printable(outcome.name) + '\n';
        } else {
            exit_code = tell(outcome.name, outcome.result.error());
        }
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : lines));
    return exit_code;
}

}  // namespace dlog::cli
