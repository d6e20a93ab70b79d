/** `CLUSTER COUNTKEYSINSLOT` and `GETKEYSINSLOT`. They cover local keys only, as in Redis. */

import { type HashSlot, partitionOf, SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { integerOf } from '../arguments/words.js';
import { type Call, refuse } from '../command.js';
import { fail } from '../command-error.js';
import { failureText } from '../errors.js';
import { binary, respond } from '../reply.js';
import { hasVisibleValue } from '../visible-sibling.js';

export function runCountKeysInSlot(call: Call): void {
  let count = 0;
  const counted = scanSlot(call, slotArgument(call.args[2], 'ERR Invalid slot'), () => ++count > 0);
  replyAfter(call, counted, () => respond(call.slot, count));
}

export function runGetKeysInSlot(call: Call): void {
  const outOfRange = 'ERR Invalid slot or number of keys';
  const countMax = integerOf(call.args[3]);
  const wanted = slotArgument(call.args[2], outOfRange);
  if (countMax < 0n) fail(outOfRange);
  const keys: string[] = [];
  const listed = scanSlot(call, wanted, (key) => countMax > 0n && keys.push(key) < countMax);
  replyAfter(call, listed, () => respond(call.slot, keys.map(binary)));
}

/**
 * Visits the existing keys that are stored in the slot, in order, while `take` returns true. Rejects with `StoreError`.
 */
function scanSlot({ server, job }: Call, wanted: HashSlot, take: (key: string) => boolean): Promise<void> {
  const { partitioner } = server.node.routes;
  return server.node.replica.scans.scanDatabase(partitionOf(wanted, partitioner.partitionCount), job.db, (rows) =>
    rows.every(({ address, record }) => {
      const isInSlot = partitioner.slotOf(Buffer.from(address.key, 'latin1')) === wanted;
      return !isInSlot || !hasVisibleValue(server, address, record, job.nowMs()) || take(address.key);
    }),
  );
}

function replyAfter({ server, slot }: Call, scan: Promise<void>, reply: () => void): void {
  scan.then(reply, (error: unknown) => {
    const reason = error instanceof Error ? error.message : String(error);
    refuse(server, slot, failureText({ code: 'StoreFailed', reason }));
  });
}

function slotArgument(argument: Buffer, outOfRange: string): HashSlot {
  const number = integerOf(argument);
  return number >= 0n && number < BigInt(SLOT_COUNT) ? (Number(number) as HashSlot) : fail(outOfRange);
}
