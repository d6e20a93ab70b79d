import type { CommandCatalogue } from '../protocol/catalog/known-commands.js';
import { Selector } from './selector.js';

/** Redis's setting for payloads of `RESTORE`. We keep and show it, but always check payloads. */
type PayloadCheck = 'sanitize-payload' | 'skip-sanitize-payload';

/** A user: passwords and rights. */
export class User {
  isOn = false;
  /** Any password is accepted. */
  needsNoPassword = false;
  payloadCheck: PayloadCheck | undefined;
  /** SHA-256, 64 hex digits each. */
  passwords: readonly string[] = [];
  root: Selector;
  /** Selectors besides the root. A request is allowed if any selector allows it. */
  selectors: readonly Selector[] = [];

  /** A new user is off, and has no password and no rights. `name` has one character for each byte. */
  constructor(
    readonly name: string,
    readonly catalogue: CommandCatalogue,
    allChannels: boolean,
  ) {
    this.root = new Selector(catalogue, allChannels);
  }

  /** Takes over everything of the other user except the name. */
  become(other: User): void {
    this.isOn = other.isOn;
    this.needsNoPassword = other.needsNoPassword;
    this.payloadCheck = other.payloadCheck;
    this.passwords = other.passwords;
    this.root = other.root.copy();
    this.selectors = other.selectors.map((selector) => selector.copy());
  }

  /** A copy to try rules on. */
  copy(): User {
    const copy = new User(this.name, this.catalogue, false);
    copy.become(this);
    return copy;
  }

  /** Whether this user may log in without a password. */
  get isOpen(): boolean {
    return this.isOn && this.needsNoPassword;
  }

  /** Whether requests of this user need no check. */
  get isUnrestricted(): boolean {
    return this.root.isUnrestricted;
  }

  /** Whether any rule allows to listen to a channel, or to a pattern of channels. */
  mayUse(name: string, isPattern: boolean): boolean {
    return [this.root, ...this.selectors].some((selector) => selector.mayUse(name, isPattern));
  }

  /** The words of `ACL GETUSER`. */
  flags(): string[] {
    const flags = [this.isOn ? 'on' : 'off'];
    if (this.needsNoPassword) flags.push('nopass');
    if (this.payloadCheck !== undefined) flags.push(this.payloadCheck);
    return flags;
  }

  /** The rules that create this user, as in `ACL LIST` and in ACL files. */
  describe(): string {
    const passwords = this.passwords.map((hash) => `#${hash}`);
    const selectors = this.selectors.map((selector) => `(${selector.describe()})`);
    return [...this.flags(), ...passwords, this.root.describe(), ...selectors].join(' ');
  }
}
