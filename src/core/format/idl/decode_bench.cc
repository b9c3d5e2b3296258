/// Measures the decoding of one order with eight fields. Parsing its JSON is not included.
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "base/testing_cpu_time.h"
#include "idl/compile.h"
#include "serde/codec.h"

namespace {

using namespace dlog;

constexpr const char* kOrder =
    R"({"id":123456789,"customer":"customer-4711","city":"Amsterdam","quantity":3,"price":19.99,)"
    R"("paid":true,"at":"2026-01-02 03:04:05.678+00","note":"leave it at the back door"})";
constexpr const char* kAvroOrder = R"({"type":"record","name":"Order","fields":[
    {"name":"id","type":"long"},{"name":"customer","type":"string"},{"name":"city","type":"string"},
    {"name":"quantity","type":"int"},{"name":"price","type":"double"},
    {"name":"paid","type":"boolean"},
    {"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
    {"name":"note","type":["null","string"]}]})";
constexpr const char* kProtobufOrder = R"(syntax = "proto3";
    import "google/protobuf/timestamp.proto";
    message Order { int64 id = 1; string customer = 2; string city = 3; int32 quantity = 4;
        double price = 5; bool paid = 6; google.protobuf.Timestamp at = 7; string note = 8; })";

void measure(serde::SchemaType type, const char* text) {
    const auto codec = serde::Codec::load(idl::compile(type, text, {}).value().compiled).value();
    std::string payload;
    if (!codec.encode(kOrder, payload)) std::abort();
    for (const std::size_t count : {8U, 2U}) {
        std::vector<std::string> members;
        for (const schema::Column& column : codec.columns()) members.push_back(column.name);
        members.resize(count);
        const auto decoder = serde::Decoder::of(codec, codec, members).value();
        std::vector<serde::Cell> cells(count);
        std::string json;
        std::printf("%-8s %zu columns: %4.0f ns to JSON", name_of(type).data(), count,
                    median_ns(11, 10'000, [&] {
                        json.clear();
                        if (!decoder.decode(payload, json)) std::abort();
                    }));
        if (decoder.read_cells(payload, cells, json)) {
            std::printf(", %4.0f ns to cells", median_ns(11, 10'000, [&] {
                            if (!decoder.read_cells(payload, cells, json)) std::abort();
                        }));
        }
        std::printf("\n");
    }
}

}  // namespace

int main() {
    measure(serde::SchemaType::kAvro, kAvroOrder);
    measure(serde::SchemaType::kProtobuf, kProtobufOrder);
}
