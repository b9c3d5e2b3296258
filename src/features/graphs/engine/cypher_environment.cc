#include "graphs/engine/cypher_environment.h"

#include <cmath>

#include <duckdb/function/function_binder.hpp>
#include <duckdb/transaction/meta_transaction.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

using cypher::Reason;

/// Maps a Cypher error to a SQLSTATE (PostgreSQL 15, appendix A).
std::string state_of_reason(Reason reason) {
    switch (reason) {
        case Reason::kUndefinedVariable:
            return sqlstate::kUndefinedColumn;
        case Reason::kUnknownFunction:
        case Reason::kProcedureNotFound:
            return sqlstate::kUndefinedFunction;
        case Reason::kInvalidArgumentType:
        case Reason::kVariableTypeConflict:
        case Reason::kInvalidPropertyType:
        case Reason::kMapElementAccessByNonString:
            return sqlstate::kDatatypeMismatch;
        case Reason::kColumnNameConflict:
            return sqlstate::kDuplicateColumn;
        case Reason::kMissingParameter:
            return sqlstate::kUndefinedParameter;
        case Reason::kNumberOutOfRange:
        case Reason::kIntegerOverflow:
        case Reason::kFloatingPointOverflow:
            return sqlstate::kNumericValueOutOfRange;
        case Reason::kInvalidArgumentValue:
        case Reason::kNegativeIntegerArgument:
        case Reason::kMergeReadOwnWrites:
        case Reason::kDeletedEntityAccess:
            return sqlstate::kInvalidParameterValue;
        case Reason::kDeleteConnectedNode:
            return sqlstate::kForeignKeyViolation;
        case Reason::kLimitExceeded:
            return sqlstate::kProgramLimitExceeded;
        case Reason::kUnsupported:
            return sqlstate::kFeatureNotSupported;
        default:
            return sqlstate::kSyntaxError;
    }
}

}  // namespace

void raise_cypher(const cypher::Error& error, std::string_view text) {
    contract::Error told{
        .sqlstate = state_of_reason(error.reason),
        .message = "Cypher: " + error.message,
        .detail = "openCypher calls this " + std::string(name_of(error.reason)) + '.'};
    if (!text.empty()) raise_parse_error(std::move(told), text, error.at);
    if (error.at > 0) told.message += ", at byte " + std::to_string(error.at) + " of the query";
    raise(told);
}

CypherEnvironment::CypherEnvironment(duckdb::ClientContext& context, const cypher::Map* parameters)
    : context_(context), random_(std::random_device{}()) {
    const auto now = duckdb::MetaTransaction::Get(context).GetCurrentTransactionStartTimestamp();
    const std::int64_t micros = duckdb::Timestamp::GetEpochMicroSeconds(now);
    environment_.now_seconds = micros / 1'000'000;
    environment_.now_nanos = micros % 1'000'000 * 1000;
    environment_.zones = this;
    environment_.random = [this] { return std::uniform_real_distribution<double>(0, 1)(random_); };
    environment_.parameters = parameters;
    environment_.matches = [this](std::string_view text, std::string_view pattern) {
        return matches(text, pattern);
    };
    environment_.look = [this] {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
    };
}

std::optional<bool> CypherEnvironment::matches(std::string_view text, std::string_view pattern) {
    const auto* const expression = expressions_.find("(?-i)" + std::string(pattern));
    if (expression == nullptr) return std::nullopt;
    return duckdb_re2::RegexMatch(std::string(text), *expression);
}

std::optional<std::int32_t> CypherEnvironment::offset(std::string_view zone,
                                                      std::int64_t seconds) const {
    const auto [place, is_new] = known_.try_emplace({std::string(zone), seconds});
    if (is_new) place->second = ask(std::string(zone), seconds);
    return place->second;
}

/// Computes the zone's UTC offset from timezone(zone, instant), which returns the local time.
std::optional<std::int32_t> CypherEnvironment::ask(const std::string& zone,
                                                   std::int64_t seconds) const {
    constexpr std::int64_t kSecondsMax = 9'000'000'000'000;  // beyond DuckDB's timestamp range
    if (std::abs(seconds) > kSecondsMax) return std::nullopt;
    const duckdb::timestamp_t time(seconds * 1'000'000);
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>> arguments;
    arguments.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value(zone)));
    arguments.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(
        duckdb::Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(time))));
    duckdb::ErrorData error;
    const auto call = duckdb::FunctionBinder(context_).BindScalarFunction(
        DEFAULT_SCHEMA, "timezone", std::move(arguments), error);
    duckdb::Value result;
    if (!call || !duckdb::ExpressionExecutor::TryEvaluateScalar(context_, *call, result) ||
        result.IsNull())
        return std::nullopt;
    const std::int64_t local = result.GetValueUnsafe<duckdb::timestamp_t>().value / 1'000'000;
    return static_cast<std::int32_t>(local - seconds);
}

}  // namespace dlog::duck
