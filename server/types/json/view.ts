/** An element of a JSON document is any value in it. Its id is its path as a JSON array, such as `["users",0]`. */
import { JSON_TYPE } from '../../../cluster/types/json.js';
import type { Input } from '../view/forms.js';
import { HttpError } from '../view/http-error.js';
import type { KeyType, OpenKey, Page } from '../view/key-type.js';
import { PAGE_SIZE } from '../view/limits.js';
import { alreadyExists } from '../view/named-elements.js';
import { bytesOf } from '../view/replies.js';
import { JsonError } from './json-error.js';
import { parseJson, printJson } from './text.js';
import { isContainer, isObject, type Json } from './value.js';

type Step = string | bigint;

const VALUE: Input = { name: 'value', kind: 'json' };
/** The root and the items of arrays have an empty name, which is ignored. */
const MEMBER: readonly Input[] = [{ name: 'name', kind: 'line' }, VALUE];

export const json: KeyType = {
  form: {
    name: JSON_TYPE,
    title: 'JSON',
    element: 'value',
    isTree: true,
    creates: [{ ...VALUE, initial: '{}' }],
    adds: MEMBER,
    edits: MEMBER,
  },
  writer: 'JSON.SET',
  listing: { columns: ['path', 'value'], page: children },
  document: ({ client, key }) => client.call('JSON.GET', key),
  async read(at, id) {
    const steps = stepsOf(id);
    const [text, last] = [await textAt(at, steps), steps.at(-1)];
    return text && [Buffer.from(typeof last === 'string' ? last : ''), text];
  },
  canShift: (id) => stepsOf(id).some((step) => typeof step !== 'string'),
  create: async ({ key }, [value]) => [['JSON.SET', key, '$', value]],
  async add(at, [name, value], id) {
    const steps = stepsOf(id);
    const opening = (await textAt(at, steps))?.toString('latin1', 0, 1);
    if (opening === '[' && name.length === 0) return [['JSON.ARRAPPEND', at.key, pathOf(steps), value]];
    if (opening !== '{') throw new HttpError(409, 'The object or array no longer exists.');
    if (name.length === 0) throw new HttpError(400, 'A new member of an object needs a name.');
    return [['JSON.SET', at.key, pathOf(await freeMember(at, steps, name)), value]];
  },
  async edit(at, [name, value], id) {
    const steps = stepsOf(id);
    const [parentSteps, last] = [steps.slice(0, -1), steps.at(-1)];
    if (typeof last !== 'string' || last === String(name)) return [['JSON.SET', at.key, pathOf(steps), value]];
    await freeMember(at, parentSteps, name);
    // One write of the parent keeps the member's place, and cannot fail halfway.
    const parent = parsed(bytesOf(await textAt(at, parentSteps)));
    if (!isObject(parent) || !parent.names.includes(last)) throw new HttpError(412, 'This value no longer exists.');
    const index = parent.names.indexOf(last);
    const renamed = { names: parent.names.with(index, String(name)), values: parent.values.with(index, parsed(value)) };
    return [['JSON.SET', at.key, pathOf(parentSteps), printJson(renamed)]];
  },
  remove: ({ key }, id) => [['JSON.DEL', key, pathOf(stepsOf(id))]],
};

function parsed(text: Buffer): Json {
  try {
    return parseJson(text);
  } catch (error) {
    throw error instanceof JsonError ? new HttpError(400, error.message) : error;
  }
}

function stepsOf(id: Buffer): Step[] {
  const path = parsed(id);
  const isStep = (step: Json): step is Step => typeof step === 'string' || (typeof step === 'bigint' && step >= 0);
  if (isContainer(path) && path.values.every(isStep)) return path.values;
  throw new HttpError(400, 'A path must be an array of names and indexes.');
}

/** In a JSONPath, only quotes and backslashes have escapes. */
function pathOf(steps: readonly Step[]): string {
  const selectorOf = (step: Step) => (typeof step === 'string' ? `"${step.replaceAll(/["\\]/g, '\\$&')}"` : step);
  return `$${steps.map((step) => `[${selectorOf(step)}]`).join('')}`;
}

async function textAt({ client, key }: OpenKey, steps: readonly Step[]): Promise<Buffer | undefined> {
  const text = bytesOf(await client.call('JSON.GET', key, pathOf(steps))).subarray(1, -1);
  return text.length === 0 ? undefined : text;
}

/** Returns the path of a new member. Rejects if the member exists. */
async function freeMember(at: OpenKey, parent: readonly Step[], name: Buffer): Promise<Step[]> {
  if (!Buffer.from(String(name)).equals(name)) throw new HttpError(400, 'The name must be valid UTF-8.');
  const steps = [...parent, String(name)];
  const existing = await textAt(at, steps);
  if (existing !== undefined) throw alreadyExists('member', existing);
  return steps;
}

/** One row for each member or item of the root. */
async function children({ client, key }: OpenKey, cursor: string): Promise<Page> {
  const text = await client.call('JSON.GET', key);
  if (!Buffer.isBuffer(text)) return { rows: [], cursor: '' };
  const root = parseJson(text);
  if (!isContainer(root) || root.values.length === 0)
    return { rows: [{ cells: [Buffer.from('$'), text] }], cursor: '' };
  const first = Number(cursor);
  const labelOf = (at: number): Buffer => Buffer.from(`$[${JSON.stringify(root.names?.[at] ?? at)}]`);
  const values = root.values.slice(first, first + PAGE_SIZE);
  return {
    rows: values.map((value, at) => ({ cells: [labelOf(first + at), printJson(value)] })),
    cursor: first + PAGE_SIZE < root.values.length ? String(first + PAGE_SIZE) : '',
  };
}
