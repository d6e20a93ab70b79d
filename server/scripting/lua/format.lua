-- `string.format` with 64-bit integers, as in Redis. This interpreter's C `long` has 32 bits. Prepended to the prelude.
local longFormat
do
  local find, format, gsub, rep, sub = string.find, string.format, string.gsub, string.rep, string.sub
  local floor, select, tonumber, type, unpack = math.floor, select, tonumber, type, unpack
  -- For each conversion specifier: the divisor that yields four digits, and the format of those digits.
  local BASES = { d = 10 ^ 4, o = 8 ^ 4, x = 16 ^ 4, X = 16 ^ 4 }
  local DIGITS = { d = '%04d', o = '%04o', x = '%04x', X = '%04X' }

  -- Returns the digits of an unsigned 64-bit integer given as two words. Zero yields an empty string.
  local function digitsOf(high, low, kind)
    local base, text = BASES[kind], ''
    while high > 0 or low > 0 do
      local both = high % base * 2 ^ 32 + low
      high, low = floor(high / base), floor(both / base)
      text = format(DIGITS[kind], both % base) .. text
    end
    return (gsub(text, '^0+', ''))
  end

  -- Emulates the C cast from a double to a 64-bit `long`.
  local function toLong(number, isSigned)
    if number >= 2 ^ 63 and not isSigned then return number < 2 ^ 64 and floor(number) or 0 end
    if not (number > -2 ^ 63 and number < 2 ^ 63) then return -2 ^ 63 end
    return number < 0 and -floor(-number) or floor(number)
  end

  local function integer(flags, width, precision, kind, number)
    local isSigned = kind == 'd' or kind == 'i'
    number = toLong(number, isSigned)
    local sign = ''
    if isSigned then
      sign = number < 0 and '-' or find(flags, '+', 1, true) and '+' or find(flags, ' ', 1, true) and ' ' or ''
      if number < 0 then number = -number end
    end
    local digits = digitsOf(floor(number / 2 ^ 32) % 2 ^ 32, number % 2 ^ 32, BASES[kind] and kind or 'd')
    local hasPrecision = precision ~= ''
    digits = rep('0', (hasPrecision and tonumber(sub(precision, 2)) or hasPrecision and 0 or 1) - #digits) .. digits
    if find(flags, '#', 1, true) then
      if kind == 'o' and sub(digits, 1, 1) ~= '0' then digits = '0' .. digits end
      if number ~= 0 and (kind == 'x' or kind == 'X') then sign = '0' .. kind end
    end
    local missing = (tonumber(width) or 0) - #sign - #digits
    if find(flags, '-', 1, true) then return sign .. digits .. rep(' ', missing) end
    if find(flags, '0', 1, true) and not hasPrecision then return sign .. rep('0', missing) .. digits end
    return rep(' ', missing) .. sign .. digits
  end

  -- Whether all numeric arguments fit the built-in 32-bit formatter.
  local function areShort(count, value, ...)
    if count == 0 then return true end
    local number = type(value) == 'string' and tonumber(value) or value
    return (type(number) ~= 'number' or number >= 0 and number < 2 ^ 31) and areShort(count - 1, ...)
  end

  -- `areShort` copies the remaining arguments in each step.
  local CHECKED_MAX = 100

  function longFormat(text, ...)
    local count = select('#', ...)
    if type(text) ~= 'string' or count <= CHECKED_MAX and areShort(count, ...) then return format(text, ...) end
    local values, at = { ... }, 0
    local short = gsub(text, '%%([-+ #0]*)(%d*)(%.?%d*)(.?)', function(flags, width, precision, kind)
      if kind == '%' then return nil end
      at = at + 1
      if not find(kind, '[diouxX]') then return nil end
      local number = tonumber(values[at])
      -- Leave invalid conversions to the built-in formatter, which reports the error.
      if number == nil or #flags > 5 or #width > 2 or #precision > 3 then return nil end
      values[at] = integer(flags, width, precision, kind, number)
      return '%s'
    end)
    return format(short, unpack(values, 1, count))
  end
end
