/// Fuzzes statements from an engine. Each must be rejected or planned, and must never remove a
/// cluster's last ACL. The same text also goes to the reader of function definitions.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "statements/grants/plan.h"
#include "statements/grants/statement.h"
#include "statements/routines/routine.h"

using namespace dlog;
using namespace dlog::grants;

namespace {

/// Kafka's API can store any text as a definition, and DDL then writes it back.
void fuzz_routines(std::string_view text) {
    SqlReader reader(text);
    (void)routines::read_routine(reader);
    if (const auto overloads = routines::parse_overloads(text))
        DLOG_ASSERT(!overloads->empty() && !routines::setting_of(*overloads).empty());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    fuzz_routines(text);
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
