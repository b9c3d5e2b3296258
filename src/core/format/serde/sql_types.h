/// The SQL types and columns of a compiled schema.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "schema/columns.h"
#include "serde/table.h"

namespace dlog::serde {

class SqlTypes {
  public:
    /// The table must outlive this object.
    explicit SqlTypes(const Table& table);

    /// Whether SQL has no better type than JSON: for recursive and very large types, wide unions,
    /// and records that a STRUCT cannot represent.
    [[nodiscard]] bool is_json(TypeId id) const { return shapes_[id].is_json; }
    [[nodiscard]] std::string text_of(TypeId id) const;
    [[nodiscard]] std::vector<schema::Column> columns_of(TypeId root) const;

  private:
    struct Shape {
        enum class State : std::uint8_t { kNew, kOpen, kMeasured };
        State state = State::kNew;
        bool is_json = false;
        int height = 0;
        std::size_t bytes = 0;  ///< about the size of the type's text
    };

    void measure(TypeId id, int depth);
    [[nodiscard]] schema::Column column_of(const Field& field, bool is_json) const;

    const Table& table_;
    std::vector<Shape> shapes_;
};

}  // namespace dlog::serde
