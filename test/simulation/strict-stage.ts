/** For stories of strict keys. Whoever imports this can have single questions between nodes get lost. */
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import { type Queries, queriesOf } from '../../cluster/strict/queries.js';
import { StrictRpc } from '../../cluster/strict/rpc.js';
import type { Machine } from './machine.js';
import { Story } from './story.js';
import { STRICT_KEYS, settled } from './strict.js';

type Name = Exclude<keyof Queries, 'kept' | 'given'>;

const QUESTIONS = queriesOf(1);
let isLost: (code: number, to: NodeId) => boolean = () => false;

const { on } = StrictRpc.prototype;
StrictRpc.prototype.on = function losing(this: StrictRpc, question, answering) {
  const self = Reflect.get(this, 'self') as NodeId;
  on.call(this, question, (asked, from) =>
    isLost(question.code, self) ? new Promise(() => undefined) : answering(asked as never, from),
  );
};

/** These questions get only to these machines, until the next call. */
export function onlyTo(machines: readonly Machine[], ...names: readonly Name[]): void {
  isLost = (code, to) => names.some((name) => QUESTIONS[name].code === code) && machines.every(({ id }) => id !== to);
}

export function loseNothing(): void {
  onlyTo([]);
}

/** A cluster whose strict keys are served. */
export async function strictStory(
  more: Parameters<typeof Story.begin>[2] & { readonly nodes?: number; readonly rows?: readonly KeyspaceRow[] } = {},
): Promise<Story> {
  const { nodes, rows = [STRICT_KEYS], ...others } = more;
  loseNothing();
  const story = await Story.begin(rows, nodes, others);
  await settle(story);
  return story;
}

export async function settle({ small }: Story): Promise<void> {
  const left = await settled(small);
  if (left.length > 0) throw new Error(left.join('\n'));
}
