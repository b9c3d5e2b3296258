/// A runner for the openCypher Technology Compatibility Kit
/// (https://github.com/opencypher/openCypher, tck/), shared by the tests of all Cypher
/// implementations.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "graphs/cypher/value.h"

namespace dlog::cypher {

/// The result of a query, or the error with which it was rejected.
struct TckResult {
    std::vector<std::string> columns = {};
    std::vector<std::vector<Value>> rows = {};
    /// The name of a `Reason`.
    std::string error = {};
    std::string message = {};
};

/// A snapshot of a graph's elements, used to compute a query's side effects.
struct TckSnapshot {
    std::set<std::string> nodes = {};
    std::set<std::string> relationships = {};
    std::set<std::string> labels = {};
    std::set<std::string> properties = {};
};

/// The system under test: one graph and a way to run queries on it.
class TckSubject {
  public:
    virtual ~TckSubject() = default;
    virtual void clear() = 0;
    virtual TckResult run(const std::string& query, const Map& parameters) = 0;
    virtual TckSnapshot snapshot() = 0;
};

struct TckStep {
    std::string text = {};
    std::string query = {};
    std::vector<std::vector<std::string>> table = {};
};

struct TckScenario {
    /// "Match1 [3] Matching nodes (2)": the feature, the scenario and the example.
    std::string name = {};
    std::vector<TckStep> steps = {};
};

/// Reads all scenarios under a directory, expanding each scenario outline with its examples.
[[nodiscard]] std::vector<TckScenario> read_tck(const std::string& dir);

/// Returns nullopt if the scenario passes, otherwise a description of the failure. `graphs` is the
/// directory of named graphs.
[[nodiscard]] std::optional<std::string> run_tck(const TckScenario& scenario, TckSubject& subject,
                                                 const std::string& graphs);

/// The scenarios that are known to fail. docs/guides/models/property-graphs.md lists them after a
/// line that begins with
/// "<!-- tck": each reason is followed by the indented names of its scenarios. A name without an
/// example number covers all examples.
class TckFailures {
  public:
    explicit TckFailures(const std::string& page);

    /// `problem` is the result of `run_tck`. Returns nullopt if it agrees with the list, otherwise
    /// the change that the list needs.
    std::optional<std::string> check(const std::string& name,
                                     const std::optional<std::string>& problem);
    /// Returns the listed names that were never passed to `check`, one per line.
    [[nodiscard]] std::string unmet() const;

  private:
    std::map<std::string, bool> is_met_;
};

/// Formats a value in TCK notation, with sorted labels and keys.
[[nodiscard]] std::string tck_text(const Value& value);

}  // namespace dlog::cypher
