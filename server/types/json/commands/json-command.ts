/** What the JSON commands share: their definitions, their errors, and how the two path dialects shape a reply. */

import { parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { wrongArity } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { type Reply, writeReply } from '../../../commands/reply.js';
import type { KeyCall, KeyFunction } from '../../../datatypes/key-type.js';
import type { DescribedCommand } from '../../../protocol/catalog/described-command.js';
import { argumentsOf } from '../../../protocol/catalog/redis-commands.js';
import { Budget } from '../budget.js';
import { JSON_DOCUMENT, type JsonDocument } from '../document.js';
import { Edit } from '../edit.js';
import { InvalidPath, JsonError } from '../json-error.js';
import { mutationOrder } from '../locations.js';
import type { JsonNode } from '../node.js';
import { type Match, matchesOf } from '../path-matches.js';
import { LEGACY_ROOT, Path } from '../path-parser.js';
import { parseJson } from '../text.js';
import type { Json } from '../value.js';

const NO_KEY = "ERR could not perform this operation on a key that doesn't exist";
export const NO_PATH = 'ERR Path does not exist';
/** Added to the length of each argument, so that it pays for being written. */
const ARGUMENT_BYTES = 16;
/** RedisJSON sends these without an error code. */
const WRONG_KEY_TYPE = 'Existing key has wrong Redis type';
const NOT_AN_INTEGER = "Couldn't parse as integer";

/** The values that a command changes. */
export interface WriteKind<V extends Json> {
  readonly accepts: (value: Json) => value is V;
  /** Completes the error of a legacy path that changes nothing. */
  readonly otherwise: string;
  /** Whether it moves the items of arrays, and therefore runs in `mutationOrder`. */
  readonly shiftsItems?: boolean;
  /** Whether a legacy path too gets a result for each match. */
  readonly listsAll?: boolean;
}

export function refuseJson(text: string): never {
  throw new JsonError(text);
}

export function isValid(path: Path): boolean {
  try {
    return path.steps !== undefined;
  } catch (error) {
    if (error instanceof InvalidPath) return false;
    throw error;
  }
}

/** One call of a command on its document. Its methods throw `JsonError`. */
export class JsonCall {
  readonly args: readonly Buffer[];
  readonly isResp3: boolean;
  readonly budget: Budget;
  #edit: Edit | undefined;

  constructor(
    readonly document: JsonDocument,
    private readonly call: KeyCall,
  ) {
    this.args = call.args;
    this.isResp3 = call.out.resp === 3;
    this.budget = new Budget(document.writtenBytes);
  }

  get isMissing(): boolean {
    return this.document.size === 0;
  }

  get edit(): Edit {
    if (this.#edit === undefined)
      this.budget.extend(this.args.reduce((sum, { length }) => sum + length + ARGUMENT_BYTES, 0));
    this.#edit ??= new Edit(this.document, this.budget, this.call.valueBytesMax);
    return this.#edit;
  }

  pathAt(index: number): Path {
    return index < this.args.length ? new Path(this.args[index]) : LEGACY_ROOT;
  }

  integerAt(index: number, absent = 0): number {
    return index < this.args.length ? Number(parseInt64(this.args[index]) ?? refuseJson(NOT_AN_INTEGER)) : absent;
  }

  /** An argument that is no value to store. Unlike those, its errors have a code. */
  operandAt(index: number): Json {
    try {
      return parseJson(this.args[index]);
    } catch (error) {
      throw error instanceof JsonError ? new JsonError(`ERR ${error.message}`) : error;
    }
  }

  matches(path: Pick<Path, 'steps'>): Match[] {
    const { value } = this.document.root ?? refuseJson(NO_KEY);
    return matchesOf(path.steps, value, this.budget);
  }

  nodes(path: Pick<Path, 'steps'>): JsonNode[] {
    return this.matches(path).map((match) => this.edit.nodeAt(match));
  }

  /**
   * JSONPath gets a reply for each match, and a legacy path for the first. `read` returns undefined for a wrong type.
   */
  readEach(path: Path, read: (value: Json) => Reply, legacy: { wrongType?: string; allowsNoMatch?: boolean }): Reply {
    if (path.isLegacy && legacy.allowsNoMatch && !isValid(path)) return undefined;
    const matches = this.matches(path);
    if (!path.isLegacy) return matches.map(({ value }) => read(value));
    if (matches.length === 0) return legacy.allowsNoMatch ? undefined : refuseJson(NO_PATH);
    return read(matches[0].value) ?? (legacy.wrongType === undefined ? undefined : refuseJson(legacy.wrongType));
  }

  /** Changes each match that has the right type. Returns a result for each, or for a legacy path the last result. */
  writeEach<V extends Json, R>(
    path: Path,
    { accepts, otherwise, shiftsItems, listsAll }: WriteKind<V>,
    write: (node: JsonNode, value: V) => R,
  ): (R | undefined)[] | R | undefined {
    const matches = this.matches(path);
    const nodes = matches.map((match) => (accepts(match.value) ? this.edit.nodeAt(match) : undefined));
    const results: (R | undefined)[] = matches.map(() => undefined);
    let last: number | undefined;
    for (const at of shiftsItems ? mutationOrder(matches) : matches.keys()) {
      const node = nodes[at] && this.edit.current(nodes[at]);
      const value = node?.value ?? null;
      if (node === undefined || !accepts(value)) continue;
      results[at] = write(node, value);
      last = at;
    }
    return path.isLegacy && !listsAll ? results[last ?? refuseJson(`${NO_PATH} or ${otherwise}`)] : results;
  }

  /** Writes the reply, or returns the error. */
  run(command: (call: JsonCall) => Reply): string | undefined {
    try {
      const reply = command(this);
      this.#edit?.end();
      writeReply(this.call.out, reply);
      return undefined;
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      this.#edit?.abort();
      return error.message;
    }
  }
}

export function jsonFunction(command: (call: JsonCall) => Reply): KeyFunction<JsonDocument> {
  return {
    type: JSON_DOCUMENT,
    wrongType: WRONG_KEY_TYPE,
    run: (document, call) => new JsonCall(document, call).run(command),
  };
}

const ACCESS = {
  reads: { flags: ['readonly'], keyFlags: ['RO', 'access'] },
  grows: { flags: ['write', 'denyoom'], keyFlags: ['RW', 'access', 'update'] },
  overwrites: { flags: ['write', 'denyoom'], keyFlags: ['RW', 'update'] },
  shrinks: { flags: ['write'], keyFlags: ['RW', 'access', 'delete'] },
} as const;

interface Description {
  readonly name: string;
  readonly arity: number;
  readonly access: keyof typeof ACCESS;
  /** In the notation of `redis-table.ts`. */
  readonly syntax: string;
  readonly summary: string;
  readonly keys?: { readonly first: number; readonly last: number; readonly step: number };
}

/** The metadata of a JSON command, which Redis's own table lacks. */
export function described({
  access,
  syntax,
  keys,
  ...own
}: Description): Omit<DescribedCommand, 'run' | 'subcommands'> {
  const { flags, keyFlags } = ACCESS[access];
  return {
    ...own,
    flags,
    keys: { first: 1, last: 1, step: 1, ...keys, flags: keyFlags },
    categories: [access === 'reads' ? '@read' : '@write', '@slow', '@json'],
    since: '8.0.0',
    group: 'json',
    complexity: 'O(N) where N is the size of the document',
    arguments: argumentsOf(syntax),
  };
}

/** Defines a command on one document. As in RedisJSON, only a command with `wordsMax` refuses further arguments. */
export function jsonCommand(
  { wordsMax = Number.POSITIVE_INFINITY, ...description }: Description & { readonly wordsMax?: number },
  command: (call: JsonCall) => Reply,
): CommandRow {
  const { run, wrongType } = jsonFunction(command);
  const check = (args: readonly Buffer[]) => (args.length > wordsMax ? wrongArity(description.name) : undefined);
  return onKey(JSON_DOCUMENT, {
    ...described({ ...description, syntax: `key:key ${description.syntax}` }),
    check,
    run,
    wrongType,
  });
}

export function expected(kind: string): string {
  return `WRONGTYPE wrong type of path value - expected ${kind}`;
}
