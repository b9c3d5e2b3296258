/// One decoder per request type, called by `decode.h`. They propagate protozero's exceptions.
#pragma once

#include <string_view>

#include "telemetry/intake.h"

namespace dlog::telemetry {

void decode_otlp_traces(std::string_view request, Intake& intake);
void decode_otlp_logs(std::string_view request, Intake& intake);
void decode_otlp_metrics(std::string_view request, Intake& intake);
void decode_remote_write_1(std::string_view request, Intake& intake);
void decode_remote_write_2(std::string_view request, Intake& intake);

}  // namespace dlog::telemetry
