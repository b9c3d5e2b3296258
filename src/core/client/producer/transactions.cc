#include "client/producer/transactions.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/result.h"
#include "client/consumer/offset_commit.h"
#include "client/coordinator.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/txn_offset_commit.h"

namespace dlog::client {

using protocol::ErrorCode;
using NextRequest = TransactionState::NextRequest;
using Remedy = TransactionRemedy;

namespace {

// The highest API versions for transaction protocol versions 1 and 2 (KIP-890).
constexpr std::int16_t kProduceOfVersion1 = 11;
constexpr std::int16_t kProduceOfVersion2 = 12;
constexpr std::int16_t kCommitOffsetsOfVersion1 = 4;
constexpr std::int16_t kCommitOffsetsOfVersion2 = 5;
constexpr std::int16_t kEndOfVersion1 = 4;
constexpr std::int16_t kEndOfVersion2 = 5;
/// Later versions of AddPartitionsToTxn are for brokers.
constexpr std::int16_t kAddPartitionsOfClients = 3;

/// The backoff while the broker completes the previous transaction, which is quick.
constexpr RetryPolicy kCompletionRetry{milliseconds(1), milliseconds(20)};

template <class Response>
std::optional<Error> problem_of(const Response& response) {
    if (response.error_code == ErrorCode::kNone) return std::nullopt;
    return broker_error(response.error_code, "");
}

struct PartitionCode {
    std::string_view topic;
    std::int32_t partition = 0;
    ErrorCode code = ErrorCode::kNone;
};

/// Returns the first real partition error. Other partitions may only report "not attempted".
std::optional<Error> problem_among(std::vector<PartitionCode> codes) {
    std::erase_if(codes, [](const PartitionCode& one) { return one.code == ErrorCode::kNone; });
    if (codes.empty()) return std::nullopt;
    auto found = std::ranges::find_if(codes, [](const PartitionCode& one) {
        return one.code != ErrorCode::kOperationNotAttempted;
    });
    if (found == codes.end()) found = codes.begin();
    return broker_error(found->code, partition_text(found->topic, found->partition));
}

std::optional<Error> problem_of(const protocol::AddPartitionsToTxnResponse& response) {
    std::vector<PartitionCode> codes;
    for (const auto& topic : response.results_by_topic_v3_and_below) {
        for (const auto& one : topic.results_by_partition) {
            codes.push_back({topic.name, one.partition_index, one.partition_error_code});
        }
    }
    return problem_among(std::move(codes));
}

std::optional<Error> problem_of(const protocol::TxnOffsetCommitResponse& response) {
    std::vector<PartitionCode> codes;
    for (const auto& topic : response.topics) {
        for (const auto& one : topic.partitions) {
            codes.push_back({topic.name, one.partition_index, one.error_code});
        }
    }
    return problem_among(std::move(codes));
}

}  // namespace

// The functions below handle the application's calls.

port::Task<Result<void>> Transactions::initialize(Instant deadline) {
    return settle(deadline);
}

Result<void> Transactions::begin() {
    DLOG_TRY(state_.begin());
    is_giving_up_ = false;
    sender_.accept();
    return {};
}

port::Task<Result<void>> Transactions::send_offsets(std::string group, Committer committer,
                                                    std::vector<CommittedOffset> offsets,
                                                    Instant deadline) {
    DLOG_CO_TRY(state_.need_open("send_offsets"));
    if (offsets.empty()) co_return Result<void>();
    if (!state_.is_version_2()) DLOG_CO_TRY(co_await enter_offsets(group, deadline));
    state_.offsets_entered();
    protocol::TxnOffsetCommitRequest request;
    request.transactional_id = id_;
    request.producer_id = state_.identity().id.value;
    request.producer_epoch = state_.identity().epoch.value;
    set_commit(request, group, committer, std::move(offsets));
    const std::int16_t version_max =
        state_.is_version_2() ? kCommitOffsetsOfVersion2 : kCommitOffsetsOfVersion1;
    DLOG_CO_TRY(co_await ask(TransactionStep::kCommitOffsets, std::move(request), version_max,
                             std::move(group), deadline));
    co_return Result<void>();
}

port::Task<Result<void>> Transactions::enter_offsets(std::string group, Instant deadline) {
    protocol::AddOffsetsToTxnRequest request;
    request.transactional_id = id_;
    request.producer_id = state_.identity().id.value;
    request.producer_epoch = state_.identity().epoch.value;
    request.group_id = std::move(group);
    DLOG_CO_TRY(
        co_await ask(TransactionStep::kAddOffsets, std::move(request), INT16_MAX, "", deadline));
    co_return Result<void>();
}

port::Task<Result<void>> Transactions::commit(Instant deadline) {
    if (state_.phase() == TransactionState::Phase::kOpen) co_await sender_.flush();
    DLOG_CO_TRY(state_.commit());
    co_return co_await settle(deadline);
}

Result<void> Transactions::give_up() {
    DLOG_TRY(state_.may_abort());
    is_giving_up_ = true;
    if (!state_.is_open()) return {};
    sender_.reject({.kind = ErrorKind::kBadRequest, .detail = "the transaction is aborted"});
    return {};
}

port::Task<Result<void>> Transactions::abort(Instant deadline) {
    DLOG_CO_TRY(give_up());
    co_await sender_.flush();
    // Adding a partition after EndTxn would open the next transaction.
    while (entering_.held() > 0) static_cast<void>(co_await entering_.left().wait());
    DLOG_CO_TRY(state_.abort());
    co_return co_await settle(deadline);
}

port::Task<void> Transactions::close() {
    is_giving_up_ = true;
    while (entering_.held() > 0) static_cast<void>(co_await entering_.left().wait());
}

// The producer calls the functions below while it sends batches.

bool Transactions::admit(std::string_view topic, std::int32_t partition) {
    if (state_.admit(topic, partition)) return true;
    if (state_.has_wanted() && entering_.held() == 0) {
        cluster_.ports().spawn.spawn(enter_partitions(entering_.enter()));
    }
    return false;
}

std::int16_t Transactions::produce_version_max() const {
    return state_.is_version_2() ? kProduceOfVersion2 : kProduceOfVersion1;
}

// The functions below send requests to the transaction coordinator.

Remedy Transactions::take_failure(TransactionStep step, const Error& error) {
    const Remedy remedy = state_.failed(step, error);
    // The transaction cannot be committed, so its other records need not be sent.
    if (remedy != Remedy::kRetry) sender_.reject(error);
    return remedy;
}

port::Task<Result<ConnectionPtr>> Transactions::coordinator_of(std::string group,
                                                               Instant deadline) {
    Coordinator& known = group.empty() ? own_ : groups_;
    const bool is_known = known.connection != nullptr && known.connection->is_open();
    if (is_known && known.group == group) co_return known.connection;
    const CoordinatorKind kind =
        group.empty() ? CoordinatorKind::kTransaction : CoordinatorKind::kGroup;
    DLOG_CO_TRY_ASSIGN(
        known.connection,
        co_await find_coordinator(cluster_, group.empty() ? id_ : group, deadline, kind));
    known.group = std::move(group);
    co_return known.connection;
}

template <class Request>
port::Task<Result<RawResponse<typename Request::Response>>> Transactions::ask(
    TransactionStep step, Request request, std::int16_t version_max, std::string group,
    Instant deadline) {
    Backoff backoff;
    Backoff completion;
    for (;;) {
        const Instant answer_by = std::min(deadline, cluster_.default_deadline());
        auto connection = co_await coordinator_of(group, answer_by);
        Error failure;
        if (connection) {
            auto answer = co_await (*connection)
                              ->call(request, {.deadline = answer_by, .version_max = version_max});
            auto problem = answer ? problem_of(answer->message) : std::optional<Error>();
            if (answer && !problem) co_return answer;
            failure = problem ? *std::move(problem) : std::move(answer).error();
        } else {
            failure = std::move(connection).error();
        }
        if (failure.detail.empty()) failure.detail = "transactional id " + id_;
        const Remedy remedy = take_failure(step, failure);
        if (remedy != Remedy::kRetry) co_return unexpected(std::move(failure));
        const bool is_over = step == TransactionStep::kAddPartitions && is_giving_up_;
        if (is_over) co_return unexpected(std::move(failure));

        Duration wait = cluster_.next_pause(backoff);
        if (failure.code == ErrorCode::kConcurrentTransactions) {
            wait = completion.next(kCompletionRetry);
        } else if (failure.kind != ErrorKind::kBroker || is_coordinator_moving(failure.code)) {
            (group.empty() ? own_ : groups_).connection.reset();
        }
        if (!co_await cluster_.wait(wait, deadline)) co_return unexpected(std::move(failure));
    }
}

port::Task<Result<void>> Transactions::settle(Instant deadline) {
    for (;;) {
        const NextRequest question = state_.next();
        if (question == NextRequest::kNone) co_return Result<void>();
        const bool is_end = question == NextRequest::kEnd;
        Result<void> answered =
            is_end ? co_await request_end_txn(deadline) : co_await request_producer_id(deadline);
        // If EndTxn rejects the abort, InitProducerId completes it.
        const bool goes_on = is_end && state_.next() == NextRequest::kInitialize;
        if (!answered && !goes_on) co_return answered;
    }
}

/// Whether the feature transaction.version is at 2 in the whole cluster (KIP-890).
port::Task<Result<bool>> Transactions::has_version_2(ConnectionPtr connection, Instant deadline) {
    protocol::ApiVersionsRequest request;
    request.client_software_name = "dlog";
    request.client_software_version = "1";
    const Instant answer_by = std::min(deadline, cluster_.default_deadline());
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = answer_by}));
    co_return std::ranges::any_of(answer->finalized_features, [](const auto& feature) {
        return feature.name == "transaction.version" && feature.max_version_level >= 2;
    });
}

port::Task<Result<void>> Transactions::request_producer_id(Instant deadline) {
    protocol::InitProducerIdRequest request;
    request.transactional_id = id_;
    request.transaction_timeout_ms = wire_ms(timeout_);
    // With the current id and epoch, the request fails if this producer was fenced (KIP-360).
    request.producer_id = state_.identity().id.value;
    request.producer_epoch = state_.identity().epoch.value;
    DLOG_CO_TRY_ASSIGN(
        const auto answer,
        co_await ask(TransactionStep::kInitialize, std::move(request), INT16_MAX, "", deadline));
    const bool is_version_2 = own_.connection != nullptr &&
                              (co_await has_version_2(own_.connection, deadline)).value_or(false);
    const ProducerIdentity identity{ProducerId{answer->producer_id},
                                    ProducerEpoch{answer->producer_epoch}};
    state_.initialized(identity, is_version_2);
    sender_.adopt(identity);
    co_return Result<void>();
}

port::Task<Result<void>> Transactions::request_end_txn(Instant deadline) {
    protocol::EndTxnRequest request;
    request.transactional_id = id_;
    request.producer_id = state_.identity().id.value;
    request.producer_epoch = state_.identity().epoch.value;
    request.committed = state_.phase() == TransactionState::Phase::kCommitting;
    const std::int16_t version_max = state_.is_version_2() ? kEndOfVersion2 : kEndOfVersion1;
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await ask(TransactionStep::kEnd, std::move(request),
                                                       version_max, "", deadline));
    const ProducerIdentity identity{ProducerId{answer->producer_id},
                                    ProducerEpoch{answer->producer_epoch}};
    state_.ended(identity);
    if (identity.id != kNoProducer) sender_.adopt(identity);
    co_return Result<void>();
}

port::Task<void> Transactions::enter_partitions([[maybe_unused]] port::Gate::Hold hold) {
    while (state_.phase() == TransactionState::Phase::kOpen && state_.has_wanted()) {
        protocol::AddPartitionsToTxnRequest request;
        request.v3_and_below_transactional_id = id_;
        request.v3_and_below_producer_id = state_.identity().id.value;
        request.v3_and_below_producer_epoch = state_.identity().epoch.value;
        for (const auto& [topic, partitions] : state_.take_wanted()) {
            request.v3_and_below_topics.push_back(
                {.name = topic, .partitions = {partitions.begin(), partitions.end()}});
        }
        const Instant deadline = cluster_.ports().clock.now() + timeout_;
        const auto answer = co_await ask(TransactionStep::kAddPartitions, std::move(request),
                                         kAddPartitionsOfClients, "", deadline);
        if (!answer) {
            // Retries are exhausted, which fails the transaction as a failed batch does.
            if (!is_giving_up_) write_failed(answer.error());
            break;
        }
        state_.entered();
        sender_.wake();
    }
}

}  // namespace dlog::client
