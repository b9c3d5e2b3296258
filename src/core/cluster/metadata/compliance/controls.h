/// The technical controls of the compliance report.
#pragma once

#include <array>
#include <string_view>

namespace dlog::compliance {

/// DescribeConfigs of a broker with this name, followed by a topic name prefix, returns one entry
/// per control that the node has checked. Its value is the finding, or empty if the control is met.
/// The entry `nodes` lists the ids of all nodes, separated by spaces.
inline constexpr std::string_view kReportResource = "compliance:";

struct Framework {
    std::string_view id;
    std::string_view title;
};
inline constexpr std::array<Framework, 5> kFrameworks = {{
    {"soc2", "SOC 2 (Trust Services Criteria)"},
    {"hipaa", "HIPAA Security Rule (45 CFR)"},
    {"gdpr", "GDPR"},
    {"sec17a4", "SEC Rule 17a-4"},
    {"part11", "FDA 21 CFR Part 11"},
}};

struct Control {
    std::string_view id;
    /// In the order of kFrameworks. Empty if the framework does not ask for the control.
    std::array<std::string_view, kFrameworks.size()> clauses;
};
inline constexpr Control kControls[] = {
    {"authentication", {"CC6.1", "164.312(d)", "Art. 32(1)(b)", "", "11.10(d)"}},
    {"multi-factor", {"CC6.6", "", "", "", ""}},
    {"access-control", {"CC6.3", "164.312(a)(1)", "Art. 25(2)", "", "11.10(g)"}},
    {"session-timeout", {"", "164.312(a)(2)(iii)", "", "", ""}},
    {"encryption-in-transit", {"CC6.7", "164.312(e)(1)", "Art. 32(1)(a)", "", "11.30"}},
    {"encryption-at-rest", {"CC6.1", "164.312(a)(2)(iv)", "Art. 32(1)(a)", "", ""}},
    {"key-management", {"CC6.1", "", "", "", ""}},
    {"audit-log", {"CC7.2", "164.312(b)", "Art. 5(2)", "(f)(3)(iii)", "11.10(e)"}},
    {"audit-log-lock", {"", "", "", "(f)(3)(iii)", "11.10(e)"}},
    {"retention-lock", {"", "", "", "(f)(2)(i)(B)", "11.10(c)"}},
    {"tamper-evidence", {"", "164.312(c)(2)", "", "(f)(2)(ii)", "11.10(a)"}},
    {"erasure", {"C1.2", "", "Art. 17", "", ""}},
    {"replication", {"A1.2", "", "Art. 32(1)(b)", "(f)(2)(v)", ""}},
    {"backups", {"A1.2", "164.308(a)(7)(ii)(A)", "Art. 32(1)(c)", "(f)(2)(v)", "11.10(c)"}},
};

}  // namespace dlog::compliance
