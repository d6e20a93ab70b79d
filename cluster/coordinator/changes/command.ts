/**
 * Commands that the server runs on one key, one after the other. The cluster carries them to the node that coordinates the key.
 *
 * ```
 *   arguments:  count × (length u32 | request)
 *   answer:     counter u64, above those of all that was written | count × (length u32 | answer)
 * ```
 */
import type { Failure } from '../../failure.js';
import type { CommandRequest, OpenWith } from '../../ports/commands.js';
import { seenBy } from '../../version/collection-fold.js';
import { isLive } from '../../version/object.js';
import { FieldReader, FieldWriter } from '../../wire/byte-fields.js';
import { type Applying, type ChangeOutcome, changed, type Held, refused, unchanged } from './held.js';
import { type Operate, type Operation, operate } from './operation.js';

const CODE = 6;

/** `answer` is good for the call. */
export type CommandDone = (failure: Failure | undefined, answer: Buffer | undefined) => void;

export function commandChange(requests: readonly CommandRequest[]): Operate {
  const all = requests.map(requestBytes);
  const writer = new FieldWriter(all.reduce((sum, { length }) => sum + 4 + length, 0));
  for (const bytes of all) writer.bytes(bytes);
  return operate(CODE, writer);
}

export function requestBytes(request: CommandRequest): Buffer {
  return 'bytes' in request ? request.bytes : request;
}

/** The requests of a change that `commandChange` has made. Undefined: it is another. */
export function commandsOf({ kind, code, args }: Partial<Operate> | { kind: string; code?: never; args?: never }) {
  return kind === 'operate' && code === CODE && args !== undefined ? parts(new FieldReader(args)) : undefined;
}

/** Whether the answer of a change is that of commands. */
export function isCommand(change: { readonly kind: string; readonly code?: number }): boolean {
  return change.kind === 'operate' && change.code === CODE;
}

/** `memory`: as for `FieldWriter`. */
export function encodeAnswers(counter: number, answers: readonly Buffer[], memory?: Buffer): Buffer {
  const bytes = answers.reduce((sum, { length }) => sum + 4 + length, 8);
  const writer = new FieldWriter(memory !== undefined && bytes <= memory.length ? memory : bytes).u64(counter);
  for (const answer of answers) writer.bytes(answer);
  return writer.finish();
}

export function decodeAnswers(bytes: Buffer): { readonly counter: number; readonly answers: Buffer[] } {
  const reader = new FieldReader(bytes);
  return { counter: reader.u64(), answers: parts(reader) };
}

/** For transactions. Otherwise commands have their turn (`../leading/turn.ts`), those of several clients together. */
export const COMMAND: Operation = {
  // Throws if they are malformed.
  bytesMax: (args) => parts(new FieldReader(args)).length * 0,
  apply(held: Held, args: Buffer, applying: Applying): ChangeOutcome {
    const { openWith } = applying;
    if (openWith === undefined) return refused('this node runs no commands on keys');
    const open = openWith(keyHeld(held, applying));
    const answers = encodeAnswers(
      0,
      parts(new FieldReader(args)).map((request) => open.run(request)),
    );
    const written = open.written();
    return written === undefined ? unchanged(answers) : changed(answers, [written]);
  },
};

/** What commands find of what a key holds. */
export function keyHeld(held: Held, applying: Applying): Parameters<OpenWith>[0] {
  const { nowMs, actor, mint = noDots, absentEpoch, place = 0 } = applying;
  const [newest] = held.live;
  return {
    newest,
    ...(held.values.length > 1 && { beside: held.values.filter((value) => value !== newest && isLive(value, nowMs)) }),
    seen: seenBy(held.values),
    flushedUpTo: absentEpoch?.counter ?? 0,
    nowMs,
    place,
    dot: () => ({ actor, counter: mint() }),
  };
}

function noDots(): never {
  throw new Error('a command writes where no dots are minted');
}

function parts(reader: FieldReader): Buffer[] {
  const all: Buffer[] = [];
  while (!reader.isAtEnd()) all.push(reader.bytes());
  return all;
}
