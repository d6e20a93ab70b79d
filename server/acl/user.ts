import { createHash } from 'node:crypto';
import type { CommandCatalogue } from '../protocol/catalog/known-commands.js';
import { Selector } from './selector.js';

/** Redis's ACL flag for validating `RESTORE` payloads. It is stored and reported, but payloads are always validated. */
type PayloadCheck = 'sanitize-payload' | 'skip-sanitize-payload';

const FINGERPRINT_BYTES = 8;

/** An ACL user with its passwords and permissions. */
export class User {
  isEnabled = false;
  /** Any password is accepted. */
  needsNoPassword = false;
  payloadCheck: PayloadCheck = 'sanitize-payload';
  /** SHA-256, 64 hex digits each. */
  passwords: readonly string[] = [];
  root: Selector;
  /** Selectors besides the root. A request is allowed if any selector allows it. */
  selectors: readonly Selector[] = [];
  #fingerprint: string | undefined;

  /** A new user is disabled and has no password or permissions. `name` is latin1, with one character per byte. */
  constructor(
    readonly name: string,
    readonly catalogue: CommandCatalogue,
    allChannels: boolean,
  ) {
    this.root = new Selector(catalogue, allChannels);
  }

  /** Copies everything except the name from `other`. */
  copyFrom(other: User): void {
    this.isEnabled = other.isEnabled;
    this.needsNoPassword = other.needsNoPassword;
    this.payloadCheck = other.payloadCheck;
    this.passwords = other.passwords;
    this.root = other.root.copy();
    this.selectors = other.selectors.map((selector) => selector.copy());
    this.#fingerprint = undefined;
  }

  /** Returns an independent copy, on which rules can be validated before they take effect. */
  copy(): User {
    const copy = new User(this.name, this.catalogue, false);
    copy.copyFrom(this);
    return copy;
  }

  /** Whether this user may log in without a password. */
  get isOpen(): boolean {
    return this.isEnabled && this.needsNoPassword;
  }

  /** Whether this user's requests can skip ACL checks. */
  get isUnrestricted(): boolean {
    return this.root.isUnrestricted;
  }

  /** Equal on nodes that give the user the same permissions. Only for a user that changes through `copyFrom`. */
  get fingerprint(): string {
    this.#fingerprint ??= createHash('sha256')
      .update(JSON.stringify(this.#effects()))
      .digest()
      .toString('latin1', 0, FINGERPRINT_BYTES);
    return this.#fingerprint;
  }

  /** Whether any selector allows the channel or channel pattern. */
  mayUseChannel(name: string, isPattern: boolean): boolean {
    return [this.root, ...this.selectors].some((selector) => selector.mayUseChannel(name, isPattern));
  }

  /** Returns the flags shown by `ACL GETUSER`. */
  flags(): string[] {
    const flags = [this.isEnabled ? 'on' : 'off'];
    if (this.needsNoPassword) flags.push('nopass');
    flags.push(this.payloadCheck);
    return flags;
  }

  /**
   * Returns a text that is equal for users with the same passwords and permissions, however their rules are written.
   */
  describeEffect(): string {
    return JSON.stringify([this.flags(), this.passwords, this.#effects()]);
  }

  /** The rules that create this user, as in `ACL LIST` and in ACL files. */
  describe(): string {
    const passwords = this.passwords.map((hash) => `#${hash}`);
    const selectors = this.selectors.map((selector) => `(${selector.describe()})`);
    return [...this.flags(), ...passwords, this.root.describe(), ...selectors].join(' ');
  }

  #effects(): unknown[] {
    return [this.root, ...this.selectors].map((each) => [
      each.keyRules(),
      each.channelRules(),
      each.commands.describeEffect(),
    ]);
  }
}
