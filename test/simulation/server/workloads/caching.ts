/**
 * Clients cache what they read while others write. Once the writes have ended, every stale entry must be invalidated.
 */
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
    const redirect = listener === client ? [] : ['REDIRECT', `${id.value}`];
    const { error = '' } = await client.call('CLIENT', 'TRACKING', 'ON', ...mode, ...redirect);
    return !error.startsWith('ERR The client ID ');
  }

  async read(words: Words, send: Send): Promise<void> {
    if (this.entries.has(words)) return;
    this.entries.set(words, undefined);
    const reply = await send(this.client, words);
    if (reply instanceof Error) this.entries.delete(words);
    else if (this.entries.has(words)) this.entries.set(words, textOf(words, reply));
  }

  #invalidate(keys: unknown): void {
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
  const checkEntries = async ({ entries, client }: Cache, reader: Client, startUs: number): Promise<void> => {
    for (const [words, cached] of entries) {
      const current = textOf(words, await plainly(reader, words));
      const isExcused = (): boolean => cached === current || !entries.has(words) || !stage.isHealthySince(startUs);
      await stage.until(isExcused, INVALIDATION_US_MAX);
      if (!isExcused())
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
    for (let left = ROUNDS; left > 0; left--) {
      await Promise.all([
        repeat(random.between(1, 2), () => random.pick(forms)(writer, random.pick(writes))),
        ...caches.map((cache) => repeat(READS_PER_ROUND, () => cache.read(random.pick(reads), random.pick(forms)))),
      ]);
      await Promise.all(caches.map((cache) => checkEntries(cache, writer, startUs)));
    }
    for (const client of clients) client.close();
  };
  return { step };
}
