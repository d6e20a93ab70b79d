/**
 * Waits until the cluster has converged: all nodes are connected and agree on the ring, no hints are pending, and each
 * key's primaries are byte-identical. Clients may keep writing. A key's primaries only need to match once during the
 * wait, which proves that every previously acknowledged write has reached all of them.
 */

import type { NodeProcess } from '../../harness/processes/node-process.js';
import { connectedPeers, infoFields } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { differences, differenceText, Primaries } from './replica-digests.js';

/** N of the default keyspace. */
const REPLICAS = 3;
const PROGRESS_PERIOD_MS = 5000;

/**
 * After `deadlineMs`, rejects with a `DeadlineError` that says what has not converged. `nodes` returns the current
 * members, so nodes that leave are not waited for.
 */
export async function waitForConvergence(
  nodes: () => readonly NodeProcess[],
  keys: readonly string[],
  deadlineMs: number,
  print: (line: string) => void,
): Promise<void> {
  let remaining: readonly string[] = keys;
  let printedMs = performance.now();
  const poll = async (): Promise<true | string> => {
    const text = await pendingRepair(nodes().map(({ port }) => port)).catch(messageOf);
    if (text === undefined) return true;
    if (performance.now() - printedMs >= PROGRESS_PERIOD_MS) {
      printedMs = performance.now();
      print(`healing: ${text}`);
    }
    return text;
  };
  await waitUntil('the cluster has healed', deadlineMs, poll);

  /** Describes what has not converged yet. Returns undefined once everything has. */
  async function pendingRepair(ports: readonly number[]): Promise<string | undefined> {
    await Promise.all(ports.map((port) => checkConnected(port, ports.length - 1)));
    await Promise.all(ports.map(checkVoters));
    // Count hints first, so that the comparison includes the writes they delivered.
    const hints = await Promise.all(ports.map((port) => hintsAt(port)));
    const hintCount = hints.reduce((sum, count) => sum + count, 0);
    const different = await differences(await agreedPrimaries(ports), remaining);
    remaining = different.map(({ key }) => key);
    const [first] = different;
    if (hintCount === 0 && first === undefined) return undefined;
    return `${hintCount} hints, ${remaining.length} of ${keys.length} keys differ${first ? `; ${differenceText(first)}` : ''}`;
  }
}

async function checkConnected(port: number, peers: number): Promise<void> {
  const connected = await connectedPeers(port);
  if (connected < peers) throw new Error(`port ${port} sees ${connected} of ${peers} others`);
}

async function checkVoters(port: number): Promise<void> {
  const fields = await infoFields(port, 'dynamo');
  const short = fields.get('strict_partitions_short_of_voters');
  if (fields.get('strict_state') === 'turning') throw new Error(`port ${port} is in a strict-mode transition`);
  if (short !== '0') throw new Error(`port ${port} leads ${short} partitions that are short of voters`);
}

/** Returns the primaries of every slot. Rejects if the nodes disagree or a rebalance is in progress. */
async function agreedPrimaries(ports: readonly number[]): Promise<Primaries> {
  const views = await Promise.all(ports.map((port) => viewOf(port)));
  if (new Set(views).size > 1)
    throw new Error(`the nodes have different membership views: ${[...new Set(views)].join('; ')}`);
  const [first, ...others] = await Promise.all(ports.map((port) => Primaries.of(port)));
  if (first === undefined) throw new Error('no node runs');
  for (const [index, other] of others.entries()) {
    if (other.text !== first.text) throw new Error(`ports ${ports[0]} and ${ports[index + 1]} have different rings`);
  }
  const wanted = Math.min(REPLICAS, ports.length);
  if (first.countMin < wanted) throw new Error(`a partition has ${first.countMin} of ${wanted} primaries`);
  return first;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Summarizes a node's view of membership and ownership as a comparable string. Rejects while the node is still
 * receiving partitions.
 */
async function viewOf(port: number): Promise<string> {
  const fields = await infoFields(port, 'membership');
  const toReceive = fields.get('partitions_to_receive');
  if (toReceive !== '0') throw new Error(`port ${port} has to receive ${toReceive} partitions`);
  return `${fields.get('members')} members, history ${fields.get('history_digest')}, holdings ${fields.get('holdings_digest')}`;
}

/**
 * Returns a node's number of pending hints. Rejects while it is still loading hints from disk or validating partitions
 * after long downtime.
 */
async function hintsAt(port: number): Promise<number> {
  const fields = await infoFields(port, 'healing');
  const unvalidated = Number(fields.get('partitions_unsettled'));
  if (unvalidated !== 0) throw new Error(`port ${port} is still validating ${unvalidated} partitions`);
  if (fields.get('hints_loaded') !== '1') throw new Error(`port ${port} is still loading its hints`);
  return Number(fields.get('hints_pending'));
}
