import { parsePeer, parseSeed } from '../../../cluster/membership/parse-peer.js';
import { DEFAULT_PATTERNS, PATTERNS_MAX, patternError } from '../../../cluster/ring/key-pattern.js';
import { row } from '../option-row.js';
import { bytes, integer, listOf, oneOf, path, powerOfTwo, text, word } from '../option-types.js';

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
const nodeId = text(40, { form: /^([0-9a-f]{40})?$/, description: 'the 40 hex digits of a node id', brief: 'node id' });

export const MEMBERSHIP_OPTIONS = [
  row(
    'peers',
    peer,
    [],
    'Founding nodes, identical on each. After the first start, it supplies the addresses of nodes that have moved.',
    { defaultDoc: 'none' },
  ),
  row('seeds', seed, [], 'Members through which to join a running cluster, instead of `peers`. One is enough.', {
    defaultDoc: 'none',
  }),
  row('replace', nodeId, '', 'Dead node whose partitions this node takes over, joining through `seeds`.', {
    defaultDoc: 'none',
  }),
  row('cluster-name', word, 'cartwheel', 'Nodes with another cluster name are rejected.'),
  row('cluster-secret', bytes(4096), '', 'Secret that all nodes share; at least 16 characters.', {
    secret: true,
    defaultDoc: 'none',
  }),
  row(
    'cluster-secret-file',
    path,
    '',
    'File to use instead of `cluster-secret`. Reloaded for [rotation](security.md#rotate-the-cluster-secret).',
    {
      defaultDoc: 'none',
    },
  ),
  row('partitions', powerOfTwo(1, 16384), 256, 'Number of ring partitions. Must match on all nodes, and permanent.'),
  row(
    'placement',
    oneOf('neighbours', 'scattered'),
    'neighbours',
    'How a new cluster [places replicas](operating.md#placement). Must match on all founders.',
  ),
  row(
    'placement-patterns',
    listOf('patterns', PATTERNS_MAX, patternError),
    DEFAULT_PATTERNS,
    'In a new cluster, keys that start with such a [pattern](sizing.md#keys-that-are-used-together) and have no hash tag are stored together.',
  ),
  row('zone', word, '', "This node's failure domain, such as a rack. Replicas are spread across zones.", {
    defaultDoc: 'none',
  }),
  row(
    'machine',
    text(253, { form: /^[\w.:-]*$/, description: 'up to 253 letters, digits and any of ._:-', brief: 'name or host' }),
    '',
    "This node's [machine](zones.md#machines). Set it if nodes on one machine announce different hosts, as containers do.",
    { defaultDoc: '`announce-host`' },
  ),
  row('weight', integer(1, WEIGHT_MAX), 1, "This node's relative share of the partitions."),
] as const;
