/// The body of `dlog-schemas`.
#pragma once

#include <string>
#include <string_view>

namespace dlog::analyzer {

/// Takes an encoded `confluent::Query`, and returns the encoded `confluent::Analysis`.
[[nodiscard]] std::string analyze(std::string_view message);

}  // namespace dlog::analyzer
