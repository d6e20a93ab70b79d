/** Writes what a file holds into a cluster, through one of its nodes. */
import type { FileEntry, FileKey } from '../rdb/file-parser.js';
import { sealed } from '../rdb/payload.js';
import { RdbReader } from '../rdb/rdb-reader.js';
import { GapFiller } from './gap-filler.js';
import { InFlight } from './in-flight.js';
import { isLongCollection, LongCollection } from './long-collection.js';
import type { NodeClient, NodeReply } from './node-client.js';
import { isPassing, isUnclear, patiently } from './patience.js';

const LIBRARY_THERE = /^ERR Library '.*' already exists/;
/** Whatever a request for many keys weighs, so few are under way that the node serves others meanwhile. */
const TOGETHER_BYTES = 1024 * 1024;
const EXAMPLES_MAX = 20;
const NAME_CHARS_MAX = 60;

/** How many keys have come to what. */
export interface ImportCounts {
  written: number;
  /** They were there already, and stay. */
  kept: number;
  expired: number;
  /** Of types that modules bring. */
  ofModules: number;
  refused: number;
  libraries: number;
  librariesKept: number;
  librariesRefused: number;
}

export class KeyImport {
  readonly counts: ImportCounts = {
    written: 0,
    kept: 0,
    expired: 0,
    ofModules: 0,
    refused: 0,
    libraries: 0,
    librariesKept: 0,
    librariesRefused: 0,
  };
  /** The first errors, with the names of their keys. */
  readonly examples: string[] = [];
  /** Called for every key, module value or library that is not written. */
  onRefused: (entry: FileEntry, reason: string) => void = () => undefined;
  readonly #client: NodeClient;
  readonly #replaces: boolean;
  readonly #inFlight = new InFlight();
  readonly #gaps: GapFiller;
  #db = 0;

  constructor(client: NodeClient, replaces: boolean) {
    this.#client = client;
    this.#replaces = replaces;
    this.#gaps = new GapFiller(client);
  }

  /** Whether nothing was refused. */
  get isComplete(): boolean {
    return this.counts.refused + this.counts.librariesRefused === 0;
  }

  /** Rejects if the connection breaks, or the node has no such database. */
  async take(entry: FileEntry): Promise<void> {
    if (entry.kind === 'library') {
      await this.#inFlight.add(entry.code.length, () => this.#takeLibrary(entry.code));
      return;
    }
    if (entry.kind !== 'key') {
      this.counts.ofModules++;
      this.#note(entry.name, `its type is ${entry.typeName}`);
      this.onRefused(entry, `its type is ${entry.typeName}`);
      return;
    }
    if (entry.expiryMs !== 0 && entry.expiryMs <= Date.now()) {
      this.counts.expired++;
      return;
    }
    if (entry.db !== this.#db) await this.#select(entry.db);
    if (!this.#gaps.hasLooked) await this.#gaps.begun();
    if (!this.#gaps.takes(entry)) await this.#inFlight.add(entry.value.length, () => this.#takeKey(entry));
    else if (this.#gaps.add(entry)) await this.#fill(this.#gaps.rest());
  }

  /** Waits until all is written. */
  async end(): Promise<void> {
    await this.#fill(this.#gaps.rest());
    await this.#inFlight.end();
  }

  /** Keys that are still under way may have to be sent again, to their own database. */
  async #select(db: number): Promise<void> {
    await this.end();
    const reply = await this.#client.ask('SELECT', String(db));
    if (reply instanceof Error)
      throw new Error(`database ${db} of the file: ${reply.message} (see the option databases)`);
    this.#db = db;
    this.#gaps.forget();
  }

  /** Writes keys together, or one by one if that can't be. */
  async #fill(keys: readonly FileKey[]): Promise<void> {
    if (keys.length === 0) return;
    await this.#inFlight.add(TOGETHER_BYTES, async () => {
      const reply = await this.#gaps.write(keys);
      if (typeof reply === 'number' && (reply === 0 || !this.#replaces)) {
        this.counts.written += keys.length - reply;
        this.counts.kept += reply;
      } else {
        // The database may have been flushed since. After a node that was slow for a moment the token still holds.
        if (reply instanceof Error && !isPassing(reply)) this.#gaps.forget();
        await Promise.all(keys.map((key) => this.#takeKey(key, reply instanceof Error && isUnclear(reply))));
      }
    });
  }

  /** `mayBeDone`: as for `patiently`. */
  async #takeKey(key: FileKey, mayBeDone = false): Promise<void> {
    const reply = isLongCollection(key)
      ? await new LongCollection(this.#client, key).write(this.#replaces)
      : await (key.siblings === undefined ? this.#restore(key, mayBeDone) : this.#writeSiblings(key, key.siblings));
    if (!(reply instanceof Error)) {
      this.counts.written++;
    } else if (isThere(reply)) {
      this.counts.kept++;
    } else {
      this.counts.refused++;
      this.#note(key.name, reply.message);
      this.onRefused(key, reply.message);
    }
  }

  #restore({ name, type, version, value, expiryMs }: FileKey, wasInDoubt: boolean): Promise<NodeReply> {
    const words = ['RESTORE', name, `${expiryMs}`, sealed([Buffer.of(type), value], version), 'ABSTTL'];
    if (this.#replaces) return this.#ask([...words, 'REPLACE']);
    return patiently(async (mayBeDone) => {
      const reply = await this.#client.ask(...words);
      // A write begins where there is no such key: what is there now is its own.
      return (mayBeDone || wasInDoubt) && isThere(reply) ? 0 : reply;
    });
  }

  /** With a token that has seen none of them, they stand side by side again. */
  async #writeSiblings({ name, value, expiryMs }: FileKey, others: readonly Buffer[]): Promise<NodeReply> {
    if (this.#replaces) await this.#ask(['DEL', name]);
    else if ((await this.#ask(['EXISTS', name])) === 1) return new Error('BUSYKEY it is there');
    const seen = await this.#ask(['GET', name, 'CONTEXT']);
    if (!Array.isArray(seen)) return seen;
    const options = ['CONTEXT', seen[0], ...(expiryMs === 0 ? [] : ['PXAT', `${expiryMs}`])];
    // The newest is written last, and so stays the newest.
    const siblings = [new RdbReader(value).string(), ...others].reverse();
    const replies = await Promise.all(siblings.map((sibling) => this.#ask(['SET', name, sibling, ...options])));
    return replies.find((reply) => reply instanceof Error) ?? siblings.length;
  }

  async #takeLibrary(code: Buffer): Promise<void> {
    const reply = await this.#ask(['FUNCTION', 'LOAD', ...(this.#replaces ? ['REPLACE'] : []), code]);
    if (!(reply instanceof Error)) this.counts.libraries++;
    else if (LIBRARY_THERE.test(reply.message)) this.counts.librariesKept++;
    else {
      this.counts.librariesRefused++;
      this.#note(code.subarray(0, Math.max(0, code.indexOf('\n'))), reply.message);
      this.onRefused({ kind: 'library', code }, reply.message);
    }
  }

  #ask(words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return patiently(() => this.#client.ask(...words));
  }

  #note(name: Buffer, reason: string): void {
    if (this.examples.length >= EXAMPLES_MAX) return;
    this.examples.push(`${shownName(name)}: ${reason}`);
  }
}

/** The name of a key, for people. */
export function shownName(name: Buffer): string {
  return JSON.stringify(name.toString('latin1', 0, NAME_CHARS_MAX));
}

function isThere(reply: NodeReply): boolean {
  return reply instanceof Error && reply.message.startsWith('BUSYKEY');
}
