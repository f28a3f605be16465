-- For wrk: `PATH COUNT` requests PATH with x-tenant: tN, for each N below COUNT in a scattered order. N replaces %d in PATH.
-- Prints "result REQUESTS ERRORS".
local requests, at = {}, 0

function init(arguments)
  local count = tonumber(arguments[2])
  for i = 1, count do
    local number = i * 7919 % count
    requests[i] = wrk.format("GET", string.format(arguments[1], number), { ["X-Tenant"] = "t" .. number })
  end
end

function request()
  at = at % #requests + 1
  return requests[at]
end

function done(summary)
  local errors = summary.errors
  io.write(string.format("result %d %d\n", summary.requests,
    errors.connect + errors.read + errors.write + errors.status + errors.timeout))
end
