#include "client/producer/transaction_state.h"

#include <doctest/doctest.h>

namespace dlog::client {
namespace {

using protocol::ErrorCode;
using Phase = TransactionState::Phase;
using NextRequest = TransactionState::NextRequest;
using Remedy = TransactionRemedy;
using Step = TransactionStep;

constexpr ProducerIdentity kFirst{ProducerId{7}, ProducerEpoch{0}};
constexpr ProducerIdentity kSecond{ProducerId{7}, ProducerEpoch{1}};
constexpr ProducerIdentity kUnchanged{};

TransactionState ready_state(bool is_version_2 = false) {
    TransactionState state;
    REQUIRE(state.next() == NextRequest::kInitialize);
    state.initialized(kFirst, is_version_2);
    return state;
}

/// Returns a state with partition 0 of "orders" in the transaction.
TransactionState writing_state() {
    TransactionState state = ready_state();
    REQUIRE(state.begin());
    REQUIRE_FALSE(state.admit("orders", 0));
    static_cast<void>(state.take_wanted());
    state.entered();
    return state;
}

Error rejection(ErrorCode code) {
    return broker_error(code, "");
}

TEST_CASE("a transaction begins, has its partitions entered, and is committed") {
    TransactionState state = ready_state();
    REQUIRE(state.begin());
    CHECK_FALSE(state.admit("orders", 0));
    CHECK_FALSE(state.admit("orders", 3));
    CHECK(state.take_wanted() == TransactionState::Partitions{{"orders", {0, 3}}});
    CHECK_FALSE(state.admit("orders", 0));
    CHECK_FALSE(state.has_wanted());
    state.entered();
    CHECK(state.admit("orders", 0));
    REQUIRE(state.commit());
    CHECK(state.next() == NextRequest::kEnd);
    state.ended(kUnchanged);
    CHECK(state.phase() == Phase::kReady);
    CHECK(state.identity().epoch == kFirst.epoch);

    // The next transaction starts with no partitions.
    REQUIRE(state.begin());
    CHECK_FALSE(state.admit("orders", 0));
}

TEST_CASE("in version 2 leaders enter partitions, and the end brings the next epoch (KIP-890)") {
    TransactionState state = ready_state(true);
    REQUIRE(state.begin());
    CHECK(state.admit("orders", 0));
    CHECK_FALSE(state.has_wanted());
    REQUIRE(state.commit());
    CHECK(state.next() == NextRequest::kEnd);
    state.ended(kSecond);
    CHECK(state.identity().epoch == kSecond.epoch);
    CHECK(state.next() == NextRequest::kNone);
}

TEST_CASE("a transaction without records or offsets ends without a request") {
    TransactionState state = ready_state();
    REQUIRE(state.begin());
    REQUIRE(state.commit());
    CHECK(state.phase() == Phase::kReady);
    REQUIRE(state.begin());
    REQUIRE(state.abort());
    CHECK(state.phase() == Phase::kReady);
}

TEST_CASE("calls in the wrong order are refused in words and change nothing") {
    TransactionState state;
    CHECK(state.begin().error().text().find("initialize it first") != std::string::npos);
    state.initialized(kFirst, false);
    CHECK(state.need_open("send").error().text() ==
          "the request cannot be sent: send: no transaction is open; call begin first");
    CHECK(state.commit().error().text().find("call begin first") != std::string::npos);
    CHECK(state.abort().error().text().find("no transaction is open") != std::string::npos);
    REQUIRE(state.begin());
    CHECK(state.begin().error().text().find("open already") != std::string::npos);
    CHECK(state.phase() == Phase::kOpen);
}

TEST_CASE("while nobody knows whether a commit took place it can only be repeated") {
    TransactionState state = writing_state();
    REQUIRE(state.commit());
    CHECK(state.failed(Step::kEnd, {.kind = ErrorKind::kTimedOut}) == Remedy::kRetry);
    CHECK(state.abort().error().text().find("call commit again") != std::string::npos);
    CHECK(state.begin().error().text().find("call commit again") != std::string::npos);
    REQUIRE(state.commit());
    CHECK(state.next() == NextRequest::kEnd);
}

TEST_CASE("a lost batch dooms the transaction, and its producer needs a new epoch (KIP-360)") {
    TransactionState state = writing_state();
    state.lost_sequence();
    CHECK(state.failed(Step::kWrite, {.kind = ErrorKind::kTimedOut, .detail = "late"}) ==
          Remedy::kAbort);
    CHECK(state.remedy() == Remedy::kAbort);
    CHECK(state.phase() == Phase::kFailed);
    CHECK(state.commit().error().detail == "late");
    CHECK(state.need_open("send").error().detail == "late");
    REQUIRE(state.abort());
    CHECK(state.next() == NextRequest::kEnd);
    state.ended(kUnchanged);
    CHECK(state.next() == NextRequest::kInitialize);
    state.initialized(kSecond, false);
    CHECK(state.phase() == Phase::kReady);
    CHECK(state.begin());
}

TEST_CASE("a coordinator that has forgotten the producer is not asked to end its transaction") {
    TransactionState state = writing_state();
    REQUIRE(state.commit());
    CHECK(state.failed(Step::kEnd, rejection(ErrorCode::kInvalidProducerIdMapping)) ==
          Remedy::kAbort);
    REQUIRE(state.abort());
    CHECK(state.next() == NextRequest::kInitialize);
}

TEST_CASE("a begin that was not confirmed is ended by InitProducerId") {
    TransactionState state = ready_state();
    REQUIRE(state.begin());
    REQUIRE_FALSE(state.admit("orders", 0));
    static_cast<void>(state.take_wanted());
    CHECK(state.failed(Step::kAddPartitions, {.kind = ErrorKind::kDisconnected}) == Remedy::kRetry);
    REQUIRE(state.abort());
    CHECK(state.next() == NextRequest::kInitialize);
}

TEST_CASE("a partition that was refused leaves nothing to end") {
    TransactionState state = ready_state();
    REQUIRE(state.begin());
    REQUIRE_FALSE(state.admit("secret", 0));
    static_cast<void>(state.take_wanted());
    CHECK(state.failed(Step::kAddPartitions, rejection(ErrorCode::kTopicAuthorizationFailed)) ==
          Remedy::kAbort);
    REQUIRE(state.abort());
    CHECK(state.phase() == Phase::kReady);
}

TEST_CASE("a fenced producer is closed for good") {
    TransactionState state = writing_state();
    REQUIRE(state.commit());
    CHECK(state.failed(Step::kEnd, rejection(ErrorCode::kProducerFenced)) == Remedy::kClose);
    CHECK(state.phase() == Phase::kClosed);
    CHECK(state.begin().error().code == ErrorCode::kProducerFenced);
    CHECK_FALSE(state.abort());
    CHECK(state.remedy() == Remedy::kClose);
    CHECK(state.next() == NextRequest::kNone);
}

TEST_CASE("an abort that is refused is left to InitProducerId") {
    TransactionState state = writing_state();
    REQUIRE(state.abort());
    state.failed(Step::kEnd, rejection(ErrorCode::kTransactionAbortable));
    CHECK(state.next() == NextRequest::kInitialize);
}

TEST_CASE("each error of each request has the remedy that it has in Kafka's client") {
    struct Case {
        Step step;
        ErrorCode code;
        Remedy remedy;
    };
    const Case cases[] = {
        {Step::kInitialize, ErrorCode::kConcurrentTransactions, Remedy::kRetry},
        {Step::kInitialize, ErrorCode::kProducerFenced, Remedy::kClose},
        {Step::kInitialize, ErrorCode::kInvalidTransactionTimeout, Remedy::kClose},
        {Step::kAddPartitions, ErrorCode::kNotCoordinator, Remedy::kRetry},
        {Step::kAddPartitions, ErrorCode::kInvalidProducerEpoch, Remedy::kClose},
        {Step::kAddPartitions, ErrorCode::kOperationNotAttempted, Remedy::kAbort},
        {Step::kAddOffsets, ErrorCode::kGroupAuthorizationFailed, Remedy::kAbort},
        {Step::kAddOffsets, ErrorCode::kInvalidTxnState, Remedy::kClose},
        {Step::kCommitOffsets, ErrorCode::kIllegalGeneration, Remedy::kAbort},
        {Step::kCommitOffsets, ErrorCode::kUnsupportedForMessageFormat, Remedy::kClose},
        {Step::kWrite, ErrorCode::kInvalidProducerEpoch, Remedy::kAbort},
        {Step::kWrite, ErrorCode::kMessageTooLarge, Remedy::kAbort},
        {Step::kWrite, ErrorCode::kProducerFenced, Remedy::kClose},
        {Step::kEnd, ErrorCode::kCoordinatorLoadInProgress, Remedy::kRetry},
        {Step::kEnd, ErrorCode::kTransactionAbortable, Remedy::kAbort},
        {Step::kEnd, ErrorCode::kTransactionalIdAuthorizationFailed, Remedy::kClose},
    };
    for (const Case& one : cases) {
        CAPTURE(static_cast<int>(one.step));
        CAPTURE(protocol::error_code_name(one.code));
        CHECK(remedy_of(one.step, rejection(one.code)) == one.remedy);
    }
}

}  // namespace
}  // namespace dlog::client
