/** Which experiments to run, read from the command line. */
import { decimal, oneOf, text, UsageError, type Values } from '../harness/flags.js';
import { JSON_FLAG } from '../harness/script.js';

export const EXPERIMENTS = ['figure5', 'table2', 'versions', 'quorums', 'frozen', 'sinfonia'] as const;
export type ExperimentName = (typeof EXPERIMENTS)[number];

const SUBJECTS = `figure5   buffered versus direct writes: p99.9 over time under bursts
  table2    ring-aware clients versus clients that use any node
  versions  how many versions reads see while several writers change the same keys
  quorums   N, R and W: (3,2,2), (3,1,3), (3,1,1) and (5,3,3)
  frozen    replicas that stall for 200 ms at random
  sinfonia  transactions that span more and more leaders, in a simulated cluster of thirty nodes
  all       all of these, in a few minutes`;

export const FLAGS = {
  operands: oneOf(SUBJECTS, [...EXPERIMENTS, 'all']).repeated(),
  seconds: decimal('how long each setting is measured', 0.5, 86_400).or(8),
  rate: decimal('requests per second, reads and writes combined', 1, 1_000_000).or(800),
  out: text('FOLDER', 'directory for tables and charts').or('experiments'),
  json: JSON_FLAG,
};

export type Plan = Values<typeof FLAGS>;

export function namesOf({ operands }: Plan): ExperimentName[] {
  if (operands.length === 0) throw new UsageError('expected the name of an experiment');
  return EXPERIMENTS.filter((name) => operands.includes(name) || operands.includes('all'));
}
