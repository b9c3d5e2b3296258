#include "duck/types/session_client.h"

namespace dlog::duck {

contract::Client* client_of(duckdb::ClientContext& context) {
    const auto session = context.registered_state->Get<ClientState>(ClientState::kName);
    return session ? session->client : nullptr;
}

pgtypes::Style style_of(duckdb::ClientContext& context) {
    pgtypes::Style style;
    if (auto* const client = client_of(context)) {
        style.set_date_style(client->setting("datestyle").value_or(""));
        style.set_interval_style(client->setting("intervalstyle").value_or(""));
    }
    return style;
}

}  // namespace dlog::duck
