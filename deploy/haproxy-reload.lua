-- Health checks for an HAProxy process that a reload has replaced. It keeps its sessions, but checks no server any more, so its
-- clients would hang on a node that fails. This closes their sessions, as `on-marked-down shutdown-sessions` does in the new process.
--
-- merlion-balancer.service loads this file. A separate load balancer has hard-stop-after instead; see guide/load-balancers.md.

local PATHS = {read = "/readyz/read", write = "/readyz", ["read-only"] = "/readyz/read-only"} -- by the backend whose servers the services track
local INTER_MS, FASTINTER_MS, TIMEOUT_S = 400, 100, 1

-- A node that drains answers 404, and keeps its sessions.
local function passes(server, path)
    local address, port = server:get_addr():match("^%[?(.-)%]?:(%d+)$")
    local socket = core.tcp()
    socket:settimeout(TIMEOUT_S)
    local answer = socket:connect(address .. ":" .. port) and socket:send("GET " .. path .. " HTTP/1.0\r\n\r\n") and socket:receive("*l")
    socket:close()
    return answer and (answer:match("^HTTP/%S+ [23]") or answer:match("^HTTP/%S+ 404"))
end

-- The servers that track this one and have sessions.
local function trackers(name)
    local found = {}
    for _, backend in pairs(core.backends) do
        for _, server in pairs(backend.servers) do
            local stats = server:get_stats()
            if stats.tracked == name and stats.scur > 0 then
                table.insert(found, server)
            end
        end
    end
    return found
end

-- Ends with the node's last session, because a check in progress keeps the process alive.
local function watch(name, server, path)
    local fall, failures = server:get_stats().check_fall or 3, 0
    repeat
        core.sleep(1)
    until core.get_info().Stopping == 1
    while #trackers(name) > 0 do
        failures = passes(server, path) and 0 or failures + 1
        if failures >= fall then
            core.Warning("Server " .. name .. " is DOWN: closing its sessions in a replaced process.")
            for _, tracker in ipairs(trackers(name)) do
                tracker:shut_sess()
            end
        end
        core.msleep(failures > 0 and failures < fall and FASTINTER_MS or INTER_MS)
    end
end

core.register_init(function()
    for backend, path in pairs(PATHS) do
        for name, server in pairs(core.backends[backend] and core.backends[backend].servers or {}) do
            core.register_task(function() watch(backend .. "/" .. name, server, path) end)
        end
    end
end)
