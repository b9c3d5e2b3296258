#include "pgtypes/network.h"

#include <array>
#include <cstdint>

#include "base/hex.h"
#include "base/joined.h"
#include "base/parse_number.h"

namespace dlog::pgtypes {

namespace {

constexpr std::uint8_t kFamily4 = 2;
constexpr std::uint8_t kFamily6 = 3;
constexpr std::size_t kBytes4 = 4;
constexpr std::size_t kBytes6 = 16;

/// Parses one to four dot-separated octets.
bool read_dotted(std::string_view text, std::string& address) {
    Scanner scanner(text);
    std::size_t count = 0;
    do {
        const auto byte = number_in<std::uint8_t>(scanner.take_digits());
        if (!byte || ++count > kBytes4) return false;
        put(address, *byte);
    } while (scanner.take('.'));
    return scanner.at_end();
}

/// Parses colon-separated groups (RFC 4291 §2.2). The last two may be written as an IPv4 address.
bool read_groups(std::string_view text, std::string& address) {
    if (text.empty()) return true;
    Scanner scanner(text);
    do {
        const std::string_view digits = scanner.take_while([](char c) { return c != ':'; });
        const std::size_t before = address.size();
        if (digits.contains('.')) {
            return scanner.at_end() && read_dotted(digits, address) &&
                   address.size() == before + kBytes4;
        }
        std::uint16_t group = 0;
        if (!parse_into(digits, group, 16) || before >= kBytes6) return false;
        put(address, group);
    } while (scanner.take(':'));
    return true;
}

bool read_address6(std::string_view text, std::string& address) {
    const std::size_t gap = text.find("::");
    if (gap == std::string_view::npos)
        return read_groups(text, address) && address.size() == kBytes6;
    std::string tail;
    if (!read_groups(text.substr(0, gap), address) || !read_groups(text.substr(gap + 2), tail) ||
        address.size() + tail.size() >= kBytes6) {
        return false;
    }
    address.resize(kBytes6 - tail.size());
    address += tail;
    return true;
}

bool has_host_bits(std::string_view address, std::size_t prefix) {
    for (std::size_t bit = prefix; bit < address.size() * 8; ++bit) {
        if ((address[bit / 8] & 0x80 >> bit % 8) != 0) return true;
    }
    return false;
}

std::string dotted(std::string_view address) {
    return joined(as_bytes(address), ".", [](std::uint8_t byte) { return std::to_string(byte); });
}

/// RFC 5952: "::" stands for the first of the longest runs of two or more zeros.
std::string address6_text(std::string_view address) {
    FieldReader reader(address);
    std::array<std::uint16_t, kBytes6 / 2> groups = {};
    std::size_t gap = groups.size();
    std::size_t gap_size = 1;
    for (std::size_t at = 0, zeros = 0; at < groups.size(); ++at) {
        groups[at] = reader.get<std::uint16_t>();
        zeros = groups[at] == 0 ? zeros + 1 : 0;
        if (zeros <= gap_size) continue;
        gap = at + 1 - zeros;
        gap_size = zeros;
    }
    if (gap == 0 && gap_size == 6) return "::" + dotted(address.substr(12));
    if (gap == 0 && gap_size == 5 && groups[5] == 0xffff) {
        return "::ffff:" + dotted(address.substr(12));
    }
    std::string text;
    for (std::size_t at = 0; at < groups.size(); ++at) {
        if (at == gap) {
            text += "::";
            at += gap_size - 1;
            continue;
        }
        if (!text.empty() && !text.ends_with(':')) text += ':';
        char digits[4];
        text.append(digits, std::to_chars(digits, digits + sizeof(digits), groups[at], 16).ptr);
    }
    return text;
}

}  // namespace

bool append_address(std::string& to, std::string_view text, bool is_network) {
    const std::size_t slash = text.find('/');
    const std::string_view host = text.substr(0, slash);
    const bool is_six = host.contains(':');
    std::string address;
    if (!(is_six ? read_address6(host, address) : read_dotted(host, address))) return false;
    const std::size_t given_bits = address.size() * 8;
    address.resize(is_six ? kBytes6 : kBytes4);
    const auto prefix = slash == std::string_view::npos
                            ? std::optional(static_cast<std::uint8_t>(given_bits))
                            : number_in<std::uint8_t>(text.substr(slash + 1));
    if (!prefix || *prefix > address.size() * 8) return false;
    // An abbreviated address such as "10.1" is ambiguous without a prefix length.
    if (!is_network && slash == std::string_view::npos && given_bits < kBytes4 * 8) return false;
    if (is_network && has_host_bits(address, *prefix)) return false;
    put(to, is_six ? kFamily6 : kFamily4);
    put(to, *prefix);
    put(to, static_cast<std::uint8_t>(is_network));
    put(to, static_cast<std::uint8_t>(address.size()));
    to += address;
    return true;
}

std::string address_sort_key(std::string_view text) {
    constexpr std::size_t kHeaderBytes = 4;
    std::string binary;
    if (!append_address(binary, text, false)) return '\xFF' + std::string(text);
    std::string network = binary.substr(kHeaderBytes);
    for (std::size_t bit = static_cast<std::uint8_t>(binary[1]); bit < network.size() * 8; ++bit)
        network[bit / 8] = static_cast<char>(network[bit / 8] & ~(0x80 >> bit % 8));
    return binary[0] + network + binary[1] + binary.substr(kHeaderBytes);
}

std::optional<std::string> address_text(FieldReader& bytes, bool is_network) {
    const auto family = bytes.get<std::uint8_t>();
    const std::size_t prefix = bytes.get<std::uint8_t>();
    (void)bytes.get<std::uint8_t>();
    const std::string_view address = bytes.take(bytes.get<std::uint8_t>());
    const bool is_six = family == kFamily6 && address.size() == kBytes6;
    if (!is_six && (family != kFamily4 || address.size() != kBytes4)) return std::nullopt;
    if (prefix > address.size() * 8) return std::nullopt;
    std::string text = is_six ? address6_text(address) : dotted(address);
    if (is_network || prefix < address.size() * 8) text += '/' + std::to_string(prefix);
    return text;
}

bool append_mac(std::string& to, std::string_view text, std::size_t size) {
    constexpr std::size_t kShortBytes = 6;
    std::string address;
    Scanner scanner(trim(text, kWhitespace));
    while (!scanner.at_end() && address.size() < size) {
        if (!address.empty() && std::string_view(":-.").contains(scanner.peek())) {
            scanner.take_some(1);
        }
        const int high = hex_value(scanner.peek());
        const int low = hex_value(scanner.peek(1));
        if (high < 0 || low < 0) return false;
        address += static_cast<char>(high << 4 | low);
        scanner.take_some(2);
    }
    // Expand an EUI-48 address to EUI-64.
    if (address.size() == kShortBytes && size > kShortBytes) address.insert(3, "\xff\xfe");
    to += address;
    return scanner.at_end() && address.size() == size;
}

std::string mac_text(std::string_view bytes) {
    return joined(as_bytes(bytes), ":", [](std::uint8_t byte) { return hex(byte, 2); });
}

}  // namespace dlog::pgtypes
