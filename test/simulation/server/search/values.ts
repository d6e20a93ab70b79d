/** The values of the model. They are immutable, and independent of how the server stores hashes and JSON. */
import type { Content, Selected } from '../../../../server/types/searchable.js';

export type Json = Readonly<Record<string, string | number | readonly (string | number)[]>>;

export interface HashField {
  readonly text: string;
  readonly expiresMs?: number | undefined;
}

export type Value = { readonly expiresMs?: number | undefined } & (
  | { readonly type: 'hash'; readonly fields: Readonly<Record<string, HashField>> }
  | { readonly type: 'json'; readonly json: Json }
  | { readonly type: 'string' }
);

/** Undefined is a missing key. */
export type State = Value | undefined;

export function withFields(hash: State, fields: readonly (readonly [string, HashField])[]): State {
  if (fields.length === 0) return undefined;
  const sorted = fields.toSorted(([a], [b]) => (a < b ? -1 : 1));
  return { type: 'hash', fields: Object.fromEntries(sorted), expiresMs: hash?.expiresMs };
}

export function fieldsOf(state: State): [string, HashField][] {
  return state?.type === 'hash' ? Object.entries(state.fields) : [];
}

export function deadlinesOf(state: State): number[] {
  return [state, ...fieldsOf(state).map(([, field]) => field)].flatMap((part) => part?.expiresMs ?? []);
}

/** Without what has expired. */
export function stateAt(state: State, nowMs: number): State {
  const isLive = ({ expiresMs = Number.POSITIVE_INFINITY }: Pick<Value, 'expiresMs'>): boolean => nowMs < expiresMs;
  if (state === undefined || !isLive(state)) return undefined;
  const fields = fieldsOf(state);
  const live = fields.filter(([, field]) => isLive(field));
  return live.length === fields.length ? state : withFields(state, live);
}

export function distinct(states: readonly State[]): State[] {
  return [...new Map(states.map((state) => [JSON.stringify(state), state])).values()];
}

/** Knows the paths `$.name` and `$.name[*]`. */
export function contentOf(value: Exclude<Value, { type: 'string' }>): Content {
  if (value.type === 'hash') {
    const text = ({ identifier }: { identifier: string }): Buffer | undefined =>
      identifier in value.fields ? Buffer.from(value.fields[identifier].text) : undefined;
    return {
      text,
      select: (selector) => [text(selector) ?? []].flat(),
      whole: () => fieldsOf(value).map(([name, field]) => [name, Buffer.from(field.text)]),
    };
  }
  const matches = (path: string): Json[string][] => {
    const member = value.json[path.slice(2).replace('[*]', '')];
    if (!path.endsWith('[*]')) return member === undefined ? [] : [member];
    return typeof member === 'object' ? [...member] : [];
  };
  const selected = (part: Json[string]): Selected =>
    typeof part === 'string' ? Buffer.from(part) : typeof part === 'number' ? part : part.map(selected);
  return {
    select: ({ identifier }) => matches(identifier).map(selected),
    text({ identifier }) {
      const [first] = matches(identifier);
      return first === undefined ? undefined : Buffer.from(typeof first === 'string' ? first : JSON.stringify(first));
    },
    whole: () => [['$', Buffer.from(JSON.stringify(value.json))]],
  };
}
