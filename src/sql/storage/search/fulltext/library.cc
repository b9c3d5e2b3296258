/// Loads the Rust library, and implements this module's classes with its C interface, which
/// crate/src/lib.rs defines.
#include <dlfcn.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <exception>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "search/fulltext/query.h"
#include "search/fulltext/segment.h"

namespace dlog::fulltext {
namespace {

/// tools/setup/fulltext.sh and cmake/fulltext.cmake use this name too.
constexpr const char* kLibraryName = "libdlog_fulltext.so";

struct Slice {
    const void* data;
    std::size_t size;  ///< in elements
};

struct Reply {
    std::uint64_t error;
    std::uint64_t number;
    Slice bytes;
    void* object;
};
static_assert(std::to_underlying(ErrorCode::kUnknownAnalyzer) == 1 &&
              std::to_underlying(ErrorCode::kInvalidQuery) == 2 &&
              std::to_underlying(ErrorCode::kCorrupt) == 3 &&
              std::to_underlying(ErrorCode::kCancelled) == 4);

struct RawScope {
    std::int64_t from;
    std::int64_t to;
    bool (*filter)(void*, std::int64_t);
    void* context;
};

#define DLOG_FULLTEXT_FUNCTIONS(F)                            \
    F(free, void*)                                            \
    F(watch, const std::atomic<bool>*)                        \
    F(version, void)                                          \
    F(parse, Slice, Slice)                                    \
    F(matches, void*, Slice)                                  \
    F(score, void*, Slice, Slice)                             \
    F(count, void*, Slice)                                    \
    F(occurrences, void*, Slice)                              \
    F(create, Slice)                                          \
    F(add, void*, std::int64_t, Slice)                        \
    F(finish, void*)                                          \
    F(open, Slice)                                            \
    F(search, void*, void*, const RawScope*)                  \
    F(top, void*, void*, const RawScope*, Slice, std::size_t) \
    F(statistics, void*, void*, const RawScope*)

struct Library {
#define DLOG_DECLARE(name, ...) Reply (*name)(__VA_ARGS__) = nullptr;
    DLOG_FULLTEXT_FUNCTIONS(DLOG_DECLARE)
#undef DLOG_DECLARE
    /// Empty once the library is loaded.
    std::string error =
        "full-text search needs the optional component fulltext, which this node lacks: start the "
        "node with ./run --with fulltext";
};

Library library;
thread_local const std::atomic<bool>* watched_flag = nullptr;

/// A successful reply. `object` keeps the bytes alive.
struct Response {
    std::uint64_t number;
    std::string_view bytes;
    Handle object;
};

template <class Function, class... Arguments>
Result<Response> call(Function* function, Arguments... arguments) {
    if (!library.error.empty()) return unexpected(Error{ErrorCode::kUnavailable, library.error});
    const Reply reply = function(arguments...);
    Response response{reply.number,
                      {static_cast<const char*>(reply.bytes.data), reply.bytes.size},
                      {reply.object, [](void* object) { library.free(object); }}};
    if (reply.error == 0) return response;
    return unexpected(Error{static_cast<ErrorCode>(reply.error), std::string(response.bytes)});
}

template <class Items>
Slice slice(const Items& items) {
    return {items.data(), items.size()};
}

template <class T>
Result<std::vector<T>> array_from(const Result<Response>& response) {
    if (!response) return unexpected(response.error());
    DLOG_ASSERT(response->bytes.size() % sizeof(T) == 0, response->bytes.size());
    std::vector<T> items(response->bytes.size() / sizeof(T));
    if (!items.empty()) std::memcpy(items.data(), response->bytes.data(), response->bytes.size());
    return items;
}

std::vector<std::uint64_t> flattened(const Statistics& statistics) {
    std::vector<std::uint64_t> numbers(2 + statistics.frequencies.size());
    numbers[0] = statistics.documents;
    numbers[1] = statistics.words;
    std::ranges::copy(statistics.frequencies, numbers.begin() + 2);
    return numbers;
}

Result<Statistics> statistics_from(const Result<Response>& response) {
    DLOG_TRY_ASSIGN(auto numbers, array_from<std::uint64_t>(response));
    DLOG_ASSERT(numbers.size() > 2, numbers.size());
    Statistics statistics{numbers[0], numbers[1], std::move(numbers)};
    const auto first = statistics.frequencies.begin();
    statistics.frequencies.erase(first, first + 2);
    return statistics;
}

/// Calls a function of a segment. An exception must not unwind through Rust, so the filter's first
/// one is held until the function returns.
template <class Function, class... Arguments>
Result<Response> call_in_scope(Function* function, const Handle& segment, const Handle& query,
                               const Scope& scope, Arguments... arguments) {
    struct Context {
        const Scope& scope;
        std::exception_ptr thrown;
    } context{scope, nullptr};
    RawScope raw{std::max<std::int64_t>(scope.from, 0), std::max<std::int64_t>(scope.to, 0),
                 nullptr, &context};
    if (scope.filter) {
        raw.filter = [](void* pointer, std::int64_t offset) {
            auto& held = *static_cast<Context*>(pointer);
            try {
                return !held.thrown && held.scope.filter(offset);
            } catch (...) {
                held.thrown = std::current_exception();
                return false;
            }
        };
    }
    auto response = call(function, segment.get(), query.get(), &raw, arguments...);
    if (context.thrown) std::rethrow_exception(context.thrown);
    return response;
}

}  // namespace

void load_library() {
    std::error_code ignored;
    const auto directory = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
    // A relative path would load whatever the working directory has.
    if (directory.empty() || library.error.empty()) return;
    const std::string path = directory / kLibraryName;
    if (::access(path.c_str(), F_OK) != 0) return;
    void* const loaded = ::dlopen(path.c_str(), RTLD_NOW | RTLD_LOCAL);
    bool is_complete = loaded != nullptr;
    const auto find = [&]<class Function>(Function*& function, const char* name) {
        if (is_complete) function = reinterpret_cast<Function*>(::dlsym(loaded, name));
        is_complete = is_complete && function != nullptr;
    };
#define DLOG_FIND(name, ...) find(library.name, "dlog_fulltext_" #name);
    DLOG_FULLTEXT_FUNCTIONS(DLOG_FIND)
#undef DLOG_FIND
    library.error = is_complete ? ""
                                : std::string("cannot load the component fulltext: ") +
                                      ::dlerror() + "; rebuild it with ./run --with fulltext";
}

Cancellation::Cancellation(const std::atomic<bool>& flag)
    : outer_(std::exchange(watched_flag, &flag)) {
    if (library.error.empty()) library.watch(watched_flag);
}

Cancellation::~Cancellation() {
    watched_flag = outer_;
    if (library.error.empty()) library.watch(watched_flag);
}

Result<void> check_analyzer(std::string_view analyzer) {
    DLOG_TRY(Query::parse("a", analyzer));
    return {};
}

Result<std::string> format_version() {
    DLOG_TRY_ASSIGN(const auto response, call(library.version));
    return std::string(response.bytes);
}

Statistics& Statistics::operator+=(const Statistics& other) {
    documents += other.documents;
    words += other.words;
    frequencies.resize(std::max(frequencies.size(), other.frequencies.size()));
    for (std::size_t i = 0; i < other.frequencies.size(); ++i)
        frequencies[i] += other.frequencies[i];
    return *this;
}

Result<Query> Query::parse(std::string_view query, std::string_view analyzer) {
    DLOG_TRY_ASSIGN(auto response, call(library.parse, slice(query), slice(analyzer)));
    return Query(std::move(response.object));
}

Result<bool> Query::matches(std::string_view text) const {
    DLOG_TRY_ASSIGN(const auto response, call(library.matches, handle_.get(), slice(text)));
    return response.number != 0;
}

Result<double> Query::score(std::string_view text, const Statistics& statistics) const {
    DLOG_TRY_ASSIGN(const auto response,
                    call(library.score, handle_.get(), slice(text), slice(flattened(statistics))));
    return std::bit_cast<double>(response.number);
}

Result<void> Query::count(std::string_view text, Statistics& statistics) const {
    DLOG_TRY_ASSIGN(const auto one,
                    statistics_from(call(library.count, handle_.get(), slice(text))));
    statistics += one;
    return {};
}

Result<std::vector<Span>> Query::occurrences(std::string_view text) const {
    return array_from<Span>(call(library.occurrences, handle_.get(), slice(text)));
}

Result<SegmentBuilder> SegmentBuilder::create(std::string_view analyzer) {
    DLOG_TRY_ASSIGN(auto response, call(library.create, slice(analyzer)));
    return SegmentBuilder(std::move(response.object));
}

Result<void> SegmentBuilder::add(std::int64_t offset, std::string_view text) {
    DLOG_ASSERT(offset >= 0, offset);
    DLOG_TRY_ASSIGN(const auto response, call(library.add, handle_.get(), offset, slice(text)));
    memory_bytes_ = response.number;
    return {};
}

Result<std::string> SegmentBuilder::finish() && {
    DLOG_TRY_ASSIGN(const auto response, call(library.finish, handle_.get()));
    return std::string(response.bytes);
}

Result<Segment> Segment::open(ByteView bytes) {
    auto response = call(library.open, slice(bytes));
    if (response) return Segment(std::move(response->object));
    if (response.error().code == ErrorCode::kUnknownAnalyzer)
        response.error().code = ErrorCode::kCorrupt;
    return unexpected(std::move(response).error());
}

Result<std::vector<std::int64_t>> Segment::search(const Query& query, const Scope& scope) const {
    return array_from<std::int64_t>(call_in_scope(library.search, handle_, query.handle_, scope));
}

Result<std::vector<Hit>> Segment::top(const Query& query, const Statistics& statistics,
                                      const Scope& scope, std::size_t limit) const {
    return array_from<Hit>(call_in_scope(library.top, handle_, query.handle_, scope,
                                         slice(flattened(statistics)), limit));
}

Result<Statistics> Segment::statistics(const Query& query, const Scope& scope) const {
    return statistics_from(call_in_scope(library.statistics, handle_, query.handle_, scope));
}

}  // namespace dlog::fulltext
