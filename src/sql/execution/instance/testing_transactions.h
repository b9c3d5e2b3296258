/// Two sessions on one log, for tests of transactions.
#pragma once

#include <doctest/doctest.h>

#include <initializer_list>
#include <memory>
#include <string>

#include "instance/testing_session.h"

namespace dlog::contract {

inline void run_all(TestingSession& sql, std::initializer_list<std::string> statements) {
    for (const std::string& statement : statements) {
        const Answer answer = sql.run(statement);
        REQUIRE_MESSAGE(!answer.error, statement << ": " << answer.text());
    }
}

inline std::string state_after(TestingSession& sql, const std::string& statement) {
    const Answer answer = sql.run(statement);
    return answer.error ? answer.error->sqlstate : "ok";
}

struct TwoSessions {
    TwoSessions() {
        run_all(ann, {"CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)",
                      "INSERT INTO t VALUES (1, 10), (2, 20), (3, 30)",
                      "CREATE STREAM l (n BIGINT)", "INSERT INTO l VALUES (1), (2)"});
    }

    std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession ann{log};
    TestingSession bob{log};
};

}  // namespace dlog::contract
