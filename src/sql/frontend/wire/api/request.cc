#include "wire/api/request.h"

namespace dlog::api {

std::string_view Request::parameter(std::string_view name) const {
    for (const auto& [given, value] : parameters) {
        if (given == name) return value;
    }
    return {};
}

std::vector<std::string_view> Request::all_parameters(std::string_view name) const {
    std::vector<std::string_view> values;
    for (const auto& [given, value] : parameters) {
        if (given == name) values.push_back(value);
    }
    return values;
}

}  // namespace dlog::api
