import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import type { LatestAnswer } from './ask.js';
import type { Place } from './place.js';

/** What each view gets. */
export interface ViewProps {
  readonly place: Place;
  readonly status: LatestAnswer<StatusReport>;
  /** Empty for a user who may not see the status. */
  readonly nodes: readonly NodeStatus[];
  readonly databases: number;
}
