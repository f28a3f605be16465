gw_library(health gw_raft gw_runtime_config)
