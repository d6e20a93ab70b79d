/**
 * HOT PATH. Counts the puts that a session has coordinated up to some moment, while they lack their quorum. A lock
 * request follows them on the same link, but a job that is sent to a host could overtake them.
 */
export class EarlierPuts {
  inFlight = 0;

  constructor(private before?: EarlierPuts) {}

  get haveEnded(): boolean {
    while (this.before?.inFlight === 0) this.before = this.before.before;
    return this.inFlight === 0 && this.before === undefined;
  }
}
