/** Draws writes, each with its effect on the model. A command that Redis would reject changes nothing. */
import type { Prng } from '../../world/prng.js';
import type { Command } from '../client.js';
import { type DocumentType, drawHashText, drawMember, FIELD_NAMES, type FieldName } from './random-requests.js';
import { fieldsOf, type HashField, type Json, type State, withFields } from './values.js';

const TTLS_MS = [5, 20, 20, 60, 400, 100_000];

export interface Effect {
  readonly keys: readonly string[];
  /** Takes and returns the states of `keys`. */
  apply(states: readonly State[]): State[];
  /** The deadline that it sets. */
  readonly expiresMs?: number;
}

export interface Write extends Effect {
  readonly command: Command;
}

interface Source {
  readonly random: Prng;
  readonly key: string;
  readonly other: string;
  readonly expiresMs: number;
}

type Draw = (source: Source) => Write;

function onKey(command: Command, key: string, change: (state: State) => State): Write {
  return { command, keys: [key], apply: ([state]) => [change(state)] };
}

function onHash(command: Command, key: string, change: (fields: Map<string, HashField>) => unknown): Write {
  return onKey(command, key, (state) => {
    if (state !== undefined && state.type !== 'hash') return state;
    const fields = new Map(fieldsOf(state));
    change(fields);
    return withFields(state, [...fields]);
  });
}

function onJson(command: Command, key: string, change: (json: Json) => Json): Write {
  return onKey(command, key, (state) => (state?.type === 'json' ? { ...state, json: change(state.json) } : state));
}

function drawNames(random: Prng, share: number): FieldName[] {
  const first = random.pick(FIELD_NAMES);
  return FIELD_NAMES.filter((name) => name === first || random.chance(share));
}

function hset(share: number): Draw {
  return ({ random, key }) => {
    const pairs = drawNames(random, share).map((name) => [name, drawHashText(random, name)]);
    return onHash(['HSET', key, ...pairs.flat()], key, (fields) => {
      for (const [name, text] of pairs) fields.set(name, { text });
    });
  };
}

const hdel: Draw = ({ random, key }) => {
  const names = drawNames(random, random.pick([0, 0.3, 1]));
  return onHash(['HDEL', key, ...names], key, (fields) => names.map((name) => fields.delete(name)));
};

const hincrby: Draw = ({ random, key }) => {
  const step = random.pick([-1, 1, 2]);
  return onHash(['HINCRBY', key, 'n', step], key, (fields) => {
    const sum = Number(fields.get('n')?.text ?? 0) + step;
    if (!Number.isNaN(sum)) fields.set('n', { ...fields.get('n'), text: `${sum}` });
  });
};

const hexpire: Draw = ({ random, key, expiresMs }) => {
  const names: string[] = drawNames(random, random.pick([0, 0.3, 1]));
  const write = onHash(['HPEXPIREAT', key, expiresMs, 'FIELDS', names.length, ...names], key, (fields) => {
    for (const [name, { text }] of fields) if (names.includes(name)) fields.set(name, { text, expiresMs });
  });
  return { ...write, expiresMs };
};

const setDocument: Draw = ({ random, key }) => {
  const json = Object.fromEntries(drawNames(random, 0.8).map((name) => [name, drawMember(random, name)]));
  return onKey(['JSON.SET', key, '$', JSON.stringify(json)], key, (state) =>
    state === undefined || state.type === 'json' ? { type: 'json', json, expiresMs: state?.expiresMs } : state,
  );
};

const setMember: Draw = ({ random, key }) => {
  const name = random.pick(FIELD_NAMES);
  const member = drawMember(random, name);
  return onJson(['JSON.SET', key, `$.${name}`, JSON.stringify(member)], key, (json) => ({ ...json, [name]: member }));
};

const deleteMember: Draw = ({ random, key }) => {
  const name = random.pick(FIELD_NAMES);
  return onJson(['JSON.DEL', key, `$.${name}`], key, ({ [name]: _deleted, ...rest }) => rest);
};

const incrementMember: Draw = ({ key }) =>
  onJson(['JSON.NUMINCRBY', key, '$.n', 1], key, ({ n, ...rest }) =>
    n === undefined ? rest : { ...rest, n: typeof n === 'number' ? n + 1 : n },
  );

const appendTag: Draw = ({ key }) =>
  onJson(['JSON.ARRAPPEND', key, '$.tags', '"grey"'], key, ({ tags, ...rest }) =>
    typeof tags === 'object' ? { ...rest, tags: [...tags, 'grey'] } : rest,
  );

export const deletionOf = (key: string): Write => onKey(['DEL', key], key, () => undefined);
const del: Draw = ({ key }) => deletionOf(key);
const setString: Draw = ({ key }) => onKey(['SET', key, 'text'], key, () => ({ type: 'string' }));
const persist: Draw = ({ key }) => onKey(['PERSIST', key], key, (state) => state && { ...state, expiresMs: undefined });

const expire: Draw = ({ key, expiresMs }) => ({
  ...onKey(['PEXPIREAT', key, expiresMs], key, (state) => state && { ...state, expiresMs }),
  expiresMs,
});

const rename: Draw = ({ key, other }) => ({
  command: ['RENAME', key, other],
  keys: [key, other],
  apply: ([from, to]) => [undefined, from ?? to],
});

const CREATE: Readonly<Record<DocumentType, Draw>> = { hash: hset(0.8), json: setDocument };
const CHANGES: Readonly<Record<DocumentType, readonly Draw[]>> = {
  hash: [hset(0), hset(0), hset(0.3), hdel, hincrby, hincrby, hexpire, hexpire],
  json: [setMember, setMember, setMember, deleteMember, incrementMember, appendTag, expire, expire],
};
const ON_ANY_KEY = [del, del, setString, expire, persist, rename];

export function drawCreation(random: Prng, type: DocumentType, key: string): Write {
  return CREATE[type]({ random, key, other: key, expiresMs: 0 });
}

/** Several writes form a transaction. They use no keys but `key` and `other`. */
export function drawWrites(random: Prng, usual: DocumentType, key: string, other: string, nowMs: number): Write[] {
  const type = random.chance(0.9) ? usual : usual === 'hash' ? 'json' : 'hash';
  const any = (): Draw => random.pick([CREATE[type], CREATE[type], CREATE[type], ...CHANGES[type], ...ON_ANY_KEY]);
  const source = { random, key, other, expiresMs: nowMs + random.pick(TTLS_MS) };
  const form = random.below(10);
  if (form === 0) return [del(source), CREATE[type](source)];
  if (form === 1) return [any()(source), any()({ ...source, key: other, other: key })];
  return [any()(source)];
}
