/** A healthy cluster with one client at each node, and the means to aim requests at it. */
import assert from 'node:assert/strict';
import type { Machine } from '../../world/machine.js';
import type { Client, Command, Reply } from '../client.js';
import type { Stage } from '../stage.js';

export class Bench {
  readonly #clients = new Map<Machine, Client>();
  #temporary: Client[] = [];

  constructor(readonly stage: Stage) {}

  get machines(): readonly Machine[] {
    return this.stage.cluster.small.machines;
  }

  /** Replaces the clients of these nodes. */
  async connect(machines = this.machines): Promise<void> {
    for (const machine of machines) this.#clients.set(machine, await this.stage.connect([machine]));
  }

  /** A further connection, which lasts until `closeTemporary`. */
  async open(machine: Machine): Promise<Client> {
    const client = await this.stage.connect([machine]);
    client.onPush = () => undefined;
    this.#temporary.push(client);
    return client;
  }

  closeTemporary(): void {
    for (const client of this.#temporary.splice(0)) client.close();
  }

  at(machine: Machine): Client {
    return this.#clients.get(machine) ?? assert.fail(`${machine.host} has no client`);
  }

  /** The client at the key's leader. */
  aware(key: string): Client {
    return this.at(this.stage.leaderOf(key));
  }

  /** The client at the node that is farthest from the key, so that chance does not decide the number of hops. */
  plain(key: string): Client {
    return this.at(this.farthestFrom(key));
  }

  /** The last node of the key's preference list. */
  farthestFrom(key: string): Machine {
    const { length } = this.machines;
    return this.stage.cluster.small.cluster.primariesOf(key, length)[length - 1];
  }

  /** Returns a new key that the node leads. */
  keyAt(machine: Machine): string {
    for (;;) {
      const key = this.stage.unique('key');
      if (this.stage.leaderOf(key) === machine) return key;
    }
  }

  /** Sends the command through the client of each node. */
  everywhere(...command: Command): Promise<unknown> {
    return Promise.all(this.machines.map((machine) => succeed(this.at(machine).call(...command))));
  }
}

export async function succeed(replies: Promise<Reply | readonly Reply[]>): Promise<void> {
  for (const { command, error } of [await replies].flat()) assert.equal(error, undefined, `${command[0]}: ${error}`);
}
