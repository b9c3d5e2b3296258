#include "tables/undo_log.h"

#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "duck/transaction_hooks.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

class SessionUndoLog final : public TransactionPart {
  public:
    explicit SessionUndoLog(duckdb::shared_ptr<SessionState> session)
        : session_(std::move(session)) {}

    void add(std::function<void()> undo) {
        const std::lock_guard lock(mutex_);
        actions_.push_back(std::move(undo));
    }

    void savepoint(std::size_t depth) override {
        marks_.resize(depth);
        marks_.push_back(actions_.size());
    }
    void roll_back_to(std::size_t depth) override { undo_after(marks_.at(depth)); }
    void after_commit() override { actions_.clear(); }
    void end() override {
        // The state of a session that is being closed may be gone.
        if (session_->block != nullptr) undo_after(0);
    }

  private:
    void undo_after(std::size_t count) {
        for (; actions_.size() > count; actions_.pop_back()) actions_.back()();
    }

    const duckdb::shared_ptr<SessionState> session_;
    std::mutex mutex_;
    std::vector<std::function<void()>> actions_;
    std::vector<std::size_t> marks_;  ///< the number of actions at each savepoint
};

struct SessionUndoState : duckdb::ClientContextState {
    explicit SessionUndoState(const duckdb::shared_ptr<SessionState>& session)
        : log(std::make_shared<SessionUndoLog>(session)) {}

    const std::shared_ptr<SessionUndoLog> log;
};

}  // namespace

void undo_on_rollback(duckdb::ClientContext& context, std::function<void()> undo) {
    const auto session = SessionState::of(context);
    if (session->block == nullptr || !session->block->is_open()) return;
    const auto state =
        context.registered_state->GetOrCreate<SessionUndoState>("dlog_undo", session);
    session->block->join(state->log);
    state->log->add(std::move(undo));
}

}  // namespace dlog::duck
