-- Argument checks with the same rules and errors as Lua's standard library. Prepended to each library.
local ceil, floor = math.ceil, math.floor
local error, tonumber, tostring, type = error, tonumber, tostring, type

local function badArgument(position, name, text)
  return 'bad argument #' .. position .. " to '" .. name .. "' (" .. text .. ')'
end

local function wrongType(expected, value, position, name, given)
  local found = position > given and 'no value' or type(value)
  return badArgument(position, name, expected .. ' expected, got ' .. found)
end

-- Library functions call these directly, so error level 3 is the calling line of the script.
local function checkNumber(value, position, name, given)
  local number = tonumber(value)
  if number == nil then error(wrongType('number', value, position, name, given), 3) end
  return number
end

local function checkString(value, position, name, given)
  local kind = type(value)
  if kind == 'string' then return value end
  if kind ~= 'number' then error(wrongType('string', value, position, name, given), 3) end
  return tostring(value)
end

-- Converts to a C `int`: drops the fraction and keeps 32 bits.
local function toInt(number)
  if not (number > -2 ^ 63 and number < 2 ^ 63) then return 0 end
  number = number < 0 and ceil(number) or floor(number)
  return (number + 2 ^ 31) % 2 ^ 32 - 2 ^ 31
end

-- The stack of a C function, which holds its arguments and its results.
local STACK_MAX = 8000
local unpack = unpack

-- `unpack` for as many results as a C function with fewer than three arguments can return.
local function spread(values, first, last)
  if last - first < STACK_MAX - 3 then return unpack(values, first, last) end
  return values[first], spread(values, first + 1, last)
end
