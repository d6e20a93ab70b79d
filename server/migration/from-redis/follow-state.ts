/** Reads and updates the replication state that is stored in the cluster. */
import type { NodeClient } from '../../client/node-client.js';
import type { FollowedSource, FollowProgress, KeyspaceRule } from './following.js';

/** The reply to `DYNAMO FOLLOW`. */
export interface FollowState {
  readonly source?: FollowedSource;
  readonly note?: FollowProgress;
  /** Sorted by prefix length, longest first. Absent if the node runs an earlier release. */
  readonly keyspaces?: readonly KeyspaceRule[];
}

export async function readFollowState(client: NodeClient): Promise<FollowState> {
  const reply = await client.call('DYNAMO', 'FOLLOW');
  if (reply instanceof Error) throw reply;
  return JSON.parse(String(reply)) as FollowState;
}

/** Marks the links as down, with the reason for `INFO replication`. The offsets stay, so a later run can resume. */
export async function reportFailure(client: NodeClient, id: string, problem: string): Promise<void> {
  const { note } = await readFollowState(client);
  if (note?.problem === problem) return;
  const links = (note?.links ?? []).map((link) => ({ ...link, state: 'connecting' as const }));
  const failed: FollowProgress = { ...note, atMs: 0, links, problem };
  await client.call('DYNAMO', 'FOLLOW', 'NOTE', id, JSON.stringify(failed));
}
