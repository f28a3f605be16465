gw_library(health_state gw_base)
