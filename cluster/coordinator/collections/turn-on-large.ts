/** Commands that have their turn on a large collection (`large-collections.ts`), whose elements have rows of their own. */
import type { Failure } from '../../failure.js';
import { type CommandRequest, type KeyHeld, NotRead } from '../../ports/commands.js';
import type { Timer } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { Collection } from '../../version/collection.js';
import { newestKind, objectAlone, sameObject } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import type { Coordination } from '../coordination.js';
import { type Asked, AskedCommands } from '../leading/asked.js';
import { headHeld, KeyView } from '../leading/key-view.js';
import { besideHead } from './growth.js';
import type { LargeCollections } from './large-collections.js';
import { OPENING_MS, ROWS_WRITTEN_AT_ONCE } from './limits.js';
import type { HeadHeld, OpenCollection } from './open-collections.js';
import { TOO_MANY } from './opening.js';

/** The turn of a key that commands have. */
interface TurnOfCommands {
  readonly node: Coordination;
  readonly large: LargeCollections;
  readonly address: Address;
  readonly asked: readonly Asked[];
  /** Whether something was written before others were read. */
  readonly isUnread: boolean;
  /** The collection takes long to open. Nothing has run. */
  isOpening(): void;
  hasOpened(): void;
  /** The commands have begun, and take long. */
  takesLong(): void;
  letGoOfLate(): void;
  /** Another node has written meanwhile, and nothing was written here. */
  runAgain(): void;
  answer(failure: Failure | undefined, object: undefined): void;
  leave(): void;
  fail(failure: Failure): void;
}

/** What the key's own row has beside the head of a large collection. */
interface Beside {
  /** The collection there, without what was written unread. */
  readonly small: Collection | undefined;
  /** All that the own replica had of the row. */
  readonly row: ObjectBytes | null;
  /** Whether nothing stands beside the head. */
  readonly isAlone: boolean;
}

/** Runs them if the collection is open already. `local`: what R replicas hold of the key's own row. */
export function runOnReady(turn: TurnOfCommands, local: ObjectBytes | null): boolean {
  if (local === null || newestKind(local) !== LARGE) return false;
  const { address, large, node } = turn;
  const ready = large.ready(address, local);
  if (ready === undefined) return false;
  const { nowMs, place, flushedUpTo, dot } = new KeyView(node, address, null, local, false).held;
  void run(turn, { ...ready.held, nowMs, place, flushedUpTo, dot }, ready.object, ready.open);
  return true;
}

/** `base`: what the replicas hold of the key's own row, as `held` says; `local`: what the own one does. */
export function runOnLarge(turn: TurnOfCommands, held: KeyHeld, base: ObjectBytes, local: ObjectBytes | null): void {
  const small = held.newest === undefined ? undefined : besideHead(base, decodeHead(held.newest.value), held.nowMs);
  const row = local && Buffer.from(objectAlone(local));
  void run(turn, headHeld(base, held), base, undefined, { small, row, isAlone: small === undefined && !turn.isUnread });
}

/** `object`: the key's own row. `ready`: the collection, if it is open. Then all of this happens during the call, where nothing has to be loaded. */
async function run(
  turn: TurnOfCommands,
  held: HeadHeld,
  object: ObjectBytes,
  ready?: OpenCollection,
  beside?: Beside,
): Promise<void> {
  const { address, large, node } = turn;
  const found = ready?.found ?? { object: Buffer.from(objectAlone(object)), held };
  const rows = ready ?? (await opened(turn, held, beside));
  if ('code' in rows) {
    turn.fail(rows);
    return;
  }
  rows.found = found;
  if (ready === undefined) turn.letGoOfLate();
  else rows.key.goOn(held);
  const small = beside?.small;
  const joined = small && large.joined(rows, held, small);
  const open = joined?.open ?? rows;
  /** Of all reads together: each may be short. */
  let limit: Timer | undefined;
  for (const asked of turn.asked) {
    if (!(asked instanceof AskedCommands)) continue;
    const answers: Buffer[] = [];
    for (const request of asked.requests) {
      const running = answerOf(turn, open, request, 1);
      if (!Buffer.isBuffer(running)) limit ??= node.world.timers.after(OPENING_MS, () => turn.takesLong());
      const answer = Buffer.isBuffer(running) ? running : await running;
      if (!Buffer.isBuffer(answer)) {
        limit?.stop();
        large.close(address);
        if (answer === 'changed') turn.runAgain();
        else turn.fail(answer);
        return;
      }
      answers.push(answer);
    }
    asked.answers = answers;
  }
  limit?.stop();
  const changed = open.key.changes();
  if (changed === null) {
    large.close(address);
    turn.fail({ code: 'Overloaded', reason: 'a command was refused when it had begun' });
    return;
  }
  if (changed.size > ROWS_WRITTEN_AT_ONCE) {
    turn.takesLong();
    // The commands may have taken some time already.
    await new Promise<void>((resolve) => void node.world.timers.after(0, resolve));
  }
  // Somebody may have put something else in place of the collection. Or another lead has taken over what stood beside the head, also what was
  // written unread here. Then that counts, and is not done again.
  if (!isStill(turn, beside === undefined ? found.object : beside.row)) {
    large.close(address);
    turn.runAgain();
    return;
  }
  const changes = joined === undefined ? changed : new Map([...joined.changes, ...changed]);
  const answer = (failure: Failure | undefined): void => turn.answer(failure, undefined);
  const written = open.key.written();
  // The key's own row has more than the head, and is to have that alone.
  const isSpoiled = beside?.isAlone === false;
  if (isSpoiled) open.headAtMs = 0;
  if (written !== undefined) answer(await large.writer.replace(address, held, written));
  else if (changes.size > 0 || isSpoiled || open.key.isMissing) {
    // Where nothing has changed, all elements may have expired: the key goes too.
    // Another lead may begin anew, and must find what both take over in the same rows.
    const isWritten = large.writer.write(address, open, held, changes, answer, joined === undefined);
    if (!(typeof isWritten === 'boolean' ? isWritten : await isWritten)) {
      turn.runAgain();
      return;
    }
  } else answer(undefined);
  if (open.key.isWorn || joined !== undefined) large.close(address);
  turn.leave();
}

/** Runs a request, and again with more elements if it meets the gap. `often`: 1 the first time. Other results are those of `readMore`. */
function answerOf(
  turn: TurnOfCommands,
  open: OpenCollection,
  request: CommandRequest,
  often: number,
): Buffer | Promise<Buffer | Failure | 'changed'> {
  const again = async (thrown: unknown): Promise<Buffer | Failure | 'changed'> => {
    if (!(thrown instanceof NotRead)) throw thrown;
    const failure = await turn.large.readMore(open, thrown.side, often);
    return failure ?? answerOf(turn, open, request, often + 1);
  };
  try {
    const answer = open.key.runInSteps(request);
    if (Buffer.isBuffer(answer)) return answer;
    turn.takesLong();
    return answer.catch(again);
  } catch (thrown) {
    return again(thrown);
  }
}

/** Whether the own replica still has this of the key's own row. */
function isStill({ address, node }: TurnOfCommands, row: ObjectBytes | null): boolean {
  const now = node.replica.peek(address);
  // Only what nobody has used lately leaves memory.
  if (now === undefined) return true;
  return row === null || now === null ? now === row : sameObject(now, row);
}

/** Opens the collection. If that takes long, other nodes do not wait for it, but ask again. */
async function opened(
  turn: TurnOfCommands,
  held: HeadHeld,
  beside: Beside | undefined,
): Promise<OpenCollection | Failure> {
  const { address, large, node } = turn;
  // To take over a small one needs all elements.
  const mayBePart = beside?.small === undefined;
  const limit = node.world.timers.after(OPENING_MS, () => turn.isOpening());
  const requests = turn.asked.flatMap((asked): readonly CommandRequest[] =>
    asked instanceof AskedCommands ? asked.requests : [],
  );
  const part = mayBePart ? await large.few.named(address, held, requests, beside?.isAlone) : undefined;
  let open = part ?? (await large.current(address, held, mayBePart));
  if (open === TOO_MANY && mayBePart) open = await large.few.part(address, held, requests);
  limit.stop();
  turn.hasOpened();
  return open;
}
