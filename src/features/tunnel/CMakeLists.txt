dlog_module(tunnel COLD)
dlog_module(tunnel/cli COLD)
dlog_feature(tunnel NODE tunnel COMMANDS tunnel/cli)
