/** Builds seeded sequences of random commands, sent directly, in transactions and from scripts. */
import { REDIS_NAMES } from '../../../server/protocol/catalog/redis-commands.js';
import { Prng } from '../../simulation/world/prng.js';
import {
  EXCLUDED,
  makeDeterministic,
  NOT_IN_SCRIPTS,
  PrecisionGuard,
  READS_SCRIPT_CACHE,
  SENT_ALONE,
} from './determinism.js';
import { Grammar } from './grammar.js';
import { FIXTURES } from './vocabulary.js';

export type Command = readonly string[];

export interface Step {
  /** A `session` runs on its own connection, because its commands change how later ones are answered. */
  readonly mode: 'direct' | 'multi' | 'lua' | 'session';
  readonly commands: readonly Command[];
  /** For `lua`: the arguments of `EVAL` that precede the command. */
  readonly script?: Command;
}

/** Steps that are sent in one write. */
export interface Pipeline {
  /** Selects the node, modulo the number of nodes. */
  readonly node: number;
  readonly steps: readonly Step[];
}

export interface Sequence {
  readonly resp: 2 | 3;
  readonly pipelines: readonly Pipeline[];
}

/** The number of random commands in a sequence, not counting those that fill the keys and read them back. */
export const SEQUENCE_COMMANDS = 100;
/** Divisible by every cluster size up to four. */
const NODE_CHOICES = 12;
const SESSION = /subscribe$|^(?:multi|exec|discard|reset|client\|(?:reply|tracking|trackinginfo|caching|getredir))$/;
/** These groups have state that belongs to a connection or a node, so their sequences stay on one node. */
const STATEFUL_GROUPS = ['connection', 'transactions', 'scripting', 'server'];
const SCRIPTS = [
  'return redis.call(unpack(ARGV))',
  'return redis.pcall(unpack(ARGV))',
  'redis.setresp(3) return redis.call(unpack(ARGV))',
];
const SESSION_PROBES: readonly Command[] = [['PING'], ['ECHO', 'a'], ['NOSUCH']];

export const GRAMMARS: readonly Grammar[] = REDIS_NAMES.filter(
  (name) =>
    !EXCLUDED.some((pattern) => pattern.test(name)) && !REDIS_NAMES.some((other) => other.startsWith(`${name}|`)),
)
  .toSorted()
  .map((name) => new Grammar(name));

/** Returns the sequence with this seed. It concentrates on up to three command groups, so that commands interact. */
export function randomSequence(seed: number, grammars: readonly Grammar[]): Sequence {
  const prng = new Prng(seed);
  const groups = Array.from({ length: prng.between(1, 3) }, () => prng.pick(grammars).group);
  const types = new Set([...groups.filter((group) => group in FIXTURES), prng.pick(['string', 'list', 'set'])]);
  types.add(prng.pick(Object.keys(FIXTURES)));
  const keys = [...types].flatMap((type) => (type === 'hyperloglog' ? [] : FIXTURES[type].keys));
  const source = new StepSource(
    prng,
    grammars.filter(({ group }) => groups.includes(group)),
    keys,
  );
  const fixedNode = groups.some((group) => STATEFUL_GROUPS.includes(group)) ? prng.below(NODE_CHOICES) : undefined;
  const pipelines: Pipeline[] = [];
  const send = (steps: readonly Step[]): void => {
    if (steps.length > 0) pipelines.push({ node: fixedNode ?? prng.below(NODE_CHOICES), steps });
  };
  const forEachKey = (lines: (type: string) => readonly string[]): Step[] =>
    [...types].flatMap((type) => FIXTURES[type].keys.flatMap((key) => lines(type).map((line) => fixedStep(line, key))));

  send(forEachKey((type) => (prng.chance(0.8) ? prng.pick(FIXTURES[type].fill) : [])));
  while (source.remaining > 0) {
    const steps = source.take(prng.pick([1, 1, 4, 12, 30]));
    send(steps.filter((step) => !isSentAlone(step)));
    for (const step of steps) if (isSentAlone(step)) send([step]);
  }
  send([...forEachKey((type) => [...FIXTURES[type].read, 'PEXPIRETIME K']), fixedStep('KEYS K', '*')]);
  return { resp: prng.pick([2, 3]), pipelines };
}

function isSentAlone({ mode, commands }: Step): boolean {
  return mode === 'session' || SENT_ALONE.test(commands[0][0]);
}

function fixedStep(line: string, key: string): Step {
  return { mode: 'direct', commands: [line.split(' ').map((word) => (word === 'K' ? key : word))] };
}

class StepSource {
  remaining = SEQUENCE_COMMANDS;
  readonly #precision = new PrecisionGuard();

  constructor(
    private readonly prng: Prng,
    private readonly grammars: readonly Grammar[],
    private readonly keys: readonly string[],
  ) {}

  take(count: number): Step[] {
    const steps: Step[] = [];
    while (steps.length < count && this.remaining > 0) steps.push(this.#step());
    return steps;
  }

  #step(): Step {
    const { prng } = this;
    const grammar = prng.pick(this.grammars);
    if (SESSION.test(grammar.name))
      return { mode: 'session', commands: this.#several(true).flatMap((each) => [each, prng.pick(SESSION_PROBES)]) };
    if (prng.chance(0.07) && !SENT_ALONE.test(grammar.name)) {
      const commands = this.#several(false);
      const readsCache = (command: Command): number => Number(READS_SCRIPT_CACHE.test(command.join(' ')));
      return { mode: 'multi', commands: commands.sort((a, b) => readsCache(a) - readsCache(b)) };
    }
    const command = this.#command(grammar);
    if (prng.chance(0.85) || NOT_IN_SCRIPTS.test(grammar.name)) return { mode: 'direct', commands: [command] };
    const declared = prng.chance(0.7) ? this.keys.filter((key) => command.includes(key)) : [];
    return { mode: 'lua', commands: [command], script: [prng.pick(SCRIPTS), `${declared.length}`, ...declared] };
  }

  #several(isSession: boolean): Command[] {
    // `CLIENT REPLY OFF` in a transaction makes Redis send an incomplete reply, so a session has only one of the two.
    const omitted = this.prng.pick(['multi', 'client|reply']);
    const grammars = this.grammars.filter(
      ({ name }) => name !== omitted && SESSION.test(name) === isSession && !SENT_ALONE.test(name),
    );
    const length = Math.min(this.remaining, this.prng.between(1, isSession ? 8 : 4));
    return Array.from({ length }, () => this.#command(this.prng.pick(grammars.length > 0 ? grammars : this.grammars)));
  }

  #command(grammar: Grammar): Command {
    const { prng, keys } = this;
    this.remaining--;
    const key = (): string => prng.pick(prng.chance(0.92) ? (FIXTURES[grammar.group]?.keys ?? keys) : keys);
    return this.#precision.adapt(makeDeterministic(grammar.generate(prng, key), prng));
  }
}

/** Returns the requests that run a step. */
export function requestsOf({ mode, commands, script = [] }: Step): readonly Command[] {
  if (mode === 'multi') return [['MULTI'], ...commands, ['EXEC']];
  if (mode === 'session') return [...commands, ['PING'], ['RESET']];
  return mode === 'lua' ? [['EVAL', ...script, ...commands[0]]] : commands;
}

/** Formats a command as `redis-cli` and the example cases accept it. */
export function lineOf(command: Command): string {
  const escaped = (char: string): string => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return command
    .map((word) => (/^[!#-&(-[\]-~]+$/.test(word) ? word : `"${word.replaceAll(/[^ !#-[\]-~]/g, escaped)}"`))
    .join(' ');
}
