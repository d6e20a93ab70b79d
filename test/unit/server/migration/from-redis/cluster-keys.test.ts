/**
 * Tests keys that migrate back and forth between two Redis masters whose replication streams interleave arbitrarily.
 */
import test from 'ava';
import * as fc from 'fast-check';
import { type HashSlot, slotOf } from '../../../../../cluster/ring/slots.js';
import type { NodeClient, NodeReply } from '../../../../../server/client/node-client.js';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { ClusterKeys } from '../../../../../server/migration/from-redis/cluster-keys.js';
import { Replay } from '../../../../../server/migration/from-redis/replay.js';
import { type SourceCommand, wordsOf } from '../../../../../server/migration/from-redis/source-parser.js';
import { ClusterTarget } from '../../../../../server/migration/from-redis/target.js';
import { type DbKey, TouchedKeys } from '../../../../../server/migration/from-redis/touched-keys.js';
import type { ReadValue, ValueReader } from '../../../../../server/migration/from-redis/value-reader.js';
import type { KeyImport } from '../../../../../server/migration/import-export/import-keys.js';
import { byMode, SEED } from '../../../../run-mode.js';

const KEYS = ['{a}1', '{a}2', '{b}1'];
const slotOfName = (key: string): HashSlot => slotOf(Buffer.from(key));

class Master {
  readonly counts = new Map<string, number>();
  /** Commands that were sent but not yet delivered. */
  readonly stream: SourceCommand[] = [];
  readonly reader: ValueReader;
  readonly replay: Replay;
  #offset = 0;

  constructor(port: number, { target, keys, masters }: Fixture) {
    const read = async (key: DbKey): Promise<ReadValue> => {
      const count = this.counts.get(String(key.name));
      if (masters[1 - port].counts.has(String(key.name))) throw new Error(`ASK 0 127.0.0.1:${1 - port}`);
      const payload = count === undefined ? undefined : appendFooter([Buffer.of(0, count)]);
      return { key, payload, expiryMs: 0, offset: this.#offset };
    };
    this.reader = { address: { host: '127.0.0.1', port }, read } as unknown as ValueReader;
    const parts = { target, keys: new TouchedKeys(async () => []), reader: this.reader, shard: keys.viewFor(this) };
    this.replay = new Replay(parts, { offset: 0, db: 0, maybeAppliedUntil: 0 });
  }

  onRefetched(value: ReadValue): void {
    this.replay.onRefetched(value);
  }

  write(...words: string[]): void {
    run(this.counts, words);
    const bytes = Buffer.from(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`);
    this.#offset += bytes.length;
    this.stream.push({ kind: 'command', name: words[0], bytes, end: this.#offset });
  }

  async deliver(count: number): Promise<void> {
    for (const command of this.stream.splice(0, count)) await this.replay.push(command);
  }
}

class Fixture {
  readonly ours = new Map<string, number>();
  readonly masters: Master[] = [];
  readonly keys = new ClusterKeys(() => this.masters);
  readonly target: ClusterTarget;
  #queue: string[][] | undefined;

  constructor() {
    const client = {
      isOpen: true,
      call: async (...words: unknown[]) => this.#reply(words.map(String)),
      callRaw: async (bytes: Buffer) => this.#reply(wordsOf({ bytes }).map(String)),
    } as unknown as NodeClient;
    const keys = {
      take: async ({ name, value }: { name: Buffer; value: Buffer }) => this.ours.set(String(name), value[0]),
      end: async () => undefined,
    } as unknown as KeyImport;
    this.target = Object.assign(new ClusterTarget(async () => client), { keys: async () => keys });
    this.masters.push(new Master(0, this), new Master(1, this));
    for (const key of KEYS) this.keys.slots.assign(slotOfName(key), this.masters[0]);
  }

  #reply(words: string[]): NodeReply {
    if (words[0] === 'MULTI') this.#queue = [];
    else if (words[0] === 'EXEC') {
      const queue = this.#queue ?? [];
      this.#queue = undefined;
      return queue.map((each) => run(this.ours, each));
    } else if (this.#queue === undefined) return run(this.ours, words);
    else this.#queue.push(words);
    return Buffer.from('QUEUED');
  }
}

function run(counts: Map<string, number>, [name, key, ...rest]: readonly string[]): number {
  if (name === 'incr') counts.set(key, (counts.get(key) ?? 0) + 1);
  if (name === 'restore-asking') counts.set(key, Number(rest[1]));
  if (name.toLowerCase() === 'del') for (const each of [key, ...rest]) counts.delete(each);
  return 1;
}

const event = fc.record({
  what: fc.constantFrom('incr', 'incr', 'del', 'move', 'deliver', 'deliver', 'rest', 'settle', 'arrive'),
  key: fc.constantFrom(...KEYS),
  at: fc.constantFrom(0, 1),
});

test("every key converges to the source's value in any interleaving of the masters' streams", async (t) => {
  const property = fc.property(fc.array(event, { maxLength: 60, size: 'max' }), async (events) => {
    const { masters, ours, keys } = new Fixture();
    const catchUp = async (): Promise<void> => {
      for (const master of masters) await master.deliver(master.stream.length);
      for (const { replay } of masters) await replay.settle();
    };
    for (const { what, key, at } of events) {
      const master = masters[at];
      const holder = masters.find(({ counts }) => counts.has(key)) ?? master;
      if (what === 'incr' || what === 'del') holder.write(what, key);
      else if (what === 'deliver') await master.deliver(1);
      else if (what === 'rest' || what === 'settle') await master.replay[what]();
      else if (what === 'arrive') {
        await catchUp();
        keys.slots.assign(slotOfName(key), holder);
      } else if (holder !== master) {
        master.write('restore-asking', key, '0', `${holder.counts.get(key)}`);
        holder.write('del', key);
      }
    }
    await catchUp();
    t.deepEqual(new Map([...ours].sort()), new Map(masters.flatMap(({ counts }) => [...counts]).sort()));
  });
  await fc.assert(property, { numRuns: byMode(150, 2000), seed: SEED });
});
