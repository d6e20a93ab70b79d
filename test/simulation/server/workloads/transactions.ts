/**
 * "A transaction is one step". Transactions append unique values to lists and strings, and read them, through `MULTI`,
 * `WATCH`, scripts and single commands.
 */
import { createHash } from 'node:crypto';
import { atomicityViolations, isolationViolations, type Operation, type Transaction } from '../append-checker.js';
import { type Client, type Command, itemsOf, type Reply, stringsOf, tokensOf } from '../client.js';
import { hasFreshReads } from '../configuration.js';
import type { Stage, Workload } from '../stage.js';

/** The arguments are commands, each preceded by its number of words. */
const RUN_ARGUMENTS = `local replies, at = {}, 1
while ARGV[at] do
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
end
return replies`;
/** A script of its own, because a node learns for each script whether it declares its keys. */
const RUN_UNDECLARED = `-- undeclared\n${RUN_ARGUMENTS}`;
const RUN_ARGUMENTS_SHA = createHash('sha1').update(RUN_ARGUMENTS).digest('hex');

const FORMS = ['multi', 'multi', 'eval', 'evalsha', 'undeclared', 'single'] as const;
const STRING_SHARES = [0, 0.5, 1];

/** An append, or a read if `value` is undefined. */
interface Planned {
  readonly key: string;
  readonly value: string | undefined;
}

export function undeclaredScripts(stage: Stage): Workload {
  // With two leaders only lists can be checked, so a run on strings would check nothing.
  return transactions(stage, ['undeclared'], stage.isOrdered ? STRING_SHARES : [0]);
}

export function transactions(
  stage: Stage,
  allowed: readonly (typeof FORMS)[number][] = FORMS,
  stringShares = STRING_SHARES,
): Workload {
  const { random } = stage;
  const keys = stage.keys('t', random.between(2, 5));
  const stringShare = random.pick(stringShares);
  const strings = new Set(keys.filter(() => random.chance(stringShare)));
  const forms = stage.someOf(allowed);
  const history: Transaction[] = [];

  const commandOf = ({ key, value }: Planned): Command => {
    if (strings.has(key)) return value === undefined ? ['GET', key] : ['APPEND', key, `${value},`];
    return value === undefined ? ['LRANGE', key, 0, -1] : ['RPUSH', key, value];
  };
  const readOf = (key: string, reply: unknown): Operation & { kind: 'read' } => ({
    kind: 'read',
    key,
    values: strings.has(key) ? tokensOf(reply) : stringsOf(reply),
  });
  const plan = (name: string, length: number, appendShare: number): Planned[] =>
    Array.from({ length }, (_, at) => ({
      key: random.pick(keys),
      value: random.chance(appendShare) ? `${name}.${at}` : undefined,
    }));

  const record = (name: string, planned: readonly Planned[], reply: Reply, watched: Operation[] = []): void => {
    const outcome = reply.value === null ? 'refused' : reply.outcome;
    const operations = planned.flatMap(({ key, value }, at): Operation | [] => {
      if (value !== undefined) return { kind: 'append', key, value };
      return outcome === 'ok' ? readOf(key, itemsOf(reply.value)[at]) : [];
    });
    const { sentUs, endedUs } = reply;
    history.push({ name, outcome, operations: [...(outcome === 'ok' ? watched : []), ...operations], sentUs, endedUs });
  };

  const send = (client: Client, form: (typeof FORMS)[number], planned: readonly Planned[]): Promise<Reply> => {
    const commands = planned.map(commandOf);
    if (form === 'single') return client.call(...commands[0]);
    if (form === 'multi') return client.multi(commands);
    const named = [...new Set(planned.map(({ key }) => key))];
    const declared = form === 'undeclared' ? named.slice(0, random.below(2)) : named;
    const script = { eval: RUN_ARGUMENTS, evalsha: RUN_ARGUMENTS_SHA, undeclared: RUN_UNDECLARED }[form];
    const words = commands.flatMap((command) => [command.length, ...command]);
    return client.call(form === 'evalsha' ? 'EVALSHA' : 'EVAL', script, declared.length, ...declared, ...words);
  };

  const transact = async (client: Client): Promise<void> => {
    const name = stage.unique('T');
    const form = random.pick(forms);
    const planned = form === 'single' ? plan(name, 1, 1) : plan(name, random.between(2, 5), 0.65);
    record(name, planned, await send(client, form, planned));
  };

  /** If `EXEC` succeeds, the key still had the value that was read after `WATCH`, unless that read was stale. */
  const watchAndTransact = async (client: Client): Promise<void> => {
    const name = stage.unique('T');
    const key = random.pick(keys);
    const [watch, read] = await client.pipeline([['WATCH', key], commandOf({ key, value: undefined })]);
    if (watch.outcome !== 'ok' || read.outcome !== 'ok') return;
    const isFresh = hasFreshReads(stage.configuration) && stage.isHealthySince(watch.sentUs);
    const planned = plan(name, random.between(1, 3), 1);
    record(name, planned, await send(client, 'multi', planned), isFresh ? [readOf(key, read.value)] : []);
  };

  return {
    prepare: (client) => client.call('SCRIPT', 'LOAD', RUN_ARGUMENTS),
    async step(client) {
      for (let left = random.between(1, 2); left > 0; left--) {
        if (random.chance(0.15)) return watchAndTransact(client);
        await Promise.all(Array.from({ length: random.pick([1, 1, 2, 3]) }, () => transact(client)));
      }
    },
    async check(client) {
      const replies = await client.pipeline(keys.map((key) => commandOf({ key, value: undefined })));
      const lists = new Map(keys.map((key, at) => [key, readOf(key, replies[at].value).values]));
      if (stage.isOrdered) {
        const broken = atomicityViolations(history, lists);
        return broken.length > 0 ? broken : isolationViolations(history, lists);
      }
      // Two leaders of a string create siblings, of which `GET` returns only one. Lists merge.
      const onLists = history.map((each) => ({
        ...each,
        operations: each.operations.filter(({ key }) => !strings.has(key)),
      }));
      return atomicityViolations(onLists, new Map([...lists].filter(([key]) => !strings.has(key))));
    },
  };
}
