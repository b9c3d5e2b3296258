dlog_module(telemetry)
# The node parses alerting rules and writes packs. The engine evaluates queries.
dlog_module(telemetry/promql LIBRARIES yaml
    NOT_IN_NODE aggregations blocks deltas evaluator functions histograms http_api label_functions native native_ranges
    operators packed_samples packs/pack_index page_filters range_functions rows sample_cache sample_snapshot
    sample_table samples statistics storage)
include(${CMAKE_SOURCE_DIR}/cmake/alerts.cmake)
dlog_embed_rules()
dlog_module(telemetry/engine DUCKDB)
dlog_module(telemetry/node COLD HOT observe otlp packer)
dlog_module(telemetry/cli COLD)
dlog_feature(telemetry NODE telemetry/node ENGINE telemetry/engine COMMANDS telemetry/cli)
