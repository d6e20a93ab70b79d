/** `HGETEX`, `HSETEX` and `HGETDEL`. */

import { INT32_MAX, keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { SYNTAX_ERROR, wrongArity } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { HASH, type Keyed } from '../../../datatypes/keyed.js';
import { NAMED } from '../../../datatypes/needed-elements.js';
import { replySizeError } from '../../../datatypes/reply-size.js';
import { eachOf } from '../../../datatypes/work.js';
import { writeValue } from './field-replies.js';
import { FIELD_EXPIRY_OPTIONS, fieldsAt, readTime } from './hexpire-httl.js';

const NEVER = 0;

interface FieldOptions {
  /** Absolute expiry in ms, 0 for none, or undefined to keep the current one. */
  readonly expiryMs: number | undefined;
  /** `FNX` and `FXX` apply to the fields. `NX` and `XX`, from Valkey, apply to the key. */
  readonly conditions: ReadonlySet<string>;
  /** Field names, or alternating names and values. */
  readonly words: readonly Buffer[];
}

interface Form {
  /** Arguments per field. */
  readonly width: 1 | 2;
  /** `PERSIST` or `KEEPTTL`. It sets `expiryMs` to `ttlFlagMs`; without any expiry option, `defaultMs` applies. */
  readonly ttlFlag: string;
  readonly ttlFlagMs: number | undefined;
  readonly defaultMs: number | undefined;
  /** Maps each allowed condition to the one it conflicts with. */
  readonly conditions: Readonly<Record<string, string | undefined>>;
}

const READING: Form = { width: 1, ttlFlag: 'PERSIST', ttlFlagMs: NEVER, defaultMs: undefined, conditions: {} };
const WRITING: Form = {
  width: 2,
  ttlFlag: 'KEEPTTL',
  ttlFlagMs: undefined,
  defaultMs: NEVER,
  conditions: { FNX: 'FXX', FXX: 'FNX', NX: 'XX', XX: 'NX' },
};

/** Parses the options, which may also follow the fields. Returns an error message if they are invalid. */
function readOptions(args: readonly Buffer[], form: Form, nowMs: number): FieldOptions | string {
  const { width, ttlFlag } = form;
  const conditions = new Set<string>();
  let words: readonly Buffer[] | undefined;
  let expiryMs = form.defaultMs;
  let hasExpiry = false;
  for (let at = 2; at < args.length; at++) {
    const word = keyword(args[at]);
    const units = FIELD_EXPIRY_OPTIONS.get(word);
    if (word === 'FIELDS') {
      if (words !== undefined) return 'ERR FIELDS keyword specified multiple times';
      if (at + 1 === args.length) return wrongArity(args[0].toString('latin1').toLowerCase());
      const count = parseInt64(args[at + 1]) ?? 0n;
      if (count < 1n || count > INT32_MAX) return 'ERR invalid number of fields';
      const end = at + 2 + Number(count) * width;
      if (end > args.length) return 'ERR wrong number of arguments';
      words = args.slice(at + 2, end);
      at = end - 1;
    } else if (word === ttlFlag || units !== undefined) {
      if (hasExpiry) return `ERR Only one of EX, PX, EXAT, PXAT or ${ttlFlag} arguments can be specified`;
      hasExpiry = true;
      if (units === undefined) {
        expiryMs = form.ttlFlagMs;
        continue;
      }
      at++;
      if (at === args.length) return 'ERR missing expire time';
      const time = readTime(args[at], units, nowMs, args[0]);
      if (typeof time === 'string') return time;
      // The Unix time 0 is in the past, and must not be mistaken for `NEVER`.
      expiryMs = Math.max(1, time);
    } else if (form.conditions[word] !== undefined) {
      const isOfKey = !word.startsWith('F');
      if (conditions.has(form.conditions[word]) || (conditions.has(word) && !isOfKey)) {
        return isOfKey ? SYNTAX_ERROR : 'ERR Only one of FXX or FNX arguments can be specified';
      }
      conditions.add(word);
    } else {
      return `ERR unknown argument: ${args[at].toString('latin1')}`;
    }
  }
  return words === undefined ? 'ERR missing FIELDS argument' : { expiryMs, conditions, words };
}

/** Whether the `NX`, `XX`, `FNX` and `FXX` conditions hold. */
function areMet(hash: Keyed, { conditions, words }: FieldOptions): boolean {
  if (conditions.has('NX') && hash.size > 0) return false;
  if (conditions.has('XX') && hash.size === 0) return false;
  const [wantsNone, wantsAll] = [conditions.has('FNX'), conditions.has('FXX')];
  if (!wantsNone && !wantsAll) return true;
  return words.every((field, at) => at % 2 === 1 || hash.has(field.toString('latin1')) === wantsAll);
}

/** Sets a field's expiry, or deletes the field if that time has passed. */
function expire(hash: Keyed, field: string, expiryMs: number, nowMs: number): void {
  if (expiryMs !== NEVER && expiryMs <= nowMs) hash.delete(field);
  else if (expiryMs !== NEVER || hash.expiryMs(field) !== NEVER) hash.expire(field, expiryMs);
}

const lengthsOf = (hash: Keyed, fields: readonly string[]) => fields.map((field) => hash.get(field)?.length ?? 0);

export const fieldOptionCommands: readonly CommandRow[] = [
  onKey(HASH, {
    name: 'hgetex',
    needs: NAMED,
    keys: {
      first: 1,
      last: 1,
      step: 1,
      flags: ['RW', 'access', 'update'],
      notes: 'RW and UPDATE because it changes the TTL',
    },
    complexity: 'O(F) for F named fields',
    summary: 'Get the values of fields of a hash, and set their expiry',
    *run(hash, { args, out, nowMs }) {
      const options = readOptions(args, READING, nowMs);
      if (typeof options === 'string') return options;
      const { expiryMs } = options;
      const fields = options.words.map((field) => field.toString('latin1'));
      const error = replySizeError(lengthsOf(hash, fields));
      if (error !== undefined) return error;
      out.array(fields.length);
      yield* eachOf(fields, (field) => {
        writeValue(out, hash, field);
        if (expiryMs !== undefined && hash.has(field)) expire(hash, field, expiryMs, nowMs);
      });
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hsetex',
    needs: NAMED,
    complexity: 'O(F) for F named fields',
    summary: 'Set fields of a hash and their expiry',
    check(args) {
      const options = readOptions(args, WRITING, 0);
      return typeof options === 'string' ? options : undefined;
    },
    *run(hash, { args, out, nowMs }) {
      const options = readOptions(args, WRITING, nowMs);
      if (typeof options === 'string') return options;
      const isMet = areMet(hash, options);
      out.integer(isMet ? 1 : 0);
      if (!isMet) return undefined;
      const { words, expiryMs } = options;
      yield* eachOf(words.keys(), (at) => {
        if (at % 2 === 1) return;
        const field = words[at].toString('latin1');
        hash.set(field, words[at + 1], expiryMs === undefined);
        if (expiryMs !== undefined) expire(hash, field, expiryMs, nowMs);
      });
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hgetdel',
    needs: NAMED,
    complexity: 'O(F) for F named fields',
    summary: 'Get and delete fields of a hash',
    *run(hash, { args, out }) {
      const fields = fieldsAt(args, 2);
      if (typeof fields === 'string') return fields;
      const error = replySizeError(lengthsOf(hash, fields));
      if (error !== undefined) return error;
      out.array(fields.length);
      yield* eachOf(fields, (field) => {
        writeValue(out, hash, field);
        hash.delete(field);
      });
      return undefined;
    },
  }),
];
