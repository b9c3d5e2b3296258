/// Full-text queries, and their evaluation on a single text. `segment.h` evaluates them on an
/// index, with identical results. docs/guides/sql/full-text-search.md describes the syntax.
#pragma once

#include <atomic>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::fulltext {

enum class ErrorCode : std::uint8_t {
    kUnavailable,  ///< The component is not installed. The message says how to install it.
    kUnknownAnalyzer,
    kInvalidQuery,
    kCorrupt,    ///< tantivy failed, which on a segment means that the segment must be rebuilt.
    kCancelled,  ///< See `Cancellation`.
};

struct Error {
    ErrorCode code;
    std::string message;  ///< Complete enough to show to a user.
};

template <class T>
using Result = std::expected<T, Error>;

/// Owns an object of the library.
using Handle = std::unique_ptr<void, void (*)(void*)>;

inline constexpr std::string_view kDefaultAnalyzer = "simple";

/// Loads the component from the executable's directory. Call it before the sandbox closes and
/// before any thread uses this module. If it fails, all other functions return kUnavailable.
void load_library();

/// Fails with kUnavailable, or with kUnknownAnalyzer and a list of the analyzers.
[[nodiscard]] Result<void> check_analyzer(std::string_view analyzer);

/// While it exists, this thread's calls fail with kCancelled soon after `flag` is set.
class Cancellation {
  public:
    explicit Cancellation(const std::atomic<bool>& flag);
    Cancellation(const Cancellation&) = delete;
    Cancellation& operator=(const Cancellation&) = delete;
    ~Cancellation();

  private:
    const std::atomic<bool>* outer_;
};

/// The inputs of BM25 for one query over a set of texts. Statistics of disjoint sets can be added.
struct Statistics {
    std::uint64_t documents = 0;
    std::uint64_t words = 0;
    /// The number of texts that contain each term, phrase or prefix of the query, in query order.
    /// It may be empty if there are no documents.
    std::vector<std::uint64_t> frequencies;

    Statistics& operator+=(const Statistics& other);
    bool operator==(const Statistics&) const = default;
};

/// A range of bytes in a text.
struct Span {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
};

/// A parsed query with its analyzer. It is immutable, so threads may share it.
class Query {
  public:
    /// A syntax error or an exceeded limit is kInvalidQuery, with the position in the message.
    [[nodiscard]] static Result<Query> parse(std::string_view query, std::string_view analyzer);

    [[nodiscard]] Result<bool> matches(std::string_view text) const;
    /// The BM25 score. It is 0 if the text does not match, and may be 0 for a match of `NOT x`.
    [[nodiscard]] Result<double> score(std::string_view text, const Statistics& statistics) const;
    /// Adds one text to `statistics`. A NULL is not a document, and must not be added.
    [[nodiscard]] Result<void> count(std::string_view text, Statistics& statistics) const;
    /// The occurrences to highlight, ascending and disjoint. Empty if the text does not match.
    [[nodiscard]] Result<std::vector<Span>> occurrences(std::string_view text) const;

  private:
    friend class Segment;
    explicit Query(Handle handle) : handle_(std::move(handle)) {}

    Handle handle_;
};

}  // namespace dlog::fulltext
