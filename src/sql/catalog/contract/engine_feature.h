/// How a feature extends the engine process. The engine includes no feature: it receives a list.
#pragma once

namespace duckdb {
class DatabaseInstance;
struct DBConfig;
}  // namespace duckdb
namespace dlog::duck {
struct StatementHandlers;
}
namespace dlog::backend {
struct HttpHandlers;
}

namespace dlog::contract {

class Engine;
struct Options;

/// Any member may be null. The first two are called again whenever DuckDB is reopened.
struct EngineFeature {
    /// Registers planner hooks. They run before SQL's own, which must see their result.
    void (*configure)(duckdb::DBConfig& config) = nullptr;
    void (*add_functions)(duckdb::DatabaseInstance& database) = nullptr;
    void (*add_statements)(duck::StatementHandlers& handlers) = nullptr;
    /// `engine` outlives the handlers.
    void (*add_http)(backend::HttpHandlers& handlers, Engine& engine,
                     const Options& options) = nullptr;
};

}  // namespace dlog::contract
