/// The types inet, cidr, macaddr and macaddr8 (PostgreSQL 15 §8.9). The functions follow the
/// conventions of `binary.h`.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "pgtypes/fields.h"

namespace dlog::pgtypes {

/// A network (cidr) must have no bits set after its prefix.
[[nodiscard]] bool append_address(std::string& to, std::string_view text, bool is_network);
[[nodiscard]] std::optional<std::string> address_text(FieldReader& bytes, bool is_network);

/// Returns bytes that sort as PostgreSQL sorts addresses: by family, network, prefix length and
/// host.
[[nodiscard]] std::string address_sort_key(std::string_view text);

/// `size` is 6 or 8.
[[nodiscard]] bool append_mac(std::string& to, std::string_view text, std::size_t size);
[[nodiscard]] std::string mac_text(std::string_view bytes);

}  // namespace dlog::pgtypes
