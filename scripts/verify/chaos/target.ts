import assert from 'node:assert';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { NodePorts } from '../../harness/processes/local-nodes.js';
import { exitText, type NodeProcess } from '../../harness/processes/node-process.js';
import { sendCommand } from '../../harness/processes/send-command.js';

const STOP_MS = 60_000;
const READY_MS = 120_000;

/** Callbacks for a node that exits without being killed or stopped. */
export interface ExitListener {
  /** The node exited unexpectedly. */
  readonly died: (text: string) => void;
  /** The node left the cluster as requested, and exited. */
  readonly left: (target: Target) => void;
}

/** A node in a chaos run. It should exit only when it is killed, stopped or asked to leave the cluster. */
export class Target {
  readonly process: NodeProcess;
  readonly ports: NodePorts;
  #activeFault: string | undefined;
  #healthySinceMs = 0;
  readonly #dir: string;
  readonly #nowMs: () => number;
  readonly #listener: ExitListener;
  #isExitExpected = false;
  #isLeaving = false;
  #hasLeft = false;
  #id = '';

  /** `dir` is the cluster's root directory. `nowMs` returns the time since the run began. */
  constructor(process: NodeProcess, ports: NodePorts, dir: string, nowMs: () => number, listener: ExitListener) {
    this.process = process;
    this.ports = ports;
    this.#dir = join(dir, `${process.port}`);
    this.#nowMs = nowMs;
    this.#listener = listener;
  }

  /** Description of the current fault, or undefined if there is none. */
  get activeFault(): string | undefined {
    return this.#activeFault;
  }

  set activeFault(fault: string | undefined) {
    this.#activeFault = fault;
    this.#healthySinceMs = this.#nowMs();
  }

  /** When the node's last fault ended, in ms since the run began. Infinity during a fault. */
  get healthySinceMs(): number {
    return this.#activeFault === undefined ? this.#healthySinceMs : Number.POSITIVE_INFINITY;
  }

  get port(): number {
    return this.process.port;
  }

  /** The node's id. Available once `ready` has resolved. */
  get id(): string {
    assert(this.#id !== '', `the id of ${this.port} is not known yet`);
    return this.#id;
  }

  /** Whether the node was asked to leave the cluster. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether the node has left the cluster and exited cleanly. */
  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  /** Starts the process, unless the node has left the cluster. */
  launch(): void {
    if (this.#hasLeft) return;
    this.#isExitExpected = false;
    void this.process.launch().then((end) => {
      if (this.#isExitExpected) return;
      if (!this.#isLeaving || end.code !== 0) {
        this.#listener.died(`node ${this.port} exited unexpectedly (${exitText(end)}):\n${this.process.logTail()}`);
        return;
      }
      this.#hasLeft = true;
      this.#listener.left(this);
    });
  }

  /** Waits until the node responds again or has left the cluster. */
  async waitUntilUp(): Promise<void> {
    try {
      if (!this.#hasLeft) await this.ready(0);
    } catch (error) {
      if (!this.#hasLeft) throw error;
    }
  }

  /** Waits until the node responds and is connected to `peers` other nodes. */
  async ready(peers: number): Promise<void> {
    await this.process.ready(peers, READY_MS);
    this.#id = String(await sendCommand(this.port, 'CLUSTER', 'MYID'));
  }

  /** Asks the node to leave the cluster. It exits once it has handed off all its data. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    await sendCommand(this.port, 'DYNAMO', 'LEAVE');
  }

  async kill(): Promise<void> {
    this.#isExitExpected = true;
    await this.process.kill();
  }

  /** Shuts the node down gracefully. Rejects on a timeout or a non-zero exit code. */
  async stop(): Promise<void> {
    this.#isExitExpected = true;
    let timedOut = false;
    const end = await this.process.stop(STOP_MS, () => {
      timedOut = true;
    });
    if (timedOut) throw new Error(`node ${this.port} did not stop within ${STOP_MS} ms`);
    if (end?.code !== 0) throw new Error(`node ${this.port} did not stop cleanly:\n${this.process.logTail()}`);
  }

  wipeData(): void {
    rmSync(this.#dir, { recursive: true, force: true });
  }

  /** Copies the data directory. The node must be stopped. */
  backUpData(): void {
    cpSync(this.#dir, this.#backupDir, { recursive: true });
  }

  /** Replaces the data directory with the backup. The node must be stopped. */
  restoreData(): void {
    this.wipeData();
    renameSync(this.#backupDir, this.#dir);
  }

  get #backupDir(): string {
    return `${this.#dir}.copy`;
  }
}
