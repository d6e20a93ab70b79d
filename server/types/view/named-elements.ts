/** The changes of the types whose elements have a unique name, which is their first value. */

import { escaped } from './escaping.js';
import type { Input } from './forms.js';
import { HttpError } from './http-error.js';
import type { Command, KeyType, OpenKey, Values } from './key-type.js';
import { QUOTED_BYTES_MAX } from './limits.js';

interface NamedElements extends Required<Pick<KeyType, 'writer' | 'length' | 'listing' | 'read'>> {
  readonly name: string;
  readonly title: string;
  readonly element: string;
  readonly inputs: readonly Input[];
  readonly remover: string;
  /** Writes an element, which takes the place of `replaced`. By default, `writer` gets the values in order. */
  put?(at: OpenKey, values: Values, replaced?: Buffer): Promise<Command[]>;
}

export function namedElements({ name, title, element, inputs, remover, put, ...type }: NamedElements): KeyType {
  const write = put ?? (async ({ key }, values) => [[type.writer, key, ...values]]);
  const remove = ({ key }: OpenKey, id: Buffer): Command[] => [[remover, key, id]];
  const requireFree = async (at: OpenKey, id: Buffer): Promise<void> => {
    const existing = await type.read(at, id);
    if (existing !== undefined) throw alreadyExists(inputs[0].name, existing[1], inputs[1]?.name);
  };
  return {
    ...type,
    form: { name, title, element, creates: inputs, adds: inputs, edits: inputs },
    create: (at, values) => write(at, values),
    async add(at, values) {
      await requireFree(at, values[0]);
      return write(at, values);
    },
    async edit(at, values, id) {
      if (values[0].equals(id)) return write(at, values, id);
      await requireFree(at, values[0]);
      // Removing the only element first would delete the key, and its TTL.
      return [...(await write(at, values, id)), ...remove(at, id)];
    },
    remove,
  };
}

export function alreadyExists(what: string, value: Buffer | undefined, valueName = 'value'): HttpError {
  if (value === undefined) return new HttpError(409, `This ${what} already exists.`);
  const quoted = escaped(value.toString('latin1', 0, QUOTED_BYTES_MAX)) + (value.length > QUOTED_BYTES_MAX ? ' …' : '');
  return new HttpError(409, `This ${what} already exists. Its ${valueName} is: ${quoted}`);
}

/** The result of `KeyType.read`, from the reply of a command such as `HGET`. */
export function withName(id: Buffer, reply: unknown): Values | undefined {
  return Buffer.isBuffer(reply) ? [id, reply] : undefined;
}
