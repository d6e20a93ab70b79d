import { TestCluster } from '../processes.js';

/** Three nodes, as for an app. */
export function startPatientCluster(): Promise<TestCluster> {
  return TestCluster.start();
}
