/** The command-line options of the benchmark of linked sites. */
import { integer, oneOf, someOf, text, toggle, type Values } from '../../harness/flags.js';
import { NODE_PROGRAM, UNBUNDLED_PROGRAM } from '../../harness/processes/node-start.js';
import type { SiteLaunch } from '../../harness/processes/remote-site.js';

const NAMES = ['cpu', 'cpu-pipelined', 'visibility', 'catch-up', 'seeding', 'lag'] as const;
export type MeasurementName = (typeof NAMES)[number];

export const FLAGS = {
  only: someOf('measurements', NAMES),
  nodes: oneOf('nodes per site, 1 or 3', [1, 3]).or(1),
  keys: integer('keys to seed, and the key range of the load').or(1_000_000),
  rounds: integer('rounds of the CPU and visibility measurements').or(6),
  seconds: integer('length of a round; the warm-up takes two').or(4),
  'cut-seconds': integer('how long the link is cut before the catch-up').or(60),
  rate: integer('SETs per second (calibrated to leave half a core idle); cpu and catch-up use half'),
  'pipelined-rate': integer('the same for cpu-pipelined'),
  'node-flag': text('FLAG', 'a Node.js flag for all nodes, as in --node-flag=--cpu-prof').repeated(),
  unbundled: toggle('run the unbundled server, whose profiles have readable names'),
};

export type Options = ReturnType<typeof optionsOf>;

export function optionsOf(values: Values<typeof FLAGS>) {
  const program = values.unbundled ? UNBUNDLED_PROGRAM : NODE_PROGRAM;
  const launch: SiteLaunch = { nodeCount: values.nodes, args: [], program, runtimeFlags: values['node-flag'] };
  return { ...values, launch, cutSeconds: values['cut-seconds'], pipelinedRate: values['pipelined-rate'] };
}
