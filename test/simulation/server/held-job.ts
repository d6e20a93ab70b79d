import assert from 'node:assert/strict';
import type { Keys } from '../../../cluster/executor/keys.js';
import { toRead } from '../../../cluster/executor/locked-key.js';
import { call } from '../fixtures/connection.js';
import type { Machine } from '../world/machine.js';

type Commands = readonly (readonly string[])[];

/** Lets a held job run the commands and commit. Resolves to the replies of its last run. */
type Finish = (...commands: Commands) => Promise<string[]>;

/** Starts a job on `machine` that locks `keys` and fixes its time, and then pauses as a long script would. */
export function holdJob(machine: Machine, ...keys: string[]): Promise<Finish> {
  const session = machine.node?.openSession();
  assert(session !== undefined);
  let proceed: (commands: Commands) => void;
  let ended: (replies: string[]) => void;
  const commands = new Promise<Commands>((resolve) => {
    proceed = resolve;
  });
  const finish: Finish = (...all) =>
    new Promise((resolve) => {
      ended = resolve;
      proceed(all);
    });
  let replies: string[] = [];
  return new Promise((resolve) => {
    const run = async (tx: Keys): Promise<void> => {
      resolve(finish);
      replies = [];
      for (const words of await commands) replies.push(await call(tx, ...words));
    };
    session.transact(
      keys.map((key) => toRead(session.addressOf(0, Buffer.from(key)))),
      (tx, end) => (tx.requireOwnBatch() ? void run(tx).then(end) : end()),
      (failure) => ended(failure === undefined ? replies : [failure.code]),
      true,
    );
  });
}
