-- `tonumber` with 64-bit results in bases other than 10, as in Redis. Prepended to the prelude.
local longToNumber
do
  local floor, gmatch, match, tonumber = math.floor, string.gmatch, string.match, tonumber
  local WORD = 2 ^ 32

  -- Emulates C's `strtoul` on a valid number: overflow gives the largest value, and a negative number wraps around.
  local function unsignedLong(text, base)
    local sign, digits = match(text, '(%-?)(%w+)')
    if base == 16 then digits = match(digits, '^0[xX](.+)') or digits end
    local high, low = 0, 0
    for digit in gmatch(digits, '.') do
      low = low * base + tonumber(digit, base)
      high, low = high * base + floor(low / WORD), low % WORD
      if high >= WORD then return WORD * WORD end
    end
    if sign == '-' and high + low > 0 then return (WORD - high) * WORD - low end
    return high * WORD + low
  end

  function longToNumber(...)
    local text, base = ...
    local number = tonumber(...)
    if not base or not number then return number end
    base = floor(base)
    if base == 10 or number < WORD - 1 and not match(text, '^%s*%-') then return number end
    return unsignedLong(text, base)
  end
end
