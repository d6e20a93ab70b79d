-- Binary number encodings for `struct` and `cmsgpack`: 32-bit words, and IEEE 754 floats and doubles.
local byte, char, sub = string.byte, string.char, string.sub
local frexp, huge, ldexp, max, min = math.frexp, math.huge, math.ldexp, math.max, math.min
local NAN = tonumber('nan')

-- Encodes four big-endian bytes. `char` drops fractions.
local function wordToBytes(word)
  return char(word / 2 ^ 24, word / 2 ^ 16 % 256, word / 2 ^ 8 % 256, word % 256)
end

-- Reads an unsigned big-endian integer of `size` bytes (at most four) at position `at`.
local function bytesToWord(text, at, size)
  local a, b, c, d = byte(text, at, at + size - 1)
  if d then return ((a * 256 + b) * 256 + c) * 256 + d end
  if c then return (a * 256 + b) * 256 + c end
  if b then return a * 256 + b end
  return a or 0
end

-- Returns the sign bit and the magnitude. The sign bit is also set for -0 and negative NaN.
local function signAndSize(number)
  local isNegative = number < 0 or number == 0 and 1 / number < 0 or number ~= number and sub(tostring(number), 1, 1) == '-'
  return isNegative and 2 ^ 31 or 0, isNegative and -number or number
end

-- Normal numbers have an implicit leading mantissa bit, which the exponent offset accounts for. Subnormal numbers have none.
local function doubleToWords(number)
  local sign, size = signAndSize(number)
  if size == 0 then return sign, 0 end
  if size == huge then return sign + 0x7ff00000, 0 end
  if size ~= size then return sign + 0x7ff80000, 0 end
  local fraction, exponent = frexp(size)
  local biased = max(exponent + 1022, 1)
  fraction = ldexp(fraction, exponent + 1075 - biased)
  return sign + (biased - 1) * 2 ^ 20 + floor(fraction / 2 ^ 32), fraction % 2 ^ 32
end

-- Rounds to the nearest float, with ties to even.
local function floatToWord(number)
  local sign, size = signAndSize(number)
  if size == 0 then return sign end
  if size == huge then return sign + 0x7f800000 end
  if size ~= size then return sign + 0x7fc00000 end
  local fraction, exponent = frexp(size)
  local biased = max(exponent + 126, 1)
  fraction = ldexp(fraction, exponent + 150 - biased) + 2 ^ 52 - 2 ^ 52
  return sign + min((biased - 1) * 2 ^ 23 + fraction, 0x7f800000)
end

local function fromParts(isNegative, biased, biasedMax, fraction, hidden, offset)
  local size
  if biased == biasedMax then
    size = fraction == 0 and huge or NAN
  elseif biased == 0 then
    size = ldexp(fraction, 1 - offset)
  else
    size = ldexp(fraction + hidden, biased - offset)
  end
  return isNegative and -size or size
end

local function wordsToDouble(high, low)
  return fromParts(high >= 2 ^ 31, floor(high / 2 ^ 20) % 2048, 2047, high % 2 ^ 20 * 2 ^ 32 + low, 2 ^ 52, 1075)
end

local function wordToFloat(word)
  return fromParts(word >= 2 ^ 31, floor(word / 2 ^ 23) % 256, 255, word % 2 ^ 23, 2 ^ 23, 150)
end
