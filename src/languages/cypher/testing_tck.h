/// openCypher's Technology Compatibility Kit (https://github.com/opencypher/openCypher, tck/), for
/// tests of whatever runs Cypher.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cypher/value.h"

namespace dlog::cypher {

/// The result of a query, or the reason why it was refused.
struct TckAnswer {
    std::vector<std::string> columns = {};
    std::vector<std::vector<Value>> rows = {};
    /// A name of `Reason`.
    std::string error = {};
    std::string message = {};
};

/// The elements of a graph, to tell what a query has changed.
struct TckSnapshot {
    std::set<std::string> nodes = {};
    std::set<std::string> relationships = {};
    std::set<std::string> labels = {};
    std::set<std::string> properties = {};
};

/// One graph, and something that runs queries on it.
class TckSubject {
  public:
    virtual ~TckSubject() = default;
    virtual void clear() = 0;
    virtual TckAnswer run(const std::string& query, const Map& parameters) = 0;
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

/// The scenarios below a folder, with the examples of outlines put in.
[[nodiscard]] std::vector<TckScenario> read_tck(const std::string& folder);

/// Returns nothing if the scenario holds; else the fault. `graphs` is the folder of named graphs.
[[nodiscard]] std::optional<std::string> run_tck(const TckScenario& scenario, TckSubject& subject,
                                                 const std::string& graphs);

/// The scenarios that are known to fail. docs/graphs.md lists them below a line that begins with
/// "<!-- tck": reasons, and below each the indented names of its scenarios. A name without the
/// number of an example stands for all examples.
class TckFailures {
  public:
    explicit TckFailures(const std::string& page);

    /// `problem` is what `run_tck` has said. Nothing if the list says the same, else what to
    /// change.
    std::optional<std::string> check(const std::string& name,
                                     const std::optional<std::string>& problem);
    /// The names in the list that `check` has never been called with, one a line.
    [[nodiscard]] std::string unmet() const;

  private:
    std::map<std::string, bool> is_met_;
};

/// A value as the kit writes it, with labels and keys in order.
[[nodiscard]] std::string tck_text(const Value& value);

}  // namespace dlog::cypher
