#include "objects/location.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"
#include "base/trim.h"
#include "http/url.h"
#include "objects/s3_settings.h"

namespace dlog::objects {

namespace {

constexpr std::size_t kPrefixBytesMax = 255;
constexpr std::string_view kFormsHint =
    "use a path, file:///PATH, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX";
constexpr std::string_view kSecretsHint =
    "credentials come from the environment, and are never part of the URL";

std::unexpected<Error> bad_url(std::string_view reason, std::string_view hint) {
    return unexpected(
        Error{Fault::kInvalid, "the object store's URL " + std::string(reason), std::string(hint)});
}

bool is_word_with(std::string_view text, std::string_view others) {
    const auto is_allowed = [&](char one) { return is_alphanumeric(one) || others.contains(one); };
    return !text.empty() && std::ranges::all_of(text, is_allowed);
}

Result<void> read_parameter(std::string_view parameter, Location& location) {
    const std::string_view name = parameter.substr(0, parameter.find('='));
    const std::string_view value = parameter.substr(std::min(name.size() + 1, parameter.size()));
    if (name == "endpoint") {
        const auto url = http::parse_url(value);
        if (!url || !is_word_with(value, ".-_:/[]")) {
            return bad_url("has an invalid endpoint", "use ?endpoint=https://HOST[:PORT]");
        }
        location.endpoint = trim(value, "/");
    } else if (name == "region" && location.scheme == "s3") {
        if (!is_valid_region(value)) return bad_url("has an invalid region", "use ?region=NAME");
        location.region = value;
    } else if (name == "account" && location.scheme == "az") {
        if (!is_word_with(value, "")) return bad_url("has an invalid account", "use ?account=NAME");
        location.account = value;
    } else {
        return bad_url(
            "has an unknown parameter",
            "it may have endpoint, and region (s3) or account (az); " + std::string(kSecretsHint));
    }
    return {};
}

/// Hadoop's form: CONTAINER@ACCOUNT.dfs.SUFFIX, where the suffix names one of Azure's clouds.
Result<void> read_abfs_authority(std::string_view authority, Location& location) {
    const std::size_t at = authority.find('@');
    const std::string_view host = authority.substr(at + 1);
    const std::size_t service = host.find(".dfs.");
    if (service == host.npos || !is_word_with(host.substr(0, service), "") ||
        !is_word_with(host, ".-")) {
        return bad_url("has no valid account",
                       "use abfs://CONTAINER@ACCOUNT.dfs.core.windows.net/PREFIX");
    }
    location.bucket = authority.substr(0, at);
    location.account = host.substr(0, service);
    location.endpoint =
        "https://" + location.account + ".blob." + std::string(host.substr(service + 5));
    return {};
}

}  // namespace

Result<Location> parse_location(std::string_view text) {
    if (text.empty() || text.contains('\0')) return bad_url("is not valid", kFormsHint);
    const std::size_t mark = text.find("://");
    if (mark == text.npos) return Location{.scheme = "", .text = std::string(text)};
    const std::string_view scheme = text.substr(0, mark);
    std::string_view rest = text.substr(mark + 3);
    if (scheme == "file") {
        if (rest.starts_with('/')) return Location{.scheme = "", .text = std::string(rest)};
        return bad_url("has no absolute path", "use file:///PATH with three slashes, or a path");
    }
    const bool is_abfs = scheme == "abfs" || scheme == "abfss";
    if (scheme != "s3" && scheme != "gs" && scheme != "az" && !is_abfs) {
        return bad_url("has the unknown scheme '" + printable(scheme.substr(0, 20)) + "'",
                       kFormsHint);
    }
    const std::size_t question = std::min(rest.find('?'), rest.size());
    const std::string_view query = rest.substr(std::min(question + 1, rest.size()));
    rest = rest.substr(0, question);
    const std::string_view authority = rest.substr(0, rest.find('/'));
    const std::string_view prefix = trim(rest.substr(authority.size()), "/");

    Location location{.scheme = std::string(is_abfs ? "az" : scheme),
                      .text = std::string(scheme) + "://" + std::string(authority),
                      .bucket = std::string(authority)};
    if (is_abfs && authority.contains('@')) DLOG_TRY(read_abfs_authority(authority, location));
    if (location.bucket.size() < 3 || !is_word_with(location.bucket, ".-_")) {
        return bad_url("has no valid bucket name", rest.contains('@') ? kSecretsHint : kFormsHint);
    }
    const auto is_odd = [](std::string_view part) {
        return part.empty() || part == "." || part == "..";
    };
    if (prefix.size() > kPrefixBytesMax || printable(prefix) != prefix ||
        std::ranges::any_of(split_at(prefix, '/'), is_odd)) {
        return bad_url("has an invalid prefix",
                       "use at most 255 bytes, and no empty, . or .. segments");
    }
    if (!prefix.empty()) {
        location.prefix = std::string(prefix) + '/';
        location.text += '/' + std::string(prefix);
    }
    for (const std::string_view one : split_at(query, '&')) DLOG_TRY(read_parameter(one, location));
    return location;
}

}  // namespace dlog::objects
