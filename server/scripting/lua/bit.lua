-- `bit`: 32-bit operations. Lua 5.1 has no integer type, so values are doubles from 0 to 2^32 - 1.
local format, frexp, ipairs, select, sub = string.format, math.frexp, ipairs, select, string.sub

-- Lookup table for the bitwise AND of two 4-bit values.
local COMMON = {}
for one = 0, 15 do
  for other = 0, 15 do
    local common = 0
    for _, place in ipairs({ 1, 2, 4, 8 }) do
      if one % (place * 2) >= place and other % (place * 2) >= place then common = common + place end
    end
    COMMON[one * 16 + other] = common
  end
end

-- Rounds by adding 2^52 + 2^51. The result is the low 32 bits of the sum's mantissa, even for huge numbers.
local function toBits(value, position, name, given)
  local number = tonumber(value)
  if number == nil then error(wrongType('number', value, position, name, given), 3) end
  local sum = number + 6755399441055744
  if sum >= 2 ^ 52 and sum < 2 ^ 53 then return sum % 2 ^ 32 end
  if sum - sum ~= 0 then return 0 end
  local fraction = frexp(sum)
  return (fraction < 0 and -fraction or fraction) * 2 ^ 53 % 2 ^ 32
end

local function signed(bits)
  return bits < 2 ^ 31 and bits or bits - 2 ^ 32
end

local function band(one, other)
  local common, place = 0, 1
  while one > 0 and other > 0 do
    local low, otherLow = one % 16, other % 16
    common = common + COMMON[low * 16 + otherLow] * place
    one, other, place = (one - low) / 16, (other - otherLow) / 16, place * 16
  end
  return common
end

local function unary(name, operation)
  return function(...)
    return signed(operation(toBits((...), 1, name, select('#', ...))))
  end
end

-- Checks the first argument, then the rest from last to first. This order decides which bad argument is reported.
local function ofMany(name, operation)
  return function(...)
    local given = select('#', ...)
    local bits = toBits((...), 1, name, given)
    for position = given, 2, -1 do
      bits = operation(bits, toBits((select(position, ...)), position, name, given))
    end
    return signed(bits)
  end
end

-- `operation` receives the value and 2 to the power of the shift count.
local function shift(name, operation)
  return function(...)
    local value, places = ...
    local given = select('#', ...)
    local bits = toBits(value, 1, name, given)
    return signed(operation(bits, 2 ^ (toBits(places, 2, name, given) % 32)))
  end
end

local function shiftLeft(bits, factor)
  return bits % (2 ^ 32 / factor) * factor
end

local function shiftRight(bits, factor)
  return floor(bits / factor)
end

return {
  tobit = unary('tobit', function(bits) return bits end),
  bnot = unary('bnot', function(bits) return 2 ^ 32 - 1 - bits end),
  bswap = unary('bswap', function(bits)
    local a, b, c, d = floor(bits / 2 ^ 24), floor(bits / 2 ^ 16) % 256, floor(bits / 2 ^ 8) % 256, bits % 256
    return ((d * 256 + c) * 256 + b) * 256 + a
  end),
  band = ofMany('band', band),
  bor = ofMany('bor', function(one, other) return one + other - band(one, other) end),
  bxor = ofMany('bxor', function(one, other) return one + other - 2 * band(one, other) end),
  lshift = shift('lshift', shiftLeft),
  rshift = shift('rshift', shiftRight),
  arshift = shift('arshift', function(bits, factor) return floor(signed(bits) / factor) % 2 ^ 32 end),
  rol = shift('rol', function(bits, factor) return shiftLeft(bits, factor) + shiftRight(bits, 2 ^ 32 / factor) end),
  ror = shift('ror', function(bits, factor) return shiftRight(bits, factor) + shiftLeft(bits, 2 ^ 32 / factor) end),
  tohex = function(...)
    local value, digits = ...
    local given = select('#', ...)
    local bits = toBits(value, 1, 'tohex', given)
    local count = given < 2 and 8 or signed(toBits(digits, 2, 'tohex', given))
    if count == 0 then return '' end
    return sub(format(count < 0 and '%08X' or '%08x', bits), -(count < 0 and -count or count))
  end,
}
