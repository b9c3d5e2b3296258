dlog_module(actors COLD)
dlog_module(actors/node COLD)
dlog_module(actors/cli COLD)
dlog_feature(actors NODE actors/node COMMANDS actors/cli)
