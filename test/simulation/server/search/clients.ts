/** The clients of one site: writers, searchers, and an operator who flushes, swaps and replaces the index. */
import { readDocument } from '../../../../server/search/feed/read-document.js';
import type { Machine } from '../../world/machine.js';
import { type Client, type Command, itemsOf, type Outcome, type Reply, stringsOf } from '../client.js';
import { stallLink } from '../faults.js';
import type { Stage } from '../stage.js';
import { defined, type SearchChecker } from './checker.js';
import type { Model, States } from './model.js';
import { parsedState } from './oracle.js';
import { drawSchema, drawSearch, FIELD_NAMES, INDEX } from './random-requests.js';
import { deletionOf, drawCreation, drawWrites, type Write } from './random-writes.js';
import { fieldsOf, type State, withFields } from './values.js';

const THINK_US_MAX = 2_500;
const HOT_KEYS = 4;
const FLICKERS = 3;
const COUNTS: readonly Command[] = [
  ['FT.INFO', INDEX],
  ['FT.SEARCH', INDEX, '*', 'NOCONTENT'],
];
const IN_DOUBT = /^INDOUBT |may still persist/;
const OPERATIONS = ['replace', 'delete documents', 'flush', 'swap'] as const;

/** An error of the whole request means that nothing was written, unless it says otherwise. */
function outcomeOf({ raw, isLost }: Reply): Outcome {
  if (isLost || [raw].flat().some((item) => item instanceof Error && IN_DOUBT.test(item.message))) return 'unknown';
  return raw instanceof Error ? 'refused' : 'ok';
}

export class SearchClients {
  #writesInFlight = 0;
  #isOperating = false;
  /** Database 1. */
  readonly #swapped = new Map<string, States>();

  /** `errorViolation` says why a search must not have failed. */
  constructor(
    readonly stage: Stage,
    readonly model: Model,
    private readonly checker: SearchChecker,
    private readonly errorViolation: (reply: Reply) => string | undefined,
  ) {
    stage.checksErrors = false;
  }

  /** Writes and searches at once, and then searches alone. */
  readonly burst = async (machines: readonly Machine[] = this.stage.origins): Promise<void> => {
    const { random, origins } = this.stage;
    const writers = Array.from({ length: random.between(1, 4) }, () => this.write(random.pick([machines, origins])));
    await Promise.all([...writers, this.search(machines, 3), this.search(origins, 2)]);
    if (random.chance(0.3)) await this.stage.sleep(random.below(70_000));
    await this.search(machines, 2);
  };

  async load(): Promise<void> {
    const { random } = this.stage;
    const keys = this.model.keys.filter(() => random.chance(0.8));
    await this.#withClient(this.stage.origins, (client) =>
      Promise.all(keys.map((key) => this.#send(client, [drawCreation(random, this.checker.schema.type, key)]))),
    );
  }

  write(machines: readonly Machine[], count = 4, keys = this.model.keys): Promise<void> {
    const { model, stage } = this;
    const { random } = stage;
    return this.#withClient(machines, async (client) => {
      for (let left = count; left > 0; left--) {
        await stage.sleep(random.below(THINK_US_MAX));
        const free = keys.filter((key) => model.isFree(key));
        if (free.length < 2 || this.#isOperating) return;
        const key = random.pick(random.chance(0.4) ? free.slice(0, HOT_KEYS) : free);
        const other = random.pick(free.filter((each) => each !== key));
        stallLink(stage);
        const { isLost } = await this.#send(
          client,
          drawWrites(random, this.checker.schema.type, key, other, model.nowMs),
        );
        if (isLost) return;
      }
    });
  }

  /** Creates and deletes a key, and counts the documents at `searcher`, which receives the writes `us` later. */
  flicker(writer: Machine, searcher: Machine, key: string, us: number): Promise<void> {
    const { checker, model, stage } = this;
    const { random } = stage;
    return this.#withClient([writer], (client) =>
      this.#withClient([searcher], async (reader) => {
        for (let left = FLICKERS; left > 0; left--) {
          const endUs = stage.nowUs + 1.5 * us;
          for (const write of [drawCreation(random, checker.schema.type, key), deletionOf(key)]) {
            await stage.sleep(random.between(us / 8, us / 4));
            if (model.isFree(key)) await this.#send(client, [write]);
          }
          while (stage.nowUs < endUs) {
            const { isLost } = await this.#check(reader, random.pick(COUNTS));
            if (isLost) return;
          }
        }
      }),
    );
  }

  search(machines: readonly Machine[], count: number): Promise<void> {
    const { checker, stage } = this;
    const { random } = stage;
    return this.#withClient(machines, async (client) => {
      for (let left = count; left > 0; left--) {
        await stage.sleep(random.below(THINK_US_MAX));
        const { schema } = checker;
        const command = random.chance(0.12) ? ['FT.INFO', INDEX] : ['FT.SEARCH', INDEX, ...drawSearch(random, schema)];
        if ((await this.#check(client, command)).isLost) return;
      }
    });
  }

  /** Creates the index, after `commands` have removed it. If anything fails, `settle` tries again. */
  async create(
    machines: readonly Machine[],
    schema = this.checker.schema,
    before?: (client: Client) => Promise<boolean>,
  ) {
    const { checker, stage } = this;
    checker.beginChange(stage.nowUs, schema);
    const isRemoved = before === undefined || (await this.#withClient(machines, before));
    const reply = isRemoved && (await this.#withClient(machines, (client) => client.call('FT.CREATE', ...schema.args)));
    if (reply && reply.outcome === 'ok') checker.endChanges(stage.nowUs);
  }

  /** Runs an operation on the whole index. Searches go on, but writers stop. */
  async operate(machines: readonly Machine[]): Promise<void> {
    const { checker, model, stage } = this;
    const { random } = stage;
    if (this.#isOperating || checker.isChanging || !model.isOrdered) return;
    this.#isOperating = true;
    await stage.until(() => this.#writesInFlight === 0);
    const { schema } = checker;
    const isSettled = model.keys.every((key) => model.current(key) !== undefined);
    const operation = isSettled ? random.pick(OPERATIONS) : 'replace';
    const next = random.chance(0.5) ? schema : defined(drawSchema(random, schema.type));
    const isIndexed = (key: string, state: State): boolean => parsedState(schema, key, state)?.document !== undefined;
    const removal = (command: Command, deletes: typeof isIndexed) => (client: Client) =>
      this.#onAllKeys(client, command, (key, state) => (deletes(key, state) ? undefined : state));
    if (operation === 'swap') await this.#withClient(machines, (client) => this.#swap(client));
    else if (operation === 'flush')
      await this.create(
        machines,
        next,
        removal([random.pick(['FLUSHALL', 'FLUSHDB'])], () => true),
      );
    else if (operation === 'delete documents')
      await this.create(machines, next, removal(['FT.DROPINDEX', INDEX, 'DD'], isIndexed));
    else
      await this.create(machines, next, async (client) => (await client.call('FT.DROPINDEX', INDEX)).outcome === 'ok');
    this.#isOperating = false;
  }

  /** Reads what the model does not know. The cluster must be healthy and idle, and its replicas equal. */
  async settle(): Promise<void> {
    const { checker, model, stage } = this;
    if (checker.isChanging) {
      await this.create(stage.origins, checker.schema, (client) => client.call('FT.DROPINDEX', INDEX).then(() => true));
      if (checker.isChanging) stage.report('the index cannot be created on a healthy cluster');
    }
    const unknown = model.keys.filter((key) => {
      const states = model.current(key)?.states;
      return states === undefined || states === 'any' || states.length > 1;
    });
    await this.#withClient(stage.origins, (client) => Promise.all(unknown.map((key) => this.#learn(client, key))));
    await this.#readWriteTimes();
  }

  async #learn(client: Client, key: string): Promise<void> {
    const [expiry, fieldExpiries, type, hash, json] = await client.pipeline([
      ['PEXPIRETIME', key],
      ['HPEXPIRETIME', key, 'FIELDS', FIELD_NAMES.length, ...FIELD_NAMES],
      ['TYPE', key],
      ['HGETALL', key],
      ['JSON.GET', key],
    ]);
    const deadlineOf = (ms: unknown): number | undefined => (Number(ms) > 0 ? Number(ms) : undefined);
    const expiresMs = deadlineOf(expiry.value);
    const words = stringsOf(hash.value);
    const fields = FIELD_NAMES.flatMap((name, at) => {
      const found = words.findIndex((word, position) => position % 2 === 0 && word === name);
      const field = { text: words[found + 1], expiresMs: deadlineOf(itemsOf(fieldExpiries.value)[at]) };
      return found < 0 ? [] : [[name, field] as const];
    });
    let state = withFields({ type: 'string', expiresMs }, fields);
    if (typeof json.value === 'string') state = { type: 'json', json: JSON.parse(json.value), expiresMs };
    else if (type.value === 'string') state = { type: 'string', expiresMs };
    this.model.learn(key, type.outcome === 'ok' ? [state] : 'any');
  }

  /** The removal of an expired field is a write, so the time of a hash with such deadlines stays unknown. */
  async #readWriteTimes(): Promise<void> {
    const { model, stage } = this;
    const server = stage.origins.flatMap((machine) => stage.cluster.serverOn(machine)?.server ?? [])[0];
    const index = server.search.registry.get(INDEX);
    const { definition } = this.checker.schema;
    const session = server.node.openSession();
    const reads = model.keys.map(async (key) => {
      const version = model.current(key);
      if (index === undefined || version === undefined || version.states === 'any' || version.writtenAt.has(definition))
        return;
      if (version.states.some((state) => fieldsOf(state).some(([, { expiresMs }]) => expiresMs !== undefined))) return;
      const read = await readDocument(server.node, session, index, key, []);
      if (read !== undefined && !('code' in read)) version.writtenAt.set(definition, read.writtenAt);
    });
    await Promise.all(reads);
  }

  async #swap(client: Client): Promise<boolean> {
    const { model } = this;
    const kept = model.keys.map((key) => model.current(key)?.states ?? 'any');
    const ends = model.keys.map((key) => model.beginReplacement(key, this.#swapped.get(key) ?? [undefined]));
    const outcome = outcomeOf(await client.call('SWAPDB', 0, 1));
    for (const [at, key] of model.keys.entries()) {
      ends[at](outcome);
      if (outcome !== 'refused') this.#swapped.set(key, outcome === 'ok' ? kept[at] : 'any');
    }
    return outcome === 'ok';
  }

  async #onAllKeys(client: Client, command: Command, change: (key: string, state: State) => State): Promise<boolean> {
    const { model } = this;
    const ends = model.keys.map((key) => model.begin([{ keys: [key], apply: ([state]) => [change(key, state)] }]));
    const isDone = (await client.call(...command)).outcome === 'ok';
    for (const end of ends) end(isDone ? 'ok' : 'unknown');
    if (command[0] === 'FLUSHALL') for (const key of model.keys) this.#swapped.set(key, isDone ? [undefined] : 'any');
    return isDone;
  }

  async #check(client: Client, command: Command): Promise<Reply> {
    const { schema } = this.checker;
    const reply = await client.call(...command);
    if (!reply.isLost) this.checker.add(reply, schema, reply.error && this.errorViolation(reply));
    return reply;
  }

  async #send(client: Client, writes: readonly Write[]): Promise<Reply> {
    const end = this.model.begin(writes);
    const commands = writes.map(({ command }) => command);
    this.#writesInFlight++;
    const reply = await (commands.length === 1 ? client.call(...commands[0]) : client.multi(commands));
    this.#writesInFlight--;
    end(outcomeOf(reply));
    return reply;
  }

  async #withClient<T>(machines: readonly Machine[], use: (client: Client) => Promise<T>): Promise<T> {
    const client = await this.stage.connect(machines);
    const result = await use(client);
    client.close();
    return result;
  }
}
