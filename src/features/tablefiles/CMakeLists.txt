dlog_module(tablefiles)
dlog_module(tablefiles/cli COLD)
dlog_feature(tablefiles COMMANDS tablefiles/cli)
