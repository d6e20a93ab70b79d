/** Hash field expiry. */

import { INT32_MAX, keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { NOT_AN_INTEGER } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import { HASH, type Keyed } from '../../../datatypes/keyed.js';
import { LOOKED_UP, NAMED } from '../../../datatypes/needed-elements.js';

const NO_FIELD = -2;
const NO_EXPIRY = -1;
const UNCHANGED = 0;
const CHANGED = 1;
const DELETED = 2;

/** Expiry value of a field without a TTL. */
const NEVER = 0;
/** The maximum expiry time of a hash field, as in Redis. */
const LATEST_MS = 2n ** 46n - 1n;
const NOT_POSITIVE = 'ERR Number of fields must be a positive integer';
const NOT_ABOVE_ZERO = 'ERR Parameter `numFields` should be greater than 0';

/** The conditions under which `HEXPIRE` sets a new expiry. */
const CONDITIONS: Readonly<Record<string, ((currentMs: number, newMs: number) => boolean) | undefined>> = {
  NX: (currentMs) => currentMs === NEVER,
  XX: (currentMs) => currentMs !== NEVER,
  GT: (currentMs, newMs) => currentMs !== NEVER && newMs > currentMs,
  LT: (currentMs, newMs) => currentMs === NEVER || newMs < currentMs,
};

const EACH_FIELD = 'O(F) for F named fields';

interface Units {
  readonly msInUnit: 1 | 1000;
  /** True for a Unix timestamp, false for a TTL. */
  readonly isAbsolute: boolean;
}

/** The expiry options of `HGETEX` and `HSETEX`. */
export const FIELD_EXPIRY_OPTIONS: ReadonlyMap<string, Units> = new Map([
  ['EX', { msInUnit: 1000, isAbsolute: false }],
  ['PX', { msInUnit: 1, isAbsolute: false }],
  ['EXAT', { msInUnit: 1000, isAbsolute: true }],
  ['PXAT', { msInUnit: 1, isAbsolute: true }],
]);

const COMMAND_UNITS: readonly (readonly [expire: string, time: string, units: Units, about: string])[] = [
  ['hexpire', 'httl', { msInUnit: 1000, isAbsolute: false }, 'in seconds from now'],
  ['hpexpire', 'hpttl', { msInUnit: 1, isAbsolute: false }, 'in milliseconds from now'],
  ['hexpireat', 'hexpiretime', { msInUnit: 1000, isAbsolute: true }, 'as a UNIX timestamp'],
  ['hpexpireat', 'hpexpiretime', { msInUnit: 1, isAbsolute: true }, 'as a UNIX timestamp in milliseconds'],
];

/** Parses a trailing `FIELDS count field…` at index `at`. Returns the fields or an error message. */
export function fieldsAt(args: readonly Buffer[], at: number): readonly string[] | string {
  if (keyword(args[at]) !== 'FIELDS') {
    return 'ERR Mandatory argument FIELDS is missing or not at the right position';
  }
  const count = parseInt64(args[at + 1]) ?? 0n;
  if (count < 1n) return NOT_POSITIVE;
  const fields = args.slice(at + 2);
  if (count !== BigInt(fields.length)) return 'ERR The `numfields` parameter must match the number of arguments';
  return fields.map((field) => field.toString('latin1'));
}

/** Writes one integer per field, or returns an error message. Calls `resultOf` only for existing fields. */
function replyPerField(
  hash: Keyed,
  { out }: KeyCall,
  fields: readonly string[] | string,
  resultOf: (field: string, expiryMs: number) => number,
): string | undefined {
  if (typeof fields === 'string') return fields;
  out.array(fields.length);
  for (const field of fields) {
    out.integer(hash.has(field) ? resultOf(field, hash.expiryMs(field)) : NO_FIELD);
  }
  return undefined;
}

/** Returns the absolute expiry in ms, or an error message for the command `name`. */
export function readTime(argument: Buffer, units: Units, nowMs: number, name: Buffer): number | string {
  const time = parseInt64(argument);
  if (time === undefined) return NOT_AN_INTEGER;
  if (time < 0n) return 'ERR invalid expire time, must be >= 0';
  const expiryMs = time * BigInt(units.msInUnit) + BigInt(units.isAbsolute ? 0 : nowMs);
  if (expiryMs <= LATEST_MS) return Number(expiryMs);
  return `ERR invalid expire time in '${name.toString('latin1').toLowerCase()}' command`;
}

/** Parses the condition and the fields of `HEXPIRE`, in either order, or returns an error message. */
function readExpireOptions(args: readonly Buffer[]): { condition: string; fields: readonly string[] } | string {
  const conditions = new Set<string>();
  let fields: readonly string[] | undefined;
  for (let at = 3; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word in CONDITIONS) {
      conditions.add(word);
      continue;
    }
    if (word !== 'FIELDS') return `ERR unknown argument: ${args[at].toString('latin1')}`;
    if (fields !== undefined) return 'ERR FIELDS keyword specified multiple times';
    if (at + 2 >= args.length) return 'ERR FIELDS requires at least numfields and one field argument';
    const count = Number(parseInt64(args[++at]) ?? 0n);
    if (count < 1 || count > INT32_MAX) return NOT_ABOVE_ZERO;
    if (at + count >= args.length) return 'ERR wrong number of arguments';
    fields = args.slice(at + 1, at + 1 + count).map((field) => field.toString('latin1'));
    at += count;
  }
  if (fields === undefined) return 'ERR missing FIELDS argument';
  return conditions.size > 1 ? 'ERR Multiple condition flags specified' : { condition: [...conditions].join(), fields };
}

function expireRow(name: string, units: Units, about: string): CommandRow {
  return onKey(HASH, {
    name,
    needs: NAMED,
    summary: `Set the expiry of hash fields, ${about}`,
    complexity: EACH_FIELD,
    run(hash, call) {
      const { args, nowMs } = call;
      const newMs = readTime(args[2], units, nowMs, args[0]);
      if (typeof newMs === 'string') return newMs;
      const options = readExpireOptions(args);
      if (typeof options === 'string') return options;
      const isMet = CONDITIONS[options.condition];
      return replyPerField(hash, call, options.fields, (field, currentMs) => {
        if (isMet?.(currentMs, newMs) === false) return UNCHANGED;
        if (newMs <= nowMs) return hash.delete(field) ? DELETED : NO_FIELD;
        hash.expire(field, newMs);
        return CHANGED;
      });
    },
  });
}

function timeRow(name: string, { msInUnit, isAbsolute }: Units, about: string): CommandRow {
  return onKey(HASH, {
    name,
    needs: LOOKED_UP,
    summary: `Get the expiry of hash fields, ${about}`,
    complexity: EACH_FIELD,
    // A hash keeps its fields for the duration of a batch, so a field's expiry may just have passed.
    run: (hash, call) =>
      replyPerField(hash, call, fieldsAt(call.args, 2), (_field, currentMs) =>
        currentMs === NEVER ? NO_EXPIRY : Math.ceil(Math.max(0, currentMs - (isAbsolute ? 0 : call.nowMs)) / msInUnit),
      ),
  });
}

/** `HEXPIRE`, `HTTL` and similar commands. */
export const fieldExpiryCommands: readonly CommandRow[] = [
  ...COMMAND_UNITS.map(([expire, , units, about]) => expireRow(expire, units, about)),
  ...COMMAND_UNITS.map(([, time, units, about]) => timeRow(time, units, about)),
  onKey(HASH, {
    name: 'hpersist',
    needs: NAMED,
    summary: 'Remove the expiry from fields of a hash',
    complexity: EACH_FIELD,
    run: (hash, call) =>
      replyPerField(hash, call, fieldsAt(call.args, 2), (field, currentMs) => {
        if (currentMs === NEVER) return NO_EXPIRY;
        hash.expire(field, NEVER);
        return CHANGED;
      }),
  }),
];
