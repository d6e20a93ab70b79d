import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import type { QueryState } from './api-client.js';
import type { Route } from './route.js';

/** Props passed to every view. */
export interface ViewProps {
  readonly route: Route;
  readonly status: QueryState<StatusReport>;
  /** Empty for a user who may not see the status. */
  readonly nodes: readonly NodeStatus[];
  readonly databases: number;
}
