import type { NodeId } from '../ring/ring.js';
import type { EpochConfig, Voter } from './epoch-config.js';

/**
 * A holder's part in the decisions of a strict group. `pending`: the group's leader has yet to make it a voter.
 * `excluded`: no leader has contacted it, or the voters have lost their majority and need a reset.
 */
export type VoterState = 'voter' | 'pending' | 'excluded';

/** `config` is the one installed on the node `self`. `dirIdOf` returns a peer's last reported directory id. */
export function voterStateOf(
  config: EpochConfig | undefined,
  self: Voter,
  dirIdOf: (id: NodeId) => number | undefined,
): VoterState {
  if (config === undefined) return 'excluded';
  const isSelf = ({ id, dirId }: Voter): boolean => id === self.id && dirId === self.dirId;
  if (config.voters.every((list) => list.some(isSelf))) return 'voter';
  const hasData = (voter: Voter): boolean =>
    voter.id === self.id ? isSelf(voter) : (dirIdOf(voter.id) ?? voter.dirId) === voter.dirId;
  return config.voters.every((list) => 2 * list.filter(hasData).length > list.length) ? 'pending' : 'excluded';
}
