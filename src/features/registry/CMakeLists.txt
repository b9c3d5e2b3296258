# dlog-schemas needs only these files. The node must not link the first, and with it the parsers of schemas.
dlog_compile_separately(registry/analyzer/analyze.cc registry/confluent/analysis.cc)

dlog_module(registry COLD)
dlog_component(dlog-schemas registry/analyzer/schemas_main.cc dlog_registry)
dlog_module(registry/cli COLD)
dlog_feature(registry NODE registry COMMANDS registry/cli)
