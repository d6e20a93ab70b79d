/** `INFO quorum`: which writes this node can serve with the nodes that it reaches. */
import type { Partition } from '../../../cluster/ring/slots.js';
import { isQuorumOnOneMachine, majorityOf, writeMargin } from '../../monitoring/status/write-margin.js';
import { mapOf } from '../cluster/advertised-map.js';
import type { Server } from '../server.js';
import type { InfoField } from './info-section.js';
import { keyspaceFieldName } from './info-stats.js';

export function quorumFields(server: Server): InfoField[] {
  // The first is what `CLUSTER INFO` calls `cluster_slots_pfail`, for users who may only run `INFO`.
  return [['slots_without_quorum', mapOf(server).slotsWithoutQuorum], ...marginFields(server)];
}

/** A line for each keyspace, with the quorums in effect: a small cluster caps them, and strict keys use majorities. */
function marginFields({ node }: Server): InfoField[] {
  const { membership, routes } = node;
  const strictPrefixes = new Set(node.strict.stats().keyspaces.map(({ prefix }) => prefix));
  return node.keyspaces.rows().map((row): InfoField => {
    const strict = row.strict === true || strictPrefixes.has(row.prefix);
    const placements = Array.from({ length: routes.partitionCount }, (_, at) =>
      routes.placement(at as Partition, row.n),
    );
    const { failuresTolerated, partitionsStopped } = writeMargin({ ...row, strict }, placements);
    const n = Math.min(row.n, membership.members().length);
    const [r, w] = [row.r, row.w].map((quorum) => (strict ? majorityOf(n) : Math.min(quorum, n)));
    const ordinary = row.sloppy ? 'sloppy' : 'primaries';
    const values = [
      `configured_n=${row.n},n=${n},r=${r},w=${w}`,
      `quorum=${strict ? 'strict' : ordinary}`,
      `write_zones=${row.writeZones ?? 1}`,
      `failures_tolerated=${failuresTolerated}`,
      `partitions_stopped=${partitionsStopped}`,
      `partitions_on_one_machine=${placements.filter((placement) => isQuorumOnOneMachine(placement, w)).length}`,
      ...(row.isLocal ? ['link=no'] : []),
    ];
    return [`quorum_${keyspaceFieldName(row.prefix)}`, values.join(',')];
  });
}
