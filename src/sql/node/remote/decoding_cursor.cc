#include "remote/decoding_cursor.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "serde/decoding/record_decoder.h"
#include "serde/frame.h"

namespace dlog::remote {

namespace {

/// Decoding can expand a record many times, so a batch is returned in pieces of about this size.
constexpr std::size_t kDecodedPieceBytes = 1 << 20;

class DecodedRecords final : public contract::Records {
  public:
    explicit DecodedRecords(contract::RecordsPtr stored) : stored_(std::move(stored)) {}

    void add(contract::Record record, const decoding::DecodedRecord& decoded, bool keeps_key) {
        const std::string_view key = own(decoded.key, record.key);
        const std::string_view value = own(decoded.value, record.value);
        if (key.data() != record.key.data() || value.data() != record.value.data() ||
            !decoded.error.empty()) {
            record.decoding = &decodings_.emplace_back(contract::Decoding{
                .key = key, .stored_value = record.value, .error = own(decoded.error, {})});
        }
        if (!keeps_key) record.key = key;
        record.value = value;
        list_.push_back(record);
        records_ = list_;
    }
    [[nodiscard]] bool is_full() const { return size_bytes_ >= kDecodedPieceBytes; }

  private:
    /// Copies `text`, unless it is null or starts where `stored` does.
    std::string_view own(std::string_view text, std::string_view stored) {
        constexpr std::size_t kBlockBytesMax = 64 << 10;
        if (text.data() == nullptr || text.data() == stored.data()) return text;
        size_bytes_ += text.size();
        if (blocks_.empty() || blocks_.back().capacity() - blocks_.back().size() < text.size())
            blocks_.emplace_back().reserve(
                std::max(text.size(), std::min(size_bytes_, kBlockBytesMax)));
        std::string& block = blocks_.back();
        block += text;
        return std::string_view(block).substr(block.size() - text.size());
    }

    const contract::RecordsPtr stored_;
    std::vector<contract::Record> list_;
    /// Deques do not move their elements, and a block never grows beyond its capacity.
    std::deque<contract::Decoding> decodings_;
    std::deque<std::string> blocks_;
    std::size_t size_bytes_ = 0;
};

class DecodingCursor final : public contract::Cursor {
  public:
    DecodingCursor(std::unique_ptr<contract::Cursor> stored, const contract::Scan& scan,
                   FindCurrentSchemas find_current)
        : stored_(std::move(stored)),
          topic_(scan.topic),
          keeps_frames_(scan.keeps_frames),
          find_current_(std::move(find_current)),
          decoder_(topic_->subjects.schemas, {.cdc = topic_->cdc}) {}

    contract::Result<contract::RecordsPtr> next() override {
        if (unread_.empty()) {
            DLOG_TRY_ASSIGN(batch_, stored_->next());
            if (!batch_) return nullptr;
            DLOG_TRY_ASSIGN(const bool has_frames, check_ids(batch_->all()));
            if (!topic_->cdc && (keeps_frames_ || !has_frames)) return std::move(batch_);
            unread_ = batch_->all();
        }
        const auto piece = std::make_shared<DecodedRecords>(batch_);
        const bool keeps_key = topic_->is_keyed() && !(topic_->cdc && topic_->cdc->keys);
        for (; !unread_.empty() && !piece->is_full(); unread_ = unread_.subspan(1)) {
            const contract::Record& record = unread_.front();
            piece->add(record, decoder_.decode(record.key, record.value), keeps_key);
        }
        if (unread_.empty()) batch_.reset();
        return piece;
    }

  private:
    /// Returns whether any record has a frame.
    contract::Result<bool> check_ids(std::span<const contract::Record> records) {
        using decoding::TopicSchemas;
        const decoding::TopicSchemasPtr& schemas = topic_->subjects.schemas;
        const bool has_framed_keys = schemas && schemas->key.exists();
        bool has_frames = false;
        for (const contract::Record& record : records) {
            if (const auto frame = serde::read_frame(record.value)) {
                has_frames = true;
                if (!has_id(schemas, &TopicSchemas::value, frame->schema_id))
                    DLOG_TRY(confirm_unknown(&TopicSchemas::value, frame->schema_id));
            }
            if (const auto frame = has_framed_keys ? serde::read_frame(record.key) : std::nullopt) {
                has_frames = true;
                if (!has_id(schemas, &TopicSchemas::key, frame->schema_id))
                    DLOG_TRY(confirm_unknown(&TopicSchemas::key, frame->schema_id));
            }
        }
        return has_frames;
    }

    using Side = decoding::Subject decoding::TopicSchemas::*;

    static bool has_id(const decoding::TopicSchemasPtr& schemas, Side side, std::int32_t id) {
        return schemas && ((*schemas).*side).find(id) != nullptr;
    }

    /// One request suffices, because all records of the range were written before it.
    contract::Result<void> confirm_unknown(Side side, std::int32_t id) {
        if (!current_) {
            DLOG_TRY_ASSIGN(current_, find_current_());
        }
        if (!has_id(*current_, side, id)) return {};
        return std::unexpected(contract::outdated_definition(topic_->name));
    }

    const std::unique_ptr<contract::Cursor> stored_;
    const contract::TopicPtr topic_;
    const bool keeps_frames_;
    const FindCurrentSchemas find_current_;
    decoding::RecordDecoder decoder_;
    std::optional<decoding::TopicSchemasPtr> current_;
    contract::RecordsPtr batch_;
    std::span<const contract::Record> unread_;  ///< the rest of `batch_`
};

}  // namespace

bool may_need_decoding(const contract::Topic& topic) {
    // A table may get its first subject, and a record with it, after it was looked up.
    return topic.subjects.schemas || topic.cdc ||
           (!topic.fields.empty() && !topic.is_internal && !topic.is_live());
}

std::unique_ptr<contract::Cursor> decode_records(std::unique_ptr<contract::Cursor> stored,
                                                 const contract::Scan& scan,
                                                 FindCurrentSchemas find_current) {
    return std::make_unique<DecodingCursor>(std::move(stored), scan, std::move(find_current));
}

}  // namespace dlog::remote
