#include "access/host.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <system_error>
#include <utility>

#include "base/parse_number.h"

namespace dlog::access {

namespace {

/// The eight 16-bit groups of an IPv6 address (RFC 4291 §2.2).
using Groups = std::array<std::uint16_t, 8>;

/// Parses an IPv4 address into the two groups that it represents at the end of an IPv6 address.
std::optional<std::pair<std::uint16_t, std::uint16_t>> parse_ipv4(std::string_view text) {
    std::uint32_t address = 0;
    for (int part = 0; part < 4; ++part) {
        std::uint8_t value = 0;
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
        if (error != std::errc()) return std::nullopt;
        text.remove_prefix(static_cast<std::size_t>(end - text.data()));
        address = address << 8 | value;
        if (part == 3) break;
        if (!text.starts_with('.')) return std::nullopt;
        text.remove_prefix(1);
    }
    if (!text.empty()) return std::nullopt;
    return std::pair{static_cast<std::uint16_t>(address >> 16),
                     static_cast<std::uint16_t>(address & 0xffffU)};
}

/// Parses the groups on one side of "::", or of a whole address. Returns nullopt if malformed.
std::optional<std::pair<Groups, std::size_t>> parse_groups(std::string_view text, bool is_end) {
    Groups groups{};
    std::size_t count = 0;
    while (!text.empty()) {
        if (count == groups.size()) return std::nullopt;
        const std::size_t colon = text.find(':');
        const std::string_view part = text.substr(0, colon);
        if (is_end && colon == std::string_view::npos && part.contains('.')) {
            const auto pair = parse_ipv4(part);
            if (!pair || count + 2 > groups.size()) return std::nullopt;
            groups[count++] = pair->first;
            groups[count++] = pair->second;
            break;
        }
        if (part.size() > 4 || !parse_into(part, groups[count], 16)) return std::nullopt;
        ++count;
        if (colon == std::string_view::npos) break;
        text.remove_prefix(colon + 1);
        if (text.empty()) return std::nullopt;
    }
    return std::pair{groups, count};
}

std::optional<Groups> parse_ipv6(std::string_view text) {
    const std::size_t gap = text.find("::");
    if (gap == std::string_view::npos) {
        const auto all = parse_groups(text, true);
        return all && all->second == all->first.size() ? std::optional(all->first) : std::nullopt;
    }
    const auto before = parse_groups(text.substr(0, gap), false);
    const auto after = parse_groups(text.substr(gap + 2), true);
    if (!before || !after || before->second + after->second >= before->first.size()) {
        return std::nullopt;
    }
    Groups groups = before->first;
    std::copy_n(after->first.begin(), after->second,
                groups.end() - static_cast<std::ptrdiff_t>(after->second));
    return groups;
}

std::string text_of(const Groups& groups) {
    constexpr Groups kIpv4 = {0, 0, 0, 0, 0, 0xffff};
    std::string text;
    const auto add = [&text](unsigned number, int base, char before) {
        char digits[8];
        const auto end = std::to_chars(std::begin(digits), std::end(digits), number, base).ptr;
        if (!text.empty()) text += before;
        text.append(digits, end);
    };
    if (std::equal(groups.begin(), groups.begin() + 6, kIpv4.begin())) {
        for (const std::uint16_t pair : {groups[6], groups[7]}) {
            add(pair >> 8U, 10, '.');
            add(pair & 0xffU, 10, '.');
        }
        return text;
    }
    for (const std::uint16_t group : groups) add(group, 16, ':');
    return text;
}

}  // namespace

std::string normal_host(std::string_view host) {
    const auto groups = host.contains(':') ? parse_ipv6(host) : std::nullopt;
    return groups ? text_of(*groups) : std::string(host);
}

bool is_normal_address(std::string_view text) {
    if (text.contains(':')) return parse_ipv6(text) && normal_host(text) == text;
    const auto pair = parse_ipv4(text);
    // Reject leading zeros, which some parsers treat as octal.
    return pair && text_of({0, 0, 0, 0, 0, 0xffff, pair->first, pair->second}) == text;
}

}  // namespace dlog::access
