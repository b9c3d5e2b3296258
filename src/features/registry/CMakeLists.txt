# The node must not link this file, and with it the parsers of schemas.
dlog_compile_separately(registry/analyzer/analyze.cc)

dlog_module(registry COLD HOT confluent)
dlog_module(registry/cli COLD)
dlog_feature(registry NODE registry COMMANDS registry/cli)

dlog_component(dlog-schemas registry/analyzer/schemas_main.cc dlog_access dlog_idl dlog_subprocess)
target_sources(dlog-schemas PRIVATE analyzer/analyze.cc $<TARGET_OBJECTS:dlog_registry_hot>)
