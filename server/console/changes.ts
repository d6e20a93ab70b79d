/**
 * Changes one key. A change is refused with 412 if what the user saw is outdated, and with 409 if a new name is taken.
 * See the README.
 */
import type { Input } from '../types/view/forms.js';
import { HttpError } from '../types/view/http-error.js';
import type { Command, KeyType, Values } from '../types/view/key-type.js';
import { textOf } from '../types/view/replies.js';
import { digestOf } from './elements.js';
import type { ConsoleKey } from './in-process-client.js';
import { KEY_TYPES } from './key-types.js';
import { whileWatching } from './key-versions.js';
import { CHANGE_ATTEMPTS_MAX, TTL_SECONDS_MAX } from './limits.js';
import { requireTransactions } from './permissions.js';

/** An element as the page has shown it. */
export interface SeenElement {
  readonly id: Buffer;
  readonly version: string | null;
  readonly digest: string | null;
}

/** A key as the page has shown it. Without a version, the user accepts any change but that of the type. */
export interface SeenKey {
  readonly type: string;
  readonly version: string | null;
}

export function createKey(at: ConsoleKey, typeName: string, values: Values, ttlSeconds: number): Promise<void> {
  const type = typeNamed(typeName);
  checkValues(at, type.form.creates, values);
  const expire = ttlSeconds === 0 ? [] : [ttlCommand(at, ttlSeconds)];
  return change(at, { type: 'none', version: null }, async () => [...(await type.create(at, values)), ...expire]);
}

export function addElement(at: ConsoleKey, typeName: string, parent: SeenElement, values: Values): Promise<void> {
  const { form, add = unsupported, canShift } = typeNamed(typeName);
  checkValues(at, form.adds, values);
  const version = parent.id.length > 0 && canShift?.(parent.id) ? requiredVersion(at, parent) : null;
  return change(at, { type: typeName, version }, () => add(at, values, parent.id));
}

export function editElement(at: ConsoleKey, typeName: string, seen: SeenElement, values: Values): Promise<void> {
  const type = typeNamed(typeName);
  const { form, edit = unsupported } = type;
  checkValues(at, form.edits, values);
  return changeElement(at, type, seen, () => edit(at, values, seen.id));
}

export function removeElement(at: ConsoleKey, typeName: string, seen: SeenElement): Promise<void> {
  const type = typeNamed(typeName);
  const { remove = unsupported } = type;
  return changeElement(at, type, seen, async () => remove(at, seen.id));
}

/** 0 removes the TTL. */
export function setTtl(at: ConsoleKey, seen: SeenKey, ttlSeconds: number): Promise<void> {
  return change(at, seen, async () => [ttlCommand(at, ttlSeconds)]);
}

export function deleteKey(at: ConsoleKey, seen: SeenKey): Promise<void> {
  return change(at, seen, async () => [['DEL', at.key]]);
}

export async function renameKey(at: ConsoleKey, seen: SeenKey, name: Buffer): Promise<void> {
  const { client, key } = at;
  // In a transaction, renaming a large collection would block the node. `RENAMENX` keeps a change made after the check.
  await change(at, seen, async () => [['TYPE', key]]);
  if ((await client.call('RENAMENX', key, name)) === 0)
    throw new HttpError(409, 'A key with this name already exists.');
}

/** Compares only the element if possible, so that changes to other elements are no conflict. */
function changeElement(
  at: ConsoleKey,
  type: KeyType,
  seen: SeenElement,
  plan: () => Promise<Command[]>,
): Promise<void> {
  const { id, digest } = seen;
  const version = digest === null || type.canShift?.(id) ? requiredVersion(at, seen) : null;
  return change(at, { type: type.form.name, version }, async () => {
    const values = await type.read?.(at, id);
    if (values === undefined || (digest !== null && digestOf(values) !== digest)) throw outdated();
    return plan();
  });
}

/** Runs the commands of `plan` atomically with its reads. */
async function change(at: ConsoleKey, { type, version }: SeenKey, plan: () => Promise<Command[]>): Promise<void> {
  const { client, key } = at;
  requireTransactions(at);
  const attempt = async (): Promise<boolean> => {
    const found = textOf(await client.call('TYPE', key));
    if (found === type) return (await client.transact(await plan())) !== undefined;
    throw type === 'none' ? new HttpError(409, `A key with this name already exists, of type ${found}.`) : outdated();
  };
  for (let attempts = 0; attempts < CHANGE_ATTEMPTS_MAX; attempts++) {
    if (await whileWatching(client, [{ key, version }], attempt)) return;
    if (version !== null) throw outdated();
  }
  throw new HttpError(503, 'Other clients change this key too often. Nothing was written: try again.');
}

function requiredVersion(at: ConsoleKey, { version }: SeenElement): string {
  requireTransactions(at);
  if (version === null) throw outdated();
  return version;
}

function ttlCommand({ key }: ConsoleKey, ttlSeconds: number): Command {
  if (ttlSeconds > TTL_SECONDS_MAX) throw new HttpError(400, 'The TTL is too long.');
  return ttlSeconds === 0 ? ['PERSIST', key] : ['EXPIRE', key, String(ttlSeconds)];
}

function checkValues({ client }: ConsoleKey, inputs: readonly Input[], values: Values): void {
  if (inputs.length === 0) unsupported();
  const [extra, repeated] = [values.length - inputs.length, inputs.filter(({ repeats }) => repeats).length];
  if (extra < 0 || (extra > 0 && extra % repeated !== 0))
    throw new HttpError(400, `The values must be: ${inputs.map(({ name }) => name).join(', ')}.`);
  if (values.some(({ length }) => length > client.valueBytesMax))
    throw new HttpError(400, `A value may have at most ${client.valueBytesMax} bytes (value-max-len).`);
}

function typeNamed(name: string): KeyType {
  return KEY_TYPES.get(name) ?? unsupported();
}

function unsupported(): never {
  throw new HttpError(400, 'This change is not possible for this type.');
}

function outdated(): HttpError {
  return new HttpError(412, 'The key has changed since it was shown. Nothing was written.');
}
