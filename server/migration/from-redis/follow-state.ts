/** Reads and updates, through a node, what the cluster has recorded about the copy. */
import type { NodeClient } from '../../client/node-client.js';
import type { FollowedSource, FollowNote, KeyspaceRule } from './following.js';

/** The reply to `DYNAMO FOLLOW`. */
export interface FollowState {
  readonly source?: FollowedSource;
  readonly note?: FollowNote;
  /** Longest prefix first. Nodes of earlier releases do not send it. */
  readonly keyspaces?: readonly KeyspaceRule[];
}

export async function readFollowState(client: NodeClient): Promise<FollowState> {
  const reply = await client.ask('DYNAMO', 'FOLLOW');
  if (reply instanceof Error) throw reply;
  return JSON.parse(String(reply)) as FollowState;
}

/** Marks the links as down, with the reason for `INFO replication`. The offsets stay, so a later run can resume. */
export async function reportFailure(client: NodeClient, id: string, problem: string): Promise<void> {
  const { note } = await readFollowState(client);
  if (note?.problem === problem) return;
  const links = (note?.links ?? []).map((link) => ({ ...link, state: 'connecting' as const }));
  const failed: FollowNote = { ...note, atMs: 0, links, problem };
  await client.ask('DYNAMO', 'FOLLOW', 'NOTE', id, JSON.stringify(failed));
}
