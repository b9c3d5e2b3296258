dlog_module(tunnel COLD)
dlog_feature(tunnel NODE tunnel COMMANDS tunnel)
