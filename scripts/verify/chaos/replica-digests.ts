/** Checks that replicas are byte-identical by comparing the digests of each node's local data. */
import calculateSlot from 'cluster-key-slot';
import { type Partition, SLOT_COUNT, slotsOf } from '../../../cluster/ring/slots.js';
import { ownersOf } from '../../harness/processes/key-owners.js';
import { sendCommand } from '../../harness/processes/send-command.js';

const KEYS_PER_REQUEST = 200;
const EMPTY_DIGEST = /^0+$/;

const keysBySlot = new Map<number, string>();
let keysTried = 0;

function keyInSlot(slot: number): string {
  for (; ; keysTried++) {
    const key = keysBySlot.get(slot);
    if (key !== undefined) return key;
    keysBySlot.set(calculateSlot(`${keysTried}`), `${keysTried}`);
  }
}

/** A key whose replicas differ, with each primary's digest by port. */
export interface Difference {
  readonly key: string;
  readonly digests: ReadonlyMap<number, string>;
}

/** The primaries of each slot, identified by client port. */
export class Primaries {
  readonly #bySlot: readonly (readonly number[])[];

  /** The serialized mapping, for comparing the views of two nodes. */
  readonly text: string;
  /** The smallest number of primaries of any slot. */
  readonly countMin: number;

  private constructor(bySlot: readonly (readonly number[])[], text: string) {
    this.#bySlot = bySlot;
    this.text = text;
    this.countMin = Math.min(...bySlot.map((ports) => ports.length));
  }

  /** Queries the node at `port`. Primaries that it cannot reach are left out. */
  static async of(port: number): Promise<Primaries> {
    const count = (await ownersOf(port, [keyInSlot(SLOT_COUNT - 1)]))[0].partition + 1;
    const ranges = Array.from({ length: count }, (_, partition) => slotsOf(partition as Partition, count));
    const owners = await ownersOf(
      port,
      ranges.map(({ first }) => keyInSlot(first)),
    );
    const bySlot = ranges.flatMap(({ first, last }, at) =>
      Array.from({ length: last - first + 1 }, () => owners[at].ports),
    );
    return new Primaries(bySlot, JSON.stringify(bySlot));
  }

  of(key: string): readonly number[] {
    return this.#bySlot[calculateSlot(key)] ?? [];
  }
}

/** Returns the keys whose primaries have different digests. Rejects if a node does not respond. */
export async function differences(primaries: Primaries, keys: readonly string[]): Promise<Difference[]> {
  const keysOf = new Map<number, string[]>();
  for (const key of keys) {
    for (const port of primaries.of(key)) {
      const own = keysOf.get(port);
      if (own === undefined) keysOf.set(port, [key]);
      else own.push(key);
    }
  }
  const found = new Map<string, Map<number, string>>(keys.map((key) => [key, new Map()]));
  await Promise.all(
    [...keysOf].map(async ([port, own]) => {
      for (let at = 0; at < own.length; at += KEYS_PER_REQUEST) {
        const batch = own.slice(at, at + KEYS_PER_REQUEST);
        const digests = await digestsAt(port, batch);
        for (const [index, key] of batch.entries()) found.get(key)?.set(port, digests[index] ?? '');
      }
    }),
  );
  return [...found].flatMap(([key, digests]) => (new Set(digests.values()).size > 1 ? [{ key, digests }] : []));
}

async function digestsAt(port: number, keys: readonly string[]): Promise<string[]> {
  const reply = await sendCommand(port, 'DEBUG', 'DIGEST-VALUE', ...keys);
  if (!Array.isArray(reply)) throw new Error(`port ${port} answers DEBUG DIGEST-VALUE with ${String(reply)}`);
  return reply.map(String);
}

export function differenceText({ key, digests }: Difference): string {
  const held = [...digests].map(
    ([port, digest]) => `${port} ${EMPTY_DIGEST.test(digest) ? 'nothing' : digest.slice(0, 8)}`,
  );
  return `replicas differ: ${key}: ${held.join(', ')}`;
}
