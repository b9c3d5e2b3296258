#include "supervisor/errors.h"

#include <string_view>

#include "base/sqlstate.h"
#include "cel/rules/topic_rules.h"
#include "client/copies.h"
#include "client/producer/producer.h"
#include "contract/writer.h"
#include "metadata/catalog/changes.h"
#include "metadata/copy_origin.h"
#include "metadata/tenants/settings.h"
#include "node/health.h"
#include "record/expectation.h"

namespace dlog::supervisor {

namespace {

using protocol::ErrorCode;

std::string_view sqlstate_of(const client::Error& error) {
    switch (error.kind) {
        case client::ErrorKind::kBroker:
            break;
        case client::ErrorKind::kCorrupt:
            return sqlstate::kDataCorrupted;
        case client::ErrorKind::kClosed:
            return sqlstate::kAdminShutdown;
        default:
            return error.is_retriable() ? sqlstate::kCannotConnectNow : sqlstate::kInternalError;
    }
    switch (error.code) {
        case ErrorCode::kUnknownTopicOrPartition:
        case ErrorCode::kUnknownTopicId:
            return sqlstate::kUndefinedTable;
        case ErrorCode::kTopicAlreadyExists:
            return sqlstate::kDuplicateTable;
        case ErrorCode::kTopicAuthorizationFailed:
        case ErrorCode::kClusterAuthorizationFailed:
        case ErrorCode::kTransactionalIdAuthorizationFailed:
            return sqlstate::kInsufficientPrivilege;
        case ErrorCode::kInvalidTopicException:
            return sqlstate::kInvalidName;
        case ErrorCode::kInvalidConfig:
        case ErrorCode::kInvalidPartitions:
        case ErrorCode::kInvalidReplicationFactor:
            return sqlstate::kInvalidParameterValue;
        case ErrorCode::kMessageTooLarge:
        case ErrorCode::kRecordListTooLarge:
            return sqlstate::kProgramLimitExceeded;
        case ErrorCode::kKafkaStorageError:
            return sqlstate::kIoError;
        default:
            return error.is_retriable() ? sqlstate::kCannotConnectNow : sqlstate::kInternalError;
    }
}

}  // namespace

bool is_fenced(const client::Error& error) {
    return error.code == ErrorCode::kProducerFenced ||
           error.code == ErrorCode::kInvalidProducerEpoch ||
           error.code == ErrorCode::kInvalidTxnState ||
           error.code == ErrorCode::kInvalidProducerIdMapping ||
           error.code == ErrorCode::kTransactionAbortable;
}

contract::Error engine_error(const client::Error& error) {
    if (client::is_disk_full(error)) return disk_full();
    if (error.code == ErrorCode::kPolicyViolation &&
        error.detail.contains(metadata::kTenantLimitText))
        return {.sqlstate = sqlstate::kConfigurationLimitExceeded, .message = error.detail};
    if (record::find_conflict(error.text())) {
        return {.sqlstate = sqlstate::kSerializationFailure,
                .message = "could not serialize access due to concurrent update",
                .detail = error.text(),
                .hint = "Run the transaction again."};
    }
    if (const std::size_t at = error.detail.find(rules::kViolationText);
        error.code == ErrorCode::kInvalidRecord && at != std::string::npos)
        return {.sqlstate = sqlstate::kCheckViolation, .message = error.detail.substr(at)};
    if (error.code == ErrorCode::kInvalidPartitions && error.detail.contains("has sealed")) {
        return {.sqlstate = sqlstate::kSerializationFailure,
                .message = "a partition of the table was split or merged during the commit",
                .hint = "Nothing was written. Run the transaction again."};
    }
    if (is_fenced(error)) {
        return {.sqlstate = sqlstate::kSerializationFailure,
                .message = "the transaction was aborted by its coordinator",
                .detail =
                    "This node was considered down, the transaction timed out, or an "
                    "administrator aborted it: " +
                    error.text(),
                .hint = "Run the transaction again."};
    }
    if (error.code == ErrorCode::kConcurrentTransactions) {
        return {.sqlstate = sqlstate::kObjectInUse,
                .message = "cannot get a consistent snapshot of the topics",
                .detail = error.text(),
                .hint =
                    "Try again. If this persists, run `dlog txn find-hanging` to list open "
                    "transactions."};
    }
    if (error.code == ErrorCode::kPolicyViolation &&
        error.text().contains(client::kMirrorSourceSetting)) {
        // read_only_sql_transaction, as on a PostgreSQL standby.
        return {.sqlstate = sqlstate::kReadOnlySqlTransaction,
                .message = error.text(),
                .hint = "A mirror, a restore or `dlog topic repartition` has set mirror.source."};
    }
    if (error.code == ErrorCode::kPolicyViolation &&
        error.text().contains(metadata::kMirrorWriterSetting)) {
        return {.sqlstate = sqlstate::kReadOnlySqlTransaction, .message = error.text()};
    }
    if (error.code == ErrorCode::kPolicyViolation && error.detail.starts_with("Only a"))
        return {.sqlstate = sqlstate::kInsufficientPrivilege, .message = error.detail};
    if (error.code == ErrorCode::kPolicyViolation && error.detail.contains("A lease table"))
        return {.sqlstate = sqlstate::kWrongObjectType, .message = error.text()};
    return {.sqlstate = std::string(sqlstate_of(error)), .message = error.text()};
}

contract::Error catalog_error(const metadata::Rejection& rejection) {
    // The statement has missed a schema's member or a domain's change. Its next run can see it.
    if (rejection.code == ErrorCode::kInvalidUpdateVersion) {
        contract::Error error = contract::outdated_definition("a schema");
        error.message = "could not serialize access: " + rejection.message;
        return error;
    }
    if (rejection.code == metadata::kCatalogConflict) {
        return {.sqlstate = sqlstate::kSerializationFailure,
                .message = "could not serialize access due to concurrent DDL",
                .detail = rejection.message,
                .hint = "Run the transaction again."};
    }
    if (rejection.code == ErrorCode::kDuplicateResource)
        return {.sqlstate = sqlstate::kDuplicateObject, .message = rejection.message};
    if (rejection.code == ErrorCode::kResourceNotFound)
        return {.sqlstate = sqlstate::kUndefinedObject, .message = rejection.message};
    return engine_error(client::broker_error(rejection.code, rejection.message));
}

contract::Error statement_cancelled() {
    return {.sqlstate = sqlstate::kQueryCanceled,
            .message = "canceling statement due to user request"};
}

contract::Error session_ended() {
    return {.sqlstate = sqlstate::kAdminShutdown, .message = "the session has ended"};
}

contract::Error disk_full() {
    return {.sqlstate = sqlstate::kDiskFull,
            .message = "could not write to the log: the node's disk is full",
            .hint = "Free space in the node's data directory, for example by deleting a topic."};
}

contract::Error no_such_topic(const std::string& name) {
    return {.sqlstate = sqlstate::kUndefinedTable,
            .message = "relation \"" + name + "\" does not exist"};
}

contract::Error was_dropped(const std::string& name) {
    return {
        .sqlstate = sqlstate::kSerializationFailure,
        .message = "could not serialize access: the table " + name + " was dropped concurrently"};
}

contract::Error not_allowed(const std::string& action, const std::string& topic) {
    return {.sqlstate = sqlstate::kInsufficientPrivilege,
            .message = "permission denied for table " + topic,
            .detail = "No ACL lets you " + action + " the topic " + topic + "."};
}

std::unexpected<contract::Error> outdated_metadata(std::string_view action) {
    return contract::fail(sqlstate::kCannotConnectNow,
                          "cannot " + std::string(action) + ": the node's metadata may be outdated",
                          std::string(node::health_text(node::Health::kCutOff)));
}

}  // namespace dlog::supervisor
