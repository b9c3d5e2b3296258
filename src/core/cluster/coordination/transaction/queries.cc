// DescribeTransactions and ListTransactions (KIP-664, KIP-994, KIP-1152).
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "coordination/transaction/coordinator.h"
#include "strings/pattern/topic_pattern.h"

namespace dlog::coordination::transaction {

using protocol::ErrorCode;
using protocol::ListTransactionsRequest;

void Coordinator::handle(Step& step, const Describe& describe) {
    protocol::DescribeTransactionsResponse::TransactionState told;
    told.transactional_id = std::string(describe.transactional_id);
    const Ids::value_type* const entry = find(describe.transactional_id);
    if (describe.transactional_id.empty()) {
        told.error_code = ErrorCode::kInvalidRequest;
    } else if (entry == nullptr) {
        told.error_code = ErrorCode::kTransactionalIdNotFound;
    } else {
        const Transaction& state = entry->second;
        told.transaction_state = state_name(state.state);
        told.transaction_timeout_ms = state.timeout_ms;
        told.transaction_start_time_ms = state.started.ms;
        told.producer_id = state.producer.id.value;
        told.producer_epoch = state.producer.epoch.value;
        for (const auto& [topic, numbers] : state.partitions) {
            told.topics.push_back(
                {.topic = topic.name, .partitions = {numbers.begin(), numbers.end()}});
        }
    }
    step.effects.replies.push_back({.ticket = describe.ticket, .message = std::move(told)});
}

namespace {

struct Filter {
    Filter(const ListTransactionsRequest& list, std::vector<std::string>& unknown)
        : request(list),
          producers(list.producer_id_filters.begin(), list.producer_id_filters.end()) {
        for (const std::string& name : list.state_filters) {
            if (const auto state = state_of(name)) {
                states.insert(*state);
            } else {
                unknown.push_back(name);
            }
        }
    }
    [[nodiscard]] bool takes(const Transaction& state, Timestamp now) const {
        if (!producers.empty() && !producers.contains(state.producer.id.value)) return false;
        if (!request.state_filters.empty() && !states.contains(state.state)) return false;
        return request.duration_filter < 0 || now.ms - state.started.ms > request.duration_filter;
    }

    const ListTransactionsRequest& request;
    std::set<std::int64_t> producers;
    std::set<State> states;
};

}  // namespace

void Coordinator::handle(Step& step, const List& list) {
    protocol::ListTransactionsResponse response;
    const Filter filter(list.request, response.unknown_state_filters);
    std::vector<std::string_view> names;
    for (const auto& [id, state] : ids_) {
        if (filter.takes(state, step.now.wall)) names.push_back(id);
    }
    const auto tell = [&](std::string_view id) {
        const Transaction& state = find(id)->second;
        response.transaction_states.push_back(
            {.transactional_id = std::string(id),
             .producer_id = state.producer.id.value,
             .transaction_state = std::string(state_name(state.state))});
    };
    const auto& wanted = list.request.transactional_id_pattern;
    if (!wanted || wanted->empty()) {
        std::ranges::for_each(names, tell);
    } else if (const auto matching = pattern::matching_names(*wanted, names)) {
        std::ranges::for_each(*matching, tell);
    } else {
        response.error_code = ErrorCode::kInvalidRegularExpression;
    }
    step.effects.replies.push_back({.ticket = list.ticket, .message = std::move(response)});
}

}  // namespace dlog::coordination::transaction
