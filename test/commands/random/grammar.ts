/** Generates commands from the argument grammar that `COMMAND DOCS` reports, so that every option is covered. */
import type { ArgumentRow } from '../../../server/protocol/catalog/described-command.js';
import { redisCommand } from '../../../server/protocol/catalog/redis-commands.js';
import type { Prng } from '../../simulation/world/prng.js';
import { BOUNDS, valuesFor, WRONG_WORDS } from './vocabulary.js';

/** Arguments that state how often the next argument is repeated. */
const LENGTH = /^num(?:keys|fields|ids)$/;
const BOUND = /^(?:min|max|start|stop)$/;

export class Grammar {
  readonly group: string;
  readonly #arguments: readonly ArgumentRow[];
  readonly #tokens: readonly string[];

  /** `name` is a full name, such as `get` or `xinfo|stream`. */
  constructor(readonly name: string) {
    const command = redisCommand(name);
    if (command === undefined) throw new Error(`unknown command ${name}`);
    this.group = command.group;
    this.#arguments = command.arguments ?? [];
    this.#tokens = tokensOf(this.#arguments);
  }

  /** Returns a command. About a third have one or two mistakes, or options in an unusual order. */
  generate(prng: Prng, key: () => string): string[] {
    const clauses = this.#clauses(prng, key);
    if (prng.chance(0.1) && clauses.length > 1) {
      const at = prng.between(1, clauses.length - 1);
      const clause = prng.chance(0.5) ? clauses.splice(at, 1)[0] : this.#clauses(prng, key)[at];
      clauses.splice(prng.between(1, clauses.length), 0, clause ?? []);
    }
    const args = clauses.flat();
    for (let left = prng.chance(0.25) ? prng.pick([1, 1, 2]) : 0; left > 0; left--) this.#addMistake(args, prng);
    return [...this.name.toUpperCase().split('|'), ...args];
  }

  /** Returns the words of each top-level argument. */
  #clauses(prng: Prng, key: () => string): string[][] {
    // Keys, IDs and weights must come in equal numbers, so all repeated arguments share one count.
    const repeats = prng.pick([1, 1, 2, 2, 3]);
    const optionChance = prng.pick([0.15, 0.4, 0.7]);
    const bounds = this.#bounds(prng);
    const body = (row: ArgumentRow): string[] => {
      if (row.type === 'pure-token') return [];
      if (row.type === 'oneof') return expand(prng.pick(row.arguments ?? []));
      if (row.type === 'block') return (row.arguments ?? []).flatMap(expand);
      if (row.type === 'key') return [key()];
      if (LENGTH.test(row.name)) return [`${repeats}`];
      const isBound = this.group === 'sorted-set' && BOUND.test(row.name);
      return [prng.pick(isBound ? bounds : valuesFor(this.group, this.name, row))];
    };
    const expand = (row: ArgumentRow): string[] => {
      const { flags = [], token } = row;
      if (flags.includes('optional') && !prng.chance(optionChance)) return [];
      const head = token === undefined ? [] : [prng.chance(0.1) ? token.toLowerCase() : token];
      const bodies = Array.from({ length: flags.includes('multiple') ? repeats : 1 }, () => body(row));
      return bodies.flatMap((words, at) =>
        at === 0 || flags.includes('multiple_token') ? [...head, ...words] : words,
      );
    };
    return this.#arguments.map(expand);
  }

  #bounds(prng: Prng): readonly string[] {
    if (this.name.includes('lex')) return BOUNDS.lex;
    if (/score|count/.test(this.name)) return BOUNDS.score;
    return /^zrange(?:store)?$/.test(this.name) ? prng.pick(Object.values(BOUNDS)) : BOUNDS.index;
  }

  #addMistake(args: string[], prng: Prng): void {
    const word = prng.pick(this.#tokens.length > 0 && prng.chance(0.3) ? this.#tokens : WRONG_WORDS);
    const at = prng.below(args.length);
    const mistake = prng.pick(['replace', 'replace', 'replace', 'insert', 'append', 'drop', 'truncate']);
    if (mistake === 'replace') args[at] = word;
    else if (mistake === 'insert') args.splice(at, 0, word);
    else if (mistake === 'append') args.push(word);
    else args.splice(at, mistake === 'drop' ? 1 : args.length);
  }
}

function tokensOf(rows: readonly ArgumentRow[]): string[] {
  return rows.flatMap((row) => [...(row.token === undefined ? [] : [row.token]), ...tokensOf(row.arguments ?? [])]);
}
