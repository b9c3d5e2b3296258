#include "operators/held_writes.h"

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

constexpr const char* kHolderName = "dlog_held_writes";

struct WriteHolder : duckdb::ClientContextState {
    explicit WriteHolder(HeldWrites& held) : writes(held) {}
    HeldWrites& writes;
};

}  // namespace

HeldWrites::HeldWrites(duckdb::ClientContext& context) : context_(context) {
    DLOG_ASSERT(of(context) == nullptr);
    context.registered_state->Insert(kHolderName, duckdb::make_shared_ptr<WriteHolder>(*this));
}

HeldWrites::~HeldWrites() {
    context_.registered_state->Remove(kHolderName);
}

HeldWrites* HeldWrites::of(duckdb::ClientContext& context) {
    const auto holder = context.registered_state->Get<WriteHolder>(kHolderName);
    return holder ? &holder->writes : nullptr;
}

void HeldWrites::hold(std::function<void()> step) {
    const std::lock_guard lock(mutex_);
    steps_.push_back(std::move(step));
}

void HeldWrites::claim_row(const std::string& table, const std::string& key) {
    const std::lock_guard lock(mutex_);
    if (changed_by_[table].try_emplace(key, part_).first->second == part_) return;
    raise(sqlstate::kCardinalityViolation,
          "two parts of the statement change the same row of \"" + table + '"',
          "Give the parts disjoint conditions, or run them as separate statements.");
}

void HeldWrites::apply() {
    context_.RunFunctionInTransaction([&] {
        for (const auto& step : std::exchange(steps_, {})) step();
    });
}

}  // namespace dlog::duck
