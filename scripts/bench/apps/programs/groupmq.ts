/** GroupMQ without a hash tag. Its scripts declare only the queue's name, and build all their keys from it. */
import { Queue, Worker } from 'groupmq';
import { CONCURRENCY, INSTANCES, type Life, range, until } from './life.js';

const GROUPS_PER_LANE = 4;
const CLEANED_PER_CALL = 500;
const NO_FAULTS = { outOfOrder: 0 };

interface Event {
  /** Its position in its group. */
  readonly position: number;
}

export async function runGroupMq(life: Life): Promise<void> {
  const { burst, backlog } = life.sizes;
  const total = burst + backlog;
  const queues = range(INSTANCES).map(
    (index) => new Queue<Event>({ redis: life.connect(index), namespace: 'events', keepCompleted: total }),
  );
  const [added, handled] = [new Map<string, number>(), new Map<string, number>()];
  let [gate, count, outOfOrder] = [Promise.resolve(), 0, 0];

  // A group belongs to one lane, so its jobs are added one after the other.
  const add = (index: number, lane: number): Promise<unknown> => {
    const groupId = `user-${lane}-${index % GROUPS_PER_LANE}`;
    return queues[lane % INSTANCES].add({ groupId, data: { position: nextPosition(added, groupId) } });
  };
  const handler = async ({ groupId, data }: { groupId: string; data: Event }): Promise<void> => {
    await gate;
    if (data.position !== nextPosition(handled, groupId)) outOfOrder++;
    count++;
    life.progress();
  };
  const faultsAfter = async (jobs: number): Promise<typeof NO_FAULTS> => {
    await until(() => count >= jobs);
    return { outOfOrder };
  };
  for (const queue of queues)
    new Worker<Event>({ queue, handler, concurrency: CONCURRENCY / INSTANCES, onError: life.fail });
  await life.idle();

  await life.phase('burst', burst, NO_FAULTS, () => life.requests(burst, add).then(() => faultsAfter(burst)));

  let resume = (): void => undefined;
  gate = new Promise((resolve) => {
    resume = resolve;
  });
  await life.phase('fill', backlog, undefined, async () => void (await life.requests(backlog, add)));
  await life.phase('backlog', backlog, NO_FAULTS, () => {
    resume();
    return faultsAfter(total);
  });

  await until(async () => (await queues[0].getCompletedCount()) >= total);
  await life.phase('clean-up', total, { removed: total, completed: 0, waiting: 0 }, async () => {
    let removed = 0;
    for (let step = 1; step > 0; removed += step, life.progress())
      step = await queues[1].clean(0, CLEANED_PER_CALL, 'completed');
    return { removed, completed: await queues[2].getCompletedCount(), waiting: await queues[3].getWaitingCount() };
  });
}

function nextPosition(positions: Map<string, number>, groupId: string): number {
  const position = positions.get(groupId) ?? 0;
  positions.set(groupId, position + 1);
  return position;
}
