/** Whether a failed request may have written anything. If it has not, it can be retried at another node. */
import { type Failure, isConflict } from '../failure.js';

/** Whether a node may have written something for the request. A retry is safe only if none has. */
export function mayHaveWritten(failure: Failure): boolean {
  if (isConflict(failure)) return false;
  switch (failure.code) {
    case 'WriteQuorumNotMet':
      return failure.attempted;
    case 'StoreFailed':
      return failure.wroteNothing !== true;
    case 'OutcomeUnknown':
      return true;
    case 'ReadQuorumNotMet':
    case 'Refused':
    case 'NotApplicable':
    case 'Unavailable':
    case 'Overloaded':
      return false;
  }
}

/** Whether the request wrote nothing and may succeed at another node. */
export function isRetryable(failure: Failure): boolean {
  if (failure.code === 'StoreFailed') return failure.wroteNothing === true;
  return failure.code === 'ReadQuorumNotMet' || (failure.code === 'WriteQuorumNotMet' && !failure.attempted);
}

/**
 * Whether a node has refused a write because its disk is nearly full. On the wire that is a failed quorum with `needed`
 * 0.
 */
export function isDiskFull(failure: Failure): boolean {
  if (failure.code === 'StoreFailed') return failure.isDiskFull === true && isRetryable(failure);
  return failure.code === 'WriteQuorumNotMet' && failure.needed === 0;
}

export type WriteQuorumFailure = Extract<Failure, { readonly code: 'WriteQuorumNotMet' }>;

export function writeQuorumCounts({ answered, needed, countsZones, countsMachines }: WriteQuorumFailure): string {
  if (countsMachines === true) return `${answered} of ${needed} required machines`;
  return `${answered} of ${needed} required ${countsZones === true ? 'zones' : 'replicas'}`;
}

export function readQuorumMessage({
  answered,
  needed,
}: Extract<Failure, { readonly code: 'ReadQuorumNotMet' }>): string {
  return `${answered} of ${needed} required replicas answered the read`;
}

/** Marks a failure as having occurred before anything was written. */
export function beforeWriting(failure: Failure): Failure {
  return failure.code === 'StoreFailed' ? { ...failure, wroteNothing: true } : failure;
}

/** Converts the failure of one part of a request to show that other parts may have been written. */
export function asPartialWrite(failure: Failure): Failure {
  if (mayHaveWritten(failure)) return failure;
  if (isConflict(failure)) return { code: 'OutcomeUnknown', reason: failure.reason };
  switch (failure.code) {
    case 'WriteQuorumNotMet':
      return { ...failure, attempted: true };
    case 'StoreFailed':
      return { ...failure, wroteNothing: false };
    case 'ReadQuorumNotMet':
      return { code: 'OutcomeUnknown', reason: readQuorumMessage(failure) };
    case 'Refused':
    case 'Unavailable':
    case 'Overloaded':
      return { code: 'OutcomeUnknown', reason: failure.reason };
    default:
      return failure;
  }
}

/**
 * Chooses which of two failures to report. Prefers one after which data may have been written, then a store failure.
 */
export function moreInformative(first: Failure, second: Failure): Failure {
  const weight = (failure: Failure): number => (mayHaveWritten(failure) ? 2 : failure.code === 'StoreFailed' ? 1 : 0);
  return weight(second) > weight(first) ? second : first;
}

/** Returns the callback for each of `count` writes. After the last one, `done` gets their combined outcome. */
export function afterAll(count: number, done: (failure: Failure | undefined) => void): typeof done {
  const outcome = new CombinedOutcome();
  let missing = count;
  return (failure) => {
    outcome.add(failure);
    if (--missing === 0) done(outcome.failure);
  };
}

/** The combined outcome of several writes. */
export class CombinedOutcome {
  #failed: Failure | undefined;
  #hasWritten = false;

  add(failure: Failure | undefined): void {
    this.#failed ??= failure;
    this.#hasWritten ||= failure === undefined || mayHaveWritten(failure);
  }

  /** The first failure. */
  get failure(): Failure | undefined {
    return this.#failed !== undefined && this.#hasWritten ? asPartialWrite(this.#failed) : this.#failed;
  }
}
