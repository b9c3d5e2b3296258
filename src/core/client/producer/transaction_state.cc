#include "client/producer/transaction_state.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"

namespace dlog::client {

using protocol::ErrorCode;
using Remedy = TransactionRemedy;

namespace {

struct Row {
    ErrorCode code;
    Remedy from_coordinator;
    Remedy from_leader;  ///< from the leader of a batch's partition
};

/// Maps non-retriable error codes to recovery actions. An unlisted code is fatal if it comes from a
/// coordinator, and aborts the transaction if it comes from a leader.
constexpr Row kRows[] = {
    {ErrorCode::kProducerFenced, Remedy::kClose, Remedy::kClose},
    // A leader may return this for a transaction that the coordinator has timed out. The response
    // to the abort then shows whether the producer was fenced (KIP-588).
    {ErrorCode::kInvalidProducerEpoch, Remedy::kClose, Remedy::kAbort},
    {ErrorCode::kInvalidTxnState, Remedy::kClose, Remedy::kAbort},
    {ErrorCode::kTransactionalIdAuthorizationFailed, Remedy::kClose, Remedy::kClose},
    {ErrorCode::kClusterAuthorizationFailed, Remedy::kClose, Remedy::kClose},
    {ErrorCode::kUnsupportedVersion, Remedy::kClose, Remedy::kClose},
    {ErrorCode::kTopicAuthorizationFailed, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kGroupAuthorizationFailed, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kUnknownProducerId, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kInvalidProducerIdMapping, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kTransactionAbortable, Remedy::kAbort, Remedy::kAbort},
    // The consumer that supplied the offsets is no longer a current group member (KIP-447).
    {ErrorCode::kFencedInstanceId, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kUnknownMemberId, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kIllegalGeneration, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kStaleMemberEpoch, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kFencedMemberEpoch, Remedy::kAbort, Remedy::kAbort},
    {ErrorCode::kRebalanceInProgress, Remedy::kAbort, Remedy::kAbort},
};

Remedy remedy_of_code(TransactionStep step, ErrorCode code) {
    const bool is_write = step == TransactionStep::kWrite;
    if (protocol::is_retriable(code)) return is_write ? Remedy::kAbort : Remedy::kRetry;
    const Row* const row = std::ranges::find(kRows, code, &Row::code);
    if (row != std::end(kRows)) return is_write ? row->from_leader : row->from_coordinator;
    // A rejected partition fails only the transaction, not the producer.
    const bool is_harmless = is_write || step == TransactionStep::kAddPartitions;
    return is_harmless ? Remedy::kAbort : Remedy::kClose;
}

/// Whether the error means that the coordinator has discarded the producer's state.
bool is_forgetting(ErrorCode code) {
    return code == ErrorCode::kUnknownProducerId || code == ErrorCode::kInvalidProducerIdMapping;
}

Result<void> misuse(std::string_view call, std::string_view why) {
    return unexpected(Error{.kind = ErrorKind::kBadRequest,
                            .detail = std::string(call) + ": " + std::string(why)});
}

}  // namespace

TransactionRemedy remedy_of(TransactionStep step, const Error& error) {
    const bool is_write = step == TransactionStep::kWrite;
    switch (error.kind) {
        case ErrorKind::kUnreachable:
        case ErrorKind::kDisconnected:
        case ErrorKind::kTimedOut:
        case ErrorKind::kCorrupt:
            return is_write ? Remedy::kAbort : Remedy::kRetry;
        case ErrorKind::kBadRequest:
        case ErrorKind::kBadResponse:
            return is_write ? Remedy::kAbort : Remedy::kClose;
        case ErrorKind::kUnsupported:
        case ErrorKind::kClosed:
        case ErrorKind::kSignIn:
        case ErrorKind::kRefused:
            return Remedy::kClose;
        case ErrorKind::kBroker:
            return remedy_of_code(step, error.code);
    }
    DLOG_UNREACHABLE();
}

// The functions below handle the application's calls.

Result<void> TransactionState::begin() {
    switch (phase_) {
        case Phase::kReady:
            phase_ = Phase::kOpen;
            return {};
        case Phase::kNew:
            return misuse("begin", "the producer has no id yet; initialize it first");
        case Phase::kOpen:
        case Phase::kFailed:
            return misuse("begin", "a transaction is open already; commit or abort it first");
        case Phase::kCommitting:
            return misuse("begin", "the outcome of the last commit is unknown; call commit again");
        case Phase::kAborting:
        case Phase::kRenewing:
            return misuse("begin", "the last transaction is not aborted yet; call abort again");
        case Phase::kClosed:
            return unexpected(error_);
    }
    DLOG_UNREACHABLE();
}

Result<void> TransactionState::need_open(std::string_view call) const {
    if (phase_ == Phase::kOpen) return {};
    if (phase_ == Phase::kFailed || phase_ == Phase::kClosed) return unexpected(error_);
    return misuse(call, "no transaction is open; call begin first");
}

Result<void> TransactionState::commit() {
    if (phase_ == Phase::kCommitting) return {};
    if (phase_ == Phase::kAborting || phase_ == Phase::kRenewing) {
        return misuse("commit", "the transaction is being aborted; call abort again");
    }
    const Result<void> open = need_open("commit");
    if (!open) return open;
    phase_ = Phase::kCommitting;
    if (!has_begun_) finish();
    return {};
}

Result<void> TransactionState::may_abort() const {
    switch (phase_) {
        case Phase::kOpen:
        case Phase::kFailed:
        case Phase::kAborting:
        case Phase::kRenewing:
            return {};
        case Phase::kCommitting:
            return misuse("abort", "the outcome of the commit is unknown; call commit again");
        case Phase::kNew:
        case Phase::kReady:
            return misuse("abort", "no transaction is open");
        case Phase::kClosed:
            return unexpected(error_);
    }
    DLOG_UNREACHABLE();
}

Result<void> TransactionState::abort() {
    const Result<void> allowed = may_abort();
    if (!allowed || !is_open()) return allowed;
    // A coordinator rejects EndTxn for an unknown transaction or producer. It may still have a
    // transaction whose start it never confirmed; InitProducerId aborts that one too.
    if (is_forgotten_ || (!has_begun_ && may_have_begun_)) {
        phase_ = Phase::kRenewing;
        return {};
    }
    phase_ = Phase::kAborting;
    if (!has_begun_) finish();
    return {};
}

/// Resets the state after the coordinator has ended the transaction, or if it never saw it.
void TransactionState::finish() {
    const bool needs_renewal = needs_new_epoch_;
    phase_ = needs_renewal ? Phase::kRenewing : Phase::kReady;
    has_begun_ = false;
    may_have_begun_ = false;
    is_forgotten_ = false;
    needs_new_epoch_ = false;
    wanted_.clear();
    asked_.clear();
    entered_.clear();
    error_ = {};
}

// The functions below track which partitions have been added to the transaction.

bool TransactionState::admit(std::string_view topic, std::int32_t partition) {
    const auto has = [&](const Partitions& partitions) {
        const auto found = partitions.find(topic);
        return found != partitions.end() && found->second.contains(partition);
    };
    if (phase_ != Phase::kOpen) return false;
    if (has(entered_)) return true;
    if (is_version_2_) {
        // The leader registers the partition with the coordinator on the first batch.
        has_begun_ = true;
        entered_[std::string(topic)].insert(partition);
        return true;
    }
    if (!has(asked_)) wanted_[std::string(topic)].insert(partition);
    return false;
}

const TransactionState::Partitions& TransactionState::take_wanted() {
    DLOG_ASSERT(asked_.empty());
    asked_ = std::exchange(wanted_, {});
    return asked_;
}

void TransactionState::entered() {
    has_begun_ = true;
    for (auto& [topic, partitions] : asked_) entered_[topic].merge(partitions);
    asked_.clear();
}

// The functions below choose the next coordinator request and apply its result.

TransactionState::NextRequest TransactionState::next() const {
    switch (phase_) {
        case Phase::kNew:
        case Phase::kRenewing:
            return NextRequest::kInitialize;
        case Phase::kCommitting:
        case Phase::kAborting:
            return NextRequest::kEnd;
        default:
            return NextRequest::kNone;
    }
}

void TransactionState::initialized(const ProducerIdentity& identity, bool is_version_2) {
    DLOG_ASSERT(next() == NextRequest::kInitialize);
    identity_ = identity;
    is_version_2_ = is_version_2;
    needs_new_epoch_ = false;
    finish();
}

void TransactionState::ended(const ProducerIdentity& identity) {
    DLOG_ASSERT(next() == NextRequest::kEnd);
    if (identity.id != kNoProducer) {
        identity_ = identity;
        needs_new_epoch_ = false;
    }
    finish();
}

Remedy TransactionState::failed(TransactionStep step, const Error& error) {
    const Remedy remedy = remedy_of(step, error);
    if (remedy == Remedy::kRetry) {
        const bool begins = step == TransactionStep::kAddPartitions ||
                            step == TransactionStep::kAddOffsets ||
                            step == TransactionStep::kCommitOffsets;
        if (begins && error.kind != ErrorKind::kBroker) may_have_begun_ = true;
        return remedy;
    }
    if (phase_ == Phase::kClosed) return Remedy::kClose;
    if (remedy == Remedy::kClose) {
        phase_ = Phase::kClosed;
        error_ = error;
        return remedy;
    }
    if (step != TransactionStep::kWrite && is_forgetting(error.code)) is_forgotten_ = true;
    if (phase_ == Phase::kAborting) {
        // InitProducerId aborts any open transaction, and reports whether the producer is fenced.
        phase_ = Phase::kRenewing;
    } else if (phase_ == Phase::kOpen || phase_ == Phase::kCommitting) {
        phase_ = Phase::kFailed;
        error_ = error;
    }
    return remedy;
}

Remedy TransactionState::remedy() const {
    if (phase_ == Phase::kClosed) return Remedy::kClose;
    return phase_ == Phase::kFailed ? Remedy::kAbort : Remedy::kRetry;
}

}  // namespace dlog::client
