/// Engines and sessions for tests, with the graphs feature.
#pragma once

#include <memory>
#include <utility>

#include "graphs/engine/engine_feature.h"
#include "instance/testing_session.h"

namespace dlog::contract {

inline std::unique_ptr<Engine> open_graph_engine(const Options& options) {
    return open_engine(options, {graphs::engine_feature()}).value();
}

inline Engine& testing_graph_engine() {
    static Engine* const engine = open_lasting_engine({graphs::engine_feature()});
    return *engine;
}

class GraphSession : public TestingSession {
  public:
    explicit GraphSession(std::shared_ptr<Log> log, Engine& engine = testing_graph_engine())
        : TestingSession(std::move(log), engine) {}
};

}  // namespace dlog::contract
