/** Records every client request and its outcome, ordered by a logical clock that ticks at each start and end. */
import type { VersionedObject } from '../../../cluster/versioning/object.js';
import type { Incarnation } from '../world/machine.js';
import type { DotName } from './ledger.js';

export interface Request {
  readonly id: number;
  readonly client: number;
  /** Requests of one session to one key take effect in order. */
  readonly session: number;
  readonly host: string;
  /** The incarnation of the node that received the request. */
  readonly incarnation: Incarnation | undefined;
  readonly key: string;
  readonly kind: 'get' | 'put' | 'set' | 'delete' | 'expire' | 'increment';
  readonly startedAt: number;
  /** In simulated µs. */
  readonly startedUs: number;
  endedUs: number | undefined;
  endedAt: number | undefined;
  /** `acknowledged`: it took effect. `refused`: it failed or did not apply. `unknown`: no answer. */
  outcome: 'unknown' | 'acknowledged' | 'refused';
  /** The object that a get returned or that a write produced. */
  object: VersionedObject | undefined;
  /** The dot of an acknowledged write that carries no value. */
  dot: DotName | undefined;
}

export class History {
  readonly requests: Request[] = [];
  readonly #nowUs: () => number;
  #now = 0;

  /** `nowUs` returns the simulated time. */
  constructor(nowUs: () => number) {
    this.#nowUs = nowUs;
  }

  begin(fields: Pick<Request, 'id' | 'client' | 'session' | 'host' | 'incarnation' | 'key' | 'kind'>): Request {
    const request: Request = {
      ...fields,
      startedAt: this.#now++,
      startedUs: this.#nowUs(),
      endedUs: undefined,
      endedAt: undefined,
      outcome: 'unknown',
      object: undefined,
      dot: undefined,
    };
    this.requests.push(request);
    return request;
  }

  /** Returns a logical timestamp that orders another event relative to the requests. */
  mark(): number {
    return this.#now++;
  }

  end(request: Request, outcome: Request['outcome']): void {
    request.endedAt = this.#now++;
    request.endedUs = this.#nowUs();
    request.outcome = outcome;
  }

  /** Human-readable request counts by kind and outcome. */
  summary(): string {
    const counts = new Map<string, number>();
    for (const { kind, outcome } of this.requests) {
      const name = `${kind} ${outcome}`;
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    return [...counts].map(([name, count]) => `${name} ${count}`).join(', ');
  }
}
