-- `cmsgpack`: MessagePack without binary and extension types (hot path).
local concat, next, select = table.concat, next, select

local DEPTH_MAX = 16

local BYTES = {}
for code = 0, 255 do
  BYTES[code] = char(code)
end
-- Precomputed encodings for the common cases: short string headers and one-byte integers.
local SHORT, SMALL = {}, {}
for length = 0, 31 do
  SHORT[length] = BYTES[0xa0 + length]
end
for number = -0x20, 0x7f do
  SMALL[number] = BYTES[number % 256]
end

-- Encodes a string, array or map header: `short` plus the length, `long` and a 2-byte length, or `long` + 1 and a 4-byte length.
local function head(length, short, shortMax, long)
  if length <= shortMax then return BYTES[short + length] end
  if length <= 0xffff then return char(long, length / 256, length % 256) end
  return BYTES[long + 1] .. wordToBytes(length)
end

local function stringHead(length)
  return length <= 0xff and '\217' .. BYTES[length] or head(length, 0, 0, 0xda)
end

local function packInteger(number)
  if number >= 0 then
    if number <= 0xff then return '\204' .. BYTES[number] end
    if number <= 0xffff then return char(0xcd, number / 256, number % 256) end
    if number <= 0xffffffff then return '\206' .. wordToBytes(number) end
    return '\207' .. wordToBytes(floor(number / 2 ^ 32)) .. wordToBytes(number % 2 ^ 32)
  end
  if number >= -0x80 then return '\208' .. BYTES[256 + number] end
  if number >= -0x8000 then return char(0xd1, (number + 0x10000) / 256, number % 256) end
  if number >= -0x80000000 then return '\210' .. wordToBytes(number + 2 ^ 32) end
  return '\211' .. wordToBytes(floor(number / 2 ^ 32) + 2 ^ 32) .. wordToBytes(number % 2 ^ 32)
end

local function packNumber(number)
  if number % 1 == 0 and number >= -2 ^ 63 and number < 2 ^ 63 then return packInteger(number) end
  local word = floatToWord(number)
  if wordToFloat(word) == number then return '\202' .. wordToBytes(word) end
  local high, low = doubleToWords(number)
  return '\203' .. wordToBytes(high) .. wordToBytes(low)
end

-- Whether the keys are exactly 1 to n, in any order.
local function isArray(value)
  local count, last = 0, 0
  for key in next, value do
    if type(key) ~= 'number' or key <= 0 or key % 1 ~= 0 or key >= 2 ^ 31 then return false end
    count = count + 1
    if key > last then last = key end
  end
  return count == last
end

-- Appends the encoded value after the first `count` parts and returns the new count.
local function append(parts, count, value, depth)
  local kind = type(value)
  if kind == 'string' then
    parts[count + 1] = SHORT[#value] or stringHead(#value)
    parts[count + 2] = value
    return count + 2
  end
  local start = count + 1
  if kind == 'number' then
    parts[start] = SMALL[value] or packNumber(value)
    return start
  end
  if kind == 'boolean' then
    parts[start] = value and '\195' or '\194'
    return start
  end
  if kind ~= 'table' or depth == DEPTH_MAX then
    parts[start] = '\192'
    return start
  end
  -- Most arrays iterate in index order, so a single pass can both detect and pack them.
  local length, isInOrder = 0, true
  count = start
  for key, item in next, value do
    if key ~= length + 1 then
      length = type(key) == 'number' and isArray(value) and #value or nil
      isInOrder = false
      break
    end
    length = key
    count = append(parts, count, item, depth + 1)
  end
  if length and not isInOrder then
    count = start
    for index = 1, length do
      count = append(parts, count, value[index], depth + 1)
    end
  end
  if length then
    parts[start] = head(length, 0x90, 15, 0xdc)
    return count
  end
  length = 0
  count = start
  for key, item in next, value do
    length = length + 1
    count = append(parts, append(parts, count, key, depth + 1), item, depth + 1)
  end
  parts[start] = head(length, 0x80, 15, 0xde)
  return count
end

-- The output buffer, reused between calls unless it has grown large.
local spare
local KEPT_BYTES_MAX = 10000

local function pack(...)
  local given = select('#', ...)
  if given == 0 then error(badArgument(0, 'pack', 'MessagePack pack needs input.'), 2) end
  local parts, count = spare or {}, 0
  spare = nil
  for position = 1, given do
    count = append(parts, count, (select(position, ...)), 0)
  end
  local bytes = concat(parts, '', 1, count)
  if #bytes <= KEPT_BYTES_MAX then spare = parts end
  return bytes
end

-- See msgpack-reader.ts.
local _, read = ...

-- Returns up to `limit` values starting at byte `offset`. If `isPart`, the next offset is returned first.
local function readMany(text, limit, offset, isPart)
  if offset < 0 or limit < 0 then
    error('Invalid request to unpack with offset of ' .. offset .. ' and limit of ' .. #text .. '.', 3)
  end
  if offset > #text then
    error('Start offset ' .. offset .. ' greater than input length ' .. #text .. '.', 3)
  end
  local results, count, at = {}, 0, offset + 1
  while at <= #text and count < limit do
    local value, behind = read(text, at, count + 1)
    if not behind then error(value, 3) end
    count, at = count + 1, behind
    results[count] = value
  end
  if not isPart then return spread(results, 1, count) end
  if count + 2 > STACK_MAX then error('stack overflow (in function mp_unpack_full)', 3) end
  return at > #text and -1 or at - 1, spread(results, 1, count)
end

return {
  _NAME = 'cmsgpack',
  _VERSION = 'lua-cmsgpack 0.4.0',
  _COPYRIGHT = 'Copyright (C) 2012, Salvatore Sanfilippo',
  _DESCRIPTION = 'MessagePack C implementation for Lua',
  pack = pack,
  unpack = function(...)
    return readMany(checkString((...), 1, 'unpack', select('#', ...)), huge, 0, false)
  end,
  unpack_one = function(...)
    local text, offset = ...
    local given = select('#', ...)
    offset = offset == nil and 0 or toInt(checkNumber(offset, 2, 'unpack_one', given))
    return readMany(checkString(text, 1, 'unpack_one', given), 1, offset, true)
  end,
  unpack_limit = function(...)
    local text, limit, offset = ...
    local given = select('#', ...)
    limit = toInt(checkNumber(limit, 2, 'unpack_limit', given))
    offset = offset == nil and 0 or toInt(checkNumber(offset, 3, 'unpack_limit', given))
    text = checkString(text, 1, 'unpack_limit', given)
    -- Without a limit or an offset, this is the same as `unpack`.
    if limit == 0 and offset == 0 then return readMany(text, huge, 0, false) end
    return readMany(text, limit, offset, true)
  end,
}
