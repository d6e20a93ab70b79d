-- Builds the sandboxed globals for scripts, once per interpreter. format.lua and tonumber.lua are prepended. The host passes in:
--   call, pcall, log, sha1hex, setresp, checkcommand    host functions
--   clock                                               returns the CPU time of the process in seconds
--   version, versionNumber                              the Redis version
--   functions                                           the source of functions.lua
--   libraries, null                                     library sources by name, such as cjson; the value of `cjson.null`
--   readMsgpack                                         decodes one value for cmsgpack
--   isStopping                                          returns whether the host has aborted the script
--   look                                                lets the host check whether to abort the script
--   threadFor, hasPaused, isHidden                      manage the coroutines that let a script and its `pcall`s yield
--   awaitedReply                                        returns the reply to the command in which a coroutine has paused, if any
--   takesLong                                           notifies the host that the next operation may be slow
-- Returns the script environment, a setter for KEYS and ARGV, the library loader, and a handler that adds locations to errors.
local host = ...
local error, type, pairs, ipairs, next, select, unpack = error, type, pairs, ipairs, next, select, unpack
local setmetatable, getmetatable, rawget, rawset = setmetatable, getmetatable, rawget, rawset
local tonumber, tostring = tonumber, tostring
local pcall, xpcall, loadstring, load = pcall, xpcall, loadstring, load
local getinfo, setfenv = debug.getinfo, setfenv
local wrap, create, resume = coroutine.wrap, coroutine.create, coroutine.resume
local running, yield = coroutine.running, coroutine.yield
local awaitedReply = host.awaitedReply
local isStopping, threadFor, hasPaused, isHidden = host.isStopping, host.threadFor, host.hasPaused, host.isHidden

-- A read-only table is an empty proxy. This maps each proxy to its real table, for `pairs` and similar functions.
local behind = setmetatable({}, { __mode = 'k' })

local function refuse()
  error('Attempt to modify a readonly table', 2)
end

local function protected(real, missing)
  if missing then setmetatable(real, { __index = missing, __metatable = false }) end
  local front = setmetatable({}, { __index = real, __newindex = refuse, __metatable = false })
  behind[front] = real
  return front
end

local function real(t)
  return behind[t] or t
end

local function nextOfReal(t, key)
  return next(real(t), key)
end

-- The metatable that marks decoded JSON arrays. Scripts see only its read-only proxy.
local arrayMeta = { __is_cjson_array = true }
local arrayMetaProxy = protected(arrayMeta)

local globals = {
  _VERSION = _VERSION,
  assert = assert,
  collectgarbage = collectgarbage,
  error = error,
  gcinfo = gcinfo,
  ipairs = function(t) return ipairs(t) end,
  next = nextOfReal,
  -- Returning the real table would let the script write to it.
  pairs = function(t) return behind[t] and nextOfReal or next, t end,
  rawequal = rawequal,
  rawget = function(t, key) return rawget(real(t), key) end,
  select = select,
  tonumber = longToNumber,
  tostring = tostring,
  type = type,
}

-- Lua's own range check overflows if the range has 2^31 elements or more.
-- The arguments are passed on as given, because they share a stack of this size with the results.
local STACK_MAX = 8000
function globals.unpack(...)
  local list, first, last = ...
  if type(list) == 'table' then
    local from, to = 1, #list
    if first or last then from, to = tonumber(first or from), tonumber(last or to) end
    if from and to then
      if to - from <= -1 or to >= 2 ^ 31 then return end
      if not (to - from < STACK_MAX - select('#', ...)) then error('too many results to unpack', 2) end
    end
  end
  return unpack(...)
end

function globals.rawset(t, key, value)
  if behind[t] then error('Attempt to modify a readonly table', 0) end
  return rawset(t, key, value)
end

function globals.setmetatable(t, meta)
  if behind[t] then error('Attempt to modify a readonly table', 0) end
  return setmetatable(t, meta == arrayMetaProxy and arrayMeta or meta)
end

-- A script must not be able to catch its own abort with `pcall`.
local function passOn(...)
  if isStopping() then error(nil, 0) end
  return ...
end

-- As in Redis, `pcall` returns a command's error as a string.
local function caught(isFine, fault, ...)
  if not isFine and type(fault) == 'table' and type(fault.err) == 'string' then fault = fault.err end
  return isFine, fault, ...
end

local function toEnd(thread, ...)
  if hasPaused(thread) then return toEnd(thread, resume(thread, awaitedReply(thread))) end
  return ...
end

-- Code cannot yield inside Lua's built-in `pcall`, so use a coroutine, which also catches errors.
function globals.pcall(...)
  local thread = threadFor((...))
  if not thread then return caught(passOn(pcall(...))) end
  return caught(passOn(toEnd(thread, resume(thread, select(2, ...)))))
end

function globals.xpcall(run, handler)
  return passOn(xpcall(run, handler))
end

globals.coroutine = protected({
  create = create,
  resume = function(...) return passOn(resume(...)) end,
  running = function() return not isHidden() and running() or nil end,
  status = coroutine.status,
  wrap = wrap,
  yield = function(...)
    if isHidden() then error('attempt to yield across metamethod/C-call boundary', 0) end
    return yield(...)
  end,
})

local redis = {
  LOG_DEBUG = 0,
  LOG_VERBOSE = 1,
  LOG_NOTICE = 2,
  LOG_WARNING = 3,
  REPL_NONE = 0,
  REPL_AOF = 1,
  REPL_SLAVE = 2,
  REPL_REPLICA = 2,
  REPL_ALL = 3,
  REDIS_VERSION = host.version,
  REDIS_VERSION_NUM = host.versionNumber,
  acl_check_cmd = host.checkcommand,
  call = host.call,
  log = host.log,
  pcall = host.pcall,
  setresp = host.setresp,
  sha1hex = host.sha1hex,
  breakpoint = function() return false end,
  debug = function() end,
  replicate_commands = function() return true end,
  set_repl = function(...)
    if select('#', ...) ~= 1 then error({ err = 'ERR redis.set_repl() requires one argument.' }) end
    local flags = tonumber((...)) or 0
    if flags % 1 ~= 0 or flags < 0 or flags > 3 then
      error({ err = 'ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.' })
    end
  end,
}

local function single(field, text)
  if type(text) ~= 'string' then return { err = 'ERR wrong number or type of arguments' } end
  return { [field] = text }
end

function redis.error_reply(text, ...)
  if select('#', ...) > 0 then return { err = 'ERR wrong number or type of arguments' } end
  local reply = single('err', text)
  if reply.err ~= text then return reply end
  if text:sub(1, 1) == '-' then text = text:sub(2) end
  reply.err = text:find(' ', 1, true) and text or 'ERR ' .. text
  return reply
end

function redis.status_reply(text, ...)
  if select('#', ...) > 0 then return { err = 'ERR wrong number or type of arguments' } end
  return single('ok', text)
end

-- C functions cannot be interrupted. Matching a pattern with several repetitions can take years, and a long search minutes.
-- Calls that may exceed these step or byte limits must run where they do not block other clients.
local STEPS_MAX, BYTES_MAX = 1e8, 2e6
-- After a call on a string this long, the host checks the time limit. The interpreter only checks after many instructions.
local LONG_TEXT = 1000
local repetitions = setmetatable({}, { __mode = 'k' })
local find, gmatch, gsub, lower, match = string.find, string.gmatch, string.gsub, string.lower, string.match
local rep, reverse, sub, upper = string.rep, string.reverse, string.sub, string.upper

-- The matcher recurses for each repetition and capture, and has no depth limit of its own.
local DEPTH_MAX = 5000

local function guard(isPlain, text, pattern)
  if not isPlain and type(pattern) == 'string' and #pattern > DEPTH_MAX then
    local _, depth = gsub(gsub(pattern, '%%%p', ''), '[-*+?()]', '')
    if depth > DEPTH_MAX then error('pattern too complex', 3) end
  end
  if type(text) ~= 'string' or type(pattern) ~= 'string' or #text <= 4 then return end
  local count = isPlain and 0 or repetitions[pattern]
  if not count then
    local _
    -- `%b` and `%1` scan the string, so they count as repetitions.
    _, count = gsub(gsub(pattern, '%%[b%d]', '*'), '[-*+?]', '')
    -- An anchored pattern is tried at only one position.
    if count > 1 and sub(pattern, 1, 1) == '^' then count = count - 1 end
    repetitions[pattern] = count
  end
  local steps = count > 0 and (#text) ^ (count + 1) or #text * #pattern
  if steps > STEPS_MAX or #text > BYTES_MAX then host.takesLong() end
end

local function looked(text)
  if #text > LONG_TEXT then host.look() end
  return text
end

local texts = {}
for name, run in pairs(string) do texts[name] = run end
function texts.find(...)
  guard(select(4, ...), ...)
  return find(...)
end
function texts.match(...)
  guard(false, ...)
  return match(...)
end
function texts.gmatch(...)
  guard(false, ...)
  return gmatch(...)
end
texts.gfind = texts.gmatch
function texts.gsub(...)
  guard(false, ...)
  return gsub(...)
end
function texts.rep(...)
  local text, count = ...
  if type(text) == 'string' and (tonumber(count) or 0) * (#text + 1) > BYTES_MAX then host.takesLong() end
  return looked(rep(...))
end
function texts.format(...) return looked(longFormat(...)) end
function texts.lower(...) return looked(lower(...)) end
function texts.reverse(...) return looked(reverse(...)) end
function texts.upper(...) return looked(upper(...)) end
getmetatable('').__index = texts

globals.redis = protected(redis)
globals.string = protected(texts)
globals.os = protected({ clock = host.clock })

local tables, insert = {}, table.insert
for name, run in pairs(table) do tables[name] = run end
function tables.insert(...)
  local list, position = ...
  if behind[list] then error('Attempt to modify a readonly table', 0) end
  if select('#', ...) == 3 then
    -- Inserting moves every index from the position on. The position may be negative.
    if (tonumber(position) or 0) <= -BYTES_MAX then host.takesLong() end
  end
  return insert(...)
end
globals.table = protected(tables)
-- `cjson.null` is a NULL pointer, which the C library of this interpreter would print as 0.
debug.setmetatable(host.null, { __tostring = function() return 'userdata: (nil)' end, __metatable = false })
for name, text in pairs(host.libraries) do
  globals[name] = protected(loadstring(text, '@' .. name)(host.null, host.readMsgpack, arrayMeta))
end

local function missing(_, name)
  error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
end

local environment = protected(globals, missing)
globals._G = environment

function globals.loadstring(text, name)
  if type(text) == 'string' and text:byte(1) == 27 then return nil, 'attempt to load a binary chunk' end
  local chunk, fault = loadstring(text, name)
  return chunk and setfenv(chunk, environment), fault
end

function globals.load(read, name)
  local parts = {}
  while true do
    local part = read()
    if part == nil or part == '' then break end
    parts[#parts + 1] = part
  end
  return globals.loadstring(table.concat(parts), name or '=(load)')
end

local metatableOfTexts = protected({ __index = globals.string })
local metatableOfGlobals = protected({ __index = missing })

function globals.getmetatable(value)
  if value == environment then return metatableOfGlobals end
  if type(value) == 'string' then return metatableOfTexts end
  local meta = getmetatable(value)
  return meta == arrayMeta and arrayMetaProxy or meta or nil
end

local function setArguments(keys, arguments)
  globals.KEYS = keys
  globals.ARGV = arguments
end

-- Redis implements these libraries in C, so their errors are attributed to the calling line.
local isLibrary = {}
for name in pairs(host.libraries) do isLibrary['@' .. name] = true end

local function onError(fault, thread)
  local level = 0
  local isOfLibrary = false
  local info = getinfo(thread, level, 'Sl')
  while info and (info.what == 'C' or info.what == 'tail' or info.source == '@prelude' or isLibrary[info.source]) do
    isOfLibrary = isOfLibrary or isLibrary[info.source]
    level = level + 1
    info = getinfo(thread, level, 'Sl')
  end
  if type(fault) ~= 'table' then
    local text, isOfPrelude = gsub(tostring(fault), '^prelude:%d+: ', '')
    local place = info and info.short_src .. ':' .. info.currentline .. ': ' or ''
    local isPlaced = not (isOfLibrary or isOfPrelude > 0) or sub(text, 1, #place) == place
    fault = { err = 'ERR ' .. (isPlaced and text or place .. text) }
  end
  if info then
    fault.source = info.source
    fault.line = info.currentline
  end
  return fault
end

local loadLibrary = loadstring(host.functions, '@prelude')(host, globals, protected, missing, refuse)

return environment, setArguments, loadLibrary, onError
