/** `npm run bench`. Only the chosen subcommand is loaded, so that the libraries of the others cannot affect it. */
import type { Script } from '../harness/script.js';

const SUBCOMMANDS: readonly (readonly [name: string, subject: string, load: () => Promise<{ script: Script }>])[] = [
  ['throughput', 'single commands, beside Redis (the default)', () => import('./throughput/main.js')],
  ['apps', 'unmodified libraries, with checked results', () => import('./apps/main.js')],
  ['collections', 'the cost of requests on small collections', () => import('./collections/main.js')],
  ['sketches', 'Bloom filters and count-min sketches, beside SADD', () => import('./sketches.js')],
  ['search', 'indexing and queries, beside a full scan', () => import('./search/main.js')],
  ['load', 'latency at a fixed rate, also during failures', () => import('./load/main.js')],
  ['growth', 'more keys, larger values, more connections', () => import('./growth/main.js')],
  ['scale', 'the capacity of more nodes, beside Valkey Cluster', () => import('./scale/main.js')],
  ['size', 'data that exceeds memory, and long runs', () => import('./size/main.js')],
  ['background', 'latency during repair', () => import('./background/main.js')],
  ['refill', 'the replacement of every disk under load', () => import('./refill/main.js')],
  ['exchange', 'anti-entropy between two replicas', () => import('./exchange.js')],
  ['sites', 'two linked sites', () => import('./sites/main.js')],
  ['import-speed', 'cartwheel import and cartwheel follow', () => import('./import-speed.js')],
  ['console-cost', 'the CPU time that an open console takes', () => import('./console-cost.js')],
  ['profile', "one node's CPU time and allocations", () => import('./profile/main.js')],
  ['passes', 'the source files that a request runs', () => import('./profile/passes.js')],
];
const OVERVIEW = `Usage: npm run bench -- [SUBCOMMAND] [OPTIONS] [--help]
${SUBCOMMANDS.map(([name, subject]) => `  ${name.padEnd(14)}${subject}`).join('\n')}
  publish       all published figures, written into their pages

Options of throughput:`;

const args = process.argv.slice(2);
const named = SUBCOMMANDS.find(([name]) => name === args[0]);
const [name, , load] = named ?? SUBCOMMANDS[0];
const { script } = await load();
await (named ? script(`Usage: npm run bench -- ${name} [OPTIONS]`, args.slice(1)) : script(OVERVIEW, args));
