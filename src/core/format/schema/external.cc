#include "schema/external.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <span>
#include <vector>

#include "base/ascii.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"

namespace dlog::schema {

namespace {

constexpr std::size_t kObjectKeyBytesMax = 1024;
constexpr std::size_t kObjectUrlBytesMax = 2048;
constexpr std::size_t kExternalBytesMax = 32'767;

using KeySegments = std::span<const std::string_view>;

/// Matches a sequence against a pattern. Only the latest star needs to be retried, so this takes
/// at most the product of their sizes. `step` matches one element, and advances both positions.
bool matches_stars(std::size_t pattern_size, std::size_t size, auto is_star, auto step) {
    std::size_t in_pattern = 0;
    std::size_t after_star = 0;
    std::size_t retry = 0;
    for (std::size_t at = 0; at < size;) {
        if (in_pattern < pattern_size && is_star(in_pattern)) {
            after_star = ++in_pattern;
            retry = at;
        } else if (in_pattern == pattern_size || !step(in_pattern, at)) {
            if (after_star == 0) return false;
            in_pattern = after_star;
            at = ++retry;
        }
    }
    while (in_pattern < pattern_size && is_star(in_pattern)) ++in_pattern;
    return in_pattern == pattern_size;
}

/// `members` is the text between the brackets.
bool is_in_glob_class(std::string_view members, char character) {
    const bool is_negated = members.starts_with('!');
    for (std::size_t i = is_negated ? 1 : 0; i < members.size(); ++i) {
        const char first = members[i];
        if (i + 2 < members.size() && members[i + 1] == '-') i += 2;
        if (character >= first && character <= members[i]) return !is_negated;
    }
    return is_negated;
}

bool matches_key_segment(std::string_view pattern, std::string_view name) {
    const auto step = [&](std::size_t& in_pattern, std::size_t& at) {
        if (pattern[in_pattern] != '[') return pattern[in_pattern++] == name[at++];
        const std::size_t first = in_pattern + 1;
        const std::size_t end = std::min(pattern.find(']', first), pattern.size() - 1);
        const char character = name[at++];
        while (at < name.size() && (name[at] & 0xC0) == 0x80) ++at;
        in_pattern = end + 1;
        return is_in_glob_class(pattern.substr(first, end - first), character);
    };
    return matches_stars(
        pattern.size(), name.size(), [&](std::size_t i) { return pattern[i] == '*'; }, step);
}

bool matches_key(KeySegments pattern, KeySegments names) {
    return matches_stars(
        pattern.size(), names.size(), [&](std::size_t i) { return pattern[i] == "**"; },
        [&](std::size_t& i, std::size_t& at) {
            return matches_key_segment(pattern[i++], names[at++]);
        });
}

bool is_hidden_segment(std::string_view name) {
    return name.starts_with('.') || (name.starts_with('_') && !name.contains('=')) ||
           name.ends_with("_$folder$");
}

bool has_valid_glob_classes(std::string_view key) {
    for (std::size_t at = key.find('['); at != key.npos; at = key.find('[', at + 1)) {
        const std::size_t end = key.find_first_of("]/", at);
        if (end == key.npos || key[end] != ']' || end == at + 1) return false;
        if (std::ranges::any_of(key.substr(at, end - at), [](char c) { return c & 0x80; }))
            return false;
        at = end;
    }
    return true;
}

bool is_url_word(std::string_view text, std::string_view others) {
    return std::ranges::all_of(text,
                               [&](char c) { return is_alphanumeric(c) || others.contains(c); });
}

bool is_url_parameter(std::string_view text) {
    return (text.starts_with("endpoint=") || text.starts_with("region=") ||
            text.starts_with("account=")) &&
           is_url_word(text.substr(text.find('=') + 1), ".-_:/[]");
}

}  // namespace

std::string_view ObjectUrl::prefix() const {
    return std::string_view(key).substr(0, key.find_first_of("*["));
}

bool ObjectUrl::selects(std::string_view candidate) const {
    std::vector<std::string_view> pattern = split_at(key, '/');
    std::vector<std::string_view> names = split_at(candidate, '/');
    const bool is_parent = candidate.ends_with('/');
    if (is_parent) names.pop_back();
    if (is_directory()) {
        if (!pattern.empty()) pattern.pop_back();
        const auto beneath = KeySegments(names).subspan(std::min(pattern.size(), names.size()));
        if (std::ranges::any_of(beneath, is_hidden_segment)) return false;
        pattern.emplace_back("**");
    }
    // A final ** stands for at least one segment, the object's name.
    if (pattern.back() == "**") pattern.emplace_back("*");
    if (!is_parent) return matches_key(pattern, names);
    for (std::size_t i = 0; i < names.size(); ++i) {
        if (pattern[i] == "**") return true;
        if (i + 1 == pattern.size() || !matches_key_segment(pattern[i], names[i])) return false;
    }
    return true;
}

bool ObjectUrl::contains(const ObjectUrl& other) const {
    return is_directory() && scheme == other.scheme && bucket == other.bucket &&
           other.prefix().starts_with(key);
}

bool is_url(std::string_view text) {
    const std::size_t mark = text.find("://");
    return mark != text.npos && mark > 0 && is_url_word(text.substr(0, mark), "");
}

bool is_object_key(std::string_view key) {
    const auto is_unsafe = [](unsigned char c) { return c < ' ' || c == 0x7F || c == '\\'; };
    const auto is_dots = [](std::string_view name) {
        return name.find_first_not_of('.') == name.npos;
    };
    return !key.empty() && key.size() <= kObjectKeyBytesMax && is_utf8(key) &&
           std::ranges::none_of(key, is_unsafe) &&
           std::ranges::none_of(split_at(key, '/'), is_dots);
}

std::expected<ObjectUrl, std::string> parse_object_url(std::string_view text) {
    if (text.size() > kObjectUrlBytesMax) return unexpected("the URL exceeds 2,048 bytes");
    ObjectUrl url;
    if (is_url(text)) url.scheme = text.substr(0, text.find(':'));
    const bool is_file = url.scheme == "file";
    if (!is_file && url.scheme != "s3" && url.scheme != "gs" && url.scheme != "az")
        return unexpected("the URL must begin with s3://, gs://, az:// or file:///");
    text.remove_prefix(url.scheme.size() + 3);
    if (const std::size_t mark = text.find('?'); mark != text.npos) {
        url.parameters = text.substr(mark + 1);
        text = text.substr(0, mark);
        if (is_file || url.parameters.empty() ||
            !std::ranges::all_of(split_at(url.parameters, '&'), is_url_parameter)) {
            return unexpected(
                "only a bucket's endpoint, region or account may follow the ? of a URL; "
                "credentials come from the node's environment, and ? is not a wildcard");
        }
    }
    url.bucket = text.substr(0, text.find('/'));
    url.key = text.substr(std::min(url.bucket.size() + 1, text.size()));
    if (is_file && (!url.bucket.empty() || text.empty()))
        return unexpected("a file URL needs an absolute path, as in file:///srv/lake/");
    if (!is_file && (url.bucket.size() < 3 || url.bucket.size() > 255 ||
                     !is_alphanumeric(url.bucket[0]) || !is_url_word(url.bucket, ".-_"))) {
        return unexpected("the URL has no valid bucket name");
    }
    const std::string_view key = url.key;
    if (!key.empty() && !is_object_key(key.substr(0, key.size() - (url.is_directory() ? 1 : 0)))) {
        return unexpected(
            "the URL's path must be at most 1,024 bytes of UTF-8, without control characters, "
            "backslashes, and empty, . or .. segments");
    }
    if (!has_valid_glob_classes(key))
        return unexpected("a [ in a URL must begin a set of ASCII characters, such as [0-9]");
    return url;
}

std::string external_text(const External& external) {
    const bool is_table = external.kind == External::Kind::kTable;
    nlohmann::json object = {{"kind", is_table ? "table" : "location"}, {"url", external.url}};
    if (!external.format.empty()) object["format"] = external.format;
    if (!external.options.empty()) object["options"] = external.options;
    return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::expected<External, std::string> parse_external(std::string_view text) {
    if (text.size() > kExternalBytesMax) return unexpected("the definition exceeds 32,767 bytes");
    const auto object = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
    if (!object.is_object()) return unexpected("the definition must be a JSON object");
    External external;
    std::string kind;
    for (const auto& [name, value] : object.items()) {
        std::string* const field = name == "kind"     ? &kind
                                   : name == "url"    ? &external.url
                                   : name == "format" ? &external.format
                                                      : nullptr;
        if (field != nullptr && value.is_string()) {
            *field = value.get<std::string>();
        } else if (name == "options" && value.is_object() &&
                   std::ranges::all_of(value, [](const auto& one) { return one.is_string(); })) {
            value.get_to(external.options);
        } else {
            return unexpected("the member " + printable(name) + " is unknown or invalid");
        }
    }
    DLOG_TRY_ASSIGN(const ObjectUrl url, parse_object_url(external.url));
    if (kind == "table") {
        if (external.format != "parquet" && external.format != "csv" && external.format != "json")
            return unexpected("the format must be parquet, csv or json");
        return external;
    }
    if (kind != "location") return unexpected("the kind must be table or location");
    if (!external.format.empty() || !external.options.empty())
        return unexpected("an external location has no format and no options");
    if (!url.is_directory() || url.has_wildcards())
        return unexpected("the URL of an external location must end with / and have no wildcard");
    external.kind = External::Kind::kLocation;
    return external;
}

}  // namespace dlog::schema
