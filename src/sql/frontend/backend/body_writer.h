/// Writes the rows of a statement as the body of an HTTP response.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "contract/engine.h"
#include "wire/frames.h"
#include "wire/output.h"

namespace dlog::backend {

/// Handles one response. Not thread-safe.
class BodyWriter {
  public:
    BodyWriter() = default;
    BodyWriter(const BodyWriter&) = delete;
    BodyWriter& operator=(const BodyWriter&) = delete;
    virtual ~BodyWriter() = default;

    /// Writes the header before the first row. `columns` stay valid until the response ends.
    virtual void begin(std::span<const contract::Column> columns, wire::Output& output) = 0;
    /// Writes rows, or the end of the response if `rows` is null. Returns false when finished.
    [[nodiscard]] virtual bool add(const contract::Chunk* rows, wire::Output& output) = 0;
    /// Called before `end`, with the warnings that came too late for the response's header.
    virtual void warn(std::string_view /*lines*/) {}
    /// Called after the statement succeeds. For the arguments, see `contract::Statement` and
    /// `contract::Rows`.
    virtual void end(std::string_view /*tag*/, std::uint64_t /*affected*/,
                     wire::Output& /*output*/) {}
};

[[nodiscard]] std::unique_ptr<BodyWriter> make_row_writer(wire::RowFormat format);

}  // namespace dlog::backend
