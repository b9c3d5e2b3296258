#include "metadata/signing_keys.h"

#include <utility>

#include "metadata/state.h"

namespace dlog::metadata {

using protocol::ErrorCode;

LogKeysPtr with_record(LogKeysPtr keys, const LogKeyRecord& record) {
    LogKeys changed = keys == nullptr ? LogKeys{} : *keys;
    if (std::cmp_not_equal(record.number, changed.notes.size() + 1)) return keys;
    changed.seed = record.seed;
    changed.notes.push_back(record.note);
    return std::make_shared<const LogKeys>(std::move(changed));
}

Decision<Rejection> decide(const State& state, const RotateLogKey& request) {
    const std::size_t changes = state.log_keys() == nullptr ? 0 : state.log_keys()->notes.size();
    if (std::cmp_not_equal(request.number, changes + 1)) {
        return {.records = {},
                .reply = {ErrorCode::kInvalidRequest,
                          "The key was rotated concurrently by another request."}};
    }
    if (changes == kLogKeyRotationsMax) {
        return {.records = {},
                .reply = {ErrorCode::kPolicyViolation, "The key was rotated " +
                                                           std::to_string(kLogKeyRotationsMax) +
                                                           " times, which is the maximum."}};
    }
    LogKeyRecord record;
    record.number = request.number;
    record.seed = request.seed;
    record.note = request.note;
    Decision<Rejection> decision;
    decision.records.emplace_back(std::move(record));
    return decision;
}

}  // namespace dlog::metadata
