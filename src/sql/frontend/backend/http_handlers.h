/// The HTTP responses that features provide (`contract::EngineFeature::add_http`).
#pragma once

#include <functional>
#include <memory>

#include "backend/body_writer.h"
#include "contract/log.h"
#include "wire/api/api.h"

namespace dlog::backend {

/// Shared by all sessions of an engine process, so the handlers must be thread-safe. A handler is
/// null in a build without its feature.
struct HttpHandlers {
    /// Answers a `wire::ApiRequest`. The log and the source belong to the requesting user.
    std::function<api::Response(contract::Log&, const api::Request&, api::Source&)> answer_api = {};
    std::unique_ptr<BodyWriter> (*make_sparql_writer)(wire::SparqlFormat format) = nullptr;
};

}  // namespace dlog::backend
