-- `math` with Redis's random number generator (`drand48`), so that a seed yields the same sequence everywhere.
local HALF, WHOLE = 2 ^ 24, 2 ^ 48
-- x = x * 0x5DEECE66D + 11, modulo 2^48. Lua numbers are exact up to 53 bits, so both factors are split into 24-bit halves.
local FACTOR_HIGH, FACTOR_LOW = 0x5DE, 0xECE66D
local high, low = 0x1234AB, 0xCD330E

local function nextRandom()
  local x = (low * FACTOR_LOW + (high * FACTOR_LOW + low * FACTOR_HIGH) % HALF * HALF + 11) % WHOLE
  high, low = floor(x / HALF), x % HALF
  return floor(x / 2 ^ 17) % (2 ^ 31 - 1) / (2 ^ 31 - 1)
end

local functions = {}
for name, run in pairs(math) do functions[name] = run end

function functions.randomseed(...)
  local seed = toInt(checkNumber(..., 1, 'randomseed', select('#', ...))) % 2 ^ 32
  high, low = floor(seed / 2 ^ 8), seed % 2 ^ 8 * 2 ^ 16 + 0x330E
end

function functions.random(...)
  local given = select('#', ...)
  local random = nextRandom()
  if given == 0 then return random end
  if given > 2 then error('wrong number of arguments', 2) end
  local one, other = ...
  local from = given == 1 and 1 or toInt(checkNumber(one, 1, 'random', given))
  local to = toInt(checkNumber(given == 1 and one or other, given, 'random', given))
  if from > to then error(badArgument(given, 'random', 'interval is empty'), 2) end
  return floor(random * (to - from + 1)) + from
end

return functions
