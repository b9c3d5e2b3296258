/// Registers the HTTP routes of Cypher and SPARQL with the node.
#include "daemon/feature.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/quotes.h"
#include "graphs/node/sparql_route.h"
#include "sqlnode/service.h"
#include "sqlnode/sql_route.h"
#include "web/large_text.h"

namespace dlog::graphs {

namespace {

/// `POST /v1/cypher` has the results of `POST /v1/sql`. The query is the body; `graph` and `params`
/// are URL parameters.
port::Task<http::Response> answer_cypher(supervisor::Service* service, node::Core* home,
                                         http::Request request, access::Caller caller) {
    const std::string* const graph = request.head.parameter("graph");
    const std::string* const parameters = request.head.parameter("params");
    if (graph == nullptr) {
        co_return http::say(400, "name the graph, as in /v1/cypher?graph=social");
    }
    co_await web::offload_if_large(home, &caller, request.body.size(), [&] {
        request.body = "CALL cypher(" + in_quotes(*graph, '\'') + ", " +
                       in_quotes(request.body, '\'') + ", " +
                       in_quotes(parameters == nullptr ? "{}" : *parameters, '\'') + ')';
    });
    co_return co_await sqlnode::handle_sql(service, home, std::move(request), std::move(caller));
}

std::vector<web::Route> make_routes(const daemon::Host& host) {
    supervisor::Service& sql = host.find<sqlnode::Service>().engines();
    return {sparql_route(sql, host.home, "GET"),
            sparql_route(sql, host.home, "POST"),
            {.method = "POST",
             .path = "/v1/cypher",
             .body_bytes_max = sqlnode::kStatementBytesMax,
             .answer = std::bind_front(answer_cypher, &sql, &host.home)}};
}

}  // namespace

daemon::Feature node_feature() {
    return {.make_routes = make_routes};
}

}  // namespace dlog::graphs
