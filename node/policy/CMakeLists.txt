gw_library(policy gw_health_state gw_model gw_http gw_resilience)
