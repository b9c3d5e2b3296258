#include "coordination/transaction/owner.h"

#include "base/assert.h"
#include "base/parse_number.h"

namespace dlog::coordination::transaction {

std::string sql_id(const Owner& owner, std::uint32_t number) {
    DLOG_ASSERT(owner.node.value >= 0 && owner.incarnation > 0, owner.node, owner.incarnation);
    return std::string(kSqlIdPrefix) + std::to_string(owner.node.value) + "-" +
           std::to_string(owner.incarnation) + "-" + std::to_string(number);
}

std::optional<Owner> owner_of(std::string_view transactional_id) {
    if (!transactional_id.starts_with(kSqlIdPrefix)) return std::nullopt;
    const std::string_view numbers = transactional_id.substr(kSqlIdPrefix.size());
    const std::size_t first = numbers.find('-');
    const std::size_t last = numbers.rfind('-');
    if (first == last) return std::nullopt;
    Owner owner;
    const bool is_valid =
        parse_into(numbers.substr(0, first), owner.node.value) &&
        parse_into(numbers.substr(first + 1, last - first - 1), owner.incarnation) &&
        parse_as<std::uint32_t>(numbers.substr(last + 1)).has_value();
    return is_valid ? std::optional(owner) : std::nullopt;
}

}  // namespace dlog::coordination::transaction
