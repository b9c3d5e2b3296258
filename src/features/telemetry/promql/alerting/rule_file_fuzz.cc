// Fuzzes rule files, templates and query responses. Each input is either rejected with a reason, or
// can be evaluated, sent and listed.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string_view>

#include "telemetry/promql/alerting/listing.h"
#include "telemetry/promql/alerting/messages.h"
#include "telemetry/promql/alerting/rule_file.h"
#include "telemetry/promql/alerting/rule_set.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::alerting;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    const Labels labels = {{"job", "shop"}, {"instance", "a:1"}};
    if (const auto made = Template::parse(text)) {
        if (made->expand({labels, 1.5, labels, ""}).size() > 2 * dlog::gotemplate::kTextBytesMax)
            std::abort();
    }
    (void)parse_query_response(text);
    const auto groups = parse_rule_file("file", text);
    if (!groups) {
        if (!groups.error().starts_with("file:")) std::abort();
        return 0;
    }
    RuleSet rules = reload({}, *groups).rules;
    for (GroupState& group : rules) {
        for (GroupState::Entry& entry : group.rules) {
            const auto state = std::make_shared<RuleState>(*entry.state);
            const Effects effects = state->step({1'800'000'000'000}, Vector{{labels, 1.5}}, {});
            if (effects.samples.empty()) std::abort();
            (void)alertmanager_messages(state->rule(), effects.for_alertmanager, {});
            (void)webhook_messages(state->rule(), effects.for_webhooks, {});
            entry.state = state;
        }
    }
    (void)rules_json(rules, {});
    if (!reload(rules, *groups).removed.empty()) std::abort();
    return 0;
}
