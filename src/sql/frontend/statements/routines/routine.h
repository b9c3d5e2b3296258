/// The definition of a SQL-language function (PostgreSQL 15 §38.5).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"
#include "contract/error.h"

namespace dlog::routines {

inline constexpr std::size_t kParametersMax = 100;  ///< PostgreSQL's limit

struct Parameter {
    std::string name = {};  ///< may be empty
    std::string type = {};  ///< SQL text
    /// As in `pg_proc.proargmodes`: 'i' for IN, 'o' for OUT, 'b' for INOUT, 't' for TABLE.
    char mode = 'i';
    std::string default_value = {};

    bool operator==(const Parameter&) const = default;
};

/// The properties that CREATE or ALTER FUNCTION specifies. See `Routine` for their values.
struct Options {
    std::optional<char> volatility = {};
    std::optional<char> parallel = {};
    std::optional<bool> is_strict = {};
    std::optional<bool> is_leakproof = {};
};

/// One overload.
struct Routine {
    std::vector<Parameter> parameters = {};
    /// The result type. Empty if `result_table` or the output parameters give the result.
    std::string result = {};
    /// The topic of the table whose row type is the result.
    std::string result_table = {};
    bool returns_set = false;
    /// As `pg_proc.provolatile` and `proparallel`.
    char volatility = 'v';
    char parallel = 'u';
    bool is_strict = false;
    bool is_leakproof = false;
    /// The body is the expression of a RETURN. Otherwise it is a query.
    bool is_standard = false;
    std::string body = {};
    std::string comment = {};

    void apply(const Options& options);
    [[nodiscard]] std::vector<Parameter> inputs() const;
    [[nodiscard]] std::vector<Parameter> outputs() const;
    [[nodiscard]] std::string query() const { return is_standard ? "SELECT " + body : body; }
    /// Whether the result is a row, rather than a single value.
    [[nodiscard]] bool returns_row() const { return !result_table.empty() || outputs().size() > 1; }
};

/// Reads a parameter list, including its parentheses.
[[nodiscard]] contract::Result<std::vector<Parameter>> read_parameters(SqlReader& reader);
[[nodiscard]] inline contract::Result<std::vector<Parameter>> parse_parameters(
    std::string_view text) {
    SqlReader reader(text);
    return read_parameters(reader);
}
/// Reads the options of ALTER FUNCTION, such as STABLE, up to the end of the statement.
[[nodiscard]] contract::Result<Options> read_options(SqlReader& reader);
/// Reads CREATE FUNCTION from its parameter list to its end. Errors: 42601, 42P13, and 0A000 for
/// what DLog cannot run.
[[nodiscard]] contract::Result<Routine> read_routine(SqlReader& reader);

/// Parses `Topic::object_definition()` of a function. The result is not empty.
[[nodiscard]] contract::Result<std::vector<Routine>> parse_overloads(std::string_view definition);
/// Returns, for example, " STABLE STRICT".
[[nodiscard]] std::string options_of(const Routine& routine);
/// Returns the whole setting `sql.object`.
[[nodiscard]] std::string setting_of(const std::vector<Routine>& overloads);

}  // namespace dlog::routines
