#include "supervisor/errors.h"

#include <string_view>

#include "client/copies.h"
#include "client/producer/producer.h"
#include "metadata/copy_origin.h"
#include "record/expectation.h"

namespace dlog::supervisor {

namespace {

using protocol::ErrorCode;

std::string_view sqlstate_of(const client::Error& error) {
    switch (error.kind) {
        case client::ErrorKind::kBroker:
            break;
        case client::ErrorKind::kCorrupt:
            return "XX001";  // data_corrupted
        case client::ErrorKind::kClosed:
            return "57P01";  // admin_shutdown
        default:
            return error.is_retriable() ? "57P03" : "XX000";
    }
    switch (error.code) {
        case ErrorCode::kUnknownTopicOrPartition:
        case ErrorCode::kUnknownTopicId:
            return "42P01";  // undefined_table
        case ErrorCode::kTopicAlreadyExists:
            return "42P07";  // duplicate_table
        case ErrorCode::kTopicAuthorizationFailed:
        case ErrorCode::kClusterAuthorizationFailed:
        case ErrorCode::kTransactionalIdAuthorizationFailed:
            return "42501";  // insufficient_privilege
        case ErrorCode::kInvalidTopicException:
            return "42602";  // invalid_name
        case ErrorCode::kInvalidConfig:
        case ErrorCode::kInvalidPartitions:
        case ErrorCode::kInvalidReplicationFactor:
            return "22023";  // invalid_parameter_value
        case ErrorCode::kMessageTooLarge:
        case ErrorCode::kRecordListTooLarge:
            return "54000";  // program_limit_exceeded
        case ErrorCode::kKafkaStorageError:
            return "58030";  // io_error
        default:
            return error.is_retriable() ? "57P03" : "XX000";
    }
}

}  // namespace

contract::Error engine_error(const client::Error& error) {
    if (client::is_disk_full(error)) return disk_full();
    if (record::find_conflict(error.text())) {
        return {.sqlstate = "40001",  // serialization_failure
                .message = "could not serialize access due to concurrent update",
                .detail = error.text(),
                .hint = "Run the transaction again."};
    }
    if (error.code == ErrorCode::kConcurrentTransactions) {
        return {.sqlstate = "55006",  // object_in_use
                .message = "the topics cannot be read as of one moment",
                .detail = error.text(),
                .hint = "Try again. If it stays so, `dlog txn find-hanging` tells what is open."};
    }
    if (error.code == ErrorCode::kPolicyViolation &&
        error.text().contains(client::kMirrorSourceSetting)) {
        return {.sqlstate = "25006",  // read_only_sql_transaction, as on PostgreSQL's standby
                .message = error.text(),
                .hint = "A mirror, a restore or `dlog topic repartition` has set mirror.source."};
    }
    if (error.code == ErrorCode::kPolicyViolation &&
        error.text().contains(metadata::kMirrorWriterSetting)) {
        return {.sqlstate = "25006", .message = error.text()};
    }
    return {.sqlstate = std::string(sqlstate_of(error)), .message = error.text()};
}

contract::Error disk_full() {
    return {.sqlstate = "53100",
            .message = "could not write to the log: the node's disk is full",
            .hint = "Free space in the node's data directory, for example by deleting a topic."};
}

contract::Error no_such_topic(const std::string& name) {
    return {.sqlstate = "42P01", .message = "relation \"" + name + "\" does not exist"};
}

contract::Error was_dropped(const std::string& name) {
    return {.sqlstate = "40001",
            .message = "could not serialize access: the table " + name + " was dropped meanwhile"};
}

contract::Error not_allowed(const std::string& action, const std::string& topic) {
    return {.sqlstate = "42501",
            .message = "permission denied for table " + topic,
            .detail = "No rule lets you " + action + " the topic " + topic + "."};
}

}  // namespace dlog::supervisor
