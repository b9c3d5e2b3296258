/// Maps certificate subjects to principal names.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "strings/pattern/rewrite.h"

namespace dlog::access {

/// Kafka's `ssl.principal.mapping.rules` (KIP-371): a comma-separated list in which the first match
/// wins. `RULE:PATTERN/REPLACEMENT/` may be followed by L or U for lowercase or uppercase (ASCII
/// only). `DEFAULT` keeps the subject unchanged.
class CertificateNames {
  public:
    /// The error names the invalid rule and the reason.
    [[nodiscard]] static std::expected<CertificateNames, std::string> parse(std::string_view rules);

    /// `subject` is in the format that Java prints. Returns nullopt if no rule matches, in which
    /// case the certificate must not authenticate the client.
    [[nodiscard]] std::optional<std::string> name_of(std::string_view subject) const;

  private:
    enum class Case : char { kKept, kLower, kUpper };
    struct Rule {
        std::optional<pattern::Rewrite> rewrite;  // nullopt for DEFAULT
        Case letters = Case::kKept;
    };
    static std::expected<Rule, std::string> parse_rule(std::string_view& rest);
    std::vector<Rule> rules_;
};

}  // namespace dlog::access
