/// Fuzzes statements from an engine. Each must be rejected or planned, and must never remove a
/// cluster's last ACL. The same text also goes to the readers of names and of function definitions.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "statements/grants/plan.h"
#include "statements/grants/statement.h"
#include "statements/names/binding.h"
#include "statements/routines/routine.h"

using namespace dlog;
using namespace dlog::grants;

namespace {

struct FuzzDirectory : names::Directory {
    std::optional<std::string> find_namespace(const std::string& topic) override {
        return topic == "s." || topic == "d.." ? std::optional(topic) : std::nullopt;
    }
    bool may_know(const std::string& topic) override { return topic != "h."; }
    bool has(names::Kind /*kind*/, const names::Name& name) override { return name.object == "t"; }
    bool is_implicit(names::Kind /*kind*/, const std::string& name) override { return name == "i"; }
};

void fuzz_names(std::string_view text) {
    std::size_t end = 0;
    for (const names::Reference& each : names::find_references(text)) {
        if (each.form == names::Reference::Form::kUnbindable) continue;
        DLOG_ASSERT(end <= each.begin && each.begin <= each.end && each.end <= text.size());
        end = each.end;
    }
    FuzzDirectory directory;
    (void)names::bind(text, {"", {"public"}, directory});
    (void)names::bind(text, {"", {"s", "public"}, directory});
    (void)names::bind(text, {"d", {"public"}, directory});
    (void)names::unbind(text, [](const std::string& topic) { return topic == "s."; }, true);
}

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
    fuzz_names(text);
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
