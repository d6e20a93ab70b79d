-- Runs the code of function libraries, which registers their functions. Arguments:
--   host                        as in prelude.lua, with register(name, callback, description, flags...)
--   globals                     the globals of a running function: those of scripts, without KEYS and ARGV
--   protected, missing, refuse  make tables read-only
-- Returns a function that loads one library and reports any error.
local host, globals, protected, missing, refuse = ...
local error, type, next, pcall, rawget, select, tostring, unpack = error, type, next, pcall, rawget, select, tostring, unpack
local find, lower = string.find, string.lower
local setfenv, setmetatable = setfenv, setmetatable

local FLAGS = {
  ['no-writes'] = true,
  ['allow-oom'] = true,
  ['allow-stale'] = true,
  ['no-cluster'] = true,
  ['allow-cross-slot-keys'] = true,
}

-- Names of the functions registered by the library being loaded. Nil when no library is loading.
local registered

local function fail(text)
  error({ err = 'ERR ' .. text }, 0)
end

local function textOf(value, fault)
  local kind = type(value)
  if kind ~= 'string' and kind ~= 'number' then fail(fault) end
  return tostring(value)
end

local function flagsOf(list)
  local flags = {}
  while list[#flags + 1] ~= nil do
    local flag = lower(textOf(list[#flags + 1], 'unknown flag given'))
    if not FLAGS[flag] then fail('unknown flag given') end
    flags[#flags + 1] = flag
  end
  return flags
end

-- Validators for the named arguments of redis.register_function.
local NAMED = {
  function_name = function(value)
    return textOf(value, 'function_name argument given to redis.register_function must be a string')
  end,
  description = function(value)
    return textOf(value, 'description argument given to redis.register_function must be a string')
  end,
  callback = function(value)
    if type(value) ~= 'function' then fail('callback argument given to redis.register_function must be a function') end
    return value
  end,
  flags = function(value)
    if type(value) ~= 'table' then
      fail('flags argument to redis.register_function must be a table representing function flags')
    end
    return flagsOf(value)
  end,
}

local function namedArguments(given)
  if type(given) ~= 'table' then
    fail('calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).')
  end
  local found = {}
  for key, value in next, given do
    local name = lower(textOf(key, 'named argument key given to redis.register_function is not a string'))
    if not NAMED[name] then fail('unknown argument given to redis.register_function') end
    found[name] = NAMED[name](value)
  end
  if not found.function_name then fail('redis.register_function must get a function name argument') end
  if not found.callback then fail('redis.register_function must get a callback argument') end
  return found
end

local function positionalArguments(name, callback)
  name = textOf(name, 'first argument to redis.register_function must be a string')
  if type(callback) ~= 'function' then fail('second argument to redis.register_function must be a function') end
  return { function_name = name, callback = callback }
end

local function register(...)
  if not registered then fail('redis.register_function can only be called on FUNCTION LOAD command') end
  local count = select('#', ...)
  if count < 1 or count > 2 then fail('wrong number of arguments to redis.register_function') end
  local given = count == 1 and namedArguments(...) or positionalArguments(...)
  local name = given.function_name
  if not find(name, '^[%w_]+$') then
    fail('Library names can only contain letters, numbers, or underscores(_) and must be at least one character long')
  end
  if registered[name] then fail('Function already exists in the library') end
  registered[name] = true
  host.register(name, given.callback, given.description, unpack(given.flags or {}))
end

local loading = {
  redis = protected({
    LOG_DEBUG = 0,
    LOG_VERBOSE = 1,
    LOG_NOTICE = 2,
    LOG_WARNING = 3,
    REDIS_VERSION = host.version,
    REDIS_VERSION_NUM = host.versionNumber,
    log = host.log,
    register_function = register,
  }, missing),
}

-- The environment of a library and its functions. While the library loads, only `loading` is visible.
local environment = setmetatable({}, {
  __index = function(_, name)
    local value = rawget(registered and loading or globals, name)
    if value == nil then error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2) end
    return value
  end,
  __newindex = refuse,
  __metatable = false,
})

return function(chunk)
  registered = {}
  local isFine, fault = pcall(setfenv(chunk, environment))
  registered = nil
  if isFine then return nil end
  return type(fault) == 'table' and fault.err or 'ERR ' .. tostring(fault)
end
