#include "graphs/node/sparql_route.h"

#include <expected>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/joined.h"
#include "base/quotes.h"
#include "graphs/sparql/parser.h"
#include "http/accept.h"
#include "http/request_head.h"
#include "kafka/compute_pool.h"
#include "sqlnode/response_stream.h"
#include "web/large_text.h"
#include "wire/frames.h"

namespace dlog::graphs {

using http::Response;
using http::say;
using wire::SparqlSyntax;

namespace {

constexpr std::string_view kSparqlPath = "/v1/sparql/";

/// A SPARQL protocol request (https://www.w3.org/TR/sparql11-protocol/ §2).
struct SparqlRequest {
    std::string table;
    std::string text;
    bool is_update = false;
    std::vector<std::string> default_graphs = {};
    std::vector<std::string> named_graphs = {};
    bool has_using = false;
    /// The time as of which the query reads the table. Empty means now.
    std::string at = {};
    std::string record_time = "false";
};

struct SparqlEncoding {
    std::string_view content_type;
    SparqlSyntax format = SparqlSyntax::kJson;
};
constexpr SparqlEncoding kOfSolutions[] = {
    {"application/sparql-results+json", SparqlSyntax::kJson},
    {"application/json", SparqlSyntax::kJson},
    {"application/sparql-results+xml", SparqlSyntax::kXml},
    {"application/xml", SparqlSyntax::kXml},
    {"text/csv", SparqlSyntax::kCsv},
    {"text/tab-separated-values", SparqlSyntax::kTsv},
};
/// N-Triples is valid Turtle.
constexpr SparqlEncoding kOfTriples[] = {
    {"text/turtle", SparqlSyntax::kNTriples},
    {"application/n-triples", SparqlSyntax::kNTriples},
};

/// Copies the parameters into `question`. Returns the number of queries and updates among them.
int take_parameters(const std::vector<std::pair<std::string, std::string>>& parameters,
                    SparqlRequest& question) {
    int texts = 0;
    for (const auto& [name, value] : parameters) {
        if (name == "query" || name == "update") {
            question.text = value;
            question.is_update = name == "update";
            ++texts;
        } else if (name == "default-graph-uri") {
            question.default_graphs.push_back(value);
        } else if (name == "named-graph-uri") {
            question.named_graphs.push_back(value);
        } else if (name == "using-graph-uri" || name == "using-named-graph-uri") {
            question.has_using = true;
        } else if (name == "at") {
            question.at = value;
        } else if (name == "record_time") {
            question.record_time = value;
        }
    }
    return texts;
}

std::expected<SparqlRequest, Response> read_question(const http::Request& request) {
    SparqlRequest question{.table = request.head.path.substr(kSparqlPath.size()), .text = {}};
    if (question.table.empty() || question.table.contains('/'))
        return std::unexpected(say(404, "The path must be " + std::string(kSparqlPath) + "TABLE."));
    int texts = take_parameters(request.head.query, question);
    if (request.head.method == "POST") {
        const std::string* const type = request.head.header("content-type");
        const std::string sent = type == nullptr ? std::string() : *type;
        if (sent.starts_with("application/x-www-form-urlencoded")) {
            const auto form = http::parse_parameters(request.body);
            if (!form)
                return std::unexpected(say(400, "The form data in the request body is malformed."));
            texts += take_parameters(*form, question);
        } else if (sent.starts_with("application/sparql-query") ||
                   sent.starts_with("application/sparql-update")) {
            question.text = request.body;
            question.is_update = sent.starts_with("application/sparql-update");
            ++texts;
        } else {
            return std::unexpected(
                say(415,
                    "Send application/sparql-query, application/sparql-update, or a form with the "
                    "field query or update."));
        }
    } else if (question.is_update) {
        return std::unexpected(say(400, "An update must be sent by POST."));
    }
    if (question.has_using)
        return std::unexpected(say(
            400,
            "Specify the graph with USING <graph> in the update, not with a request parameter."));
    if (question.is_update && !question.at.empty())
        return std::unexpected(say(400, "`at` is allowed only for queries, not for updates."));
    if (texts != 1)
        return std::unexpected(say(400, "The request must contain exactly one query or update."));
    return question;
}

std::string list_sql(const std::vector<std::string>& texts) {
    const auto in_sql = [](const std::string& text) { return in_quotes(text, '\''); };
    return "[" + joined(texts, ", ", in_sql) + "]";
}

std::string statement_for(const SparqlRequest& question) {
    const std::string start =
        "sparql(" + in_quotes(question.table, '\'') + ", " + in_quotes(question.text, '\'');
    if (question.is_update) return "CALL " + start + ")";
    std::string sql = "FROM " + start + ", terms => true";
    if (!question.default_graphs.empty())
        sql += ", default_graphs => " + list_sql(question.default_graphs);
    if (!question.named_graphs.empty())
        sql += ", named_graphs => " + list_sql(question.named_graphs);
    if (!question.at.empty()) sql += ", at => " + in_quotes(question.at, '\'') + "::TIMESTAMPTZ";
    return sql + ")";
}

struct Form {
    std::string_view content_type;
    wire::SparqlFormat format;
};

/// Returns the result format for a query, or the error response if the query is rejected.
std::expected<Form, Response> form_of(const SparqlRequest& question,
                                      const http::RequestHead& head) {
    const auto request = sparql::parse(question.text);
    if (!request) {
        return std::unexpected(say(400, "Invalid SPARQL at byte " +
                                            std::to_string(request.error().at) + ": " +
                                            request.error().message + "."));
    }
    const auto* const query = std::get_if<sparql::Query>(&*request);
    if (query == nullptr)
        return std::unexpected(
            say(400, "A SPARQL update was sent as a query. Send it as an update, by POST."));
    const bool has_triples = query->form == sparql::Query::Form::kConstruct ||
                             query->form == sparql::Query::Form::kDescribe;
    const std::string* const header = head.header("accept");
    const std::string_view accept = header == nullptr ? std::string_view() : *header;
    const SparqlEncoding* const shape = has_triples ? http::most_preferred(kOfTriples, accept)
                                                    : http::most_preferred(kOfSolutions, accept);
    if (shape == nullptr) {
        return std::unexpected(say(
            406, has_triples
                     ? "Accept must allow text/turtle or application/n-triples."
                     : "Accept must allow application/sparql-results+json, "
                       "application/sparql-results+xml, text/csv or text/tab-separated-values."));
    }
    Form form{.content_type = shape->content_type, .format = {.format = shape->format}};
    std::vector<std::string>& variables = form.format.variables;
    if (has_triples) {
        variables = {"subject", "predicate", "object"};
        return form;
    }
    for (const sparql::Projection& projection : query->select.projections)
        variables.push_back(query->variables[static_cast<std::size_t>(projection.variable)]);
    return form;
}

port::Task<Response> answer_query(supervisor::Service* service, node::Core* home,
                                  http::Request request, access::Caller caller,
                                  SparqlRequest question, std::string statement) {
    auto record_time = sqlnode::parse_record_time(&question.record_time);
    if (!record_time) co_return std::move(record_time).error();
    // Parsing a long query would stall the event loop.
    std::expected<Form, Response> form;
    co_await kafka::offload_for(*home, caller)([&] { form = form_of(question, request.head); });
    if (!form) co_return std::move(form).error();
    auto rows =
        co_await sqlnode::run_statement(service, &home->ports.spawn, std::move(caller),
                                        wire::HttpStatement{.text = std::move(statement),
                                                            .format = std::move(form->format),
                                                            .uses_record_time = *record_time},
                                        std::move(request.gone));
    if (!rows) co_return std::move(rows).error();
    co_return sqlnode::ResponseStream::response_of(*std::move(rows), form->content_type);
}

port::Task<Response> answer_update(supervisor::Service* service, port::Spawn* home,
                                   http::Request request, access::Caller caller,
                                   std::string statement) {
    auto done = co_await sqlnode::run_statement(
        service, home, std::move(caller),
        wire::HttpStatement{.text = std::move(statement), .format = wire::NoRows()},
        std::move(request.gone));
    if (!done) co_return std::move(done).error();
    const auto changed = (*done)->changed_rows();
    if (!changed) co_return say(400, "A SPARQL query was sent as an update.");
    co_return Response{.content_type = "application/json",
                       .body = "{\"changed\":" + std::to_string(*changed) + "}\n"};
}

port::Task<Response> handle_sparql(supervisor::Service* service, node::Core* home,
                                   http::Request request, access::Caller caller) {
    std::expected<SparqlRequest, Response> question;
    std::string statement;
    co_await web::offload_if_large(home, &caller, request.body.size(), [&] {
        question = read_question(request);
        if (question) statement = statement_for(*question);
    });
    if (!question) co_return std::move(question).error();
    if (question->is_update) {
        co_return co_await answer_update(service, &home->ports.spawn, std::move(request),
                                         std::move(caller), std::move(statement));
    }
    co_return co_await answer_query(service, home, std::move(request), std::move(caller),
                                    *std::move(question), std::move(statement));
}

}  // namespace

web::Route sparql_route(supervisor::Service& service, node::Core& home, std::string method) {
    const bool has_body = method == "POST";
    return {.method = std::move(method),
            .path = std::string(kSparqlPath),
            .body_bytes_max = has_body ? sparql::kTextBytesMax : 0,
            .answer = [&service, &home](http::Request request, access::Caller caller) {
                return handle_sparql(&service, &home, std::move(request), std::move(caller));
            }};
}

}  // namespace dlog::graphs
