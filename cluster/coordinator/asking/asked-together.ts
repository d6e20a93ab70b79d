/**
 * Commands that clients of this node ask of one key. Those that come in one turn of the event loop travel together, and so do those that come
 * while earlier ones are under way. Of reads of a large collection, those in the same words share one answer.
 */
import type { CommandRequest } from '../../ports/commands.js';
import type { Timers } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import { type CommandDone, requestBytes } from '../changes/command.js';
import { BATCHES_UNDER_WAY_MAX } from '../collections/limits.js';
import { CommandBatch } from './command-batch.js';

/** Begins the names of reads. No name of an address has such a character. */
const READ = '\u0100';

interface Line {
  readonly batches: CommandBatch[];
  underWay: number;
  isComing: boolean;
  /** Of a read: who shares the answer of the one that waits. */
  readers: CommandDone[] | undefined;
}

export class AskedTogether {
  readonly #timers: Pick<Timers, 'endOfTurn'>;
  readonly #send: (batch: CommandBatch, ended: () => void) => void;
  /** By the name of the key's address; reads by that and their words. */
  readonly #lines = new Map<string, Line>();

  /** `send` sends commands, and calls `ended` once they have been answered. */
  constructor(timers: Pick<Timers, 'endOfTurn'>, send: (batch: CommandBatch, ended: () => void) => void) {
    this.#timers = timers;
    this.#send = send;
  }

  /** For a command that only reads, and whose answer may be long. */
  askToRead(address: Address, request: CommandRequest, done: CommandDone): void {
    const name = `${READ}${address.name.length} ${address.name}${requestBytes(request).toString('latin1')}`;
    const line = this.#lineOf(name);
    if (line.readers !== undefined) {
      line.readers.push(done);
      return;
    }
    const readers = [done];
    line.readers = readers;
    const answered: CommandDone = (failure, answer) => {
      for (const reader of readers) reader(failure, answer);
    };
    this.#wait(name, line, address, request, answered, true);
  }

  /** Whether somebody has asked something of the key that is not on its way yet. */
  isAwaited({ name }: Address): boolean {
    return (this.#lines.get(name)?.batches.length ?? 0) > 0;
  }

  ask(address: Address, request: CommandRequest, done: CommandDone): void {
    const { name } = address;
    this.#wait(name, this.#lineOf(name), address, request, done, false);
  }

  #lineOf(name: string): Line {
    let line = this.#lines.get(name);
    if (line === undefined) {
      line = { batches: [], underWay: 0, isComing: false, readers: undefined };
      this.#lines.set(name, line);
    }
    return line;
  }

  #wait(
    name: string,
    line: Line,
    address: Address,
    request: CommandRequest,
    done: CommandDone,
    onlyReads: boolean,
  ): void {
    if (line.batches.at(-1)?.takes(request, done, onlyReads) === true) return;
    const batch = new CommandBatch(address);
    batch.takes(request, done, onlyReads);
    line.batches.push(batch);
    this.#goOn(name, line);
  }

  #goOn(name: string, line: Line): void {
    if (line.isComing || line.underWay >= BATCHES_UNDER_WAY_MAX) return;
    if (line.batches.length === 0) {
      if (line.underWay === 0) this.#lines.delete(name);
      return;
    }
    line.isComing = true;
    this.#timers.endOfTurn(() => {
      line.isComing = false;
      const batch = line.batches.shift();
      if (batch === undefined) return;
      line.readers = undefined;
      line.underWay++;
      this.#send(batch, () => {
        line.underWay--;
        this.#goOn(name, line);
      });
      this.#goOn(name, line);
    });
  }
}
