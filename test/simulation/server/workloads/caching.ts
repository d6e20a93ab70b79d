/**
 * Clients cache what they read while others write. Once the writes have ended, every stale entry must be invalidated.
 * On a healthy cluster, a client gets no more invalidations of a key than there were writes.
 */
import { ROUND_MS_MAX } from '../../../../cluster/services/tracking/limits.js';
import { type Client, type Command, itemsOf, stringsOf } from '../client.js';
import type { Words } from '../order/model-database.js';
import { randomCommands } from '../order/random-commands.js';
import { isRead, keysOf, normalized } from '../order/redis-model.js';
import { scriptOf } from '../order/scripts.js';
import type { Fault } from '../reply-checker.js';
import type { Stage, Workload } from '../stage.js';

const ROUNDS = 3;
const READS_PER_ROUND = 5;
const THINK_US_MAX = 4_000;
const INVALIDATION_US_MAX = 1_000_000;
/** For a node to notice a failure. */
const DETECTION_US_MAX = 6_000_000;
const MODES: readonly Command[] = [[], [], ['BCAST'], ['OPTOUT'], ['NOLOOP']];

/** Returns the reply to the command itself. */
type Send = (client: Client, words: Words) => Promise<unknown>;
const plainly: Send = async (client, words) => (await client.call(...words)).raw;
const inTransaction: Send = async (client, words) => itemsOf((await client.multi([words])).raw)[0];
const inScript: Send = async (client, words) =>
  itemsOf((await client.call(...scriptOf([words], keysOf(words)))).raw)[0];

/** Has at most one read in flight. */
class Cache {
  /** The reply to each read, or undefined while it is awaited. */
  readonly entries = new Map<Words, string | undefined>();
  /** The keys of all invalidations. */
  readonly named: string[] = [];
  isTracking = false;

  /** With RESP2, `listener` is a second connection. */
  constructor(
    readonly client: Client,
    readonly listener: Client,
  ) {
    listener.onPush = (push) => this.#invalidate(push.at(-1));
  }

  /** Resolves to whether the listener was found. */
  async track(mode: Command): Promise<boolean> {
    const { client, listener } = this;
    const start = listener === client ? ['HELLO', 3] : ['SUBSCRIBE', '__redis__:invalidate'];
    const [id] = await listener.pipeline([['CLIENT', 'ID'], start]);
    if (id.isLost) return false;
    const redirect = listener === client ? [] : ['REDIRECT', `${id.value}`];
    const { error = '' } = await client.call('CLIENT', 'TRACKING', 'ON', ...mode, ...redirect);
    this.isTracking = error === '';
    return !error.startsWith('ERR The client ID ');
  }

  async read(words: Words, send: Send): Promise<void> {
    if (!this.isTracking || this.entries.has(words)) return;
    this.entries.set(words, undefined);
    const reply = await send(this.client, words);
    if (reply instanceof Error) this.entries.delete(words);
    else if (this.entries.has(words)) this.entries.set(words, textOf(words, reply));
  }

  #invalidate(keys: unknown): void {
    this.named.push(...stringsOf(keys));
    // On one connection, an invalidation says nothing about a reply that follows it.
    const keepsAwaited = this.listener === this.client && this.client.awaited !== undefined;
    for (const [words, reply] of this.entries) {
      const isNamed = keys === null || keysOf(words).some((key) => stringsOf(keys).includes(key));
      if (isNamed && !(keepsAwaited && reply === undefined)) this.entries.delete(words);
    }
  }
}

/** The same for both protocol versions. */
function textOf(words: Words, reply: unknown): string {
  return `${normalized(words, reply)}`;
}

export function caching(stage: Stage): Workload {
  const { random } = stage;

  const openCache = async (): Promise<Cache> => {
    const startUs = stage.nowUs;
    const mode = random.pick(MODES);
    // `BCAST` would reveal the names of keys that the restricted user may not read.
    const client = await (mode.includes('BCAST') ? stage.connect() : stage.connectUser());
    const cache = new Cache(client, random.chance(0.6) ? client : await stage.connect());
    const separates = ({ kind, victim }: Fault): boolean =>
      kind !== 'full disk' && (victim === client.machine || victim === cache.listener.machine);
    if (!(await cache.track(mode)) && !stage.faultsSince(startUs).some(separates))
      stage.report(`missing client: ${client.machine.host} cannot redirect to ${cache.listener.machine.host}`);
    return cache;
  };
  const repeat = async (count: number, action: () => Promise<unknown>): Promise<void> => {
    for (let left = count; left > 0; left--) await stage.sleep(random.below(THINK_US_MAX)).then(action);
  };
  /** A command with many elements is written in steps, and replicas report each. */
  const stepsOf = ({ length }: Words): number =>
    Math.max(1, Math.ceil((length - 2) / (stage.configuration.thresholds.writeRowsPerStep ?? Infinity)));
  const isClosed = async ({ client, listener }: Cache): Promise<boolean> =>
    (await Promise.all([client.call('PING'), listener.call('PING')])).some(({ isLost }) => isLost);
  const checkEntries = async (cache: Cache, reader: Client, startUs: number): Promise<void> => {
    const { entries, client } = cache;
    for (const [words, cached] of entries) {
      const reply = await reader.call(...words);
      // During a fault, the reader may be the one that misses a write.
      const mayBeBehind = !stage.isHealthySince(startUs) && !stage.isOrdered;
      if (mayBeBehind || (reply.error !== undefined && !reply.error.startsWith('WRONGTYPE'))) continue;
      const current = textOf(words, reply.raw);
      const isFresh = (): boolean => cached === current || !entries.has(words);
      await stage.until(isFresh, INVALIDATION_US_MAX);
      if (!stage.isHealthySince(startUs)) await stage.until(isFresh, DETECTION_US_MAX);
      if (!isFresh() && !(await isClosed(cache)) && !isFresh())
        stage.report(
          `stale cache: ${words.join(' ')} is ${current}, but a client of ${client.machine.host} has ${cached}`,
        );
    }
  };

  const step = async (writer: Client): Promise<void> => {
    const startUs = stage.nowUs;
    const keys = stage.keys('t', 2);
    const drawn = Array.from({ length: 30 }, randomCommands(random, keys));
    const reads = [...drawn.filter(isRead), ['GET', keys[0]]].slice(0, 3);
    const writes = [...drawn.filter((words) => !isRead(words)), ['DEL', keys[0]]];
    const forms = [plainly, ...stage.someOf([plainly, inTransaction, inScript])];
    const caches = await Promise.all([openCache(), openCache()]);
    const clients = [writer, ...caches.flatMap(({ client, listener }) => [client, listener])];
    for (const client of clients) client.mixesTypes = true;
    const written: string[] = [];
    let slowestUs = 0;
    const send: Send = async (client, words) => {
      const sentUs = stage.nowUs;
      if (client === writer) for (let left = stepsOf(words); left > 0; left--) written.push(...keysOf(words));
      const reply = await random.pick(forms)(client, words);
      slowestUs = Math.max(slowestUs, stage.nowUs - sentUs);
      return reply;
    };
    for (let left = ROUNDS; left > 0; left--) {
      await Promise.all([
        repeat(random.between(1, 2), () => send(writer, random.pick(writes))),
        ...caches.map((cache) => repeat(READS_PER_ROUND, () => cache.read(random.pick(reads), send))),
      ]);
      await Promise.all(caches.map((cache) => checkEntries(cache, writer, startUs)));
    }
    // An invalidation waits only so long for a replica or a reply.
    const isPrompt = slowestUs < ROUND_MS_MAX * 1_000;
    for (const key of isPrompt && stage.isHealthySince(startUs) && !stage.movesLeaders ? keys : []) {
      const count = (all: readonly string[]): number => all.filter((name) => name === key).length;
      for (const { named, client } of caches.filter(({ named }) => count(named) > count(written)))
        stage.report(
          `repeated invalidation: ${count(named)} of ${key} at ${client.machine.host}, after ${count(written)} writes`,
        );
    }
    for (const client of clients) client.close();
  };
  return { step };
}
