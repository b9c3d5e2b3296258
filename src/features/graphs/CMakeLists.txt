# The node only parses a query, to choose its result format.
dlog_module(graphs/sparql NOT_IN_NODE conditions date_time evaluator expression_text fact_record functions groups paths
    rdf_reader relation selects single_pattern translator value xsd_decimal facts/changes facts/timeline)
dlog_module(graphs/cypher)
dlog_module(graphs/engine DUCKDB TEST_LIBRARIES -l:libpugixml.a)
dlog_module(graphs/node)
dlog_module(graphs/cli COLD)
dlog_feature(graphs NODE graphs/node ENGINE graphs/engine COMMANDS graphs/cli)
