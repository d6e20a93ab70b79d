/**
 * Decides from a script's source whether it takes all its keys from `KEYS`. Such a script is ordered in its client's
 * pipeline like a command on those keys. Any other script may use any key, so it excludes the client's other commands.
 *
 * The analysis is lexical, and answers no when in doubt. It accepts `redis.call('NAME', …)` if each key argument is
 * `KEYS[…]`, a final `unpack(KEYS)`, or a variable that is only ever set from `KEYS`. In a function library, the first
 * parameter of a function that the library does not call itself counts as `KEYS`.
 */

import type { CommandTable } from '../protocol/catalog/command-table.js';
import { keyPositions } from '../protocol/catalog/described-command.js';
import { argumentsAt, closingAt, isName, type Span, tokensOf } from './lua-tokens.js';
import type { Script } from './script-host.js';

const VERDICTS_MAX = 1_000;
/** Longer sources are not analyzed, so that the first call of a script cannot stall the node. */
const SOURCE_BYTES_MAX = 32 * 1024;
/** The analysis of long lists and nested brackets takes quadratic time. */
const TOKENS_MAX = 2_000;
/** These give access to `redis` or `KEYS` without naming them. */
const REFLECTION: readonly string[] = ['_G', 'getfenv', 'setfenv', 'load', 'loadstring'];
/** These commands use another database, or keys that are not among their arguments. */
const REACHES_FURTHER: readonly string[] = ['select', 'move', 'copy'];
/** Functions that only read the table passed to them. */
const TABLE_READERS: readonly string[] = ['ipairs', 'pairs', 'unpack'];
/** A final argument can expand to several. This many more reveal any further key positions. */
const EXPANDED_ARGUMENTS = 2;
const PLACEHOLDER = Buffer.alloc(0);

const verdicts = new WeakMap<CommandTable, Map<string, boolean>>();

/** HOT PATH. The result depends only on the source. */
export function usesOnlyDeclaredKeys(script: Script, commands: CommandTable): boolean {
  let known = verdicts.get(commands);
  if (known === undefined || known.size > VERDICTS_MAX) {
    known = new Map();
    verdicts.set(commands, known);
  }
  let verdict = known.get(script.sha);
  if (verdict === undefined) {
    verdict = script.text.length <= SOURCE_BYTES_MAX && new KeyAnalysis(script, commands).usesOnlyDeclared();
    known.set(script.sha, verdict);
  }
  return verdict;
}

/** What a variable holds: the table of declared keys, one of those keys, or anything. */
type Content = 'keys' | 'key' | 'other';

class KeyAnalysis {
  readonly #tokens: readonly string[];
  /** Scopes are ignored: a name holds keys only if all variables of that name do. */
  readonly #variables = new Map<string, Content>();
  /** The tables from which each 'key' variable was set. */
  readonly #sources = new Map<string, Set<string>>();

  constructor(
    private readonly script: Script,
    private readonly commands: CommandTable,
  ) {
    this.#tokens = tokensOf(script.text.toString('latin1'));
  }

  usesOnlyDeclared(): boolean {
    const tokens = this.#tokens;
    if (tokens.length > TOKENS_MAX) return false;
    if (this.script.functionName === undefined) this.#bind('KEYS', 'keys');
    for (const [at, token] of tokens.entries()) {
      if (token === '=') this.#bindAssignment(at);
      else if (token === ',' && this.#startsComplexTarget(at + 1)) this.#bindAssignment(at, false);
      else if (token === 'for') this.#bindLoop(at);
      else if (token === 'function') this.#bindParameters(at);
    }
    for (const [at, token] of tokens.entries()) {
      if (this.#variables.get(token) === 'keys' && this.#mayChangeTable(at)) this.#bind(token, 'other');
    }
    return tokens.every((token, at) => (token === 'redis' ? this.#isDeclaredCall(at) : !REFLECTION.includes(token)));
  }

  #bind(name: string, content: Content, source?: string): void {
    this.#variables.set(name, (this.#variables.get(name) ?? content) === content ? content : 'other');
    if (source !== undefined) this.#sources.set(name, (this.#sources.get(name) ?? new Set()).add(source));
  }

  /** Handles `a, b = x, y`. `at` is the position after the names. Without `hasValues`, they may be set to anything. */
  #bindAssignment(at: number, hasValues = true): void {
    const tokens = this.#tokens;
    let first = at - 1;
    while (tokens[first - 1] === ',' && isName(tokens[first - 2])) first -= 2;
    const hasOnlyNames = isName(tokens[at - 1]) && ![',', '.'].includes(tokens[first - 1]);
    let value = hasValues && hasOnlyNames ? at + 1 : undefined;
    for (let target = first; target < at; target += 2) {
      const end: number | undefined = value === undefined ? undefined : this.#elementEnd(value);
      if (value !== undefined && end !== undefined) this.#bind(tokens[target], 'key', tokens[value]);
      else this.#bind(tokens[target], 'other');
      value = end !== undefined && tokens[end] === ',' ? end + 1 : undefined;
    }
  }

  /** Whether the token at `at` begins a target of an assignment such as `t[1]` or `t.field`. */
  #startsComplexTarget(at: number): boolean {
    return ['[', '.'].includes(this.#tokens[at + 1]) && this.#isAssigned(at - 1);
  }

  /** Handles `for index, key in ipairs(table) do`. A numeric loop is handled as an assignment. */
  #bindLoop(at: number): void {
    const tokens = this.#tokens;
    const [, , comma, key, word, iterator, , table, close, last] = tokens.slice(at, at + 10);
    const visitsTable = `${comma} ${word} ${close} ${last}` === ', in ) do' && /^i?pairs$/.test(iterator);
    for (let name = at + 1; name === at + 1 || tokens[name - 1] === ','; name += 2) {
      if (visitsTable && name === at + 3) this.#bind(key, 'key', table);
      else this.#bind(tokens[name], 'other');
    }
  }

  #bindParameters(at: number): void {
    const tokens = this.#tokens;
    const open = tokens.indexOf('(', at);
    const receivesKeys = this.script.functionName !== undefined && this.#isOnlyRegistered(at, open);
    for (let name = open + 1; open > 0 && isName(tokens[name]); name += 2) {
      this.#bind(tokens[name], receivesKeys && name === open + 1 ? 'keys' : 'other');
      if (tokens[name + 1] !== ',') return;
    }
  }

  /** Whether the function defined at `at` is used only as a callback in `redis.register_function`. */
  #isOnlyRegistered(at: number, open: number): boolean {
    const tokens = this.#tokens;
    const isCallback = (use: number): boolean =>
      tokens[use - 4] === 'register_function' || (tokens[use - 2] === 'callback' && tokens[use - 1] === '=');
    if (open === at + 1) return isCallback(at);
    return (
      open === at + 2 && tokens.every((token, use) => token !== tokens[at + 1] || use === at + 1 || isCallback(use))
    );
  }

  /** Whether this mention of a key table may modify it, or hand it to code that could. */
  #mayChangeTable(at: number): boolean {
    const tokens = this.#tokens;
    if (tokens[at + 1] === '[') return this.#isAssigned(closingAt(tokens, at + 1) + 1);
    const isParameter = tokens[at - 1] === '(' && (tokens[at - 2] === 'function' || tokens[at - 3] === 'function');
    const isRead = tokens[at - 1] === '#' || (tokens[at - 1] === '(' && TABLE_READERS.includes(tokens[at - 2]));
    return !isParameter && !isRead;
  }

  /** Whether the expression that ends before `end` is a target of an assignment. */
  #isAssigned(end: number): boolean {
    const tokens = this.#tokens;
    let at = end;
    while (tokens[at] === ',' && isName(tokens[at + 1])) {
      at += 2;
      while (tokens[at] === '[' || tokens[at] === '.') at = tokens[at] === '.' ? at + 2 : closingAt(tokens, at) + 1;
    }
    return tokens[at] === '=';
  }

  /** If the expression at `at` is exactly `name[…]`, returns the position after it. */
  #elementEnd(at: number): number | undefined {
    const tokens = this.#tokens;
    if (!isName(tokens[at]) || tokens[at + 1] !== '[') return undefined;
    const end = closingAt(tokens, at + 1) + 1;
    const next = tokens[end] ?? ';';
    const isComplete = isName(next) ? next !== 'and' && next !== 'or' : ',;)'.includes(next);
    return isComplete ? end : undefined;
  }

  /** Whether the argument is `unpack(KEYS, …)`. */
  #isAllKeys({ from, end }: Span): boolean {
    const [unpack, , table, next] = this.#tokens.slice(from, from + 4);
    const isWhole = next !== '[' && closingAt(this.#tokens, from + 1) === end - 1;
    return unpack === 'unpack' && this.#variables.get(table) === 'keys' && isWhole;
  }

  #isKey({ from, end }: Span): boolean {
    const name = this.#tokens[from];
    const holdsKeys = (table: string): boolean => this.#variables.get(table) === 'keys';
    if (end > from + 1) return holdsKeys(name) && this.#elementEnd(from) === end;
    return this.#variables.get(name) === 'key' && [...(this.#sources.get(name) ?? [])].every(holdsKeys);
  }

  /** Whether the mention of `redis` at `at` runs no command, or runs one on declared keys. */
  #isDeclaredCall(at: number): boolean {
    const tokens = this.#tokens;
    const [, dot, member, open, literal, next] = tokens.slice(at, at + 6);
    if (dot !== '.') return false;
    if (member !== 'call' && member !== 'pcall') return true;
    const name = open === '(' && (next === ',' || next === ')') ? /^['"](\w+)['"]$/.exec(literal)?.[1] : undefined;
    const command = name === undefined ? undefined : this.commands.find(Buffer.from(name));
    if (command?.scriptTraits.kind !== 'direct' || command.subcommands !== undefined) return false;
    const { row } = command;
    if (REACHES_FURTHER.includes(row.name) || row.flags.includes('movablekeys')) return false;
    const args = argumentsAt(tokens, at + 3);
    const last = args[args.length - 1];
    if (tokens[last.end] !== ')') return false;
    const expands = tokens[last.end - 1] === ')' || tokens[last.end - 1] === '...';
    const placeholders = Array.from({ length: args.length + (expands ? EXPANDED_ARGUMENTS : 0) }, () => PLACEHOLDER);
    const isDeclared = (position: number): boolean =>
      expands && position >= args.length - 1 ? this.#isAllKeys(last) : this.#isKey(args[position]);
    return keyPositions(row, placeholders)?.every(isDeclared) === true;
  }
}
