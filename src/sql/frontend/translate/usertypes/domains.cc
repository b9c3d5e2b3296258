#include "translate/usertypes/domains.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "pgtypes/arrays.h"
#include "schema/user_types.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::sel_t;
using duckdb::Vector;

/// Reads `('{a,b}'` up to its closing parenthesis, and returns the right side of an equivalent IN.
std::optional<std::string> take_array_literal(SqlReader& reader) {
    SqlReader ahead = reader;
    if (!ahead.take_sign('(') || ahead.peek().kind != SqlToken::Kind::kString) return std::nullopt;
    const auto array = pgtypes::parse_array(ahead.peek().value());
    ahead.skip();
    if (!array || !ahead.peek().is_sign(')')) return std::nullopt;
    reader = ahead;
    const auto element = [](const auto& one) { return one ? sql_string(*one) : "NULL"; };
    return array->elements.empty() ? "[]" : '(' + joined(array->elements, ", ", element) + ')';
}

/// pg_dump writes an IN list as `= ANY (array)`, which DuckDB would bind as a subquery.
std::string without_any(std::string_view condition) {
    std::string text;
    const char* copied = condition.data();
    for (SqlReader reader(condition); !reader.is_at_end(); reader.skip()) {
        SqlReader ahead = reader;
        const char* const start = reader.peek().text.data();
        const bool follows_sign = start > copied && std::string_view("<>!").contains(start[-1]);
        const bool is_in = !follows_sign && ahead.take_sign('=') && ahead.take({"any"});
        if (!is_in && !(ahead.take_sign('<') && ahead.take_sign('>') && ahead.take({"all"})))
            continue;
        const auto list = take_array_literal(ahead);
        text.append(copied, start).append(is_in ? " IN " : " NOT IN ");
        text += list.value_or("list_distinct");
        // The loop skips the literal's closing parenthesis.
        copied = list ? ahead.peek().text.end() : ahead.peek().text.begin();
        reader = ahead;
    }
    return text.append(copied, condition.data() + condition.size());
}

class DomainChecker {
  public:
    using Report = std::function<void(sel_t row, const contract::Error& violation)>;

    DomainChecker(duckdb::ClientContext& context, CompileColumn compile,
                  const contract::Field& field)
        : domain_(schema::parse_domain(field.domain).value_or(schema::UserType())) {
        const std::size_t all = schema::brackets_of(field.type).size();
        depth_ = (all - std::min(all, schema::brackets_of(domain_.base).size())) / 2;
        contract::Topic row{.name = domain_.name};
        row.fields = {{"value", field.type.substr(0, field.type.size() - 2 * depth_)},
                      {"dlog_condition", "BOOLEAN"}};
        for (const schema::DomainCheck& check : domain_.checks) {
            row.fields[1].generation = without_any(check.condition);
            try {
                conditions_.push_back(compile(context, row, 1));
            } catch (const std::exception& thrown) {
                raise_unusable(error_from(duckdb::ErrorData(thrown), {}), check.name);
            }
        }
    }

    void run(Vector& values, std::span<const sel_t> rows, const Report& report) const {
        run(values, rows, depth_, report);
    }

  private:
    [[noreturn]] void raise_unusable(contract::Error error, const std::string& check) const {
        if (error.sqlstate == sqlstate::kInvalidObjectDefinition)
            error = {.sqlstate = sqlstate::kFeatureNotSupported,
                     .message = "the constraint of a domain must depend only on VALUE",
                     .hint = "Use a CHECK constraint of the table for the time or time zone."};
        error.detail =
            "The constraint is " + ddl::quoted(check) + " of domain " + domain_.name + '.';
        raise(error);
    }

    void run(Vector& values, std::span<const sel_t> rows, std::size_t depth,
             const Report& report) const {
        if (rows.empty()) return;
        if (depth > 0 && values.GetType().id() == duckdb::LogicalTypeId::LIST)
            return run_on_elements(values, rows, depth - 1, report);
        for (const sel_t row : rows)
            if (domain_.is_required && FlatVector::IsNull(values, row))
                report(row, {.sqlstate = sqlstate::kNotNullViolation,
                             .message = "domain " + domain_.name + " does not allow null values"});
        const std::size_t size = std::ranges::max(rows) + std::size_t{1};
        Vector* const inputs[] = {&values, nullptr};
        for (std::size_t i = 0; i < conditions_.size(); ++i) {
            Vector holds(duckdb::LogicalType::BOOLEAN, size);
            Vector failures(duckdb::LogicalType::VARCHAR, size);
            FlatVector::Validity(failures).SetAllInvalid(size);
            conditions_[i]->compute(inputs, rows, holds, &failures);
            for (const sel_t row : rows) {
                const bool passes = FlatVector::IsNull(holds, row)
                                        ? FlatVector::IsNull(failures, row)
                                        : FlatVector::GetData<bool>(holds)[row];
                if (passes) continue;
                report(row, {.sqlstate = sqlstate::kCheckViolation,
                             .message = "value for domain " + domain_.name +
                                        " violates check constraint " +
                                        ddl::quoted(domain_.checks[i].name)});
            }
        }
    }

    void run_on_elements(Vector& lists, std::span<const sel_t> rows, std::size_t depth,
                         const Report& report) const {
        std::vector<sel_t> elements;
        // Rows that repeat a constant share their elements, so only `check_domain` may pass such.
        std::vector<sel_t> owners(duckdb::ListVector::GetListSize(lists));
        for (const sel_t row : rows) {
            if (FlatVector::IsNull(lists, row)) continue;
            const auto list = FlatVector::GetData<duckdb::list_entry_t>(lists)[row];
            for (auto at = list.offset; at < list.offset + list.length; ++at)
                owners.at(elements.emplace_back(static_cast<sel_t>(at))) = row;
        }
        Vector& children = duckdb::ListVector::GetEntry(lists);
        children.Flatten(owners.size());
        run(children, elements, depth,
            [&](sel_t at, const contract::Error& violation) { report(owners[at], violation); });
    }

    const schema::UserType domain_;
    std::size_t depth_ = 0;  ///< the array dimensions that the column adds to the domain
    std::vector<GenerationPtr> conditions_;
};

}  // namespace

void check_domain(duckdb::ClientContext& context, CompileColumn compile,
                  const contract::Field& field, Vector& values, std::size_t count) {
    if (field.domain.empty()) return;
    values.Flatten(count);
    std::vector<sel_t> rows(count);
    std::iota(rows.begin(), rows.end(), 0);
    DomainChecker(context, compile, field)
        .run(values, rows,
             [](sel_t /*row*/, const contract::Error& violation) { raise(violation); });
}

void discard_domain_misfits(duckdb::ClientContext& context, CompileColumn compile,
                            const contract::Field& field, Vector& values,
                            std::span<const sel_t> rows, Vector* errors) {
    if (field.domain.empty() || rows.empty()) return;
    DomainChecker(context, compile, field)
        .run(values, rows, [&](sel_t row, const contract::Error& violation) {
            if (FlatVector::IsNull(values, row)) return;
            FlatVector::SetNull(values, row, true);
            if (errors == nullptr) return;
            // `_rest` does not keep such a value, so an UPDATE must learn of each one from here.
            const duckdb::Value earlier = errors->GetValue(row);
            errors->SetValue(row, (earlier.IsNull() ? "" : earlier.ToString() + "; ") +
                                      field.member() + ": " + violation.message);
        });
}

}  // namespace dlog::duck
