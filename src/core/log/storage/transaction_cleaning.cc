#include "storage/transaction_cleaning.h"

#include <algorithm>

namespace dlog::storage {

AbortedRecords::AbortedRecords(std::span<const AbortedTransaction> aborted) {
    for (const AbortedTransaction& one : aborted) by_producer_[one.producer_id].push_back(one);
}

bool AbortedRecords::contains(ProducerId producer, Offset offset) const {
    const auto found = by_producer_.find(producer);
    if (found == by_producer_.end()) return false;
    const auto& transactions = found->second;
    const auto at =
        std::ranges::upper_bound(transactions, offset, {}, &AbortedTransaction::marker_offset);
    return at != transactions.end() && at->first_offset <= offset;
}

}  // namespace dlog::storage
