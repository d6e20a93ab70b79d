/**
 * "A change of one key is atomic" and "What is deleted stays deleted". Each command adds or removes a whole group of
 * unique members, so a collection must never show part of a group.
 */
import { type Client, type Command, type Reply, stringsOf } from '../client.js';
import { hasFreshReads } from '../configuration.js';
import type { Stage, Workload } from '../stage.js';

interface CollectionType {
  add(key: string, members: readonly string[]): Command;
  readonly remove: string;
  read(key: string): Command;
  readonly sample: string;
}

const SET: CollectionType = {
  add: (key, members) => ['SADD', key, ...members],
  remove: 'SREM',
  read: (key) => ['SMEMBERS', key],
  sample: 'SRANDMEMBER',
};
const HASH: CollectionType = {
  add: (key, members) => ['HSET', key, ...members.flatMap((member) => [member, 1])],
  remove: 'HDEL',
  read: (key) => ['HKEYS', key],
  sample: 'HRANDFIELD',
};
const SORTED_SET: CollectionType = {
  add: (key, members) => ['ZADD', key, ...members.flatMap((member) => [1, member])],
  remove: 'ZREM',
  read: (key) => ['ZRANGE', key, 0, -1],
  sample: 'ZRANDMEMBER',
};
const GROUP_SIZES = [1, 1, 3, 10, 20];

/** A command, whose reply is undefined while it is in flight. */
interface Attempt {
  readonly sentUs: number;
  reply?: Reply;
}

interface Group {
  readonly name: string;
  readonly members: readonly string[];
  readonly addition: Attempt;
  readonly removals: Attempt[];
}

class Collection {
  readonly #groups: Group[] = [];
  readonly #deletions: Attempt[] = [];

  constructor(
    private readonly stage: Stage,
    private readonly key: string,
    private readonly type: CollectionType,
  ) {}

  add(client: Client, size: number): Promise<void> {
    const name = this.stage.unique('g');
    const members = Array.from({ length: size }, (_, at) => `${name}.${at}`);
    const addition = { sentUs: this.stage.nowUs };
    this.#groups.push({ name, members, addition, removals: [] });
    return this.#send(client, addition, this.type.add(this.key, members));
  }

  remove(client: Client): Promise<void> {
    const { members, removals } = this.stage.random.pick(this.#groups);
    const removal = { sentUs: this.stage.nowUs };
    removals.push(removal);
    return this.#send(client, removal, [this.type.remove, this.key, ...members]);
  }

  delete(client: Client): Promise<void> {
    const deletion = { sentUs: this.stage.nowUs };
    this.#deletions.push(deletion);
    return this.#send(client, deletion, ['DEL', this.key]);
  }

  /** The replies are not checked, but they enter the trace, and must therefore depend only on the seed. */
  sample(client: Client): Promise<unknown> {
    return client.pipeline([[this.type.sample, this.key, 2], ['RANDOMKEY']]);
  }

  async violations(client: Client): Promise<string[]> {
    const read = await client.call(...this.type.read(this.key));
    if (read.outcome !== 'ok') return [];
    const present = new Set(stringsOf(read.value));
    const found = this.#groups.flatMap((group) => {
      const count = group.members.filter((member) => present.delete(member)).length;
      const kind = this.#violation(group, count, read);
      return kind === undefined ? [] : `${kind}: ${this.key} has ${count} of ${group.members.length} of ${group.name}`;
    });
    return present.size === 0 ? found : [...found, `invented value: ${this.key} has ${[...present]}`];
  }

  #violation({ members, addition, removals }: Group, count: number, read: Reply): string | undefined {
    const attempts = [...removals, ...this.#deletions];
    const isRemoved = attempts.some((each) => precedes(addition, each.sentUs) && precedes(each, read.sentUs));
    if (count > 0 && isRemoved) return 'deleted members returned';
    if (count > 0 && count < members.length) return 'partial command';
    if (count > 0) return addition.reply?.outcome === 'refused' ? 'refused but applied' : undefined;
    const mayBeRemoved = attempts.some((each) => each.reply?.outcome !== 'refused' && !precedes(each, addition.sentUs));
    return precedes(addition, read.sentUs) && !mayBeRemoved ? 'lost write' : undefined;
  }

  async #send(client: Client, attempt: Attempt, command: Command): Promise<void> {
    const isInMulti = this.stage.random.chance(0.15);
    attempt.reply = await (isInMulti ? client.multi([command]) : client.call(...command));
  }
}

function precedes({ reply }: Attempt, atUs: number): boolean {
  return reply?.outcome === 'ok' && reply.endedUs <= atUs;
}

export function collections(stage: Stage): Workload {
  const { random } = stage;
  const all = stage
    .keys('s', random.between(1, 3))
    .map((key) => new Collection(stage, key, random.pick([SET, SET, HASH, SORTED_SET])));
  // A removal covers only the members that its leader knows.
  const actions = [
    'add',
    'add',
    'add',
    'add',
    'read',
    'sample',
    ...(stage.isOrdered ? ['remove', 'replace', 'replace'] : []),
  ];

  const read = async (client: Client, collection: Collection): Promise<void> => {
    const sentUs = stage.nowUs;
    const violations = await collection.violations(client);
    if (!hasFreshReads(stage.configuration) || !stage.isHealthySince(sentUs)) return;
    for (const violation of violations) stage.report(violation);
  };

  return {
    prepare: (client) => Promise.all(all.map((collection) => collection.add(client, random.pick(GROUP_SIZES)))),
    async step(client) {
      const [collection, action] = [random.pick(all), random.pick(actions)];
      if (action === 'read') return read(client, collection);
      if (action === 'sample') return collection.sample(client);
      if (action === 'remove') return collection.remove(client);
      if (action === 'replace') await collection.delete(client);
      return collection.add(client, random.pick(GROUP_SIZES));
    },
    check: async (client) => (await Promise.all(all.map((collection) => collection.violations(client)))).flat(),
  };
}
