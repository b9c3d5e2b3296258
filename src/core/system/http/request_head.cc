#include "http/request_head.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/trim.h"

namespace dlog::http {

namespace {

constexpr std::size_t kHeadersMax = 100;
constexpr StatusCode kNotImplemented = 501;
constexpr StatusCode kVersionNotSupported = 505;

/// Returns true for a token (RFC 9110 §5.6.2), the syntax of methods and header names.
bool is_token(std::string_view text) {
    constexpr std::string_view kMarks = "!#$%&'*+-.^_`|~";
    return !text.empty() && std::ranges::all_of(text, [&](char letter) {
        return is_alphanumeric(letter) || kMarks.contains(letter);
    });
}

/// Rejects control characters, which enable request smuggling.
bool is_field_value(std::string_view text) {
    return std::ranges::all_of(text, [](char letter) {
        const auto byte = static_cast<unsigned char>(letter);
        return byte == '\t' || (byte >= 0x20 && byte != 0x7f);
    });
}

std::expected<void, StatusCode> parse_first_line(std::string_view line, RequestHead& head) {
    const std::size_t first = line.find(' ');
    const std::size_t last = line.rfind(' ');
    if (first == std::string_view::npos || first == last) return unexpected(kBadRequest);
    const std::string_view version = line.substr(last + 1);
    if (!version.starts_with("HTTP/")) return unexpected(kBadRequest);
    if (version != "HTTP/1.1" && version != "HTTP/1.0") return unexpected(kVersionNotSupported);
    head.is_old = version == "HTTP/1.0";
    head.method = line.substr(0, first);
    if (!is_token(head.method)) return unexpected(kBadRequest);
    const std::string_view target = line.substr(first + 1, last - first - 1);
    if (target.find(' ') != std::string_view::npos) return unexpected(kBadRequest);
    return parse_target(target, head);
}

std::expected<void, StatusCode> parse_fields(std::string_view lines, RequestHead& head) {
    while (!lines.empty()) {
        const std::size_t end = lines.find("\r\n");
        if (end == std::string_view::npos) return unexpected(kBadRequest);
        const std::string_view line = lines.substr(0, end);
        lines.remove_prefix(end + 2);
        if (line.empty())
            return lines.empty() ? std::expected<void, StatusCode>() : unexpected(kBadRequest);
        const std::size_t colon = line.find(':');
        // This also rejects continuation lines (obs-fold), which begin with whitespace.
        if (colon == std::string_view::npos || !is_token(line.substr(0, colon))) {
            return unexpected(kBadRequest);
        }
        const std::string_view value = trim(line.substr(colon + 1), " \t");
        if (!is_field_value(value) || head.headers.size() == kHeadersMax) {
            return unexpected(kBadRequest);
        }
        head.headers.emplace_back(lower_ascii(line.substr(0, colon)), std::string(value));
    }
    return unexpected(kBadRequest);
}

/// Determines the body length (RFC 9112 §6.3). Several lengths, or a length with chunked encoding,
/// may be request smuggling.
std::expected<void, StatusCode> find_body(RequestHead& head) {
    bool has_length = false;
    for (const auto& [name, value] : head.headers) {
        if (name == "transfer-encoding") {
            if (!equal_ignoring_case(value, "chunked")) return unexpected(kNotImplemented);
            if (head.is_chunked || head.is_old) return unexpected(kBadRequest);
            head.is_chunked = true;
        } else if (name == "content-length") {
            if (has_length || !parse_into(value, head.body_bytes)) return unexpected(kBadRequest);
            has_length = true;
        }
    }
    if (head.is_chunked && has_length) return unexpected(kBadRequest);
    return {};
}

const std::string* find(const std::vector<std::pair<std::string, std::string>>& pairs,
                        std::string_view name) {
    const auto found = std::ranges::find(pairs, name, &std::pair<std::string, std::string>::first);
    return found == pairs.end() ? nullptr : &found->second;
}

}  // namespace

const std::string* RequestHead::header(std::string_view name) const {
    return find(headers, name);
}

const std::string* RequestHead::parameter(std::string_view name) const {
    return find(query, name);
}

bool RequestHead::is_from_browser() const {
    if (header("origin") != nullptr || header("sec-fetch-site") != nullptr) return true;
    // A page of another origin can change this header only after a preflight request.
    const std::string* const agent = header("user-agent");
    return agent != nullptr && agent->starts_with("Mozilla/") && !agent->contains("PowerShell/");
}

std::optional<std::vector<std::pair<std::string, std::string>>> parse_parameters(
    std::string_view text) {
    std::vector<std::pair<std::string, std::string>> parameters;
    constexpr std::size_t kParametersMax = 10'000;
    std::size_t count = 0;
    while (!text.empty()) {
        const std::string_view one = text.substr(0, text.find('&'));
        text.remove_prefix(std::min(text.size(), one.size() + 1));
        if (++count > kParametersMax) return std::nullopt;
        if (one.empty()) continue;
        const std::size_t equals = one.find('=');
        auto name = decode_percent(one.substr(0, equals), true);
        auto value = decode_percent(
            equals == std::string_view::npos ? std::string_view() : one.substr(equals + 1), true);
        if (!name || !value) return std::nullopt;
        parameters.emplace_back(*std::move(name), *std::move(value));
    }
    return parameters;
}

std::optional<std::string> decode_percent(std::string_view text, bool plus_is_space) {
    std::string result;
    result.reserve(text.size());
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] != '%') {
            result += text[at] == '+' && plus_is_space ? ' ' : text[at];
            continue;
        }
        if (text.size() - at < 3) return std::nullopt;
        const int high = hex_value(text[at + 1]);
        const int low = hex_value(text[at + 2]);
        if (high < 0 || low < 0 || high + low == 0) return std::nullopt;
        result += static_cast<char>(high * 16 + low);
        at += 2;
    }
    return result;
}

std::expected<void, StatusCode> parse_target(std::string_view target, RequestHead& head) {
    const std::size_t mark = target.find('?');
    auto path = decode_percent(target.substr(0, mark));
    if (!path || !path->starts_with('/')) return unexpected(kBadRequest);
    head.path = *std::move(path);
    head.encoded_path = target.substr(0, mark);
    if (mark == std::string_view::npos) return {};
    auto query = parse_parameters(target.substr(mark + 1));
    if (!query) return unexpected(kBadRequest);
    head.query = *std::move(query);
    return {};
}

std::expected<RequestHead, StatusCode> parse_request_head(std::string_view head) {
    RequestHead result;
    const std::size_t end = head.find("\r\n");
    if (end == std::string_view::npos) return unexpected(kBadRequest);
    DLOG_TRY(parse_first_line(head.substr(0, end), result));
    DLOG_TRY(parse_fields(head.substr(end + 2), result));
    DLOG_TRY(find_body(result));
    // Reject duplicate Host headers, which parsers could resolve differently (RFC 9112 §3.2).
    const auto& names = result.headers;
    if (std::ranges::count(names, "host", &std::pair<std::string, std::string>::first) > 1) {
        return unexpected(kBadRequest);
    }
    const std::string* const connection = result.header("connection");
    const std::string wish = connection == nullptr ? "" : lower_ascii(*connection);
    result.keeps_alive = result.is_old ? wish.find("keep-alive") != std::string::npos
                                       : wish.find("close") == std::string::npos;
    const std::string* const expects = result.header("expect");
    result.expects_continue =
        !result.is_old && expects != nullptr && equal_ignoring_case(*expects, "100-continue");
    return result;
}

}  // namespace dlog::http
