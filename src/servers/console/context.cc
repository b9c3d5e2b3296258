#include "console/context.h"

#include <charconv>

#include "web/json_response.h"

namespace dlog::console {

Answered<std::int64_t> number_asked(const Question& question, std::string_view name,
                                    std::int64_t otherwise, std::int64_t most) {
    const std::string* const text = question.request.head.parameter(name);
    if (text == nullptr) return otherwise;
    std::int64_t number = 0;
    const char* const end = text->data() + text->size();
    const auto read = std::from_chars(text->data(), end, number);
    if (read.ec == std::errc() && read.ptr == end && number >= 1 && number <= most) return number;
    return std::unexpected(web::json_refusal(
        400, std::string(name) + " is a whole number from 1 to " + std::to_string(most) + '.'));
}

port::Task<Answered<monitor::Looks>> looks_asked(const Question* question) {
    Watcher& watcher = question->context.watcher;
    const monitor::Looks newest = co_await watcher.look();
    if (!question->at || *question->at >= newest.now->wall) co_return newest;
    const monitor::History history = watcher.history();
    if (auto looks = history.looks_at(*question->at)) co_return *std::move(looks);
    co_return std::unexpected(web::too_early("This node knows the cluster's state",
                                             history.looks().front()->wall,
                                             "A node keeps it for an hour, and not over a restart. "
                                             "Records, SQL and graphs go further back."));
}

}  // namespace dlog::console
