/// Fuzzes statements from an engine. Each must be rejected or planned, and must never remove a
/// cluster's last ACL.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "grants/plan.h"
#include "grants/statement.h"

using namespace dlog;
using namespace dlog::grants;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    (void)without_password(text);
    auto statement = parse_statement(text);
    if (!statement || !*statement) return 0;
    if (auto* const change = std::get_if<Privileges>(&(*statement)->action))
        for (const Names& parts : change->names) change->topics.push_back(parts.back());
    Access access{
        .policy = {.is_open_without_rules = true}, .caller = {}, .rules = {}, .users = {"ann"}};
    access.rules.add_role("staff");
    access.rules.add(
        {.resource_name = "t", .principal = "Role:staff", .operation = access::Operation::kRead});
    const Tables tables = {{"t", {}}, {"s", {.is_sequence = true, .owner = "t"}}};
    const std::optional<std::set<std::string>> seen;
    (void)plan_statement(**statement, {tables, seen}, access);
    DLOG_ASSERT(access.rules.size() > 0);
    return 0;
}
