/** Converts between RESP replies and Lua values, following Redis's rules. */
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { type LuaMachine, TYPE } from './lua-machine.js';

const CR = 13;
const MINUS = 45;
const ZERO = 48;
/** Integers of up to this many digits can be accumulated exactly in a double. */
const EXACT_DIGITS = 15;
/** Maximum nesting depth of tables. */
const DEPTH_MAX = 100;

/** Pushes the RESP reply in `bytes` as a Lua value. Returns the offset after the reply. */
export function pushReply(machine: LuaMachine, bytes: Buffer, start = 0): number {
  const { lua, L } = machine;
  let end = start + 1;
  while (end < bytes.length && bytes[end] !== CR) end++;
  const next = end + 2;
  const kind = String.fromCharCode(bytes[start]);
  switch (kind) {
    case '+':
      pushField(machine, 'ok', bytes, start + 1, end);
      return next;
    case '-':
      pushField(machine, 'err', bytes, start + 1, end);
      // Redis sets this internal flag on errors that it has already counted. Scripts that iterate over the fields can
      // see it.
      machine.pushText('ignore_error_stats_update');
      lua.lua_pushboolean(L, 1);
      lua.lua_rawset(L, -3);
      return next;
    case ':':
      machine.pushNumber(integerIn(bytes, start + 1, end));
      return next;
    case '$': {
      const length = integerIn(bytes, start + 1, end);
      if (length < 0) {
        lua.lua_pushboolean(L, 0);
        return next;
      }
      machine.pushBytes(bytes, next, next + length);
      return next + length + 2;
    }
    case '_':
      lua.lua_pushnil(L);
      return next;
    case '#':
      lua.lua_pushboolean(L, bytes.toString('latin1', start + 1, end) === 't' ? 1 : 0);
      return next;
    case ',':
      lua.lua_createtable(L, 0, 1);
      machine.pushText('double');
      lua.lua_pushnumber(L, toNumber(bytes.toString('latin1', start + 1, end)));
      lua.lua_rawset(L, -3);
      return next;
    case '(':
      pushField(machine, 'big_number', bytes, start + 1, end);
      return next;
    case '=': {
      const length = integerIn(bytes, start + 1, end);
      lua.lua_createtable(L, 0, 1);
      machine.pushText('verbatim_string');
      pushField(machine, 'format', bytes, next, next + 3);
      machine.pushText('string');
      machine.pushBytes(bytes, next + 4, next + length);
      lua.lua_rawset(L, -3);
      lua.lua_rawset(L, -3);
      return next + length + 2;
    }
    case '*':
    case '>': {
      const count = integerIn(bytes, start + 1, end);
      if (count < 0) {
        lua.lua_pushboolean(L, 0);
        return next;
      }
      lua.lua_checkstack(L, 4);
      lua.lua_createtable(L, count, 0);
      end = next;
      for (let at = 1; at <= count; at++) {
        end = pushReply(machine, bytes, end);
        lua.lua_rawseti(L, -2, at);
      }
      return end;
    }
    case '%':
    case '~': {
      const count = integerIn(bytes, start + 1, end);
      lua.lua_checkstack(L, 6);
      lua.lua_createtable(L, 0, 1);
      machine.pushText(kind === '%' ? 'map' : 'set');
      lua.lua_createtable(L, 0, count);
      end = next;
      for (let at = 0; at < count; at++) {
        end = pushReply(machine, bytes, end);
        if (kind === '%') end = pushReply(machine, bytes, end);
        else lua.lua_pushboolean(L, 1);
        lua.lua_rawset(L, -3);
      }
      lua.lua_rawset(L, -3);
      return end;
    }
    default:
      throw new Error(`unexpected RESP type byte ${kind}`);
  }
}

function pushField(machine: LuaMachine, name: string, bytes: Buffer, start: number, end: number): void {
  machine.lua.lua_createtable(machine.L, 0, 1);
  machine.pushText(name);
  machine.pushBytes(bytes, start, end);
  machine.lua.lua_rawset(machine.L, -3);
}

function integerIn(bytes: Buffer, start: number, end: number): number {
  if (bytes[start] === MINUS) return -integerIn(bytes, start + 1, end);
  if (end - start > EXACT_DIGITS) return Number(bytes.toString('latin1', start, end));
  let value = 0;
  for (let at = start; at < end; at++) value = 10 * value + bytes[at] - ZERO;
  return value;
}

function toNumber(text: string): number {
  if (text === 'inf') return Number.POSITIVE_INFINITY;
  return text === '-inf' ? Number.NEGATIVE_INFINITY : Number(text);
}

/** Pops the top value and writes it as a reply. `scriptResp` is the version set by `redis.setresp`. */
export function writeValue(machine: LuaMachine, out: ReplyBuffer, scriptResp: 2 | 3, depth = 0): void {
  const { lua, L } = machine;
  switch (lua.lua_type(L, -1)) {
    case TYPE.string:
      machine.writeString(out);
      break;
    case TYPE.number:
      out.integer(toInteger(lua.lua_tonumber(L, -1)));
      break;
    case TYPE.boolean: {
      const isTrue = lua.lua_toboolean(L, -1) !== 0;
      if (scriptResp === 3) out.boolean(isTrue);
      else if (isTrue) out.integer(1);
      else out.nullBulk();
      break;
    }
    case TYPE.table:
      if (depth >= DEPTH_MAX || lua.lua_checkstack(L, 8) === 0) out.error('ERR reached lua stack limit');
      else if (machine.mayHaveFields) writeTable(machine, out, scriptResp, depth);
      else writeArray(machine, out, scriptResp, depth);
      break;
    default:
      out.nullBulk();
  }
  lua.lua_settop(L, -2);
}

function writeTable(machine: LuaMachine, out: ReplyBuffer, scriptResp: 2 | 3, depth: number): void {
  const { lua, L } = machine;
  const field = (name: string, type: number): boolean => {
    machine.pushText(name);
    lua.lua_rawget(L, -2);
    if (lua.lua_type(L, -1) === type) return true;
    lua.lua_settop(L, -2);
    return false;
  };
  if (field('err', TYPE.string)) {
    out.error(machine.textAt(-1) ?? '', 'latin1');
  } else if (field('ok', TYPE.string)) {
    out.simple((machine.textAt(-1) ?? '').replace(/[\r\n]/g, ' '));
  } else if (field('double', TYPE.number)) {
    out.double(lua.lua_tonumber(L, -1));
  } else if (field('map', TYPE.table)) {
    writePairs(machine, out, scriptResp, depth, true);
  } else if (field('set', TYPE.table)) {
    writePairs(machine, out, scriptResp, depth, false);
  } else if (field('big_number', TYPE.string)) {
    out.bigNumber((machine.textAt(-1) ?? '').replace(/[\r\n]/g, ' '));
  } else if (field('verbatim_string', TYPE.table)) {
    machine.pushText('string');
    lua.lua_rawget(L, -2);
    machine.pushText('format');
    lua.lua_rawget(L, -3);
    out.verbatim(machine.textAt(-1) ?? 'txt', machine.bytesAt(-2)?.toString() ?? '');
    lua.lua_settop(L, -3);
  } else {
    writeArray(machine, out, scriptResp, depth);
    return;
  }
  lua.lua_settop(L, -2);
}

/** Writes the table on top of the stack as an array, up to the first nil. */
function writeArray(machine: LuaMachine, out: ReplyBuffer, scriptResp: 2 | 3, depth: number): void {
  const { lua, L } = machine;
  let count = 0;
  for (; ; count++) {
    lua.lua_rawgeti(L, -1, count + 1);
    const isEnd = lua.lua_type(L, -1) === TYPE.nil;
    lua.lua_settop(L, -2);
    if (isEnd) break;
  }
  out.array(count);
  for (let at = 1; at <= count; at++) {
    lua.lua_rawgeti(L, -1, at);
    writeValue(machine, out, scriptResp, depth + 1);
  }
}

/** Writes the table on top of the stack as a map, or its keys as a set. */
function writePairs(machine: LuaMachine, out: ReplyBuffer, scriptResp: 2 | 3, depth: number, isMap: boolean): void {
  const { lua, L } = machine;
  const each = (visit: () => void): void => {
    lua.lua_pushnil(L);
    while (lua.lua_next(L, -2) !== 0) visit();
  };
  let count = 0;
  each(() => {
    count++;
    lua.lua_settop(L, -2);
  });
  if (isMap) out.map(count);
  else out.set(count);
  each(() => {
    lua.lua_pushvalue(L, -2);
    writeValue(machine, out, scriptResp, depth + 1);
    if (isMap) writeValue(machine, out, scriptResp, depth + 1);
    else lua.lua_settop(L, -2);
  });
}

/** Truncates toward zero, like a C cast to a 64-bit integer. */
function toInteger(value: number): number | bigint {
  if (Number.isNaN(value)) return -(2n ** 63n);
  const truncated = Math.trunc(value);
  if (Number.isSafeInteger(truncated)) return truncated;
  return Math.abs(truncated) < 2 ** 63 ? BigInt(truncated) : -(2n ** 63n);
}
