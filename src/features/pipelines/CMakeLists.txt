dlog_module(pipelines)
dlog_module(pipelines/cli COLD)
dlog_feature(pipelines NODE pipelines COMMANDS pipelines/cli)
