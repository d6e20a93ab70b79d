import { parsePeer, parseSeed } from '../../../cluster/membership/parse-peer.js';
import { DEFAULT_PATTERNS, PATTERNS_MAX, patternError } from '../../../cluster/ring/key-pattern.js';
import { row } from '../option-row.js';
import { bytes, integer, listOf, oneOf, powerOfTwo, text, word } from '../option-types.js';

const PEERS_MAX = 1000;
const SEEDS_MAX = 100;
const WEIGHT_MAX = 1000;
const peer = listOf('peers as host:port@peerport', PEERS_MAX, (item) => {
  const parsed = parsePeer(item);
  return typeof parsed === 'string' ? parsed : undefined;
});
const seed = listOf('nodes as host:peerport', SEEDS_MAX, (item) => {
  const parsed = parseSeed(item);
  return typeof parsed === 'string' ? parsed : undefined;
});
const nodeId = text(40, { form: /^([0-9a-f]{40})?$/, description: 'the 40 hex digits of a node id' });

export const MEMBERSHIP_OPTIONS = [
  row(
    'peers',
    peer,
    [],
    'Founding nodes of the cluster. Use the same list on each; it may include this node. After the first start, it supplies the new addresses of nodes that have moved.',
    { defaultDoc: 'none' },
  ),
  row(
    'seeds',
    seed,
    [],
    'Nodes to contact to join a running cluster, instead of `peers`. One reachable seed is enough.',
    {
      defaultDoc: 'none',
    },
  ),
  row(
    'replace',
    nodeId,
    '',
    'ID of a dead node to replace. This node joins through `seeds` and takes over its partitions.',
    {
      defaultDoc: 'none',
    },
  ),
  row('cluster-name', word, 'cartwheel', 'Cluster name. Nodes with a different name are rejected.'),
  row('cluster-secret', bytes(4096), '', 'Secret that all nodes of the cluster share; at least 16 characters.', {
    secret: true,
    defaultDoc: 'none',
  }),
  row(
    'cluster-secret-file',
    text(4096),
    '',
    'File containing the cluster secret, instead of `cluster-secret`. A second line may hold another, for rotation. Reloaded when it changes.',
    {
      defaultDoc: 'none',
    },
  ),
  row(
    'partitions',
    powerOfTwo(1, 16384),
    256,
    'Number of ring partitions. Must be the same on all nodes and can never be changed.',
  ),
  row(
    'placement',
    oneOf('neighbours', 'scattered'),
    'neighbours',
    "How a [partition's replicas](operating.md#placement) are chosen. Applies only when a cluster is created. Give all founders the same value.",
  ),
  row(
    'placement-patterns',
    listOf('patterns', PATTERNS_MAX, patternError),
    DEFAULT_PATTERNS,
    'Keys without a hash tag that start with one of these [patterns](sizing.md#keys-that-are-used-together) are stored together. Applies only when a cluster is created.',
  ),
  row(
    'zone',
    word,
    '',
    'Failure domain of this node, such as a rack or data centre. Replicas are spread across zones.',
    {
      defaultDoc: 'none',
    },
  ),
  row(
    'machine',
    text(253, { form: /^[\w.:-]*$/, description: 'up to 253 letters, digits and any of ._:-' }),
    '',
    'Name of the [machine](zones.md#machines) that runs this node. Set it if nodes on one machine announce different hosts, as containers do.',
    { defaultDoc: '`announce-host`' },
  ),
  row('weight', integer(1, WEIGHT_MAX), 1, "This node's share of the partitions, relative to other nodes."),
] as const;
