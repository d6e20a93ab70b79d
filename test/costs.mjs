/** The expensive test files. Each is named by its path in this folder, without `.test.ts`. */

/**
 * Of these files, `npm test` runs only the tests with the listed titles, in which `*` matches any text.
 * `npm run test:extended` runs the others. An empty list means that other files have the short form of the subject.
 */
export const SHORT_FORMS = {
  'commands/acl-random': [],
  'commands/events': [],
  'commands/large-key-cost': ['every * command is measured', 'geo commands read little *'],
  'commands/newer': [],
  'commands/random': ['random commands match Redis on one node whose *'],
  'commands/rows': [],
  'commands/siblings/siblings': ['random commands see * with reconcile newest', 'with reconcile siblings, *'],
  'commands/siblings/type-conflicts': [],

  'integration/always-writable': ['* while one of three gets SIGKILL'],
  'integration/chaos': [],
  'integration/dns/tls': [],
  'integration/durability': ['* acknowledged writes survive SIGKILL of all three nodes'],
  'integration/embedded': ['instances are independent, *', 'invalid arguments reject the promise'],
  'integration/example-users': [],
  'integration/health': [],
  'integration/ioredis': [],
  'integration/libraries/applications': [],
  'integration/memory-storage': ['a rolling restart loses no key, *'],
  'integration/migration/follow-documents': ['documents equal those of the source *'],
  'integration/password-rotation': [],
  'integration/released': [],
  'integration/released-replies': ['a cluster of disk format 11 *'],
  'integration/secret-rotation': [],
  'integration/sentinel/failover': ['after a crash, `+switch-master` *'],
  'integration/sites/emptied-site': [],
  'integration/strict': [],
  'integration/upgrade': [],

  'simulation/claims': ['a claim ends when keys under its prefix become strict'],
  'simulation/cleanup-pace': [],
  'simulation/client-caching': [],
  'simulation/collection-scenarios': ['an element pushed while another node pops *', 'a node that reconnects late does not resurrect *'],
  'simulation/configured-users': [],
  'simulation/early-reaping': [],
  'simulation/elastic-mutations': [],
  'simulation/first-commands': [],
  'simulation/flush-mutations': [],
  'simulation/fresh-reads': [],
  'simulation/health': ['no key is lost if each disk *: seed 1', 'with one node down, another can stop *'],
  'simulation/leader-scenarios': ['a leader that is cut off does not overwrite *'],
  'simulation/merging/bounds': [],
  'simulation/merging/examples': ['the examples of conflicts hold with small collections'],
  'simulation/merging/random': [],
  'simulation/missed-writes': ['a leader sees what a fallback has committed *'],
  'simulation/old-collections': ['a conversion keeps the rows of an old key *'],
  'simulation/partial-loading': ['a partially loaded list on 3 nodes *'],
  'simulation/placement-patterns': ['a cluster with gossiped membership keeps its patterns *'],
  'simulation/preloading': ['the next leader preloads a sorted set that replaces *'],
  'simulation/readiness': ['a restarted node becomes ready only when *'],
  'simulation/replicas-down': [],
  'simulation/server/backlog': [],
  'simulation/server/hosts': ['jobs on a large collection and visits wait *'],
  'simulation/server/large-jobs': ['a script that finds each key in the previous one *'],
  'simulation/server/late-rows': [],
  'simulation/server/order/mutations': [],
  'simulation/server/order/run': ['*--workload histories --during nothing', '*--workload fullOrder --during nothing'],
  'simulation/server/run': ['a node that steps down while it announces its view *'],
  'simulation/server/scaling': [],
  'simulation/server/slow-nodes': ['a node with a slow disk hands over its keys, *'],
  'simulation/server/upkeep': ['an idle collection stays packed *'],
  'simulation/shared-machines': ['on machines aab, *'],
  'simulation/shares': ['under load, a restarted node of 3 *'],
  'simulation/simulation': ['clusters with seeds * uphold their guarantees'],
  'simulation/sites/json': ['sites: JSON increments that overflow *', 'sites: a change to a JSON document *'],
  'simulation/sites/random': [],
  'simulation/sites/upgrade': [],
  'simulation/strict': ['strict keys behave as on one server, under all faults'],
  'simulation/strict-transition': ['keys become strict * if a node restarts during the transition'],
  'simulation/write-groups': [],
  'simulation/zone-outage': ['two zones that were cut off from each other catch up *'],

  'unit/cluster/storage/journal/damaged-log': [],
  'unit/scripts/test-suites': [],
  'unit/server/commands/json/documents': ['a document has a type, a TTL, *'],
  'unit/server/commands/large-key-loads': [],
  'unit/server/commands/pubsub/expired-keys': ['each expiry is published once per cluster, *'],
  'unit/server/commands/pubsub/short-ttls': [],
  'unit/server/commands/replaced-collections': [],
  'unit/server/datatypes/json/fuzz': ['a value survives as text, *', 'any path gives an error or matches *'],
  'unit/server/migration/import-export/large-keys': [],
};

/** Estimates of the time that a file adds to the long run. Only their ratios matter. The first match applies. */
const LONG_RUN_WEIGHTS = [
  [/^integration\/(exactly-once|installed)\.long$/, 400],
  [/^integration\/(chaos|elastic|(experiments|rolling-upgrade|sites\/(large|upgrade))\.long)$/, 250],
  [/^simulation\/(merging\/(random|bounds)|server\/(order\/)?run)$/, 250],
  [/^commands\/(random|large-key-cost|siblings\/siblings)$/, 250],
  [/mutations/, 100],
  [/^(commands|simulation\/sites)\/|\.(long|system)$/, 30],
];

/** Balances the shards of the long run, and decides which files start first. */
export function longRunWeight(file) {
  const weight = LONG_RUN_WEIGHTS.find(([pattern]) => pattern.test(file))?.[1];
  if (weight !== undefined) return weight;
  if (file.startsWith('unit/')) return 1;
  return file in SHORT_FORMS ? 40 : 10;
}
