#include "access/certificate_names.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"

namespace dlog::access {

namespace {

constexpr std::string_view kSpace = " \t\r\n\f\v";
constexpr std::string_view kRule = "RULE:";

void skip_space(std::string_view& text) {
    text.remove_prefix(std::min(text.find_first_not_of(kSpace), text.size()));
}

/// Consumes the input through the next unescaped slash, and returns the part before the slash.
std::optional<std::string_view> take_part(std::string_view& rest) {
    for (std::size_t at = 0; at < rest.size(); ++at) {
        if (rest[at] == '\\') {
            ++at;
        } else if (rest[at] == '/') {
            const std::string_view part = rest.substr(0, at);
            rest.remove_prefix(at + 1);
            return part;
        }
    }
    return std::nullopt;
}

}  // namespace

std::expected<CertificateNames::Rule, std::string> CertificateNames::parse_rule(
    std::string_view& rest) {
    rest.remove_prefix(kRule.size());
    const auto pattern = take_part(rest);
    const auto replacement = pattern ? take_part(rest) : std::nullopt;
    if (!replacement) return std::unexpected("expected RULE:PATTERN/REPLACEMENT/");
    Rule rule;
    if (rest.starts_with('L')) rule.letters = Case::kLower;
    if (rest.starts_with('U')) rule.letters = Case::kUpper;
    if (rule.letters != Case::kKept) rest.remove_prefix(1);
    DLOG_TRY_ASSIGN(rule.rewrite, pattern::Rewrite::make(*pattern, *replacement));
    return rule;
}

std::expected<CertificateNames, std::string> CertificateNames::parse(std::string_view rules) {
    CertificateNames names;
    const auto fail = [](std::string_view text, const std::string& why) {
        return std::unexpected("the rule \"" + std::string(text) + "\" is invalid: " + why);
    };
    while (true) {
        skip_space(rules);
        if (rules.empty()) return names;
        const std::string_view whole = rules;
        if (rules.starts_with(kRule)) {
            auto rule = parse_rule(rules);
            if (!rule) return fail(whole, rule.error());
            names.rules_.push_back(*std::move(rule));
        } else if (rules.starts_with("DEFAULT")) {
            rules.remove_prefix(std::string_view("DEFAULT").size());
            names.rules_.emplace_back();
        }
        skip_space(rules);
        if (!rules.empty() && rules.front() != ',') {
            return fail(whole, "\"" + std::string(rules) + "\" is unexpected");
        }
        if (!rules.empty()) rules.remove_prefix(1);
    }
}

std::optional<std::string> CertificateNames::name_of(std::string_view subject) const {
    for (const Rule& rule : rules_) {
        if (!rule.rewrite) return std::string(subject);
        std::optional<std::string> name = rule.rewrite->apply(subject);
        if (!name) continue;
        if (rule.letters == Case::kLower) return lower_ascii(*name);
        return rule.letters == Case::kUpper ? upper_ascii(*name) : name;
    }
    return std::nullopt;
}

}  // namespace dlog::access
