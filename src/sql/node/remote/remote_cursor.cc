#include "remote/remote_cursor.h"

#include <optional>
#include <utility>
#include <variant>

#include "base/result.h"
#include "record/reader.h"
#include "remote/record_batches.h"

namespace dlog::remote {

namespace {

class RemoteCursor final : public contract::Cursor {
  public:
    RemoteCursor(NodeLink& link, std::int64_t session, std::int64_t number, contract::Scan scan)
        : link_(link), session_(session), number_(number), scan_(std::move(scan)) {
        ask_on();
    }
    RemoteCursor(const RemoteCursor&) = delete;
    RemoteCursor& operator=(const RemoteCursor&) = delete;
    ~RemoteCursor() override {
        ipc::EndRead end;
        end.cursor = number_;
        link_.tell(session_, end);
    }

    contract::Result<contract::RecordsPtr> next() override {
        while (next_ || !unread_.bytes.empty()) {
            if (unread_.bytes.empty()) DLOG_TRY(take_answer());
            DLOG_TRY_ASSIGN(contract::RecordsPtr records, read_records(unread_, scan_, scratch_));
            // Release the shared memory slot early, because the node has few of them.
            if (unread_.bytes.empty()) unread_.memory.reset();
            if (!records->all().empty()) return records;
        }
        return nullptr;
    }

  private:
    contract::Result<void> take_answer() {
        DLOG_TRY_ASSIGN(NodeLink::PendingResponse asked, *std::exchange(next_, std::nullopt));
        DLOG_TRY_ASSIGN(const FromNode answer, asked.take());
        unread_ = link_.batches_in(answer);
        const auto* const told = std::get_if<ipc::Batches>(&answer.message);
        if (told != nullptr && !told->is_end) ask_on();
        return {};
    }

    void ask_on() {
        ipc::ReadNext question;
        question.cursor = number_;
        question.topic = scan_.topic->address();
        question.topic_id = scan_.topic->id;
        question.partition = scan_.partition;
        question.first = scan_.range.first;
        question.end = scan_.range.end;
        question.must_be_complete = scan_.must_be_complete;
        for (const auto& [first, producer] : scan_.range.excluded) {
            question.excluded.push_back({.first = first, .producer = producer});
        }
        next_.emplace(link_.ask(session_, question));
    }

    NodeLink& link_;
    const std::int64_t session_;
    const std::int64_t number_;
    const contract::Scan scan_;
    /// The pending response. Empty at the end of the range.
    std::optional<contract::Result<NodeLink::PendingResponse>> next_;
    Batches unread_;  ///< remainder of the last response
    record::ReaderScratch scratch_;
};

}  // namespace

std::unique_ptr<contract::Cursor> open_cursor(NodeLink& link, std::int64_t session,
                                              std::int64_t number, contract::Scan scan) {
    return std::make_unique<RemoteCursor>(link, session, number, std::move(scan));
}

}  // namespace dlog::remote
