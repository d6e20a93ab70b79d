-- `cjson`: JSON encoding and decoding (hot path). The host passes in `cjson.null`, a null light userdata,
-- because Lua code cannot create one.
local null, _, arrayMeta = ...
local byte, find, format, gsub, match, sub = string.byte, string.find, string.format, string.gsub, string.match, string.sub
local char, concat, huge, ipairs, next, rawget, select = string.char, table.concat, math.huge, ipairs, next, rawget, select

local INT_MAX = 2 ^ 31 - 1

local ESCAPES = {
  ['"'] = '\\"', ['\\'] = '\\\\', ['/'] = '\\/', ['\b'] = '\\b', ['\t'] = '\\t', ['\n'] = '\\n', ['\f'] = '\\f', ['\r'] = '\\r',
}
for code = 0, 127 do
  local character = char(code)
  if find(character, '%c') and not ESCAPES[character] then ESCAPES[character] = format('\\u%04x', code) end
end
local UNESCAPED = { ['"'] = '"', ['\\'] = '\\', ['/'] = '/', b = '\b', t = '\t', n = '\n', f = '\f', r = '\r' }

-- Matches an object key without escapes, and its delimiters.
local FIRST_KEY = '^[ \t\r\n]*"([^"\\]*)"[ \t\r\n]*:[ \t\r\n]*()'
local NEXT_KEY = '^[ \t\r\n]*,[ \t\r\n]*"([^"\\]*)"[ \t\r\n]*:[ \t\r\n]*()'

local TOKENS = {
  ['{'] = 'T_OBJ_BEGIN', ['}'] = 'T_OBJ_END', ['['] = 'T_ARR_BEGIN', [']'] = 'T_ARR_END', [':'] = 'T_COLON', [','] = 'T_COMMA',
}

-- Number formats of C's `strtod`, longest first; `tonumber` rejects false matches. Adjacent repetitions never match the same
-- characters, because backtracking would then take quadratic time on a long number.
local NUMBERS = {
  '^[-+]?[iI][nN][fF][iI][nN][iI][tT][yY]', '^[-+]?[iI][nN][fF]', '^[-+]?[nN][aA][nN]%([%w_]*%)', '^[-+]?[nN][aA][nN]',
}
for _, digits in ipairs({ '0[xX]%x+%.%x*', '0[xX]%.%x+', '0[xX]%x+', '%d+%.%d*', '%.%d+', '%d+' }) do
  NUMBERS[#NUMBERS + 1] = '^[-+]?' .. digits .. '[eEpP][-+]?%d+'
  NUMBERS[#NUMBERS + 1] = '^[-+]?' .. digits
end
-- Number formats that are not valid JSON.
local INVALID_NUMBERS = { '^%+', '^%-?0[xX%d]', '^%-?[iI][nN][fF]', '^%-?[nN][aA][nN]' }

-- The pattern for strings without escapes lists the most common character ranges first, which speeds up matching.
local function quote(text)
  if not find(text, '^[]-~0-[#-. !\128-\255]*$') then text = gsub(text, '[%c"\\/]', ESCAPES) end
  return '"' .. text .. '"'
end

-- A bounded cache of encoded object keys, because the same keys recur.
local KEYS_MAX, KEY_BYTES_MAX = 500, 50
local keys, keyCount = {}, 0

local function quoteKey(key)
  local text = quote(key) .. ':'
  if #key > KEY_BYTES_MAX then return text end
  if keyCount == KEYS_MAX then keys, keyCount = {}, 0 end
  keys[key], keyCount = text, keyCount + 1
  return text
end

-- The output buffer, reused between calls unless it has grown large.
local spare
local KEPT_BYTES_MAX = 10000

local function toUtf8(point)
  if point < 0x80 then return char(point) end
  if point < 0x800 then return char(0xc0 + point / 0x40, 0x80 + point % 0x40) end
  if point < 0x10000 then return char(0xe0 + point / 0x1000, 0x80 + point / 0x40 % 0x40, 0x80 + point % 0x40) end
  return char(0xf0 + point / 0x40000, 0x80 + point / 0x1000 % 0x40, 0x80 + point / 0x40 % 0x40, 0x80 + point % 0x40)
end

-- Reads `\uXXXX` or a surrogate pair. Returns the character and the next position, or nil.
local function readUnicode(text, at)
  local digits = match(text, '^\\u(%x%x%x%x)', at)
  if digits == nil then return nil end
  local point = tonumber(digits, 16)
  if point < 0xd800 or point > 0xdfff then return toUtf8(point), at + 6 end
  digits = match(text, '^\\u(%x%x%x%x)', at + 6)
  local second = digits and tonumber(digits, 16)
  if point >= 0xdc00 or not second or second < 0xdc00 or second > 0xdfff then return nil end
  return toUtf8(0x10000 + (point - 0xd800) * 0x400 + second - 0xdc00), at + 12
end

-- Reads a string starting at `at`, after the opening quote. Returns it and the next position, or nil, an error and its position.
local function readString(text, at)
  local ending = find(text, '"', at, true)
  if ending then
    local plain = sub(text, at, ending - 1)
    if not find(plain, '\\', 1, true) then return plain, ending + 1 end
  end
  local parts, count = {}, 0
  while true do
    local plain, stop, letter, behind = match(text, '^([^"\\]*)(["\\])(.?)()', at)
    if plain == nil then return nil, 'unexpected end of string', #text + 1 end
    parts[count + 1] = plain
    at = behind - #letter
    if stop == '"' then return concat(parts, '', 1, count + 1), at end
    local character = UNESCAPED[letter]
    if letter == 'u' then
      character, behind = readUnicode(text, at - 1)
      if character == nil then return nil, 'invalid unicode escape code', at - 1 end
    elseif character == nil then
      return nil, 'invalid escape code', at - 1
    end
    count = count + 2
    parts[count] = character
    at = behind
  end
end

local function matchesAny(text, at, patterns)
  for _, pattern in ipairs(patterns) do
    if find(text, pattern, at) then return true end
  end
  return false
end

-- Returns the number at this position and the next position, or nil.
local function readNumber(text, at, takesInvalid)
  if not takesInvalid and matchesAny(text, at, INVALID_NUMBERS) then return nil end
  for _, pattern in ipairs(NUMBERS) do
    local digits = match(text, pattern, at)
    local number = digits and tonumber(digits)
    -- This interpreter's `tonumber` drops the sign of a NaN.
    if number ~= number and sub(digits, 1, 1) == '-' then number = -number end
    if number then return number, at + #digits end
  end
  return nil
end

-- Describes the token at this position, for error messages.
local function describe(text, at, takesInvalid)
  at = find(text, '[^ \t\r\n]', at)
  if at == nil then return 'T_END', #text + 1 end
  local first = sub(text, at, at)
  if TOKENS[first] then return TOKENS[first], at end
  if first == '"' then
    local value, problem, place = readString(text, at + 1)
    if value then return 'T_STRING', at end
    return problem, place
  end
  if find(text, '^true', at) or find(text, '^false', at) then return 'T_BOOLEAN', at end
  if find(text, '^null', at) then return 'T_NULL', at end
  if find(first, '[-%d]') or takesInvalid and matchesAny(text, at, INVALID_NUMBERS) then
    return readNumber(text, at, takesInvalid) and 'T_NUMBER' or 'invalid number', at
  end
  return 'invalid token', at
end

-- Creates an instance of the library with its own settings.
local function new()
  local marksArrays = false
  local convertsSparse, sparseRatio, sparseSafe = false, 2, 10
  local encodeDepthMax, decodeDepthMax = 1000, 1000
  local encodesInvalid, decodesInvalid, keepsBuffer = false, true, true
  local precision = 14
  -- State of the current decode call.
  local hasEscapes

  -- Errors must point at the script's line, so the error level grows with the nesting `depth`.
  local function refuse(value, reason, depth)
    error('Cannot serialise ' .. type(value) .. ': ' .. reason, depth + 4)
  end

  -- Lua's default number format also has 14 digits, so numbers need no explicit formatting at that precision.
  local function numberToJson(number, depth)
    if number - number ~= 0 then
      if not encodesInvalid then refuse(number, 'must not be NaN or Inf', depth + 1) end
      if encodesInvalid == 'null' then return 'null' end
      if number ~= number then return 'nan' end
    end
    return precision == 14 and number or format('%.' .. precision .. 'g', number)
  end

  -- Returns an array's length including holes, or 0 for an object. The C implementation counts in 32 bits.
  local function arrayLength(value, depth)
    local last, items = 0, 0
    for key in next, value do
      if type(key) ~= 'number' or key < 1 or key % 1 ~= 0 and key ~= huge then return 0 end
      if key > last then last = key < 2 ^ 31 and key or -2 ^ 31 end
      items = items + 1
    end
    if sparseRatio > 0 and last > items * sparseRatio and last > sparseSafe then
      if not convertsSparse then refuse(value, 'excessively sparse array', depth + 1) end
      return 0
    end
    return last, last == items
  end

  -- Appends the encoded value after the first `count` parts and returns the new count.
  local function append(parts, count, value, depth)
    local kind = type(value)
    count = count + 1
    if kind == 'string' then
      parts[count] = quote(value)
    elseif kind == 'number' then
      parts[count] = value - value == 0 and precision == 14 and value or numberToJson(value, depth)
    elseif kind == 'boolean' then
      parts[count] = value and 'true' or 'false'
    elseif value == nil or value == null then
      parts[count] = 'null'
    elseif kind ~= 'table' then
      refuse(value, 'type not supported', depth)
    else
      depth = depth + 1
      if depth > encodeDepthMax then error('Cannot serialise, excessive nesting (' .. depth .. ')', depth + 2) end
      local meta = getmetatable(value)
      local isMarked = type(meta) == 'table' and meta.__is_cjson_array
      local length, isWhole = #value, false
      if not isMarked then length, isWhole = arrayLength(value, depth - 1) end
      if isMarked and length == 0 then
        parts[count] = '[]'
        return count
      elseif length > 0 then
        parts[count] = '['
        for index = 1, length do
          local item
          if isWhole then item = value[index] else item = rawget(value, index) end
          count = append(parts, count, item, depth) + 1
          parts[count] = ','
        end
        parts[count] = ']'
        return count
      end
      parts[count] = '{'
      local isEmpty = true
      for key, item in next, value do
        isEmpty = false
        count = count + 1
        if keys[key] then
          parts[count] = keys[key]
        elseif type(key) == 'string' then
          parts[count] = quoteKey(key)
        elseif type(key) == 'number' then
          parts[count] = '"' .. numberToJson(key, depth - 1) .. '":'
        else
          refuse(key, 'table key must be a number or string', depth - 1)
        end
        count = append(parts, count, item, depth) + 1
        parts[count] = ','
      end
      if isEmpty then count = count + 1 end
      parts[count] = '}'
    end
    return count
  end

  local function unexpected(text, at, expected, depth)
    local found, place = describe(text, at, decodesInvalid)
    error('Expected ' .. expected .. ' but found ' .. found .. ' at character ' .. place, depth + 4)
  end

  local function skip(text, at)
    return find(text, '[^ \t\r\n]', at) or #text + 1
  end

  -- Reads any object key and its colon. Most keys are matched by a faster pattern instead.
  local function readKey(text, at, depth)
    at = skip(text, at)
    local key, behind
    if byte(text, at) == 34 then key, behind = readString(text, at + 1) end
    if key == nil then unexpected(text, at, 'object key string', depth + 1) end
    at = skip(text, behind)
    if byte(text, at) ~= 58 then unexpected(text, at, 'colon', depth + 1) end
    return key, at + 1
  end

  local read

  local function checkDepth(depth, at)
    if depth <= decodeDepthMax then return end
    error('Found too many nested data structures (' .. depth .. ') at character ' .. at, depth + 3)
  end

  -- Returns the value at this position and the next position.
  function read(text, at, depth)
    local first = byte(text, at)
    if first == 32 or first == 10 or first == 13 or first == 9 then
      at = skip(text, at)
      first = byte(text, at)
    end
    if first == 34 then
      local ending = not hasEscapes and find(text, '"', at + 1, true)
      if ending then return sub(text, at + 1, ending - 1), ending + 1 end
      local value, behind = readString(text, at + 1)
      if value then return value, behind end
    elseif first == 123 then
      checkDepth(depth + 1, at)
      local object = {}
      local key, behind = match(text, FIRST_KEY, at + 1)
      if key == nil then
        at = skip(text, at + 1)
        if byte(text, at) == 125 then return object, at + 1 end
        key, behind = readKey(text, at, depth)
      end
      while true do
        object[key], at = read(text, behind, depth + 1)
        key, behind = match(text, NEXT_KEY, at)
        if key == nil then
          at = skip(text, at)
          first = byte(text, at)
          if first == 125 then return object, at + 1 end
          if first ~= 44 then unexpected(text, at, 'comma or object end', depth) end
          key, behind = readKey(text, at + 1, depth)
        end
      end
    elseif first == 91 then
      checkDepth(depth + 1, at)
      local array, length = {}, 0
      if marksArrays then setmetatable(array, arrayMeta) end
      at = skip(text, at + 1)
      if byte(text, at) == 93 then return array, at + 1 end
      while true do
        length = length + 1
        array[length], at = read(text, at, depth + 1)
        first = byte(text, at)
        if first ~= 44 then
          at = skip(text, at)
          first = byte(text, at)
          if first == 93 then return array, at + 1 end
          if first ~= 44 then unexpected(text, at, 'comma or array end', depth) end
        end
        at = at + 1
      end
    elseif first == 116 and sub(text, at, at + 3) == 'true' then
      return true, at + 4
    elseif first == 102 and sub(text, at, at + 4) == 'false' then
      return false, at + 5
    elseif first == 110 and sub(text, at, at + 3) == 'null' then
      return null, at + 4
    elseif first then
      -- Fast path for common numbers. `readNumber` handles the rest, including those followed by a letter.
      local digits = decodesInvalid and match(text, '^[-%d][%d.]*%f[^-%w.]', at)
      local number, behind = digits and tonumber(digits), nil
      if number then return number, at + #digits end
      if find(text, '^[-%d]', at) or decodesInvalid and matchesAny(text, at, INVALID_NUMBERS) then
        number, behind = readNumber(text, at, decodesInvalid)
        if number then return number, behind end
      end
    end
    unexpected(text, at, 'value', depth)
  end

  local function checkCount(name, given, most)
    if given > most then error(badArgument(most + 1, name, 'found too many arguments'), 3) end
  end

  -- Each setting function returns the current value, after applying a non-nil argument.
  local function toInteger(value, position, name, before, least, most)
    if value == nil then return before end
    local number = tonumber(value)
    if number == nil then error(wrongType('number', value, position, name, position), 3) end
    number = toInt(number)
    if number >= least and number <= most then return number end
    error(badArgument(1, name, 'expected integer between ' .. least .. ' and ' .. most), 3)
  end

  local function toChoice(value, name, before, takesNull)
    if value == nil then return before end
    local kind = type(value)
    if kind == 'boolean' then return value end
    if kind ~= 'string' and kind ~= 'number' then error(wrongType('string', value, 1, name, 1), 3) end
    if value == 'on' or value == 'off' then return value == 'on' end
    if value == 'null' and takesNull then return value end
    error(badArgument(1, name, "invalid option '" .. value .. "'"), 3)
  end

  return {
    _NAME = 'cjson',
    _VERSION = '2.1.0',
    null = null,
    new = new,
    encode = function(...)
      if select('#', ...) ~= 1 then error(badArgument(1, 'encode', 'expected 1 argument'), 2) end
      local parts = spare or {}
      spare = nil
      local text = concat(parts, '', 1, append(parts, 0, (...), 0))
      if #text <= KEPT_BYTES_MAX then spare = parts end
      return text
    end,
    decode = function(...)
      if select('#', ...) ~= 1 then error(badArgument(1, 'decode', 'expected 1 argument'), 2) end
      local text = checkString((...), 1, 'decode', 1)
      local ending = find(text, '\0', 1, true)
      if ending then
        if ending <= 2 and #text >= 2 then error('JSON parser does not support UTF-16 or UTF-32', 2) end
        text = sub(text, 1, ending - 1)
      end
      hasEscapes = find(text, '\\', 1, true)
      local value, at = read(text, 1, 0)
      if at <= #text and skip(text, at) <= #text then unexpected(text, at, 'the end', -1) end
      return value
    end,
    encode_sparse_array = function(...)
      local converts, ratio, safe = ...
      checkCount('encode_sparse_array', select('#', ...), 3)
      convertsSparse = toChoice(converts, 'encode_sparse_array', convertsSparse, false)
      sparseRatio = toInteger(ratio, 2, 'encode_sparse_array', sparseRatio, 0, INT_MAX)
      sparseSafe = toInteger(safe, 3, 'encode_sparse_array', sparseSafe, 0, INT_MAX)
      return convertsSparse, sparseRatio, sparseSafe
    end,
    encode_max_depth = function(...)
      checkCount('encode_max_depth', select('#', ...), 1)
      encodeDepthMax = toInteger((...), 1, 'encode_max_depth', encodeDepthMax, 1, INT_MAX)
      return encodeDepthMax
    end,
    decode_max_depth = function(...)
      checkCount('decode_max_depth', select('#', ...), 1)
      decodeDepthMax = toInteger((...), 1, 'decode_max_depth', decodeDepthMax, 1, INT_MAX)
      return decodeDepthMax
    end,
    encode_number_precision = function(...)
      checkCount('encode_number_precision', select('#', ...), 1)
      precision = toInteger((...), 1, 'encode_number_precision', precision, 1, 14)
      return precision
    end,
    encode_keep_buffer = function(...)
      checkCount('encode_keep_buffer', select('#', ...), 1)
      keepsBuffer = toChoice((...), 'encode_keep_buffer', keepsBuffer, false)
      return keepsBuffer
    end,
    encode_invalid_numbers = function(...)
      checkCount('encode_invalid_numbers', select('#', ...), 1)
      encodesInvalid = toChoice((...), 'encode_invalid_numbers', encodesInvalid, true)
      return encodesInvalid
    end,
    decode_array_with_array_mt = function(...)
      checkCount('decode_array_with_array_mt', select('#', ...), 1)
      marksArrays = toChoice((...), 'decode_array_with_array_mt', marksArrays, false)
      return marksArrays
    end,
    decode_invalid_numbers = function(...)
      checkCount('decode_invalid_numbers', select('#', ...), 1)
      decodesInvalid = toChoice((...), 'decode_invalid_numbers', decodesInvalid, false)
      return decodesInvalid
    end,
  }
end

return new()
