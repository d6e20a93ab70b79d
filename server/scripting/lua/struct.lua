-- `struct`: packs C structures into strings, with the type sizes of 64-bit Linux.
local find, match, rep, reverse = string.find, string.match, string.rep, string.reverse
local select, concat = select, table.concat

local SIZES = { b = 1, B = 1, h = 2, H = 2, l = 8, L = 8, T = 8, f = 4, d = 8, x = 1 }
local SIGNED = { b = true, h = true, l = true, i = true }
local INTEGERS = { b = true, B = true, h = true, H = true, l = true, L = true, T = true, i = true, I = true }
local INTEGER_BYTES_MAX = 32
local ALIGNMENT = 8

local function band(number, mask)
  local common, place = 0, 1
  while place <= mask do
    if mask % (place * 2) >= place and number % (place * 2) >= place then common = common + place end
    place = place * 2
  end
  return common
end

-- Reads a size from the format. Returns it (or `default`) and the next position. Error level 4 is the script.
local function readSize(format, at, default)
  local digits = match(format, '^%d+', at)
  if digits == nil then return default, at end
  local size = tonumber(digits)
  if size >= 2 ^ 31 then error('integral size overflow', 4) end
  return size, at + #digits
end

-- Reads the next format option. `layout` holds the position in the format, the byte order and the alignment.
-- Returns the option, its size, and the padding needed after `length` bytes of data. Error level 3 is the script.
local function nextOption(layout, length)
  local format, at = layout.format, layout.at
  local option = sub(format, at, at)
  local size = SIZES[option] or 0
  at = at + 1
  if option == 'c' then
    size, at = readSize(format, at, 1)
  elseif option == 'i' or option == 'I' then
    size, at = readSize(format, at, 4)
    if size > INTEGER_BYTES_MAX then
      error('integral size ' .. size .. ' is larger than limit of ' .. INTEGER_BYTES_MAX, 3)
    end
  end
  layout.at = at
  if size == 0 or option == 'c' then return option, size, 0 end
  local mask = min(size, layout.alignment) - 1
  return option, size, band(mask + 1 - band(length, mask), mask)
end

-- Handles options that consume no value, such as byte order and alignment.
local function control(layout, option, name)
  if option == '<' or option == '>' then
    layout.isBig = option == '>'
  elseif option == '!' then
    local alignment, at = readSize(layout.format, layout.at, ALIGNMENT)
    if alignment == 0 or frexp(alignment) ~= 0.5 then error('alignment ' .. alignment .. ' is not a power of 2', 3) end
    layout.alignment, layout.at = alignment, at
  elseif option ~= ' ' then
    error(badArgument(1, name, "invalid format option '" .. option .. "'"), 3)
  end
end

local function newLayout(format)
  return { format = match(format, '^%Z*'), at = 1, isBig = false, alignment = 1 }
end

-- Numbers outside the 64-bit range are converted as on x86-64.
local function packInteger(number, size)
  if number >= 2 ^ 64 then
    number = 0
  elseif number ~= number or number < -2 ^ 63 then
    number = 2 ^ 63
  end
  number = number < 0 and ceil(number) or floor(number)
  local low = wordToBytes(number % 2 ^ 32)
  if size <= 4 then return sub(low, 5 - size) end
  local bytes = wordToBytes(floor(number / 2 ^ 32) % 2 ^ 32) .. low
  return size <= 8 and sub(bytes, 9 - size) or rep('\0', size - 8) .. bytes
end

-- `bytes` is big-endian, and only its last eight bytes count. The sign bit is the one that `1 << (8 * size - 1)` selects in C.
local function unpackInteger(bytes, isSigned)
  local size = #bytes
  local low = bytesToWord(bytes, max(size - 3, 1), min(size, 4))
  local high = size > 4 and bytesToWord(bytes, max(size - 7, 1), min(size - 4, 4)) or 0
  local sign = 2 ^ ((8 * size - 1) % 64)
  if isSigned and high * 2 ^ 32 + low >= sign then
    if sign < 2 ^ 32 then return low % sign - sign end
    sign = sign / 2 ^ 32
    high = high % sign - sign
  end
  return high * 2 ^ 32 + low
end

local function packed(...)
  local given = select('#', ...)
  local layout = newLayout(checkString((...), 1, 'pack', given))
  local parts, count, length, argument = {}, 0, 0, 2
  while layout.at <= #layout.format do
    local option, size, padding = nextOption(layout, length)
    local bytes = ''
    if INTEGERS[option] or option == 'f' or option == 'd' then
      local number = checkNumber((select(argument, ...)), argument, 'pack', argument)
      if option == 'f' then
        bytes = wordToBytes(floatToWord(number))
      elseif option == 'd' then
        local high, low = doubleToWords(number)
        bytes = wordToBytes(high) .. wordToBytes(low)
      else
        bytes = packInteger(number, size)
      end
      if not layout.isBig then bytes = reverse(bytes) end
      argument = argument + 1
    elseif option == 'c' or option == 's' then
      bytes = checkString((select(argument, ...)), argument, 'pack', argument)
      argument = argument + 1
      if size > #bytes then error(badArgument(argument, 'pack', 'string too short'), 2) end
      if size > 0 then bytes = sub(bytes, 1, size) end
      if option == 's' then bytes = bytes .. '\0' end
    elseif option == 'x' then
      bytes = '\0'
    else
      control(layout, option, 'pack')
    end
    if padding > 0 then bytes = rep('\0', padding) .. bytes end
    count = count + 1
    parts[count] = bytes
    length = length + #bytes
  end
  return concat(parts)
end

local function unpacked(...)
  local format, data, from = ...
  local given = select('#', ...)
  local layout = newLayout(checkString(format, 1, 'unpack', given))
  data = checkString(data, 2, 'unpack', given)
  from = from == nil and 1 or checkNumber(from, 3, 'unpack', given)
  from = from < 0 and ceil(from) or floor(from)
  if from == 0 then error(badArgument(3, 'unpack', 'offset must be 1 or greater'), 2) end
  local at = from - 1
  local results, count = {}, 0
  while layout.at <= #layout.format do
    local option, size, padding = nextOption(layout, at)
    at = at + padding
    if at < 0 or at + size > #data then error(badArgument(2, 'unpack', 'data string too short'), 2) end
    if given + count + 2 > STACK_MAX then error('stack overflow (too many results)', 2) end
    local value
    if INTEGERS[option] or option == 'f' or option == 'd' then
      local bytes = sub(data, at + 1, at + size)
      if not layout.isBig then bytes = reverse(bytes) end
      if option == 'f' then
        value = wordToFloat(bytesToWord(bytes, 1, 4))
      elseif option == 'd' then
        value = wordsToDouble(bytesToWord(bytes, 1, 4), bytesToWord(bytes, 5, 4))
      else
        value = unpackInteger(bytes, SIGNED[option])
      end
    elseif option == 'c' then
      if size == 0 then
        size = tonumber(results[count])
        if size == nil then error("format 'c0' needs a previous size", 2) end
        size = floor(size)
        count = count - 1
        if size < 0 or at + size > #data then error(badArgument(2, 'unpack', 'data string too short'), 2) end
      end
      value = sub(data, at + 1, at + size)
    elseif option == 's' then
      local ending = find(data, '\0', at + 1, true)
      if ending == nil then error('unfinished string in data', 2) end
      value = sub(data, at + 1, ending - 1)
      size = ending - at
    elseif option ~= 'x' then
      control(layout, option, 'unpack')
    end
    if value ~= nil then
      count = count + 1
      results[count] = value
    end
    at = at + size
  end
  results[count + 1] = at + 1
  return spread(results, 1, count + 1)
end

local function size(...)
  local layout = newLayout(checkString((...), 1, 'size', select('#', ...)))
  local length = 0
  while layout.at <= #layout.format do
    local option, bytes, padding = nextOption(layout, length)
    if option == 's' then error(badArgument(1, 'size', "option 's' has no fixed size"), 2) end
    if option == 'c' and bytes == 0 then error(badArgument(1, 'size', "option 'c0' has no fixed size"), 2) end
    -- `struct.size` ignores unknown alphanumeric options.
    if not find(option, '%w') then control(layout, option, 'size') end
    length = length + padding + bytes
  end
  return length
end

return { pack = packed, unpack = unpacked, size = size }
