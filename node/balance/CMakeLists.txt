gw_library(balance gw_health_state gw_model gw_http m)
