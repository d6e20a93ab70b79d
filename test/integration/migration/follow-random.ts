/** Writes randomly to a real Redis while `cartwheel follow` is stalled, disconnected, killed and restarted. */
import type { ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { pause, waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { assertVerified, connectEmptied, FollowRun, startProxy, startSource, untilInfo } from './follow-fixtures.js';
import { RandomWriter, type WriterOptions } from './random-writer.js';

const FAULTS = [
  'stall the source',
  'stall the target',
  'cut the source',
  'cut the target',
  'restart',
  'lose the backlog',
] as const;
const SHORT_TTL_MS = [20, 400] as const;
/** Longer than every short TTL. */
const STALL_MS = 500;
const STEPS = 150;

export interface Scenario extends WriterOptions {
  /** How often each fault occurs. */
  readonly rounds: number;
  /** Path of the redis-server binary. */
  readonly program?: string;
}

/** Runs the scenario. All its faults are recoverable, so `follow` must exit 0 and `verify` must find no difference. */
export async function copyUnderFaults(t: ExecutionContext, port: number, scenario: Scenario): Promise<void> {
  const { seed, rounds, program } = scenario;
  const ours = await connectEmptied(t, port);
  const source = await startSource(t, [], program);
  const [toSource, toTarget] = await Promise.all([startProxy(t, source.port), startProxy(t, port)]);
  const writer = new RandomWriter(source.port, { shortTtlMs: SHORT_TTL_MS, ...scenario });
  await writer.write(STEPS);
  let run = new FollowRun(t, toSource.url, toTarget.port);
  /** `follow` acknowledges only what it has written to the cluster. */
  const untilAcknowledged = async (): Promise<void> => {
    await source.client.incr('mark');
    await waitUntil(
      'follow acknowledges',
      READY_MS,
      async () => run.hasEnded || (await source.client.wait(1, 500)) > 0 || run.output,
    );
    t.false(run.hasEnded, run.output);
  };
  const untilApplied = async (): Promise<void> => {
    await writer.writeDuring(untilAcknowledged(), 10);
    await untilAcknowledged();
  };
  await untilApplied();
  await untilInfo(ours, /master_link_status:up/);

  const order = fc.shuffledSubarray([...FAULTS], { minLength: FAULTS.length });
  for (const fault of (await fc.sample(order, { seed, numRuns: rounds })).flat()) {
    const proxy = fault.endsWith('target') ? toTarget : toSource;
    if (fault.startsWith('stall')) {
      proxy.stall();
      await writer.write(STEPS);
      await writer.writeDuring(pause(STALL_MS));
      proxy.resume();
    } else if (fault === 'restart') {
      await writer.writeDuring(run.end('SIGKILL'));
      await writer.write(STEPS);
      run = new FollowRun(t, toSource.url, toTarget.port);
    } else if (fault === 'lose the backlog') {
      proxy.stall();
      await source.client.config('SET', 'repl-backlog-size', '16kb');
      await source.client.call('CLIENT', 'KILL', 'TYPE', 'replica');
      for (let left = 10; left > 0; left--) await source.client.set('filler', 'x'.repeat(20_000));
      await source.client.config('SET', 'repl-backlog-size', '16mb');
      proxy.cut();
      proxy.resume();
    } else {
      // Disconnect while a request is in flight, so that its outcome is unknown.
      const cutting = new Promise<void>((resolve) => {
        proxy.onRequest = () => {
          proxy.onRequest = () => undefined;
          setImmediate(() => resolve(proxy.cut()));
        };
      });
      await writer.writeDuring(cutting, 1);
    }
    await writer.write(STEPS);
    await untilApplied();
    // Verify after each fault, because a later full sync, flush or overwrite could hide a difference.
    await assertVerified(t, source.url, port);
  }
  t.is(await run.end(), 0, run.output);
  await assertVerified(t, source.url, port);
}
