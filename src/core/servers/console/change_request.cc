#include "console/change_request.h"

#include <cmath>
#include <utility>

#include "base/parse_number.h"
#include "base/result.h"
#include "web/json_response.h"

namespace dlog::console {

RouteResult<bool> is_dry_run(const Request& request, std::string_view other) {
    if (request.at)
        return unexpected(web::json_rejection(400, "The parameter at= is allowed only for reads."));
    for (const auto& [name, value] : request.message.head.query) {
        if ((name == other && !other.empty()) ||
            (name == "dry_run" && (value == "true" || value == "false")))
            continue;
        return unexpected(web::json_rejection(400, "The parameter " + name + " is not valid.",
                                              "Use dry_run=true to only validate a change."));
    }
    const std::string* const value = request.message.head.parameter("dry_run");
    return value != nullptr && *value == "true";
}

RouteResult<Change> requested_change(const Request& request, std::string_view other) {
    DLOG_TRY_ASSIGN(const bool is_dry, is_dry_run(request, other));
    auto body = sasl::Json::parse(request.message.body);
    if (!body) return unexpected(web::json_rejection(400, "The body is not a JSON object."));
    return Change{*std::move(body), is_dry};
}

RouteResult<std::optional<std::int64_t>> integer_in(const sasl::Json& json, const std::string& name,
                                                    std::int64_t least, std::int64_t most) {
    if (json.is_null(name)) return std::nullopt;
    std::int64_t integer = 0;
    bool is_valid = parse_into(json.text(name).value_or(""), integer);
    if (const auto number = json.number(name)) {
        is_valid = std::abs(*number) < 0x1p53 && *number == std::floor(*number);
        if (is_valid) integer = static_cast<std::int64_t>(*number);
    }
    if (is_valid && integer >= least && integer <= most) return integer;
    std::string text = name + " must be an integer";
    if (least > INT64_MIN) text += " from " + std::to_string(least);
    if (most < INT64_MAX) text += " to " + std::to_string(most);
    return unexpected(web::json_rejection(400, text + '.'));
}

}  // namespace dlog::console
