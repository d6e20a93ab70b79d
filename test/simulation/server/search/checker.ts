/** Collects the replies to searches, and checks them at the end, when the model knows the most. */
import type { IndexDefinition } from '../../../../server/search/definition/definition.js';
import { parseDefinition } from '../../../../server/search/definition/parse-definition.js';
import { parseRequest } from '../../../../server/search/query/parse-request.js';
import { itemsOf, type Reply } from '../client.js';
import type { Model } from './model.js';
import { documentBounds, SearchOracle, type View } from './oracle.js';
import type { Schema } from './random-requests.js';

const NO_INDEX = /no such index|^Unknown index name/;
const SHOWN_LENGTH_MAX = 600;

export interface Definition extends Schema {
  readonly definition: IndexDefinition;
}

/** A period in which the index may be missing. Afterwards it has the schema `after`. */
interface Change {
  readonly fromUs: number;
  untilUs: number;
  readonly after: Definition;
}

export function defined(schema: Schema): Definition {
  return { ...schema, definition: parseDefinition(schema.args.map((word) => Buffer.from(word))) };
}

export class SearchChecker {
  readonly paths = { 'reply checked exactly': 0, 'reply checked up to ties': 0, 'reply checked beside writes': 0 };
  readonly #replies: { readonly reply: Reply; readonly schema: Definition; readonly error: string | undefined }[] = [];
  readonly #changes: Change[] = [];

  constructor(
    private readonly model: Model,
    public schema: Definition,
  ) {}

  /** Whether a change of the index has failed, or is in progress. */
  get isChanging(): boolean {
    return this.#changes.some(({ untilUs }) => untilUs === Number.POSITIVE_INFINITY);
  }

  beginChange(nowUs: number, after: Definition): void {
    this.#changes.push({ fromUs: nowUs, untilUs: Number.POSITIVE_INFINITY, after });
    this.schema = after;
  }

  endChanges(nowUs: number): void {
    for (const change of this.#changes) change.untilUs = Math.min(change.untilUs, nowUs);
  }

  /** `error` says why the reply must not have been an error, if it is one. */
  add(reply: Reply, schema: Definition, error: string | undefined): void {
    this.#replies.push({ reply, schema, error });
  }

  violations(): string[] {
    return this.#replies.flatMap(({ reply, schema, error }) => {
      const { command, machine, sentUs, endedUs, value } = reply;
      const overlaps = ({ fromUs, untilUs }: Change): boolean => fromUs < endedUs && untilUs > sentUs;
      const isReplaced = this.#changes.some(
        (change, at) => overlaps(change) && [change, this.#changes[at - 1]].some((each) => each?.after !== schema),
      );
      if (isReplaced || (this.#changes.some(overlaps) && NO_INDEX.test(reply.error ?? ''))) return [];
      const violation =
        reply.error === undefined ? this.#violation(reply, schema) : error && `${error}: ${reply.error}`;
      if (violation === undefined) return [];
      const exchange = `${JSON.stringify(command)} gave ${JSON.stringify(value)}`.replaceAll(/\.{4,}/g, '…');
      return `${violation}; ${machine.host}, ${sentUs} to ${endedUs} µs: ${exchange.slice(0, SHOWN_LENGTH_MAX)}`;
    });
  }

  #violation({ command, value, sentUs, endedUs }: Reply, { definition, type }: Definition): string | undefined {
    const { model } = this;
    const keys = new Map(model.keys.map((key) => [key, model.possibilities(key, sentUs, endedUs)]));
    const view: View = { definition, type, keys };
    if (command[0] === 'FT.INFO') {
      const fields = itemsOf(value);
      const [count, { min, max }] = [Number(fields[fields.indexOf('num_docs') + 1]), documentBounds(view)];
      return count >= min && count <= max ? undefined : `wrong num_docs: ${count}, not ${min} to ${max}`;
    }
    const args = command.slice(2).map((word) => Buffer.from(`${word}`));
    const oracle = new SearchOracle(view, parseRequest(definition, args));
    this.paths[`reply checked ${oracle.isExact ? 'exactly' : oracle.isCertain ? 'up to ties' : 'beside writes'}`]++;
    return oracle.violation(value);
  }
}
