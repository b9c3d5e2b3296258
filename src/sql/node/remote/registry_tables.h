/// Applies a topic's subjects in the schema registry to its SQL table: they give its columns, and
/// the format in which its rows are written.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "contract/log.h"
#include "serde/decoding/topic_schemas.h"

namespace dlog::remote {

/// True if the value subject has several Protobuf messages, so that only a record can tell which
/// one the topic holds.
[[nodiscard]] bool has_several_messages(const decoding::TopicSchemas& schemas);
/// Returns the Protobuf message of the first decodable record of `stored`, if there is one.
[[nodiscard]] std::optional<std::string> find_message(const decoding::TopicSchemas& schemas,
                                                      const contract::Records& stored);

/// Sets `topic.subjects`, and the fields of a topic that declares none. If the latest version lacks
/// `subjects.message`, its first message that no other one uses is taken.
void apply_subjects(contract::Topic& topic, contract::Subjects subjects);

/// Frames the keys and values that SQL writes to one topic with subjects.
class RowEncoder {
  public:
    explicit RowEncoder(contract::TopicPtr topic);

    [[nodiscard]] const contract::TopicPtr& topic() const { return topic_; }
    /// Fails with 23514 if the row does not match the latest version.
    [[nodiscard]] contract::Result<void> encode(contract::NewRecord& record) const;

  private:
    struct Member {
        bool is_in_schema = false;
        /// Null if the table has no such column.
        const contract::Field* field = nullptr;
    };

    /// Converts a row's JSON to that which the schema expects.
    [[nodiscard]] std::string adapt(std::string_view row) const;

    contract::TopicPtr topic_;
    /// Empty if rows need no conversion.
    std::map<std::string, Member, std::less<>> members_;
};

}  // namespace dlog::remote
