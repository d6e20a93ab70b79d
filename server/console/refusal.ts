/** A request that is not served. `message` is for the person who has asked. */
export class Refusal extends Error {
  override readonly name = 'Refusal';

  /** `status`: of HTTP. */
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}
