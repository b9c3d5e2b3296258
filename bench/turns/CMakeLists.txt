# Preloaded into the node by turns.py; built on demand only.
add_library(turn_probe MODULE EXCLUDE_FROM_ALL turn_probe.cc)
target_link_libraries(turn_probe PRIVATE dlog_options)
