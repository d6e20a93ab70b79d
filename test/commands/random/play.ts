/** Runs random sequences on one server or cluster, and collects the replies and keyspace events. */
import { EventCollector } from '../event-collector.js';
import { RawConnection } from '../raw-connection.js';
import { pipelineOf, requestOf } from '../request.js';
import { requestsOf, type Sequence } from './sequences.js';

const ALL_EVENTS = 'KEAmnocaSTIV';
const USES_SCRIPT_CACHE = /^(?:EVAL|FCALL|FUNCTION|SCRIPT)/;

export interface PipelineOutcome {
  readonly replies: string;
  readonly events: readonly string[];
}

export interface Outcome {
  /** Unix time, which is needed to compare TTLs with recorded ones. */
  readonly startedMs: number;
  readonly pipelines: readonly PipelineOutcome[];
}

export class Player {
  private constructor(
    private readonly ports: readonly number[],
    private readonly events: EventCollector | undefined,
  ) {}

  static async open(ports: readonly number[], hasEvents: boolean): Promise<Player> {
    if (!hasEvents) return new Player(ports, undefined);
    for (const port of ports) await prepare(port, [`CONFIG SET notify-keyspace-events ${ALL_EVENTS}`]);
    return new Player(ports, await EventCollector.open(ports[0], ...ports.slice(1)));
  }

  async play({ resp, pipelines }: Sequence): Promise<Outcome> {
    const portOf = (node: number): number => this.ports[node % this.ports.length];
    const commands = pipelines.flatMap(({ steps }) => steps.flatMap((step) => step.commands));
    const flushes = commands.some(([name]) => USES_SCRIPT_CACHE.test(name)) ? ['SCRIPT FLUSH', 'FUNCTION FLUSH'] : [];
    await prepare(portOf(pipelines[0]?.node ?? 0), ['FLUSHALL', ...flushes]);
    const connections = new Map<unknown, RawConnection>();
    const outcome = { startedMs: Date.now(), pipelines: [] as PipelineOutcome[] };
    try {
      for (const { node, steps } of pipelines) {
        const owner = steps[0].mode === 'session' ? steps[0] : portOf(node);
        const connection = connections.get(owner) ?? (await connect(portOf(node), resp));
        connections.set(owner, connection);
        const requests = steps
          .flatMap(requestsOf)
          .map((words) => requestOf(words.map((word) => Buffer.from(word, 'latin1'))));
        const { bytes, end } = await connection.exchange(Buffer.concat(requests));
        if (end !== 'open')
          throw new Error(`the connection to port ${portOf(node)} is ${end} after ${JSON.stringify(steps)}`);
        outcome.pipelines.push({ replies: bytes, events: (await this.events?.take()) ?? [] });
      }
    } finally {
      for (const connection of connections.values()) connection.close();
    }
    return outcome;
  }

  /** Leaves the server empty and with events off, for later tests. */
  async close(): Promise<void> {
    this.events?.close();
    for (const port of this.ports) await prepare(port, ['CONFIG SET notify-keyspace-events ""']);
    await prepare(this.ports[0], ['FLUSHALL', 'SCRIPT FLUSH', 'FUNCTION FLUSH']);
  }
}

async function connect(port: number, resp: 2 | 3): Promise<RawConnection> {
  const connection = await RawConnection.open(port);
  if (resp === 3) await connection.exchange(pipelineOf(['HELLO 3']));
  return connection;
}

async function prepare(port: number, lines: readonly string[]): Promise<void> {
  const connection = await RawConnection.open(port);
  const { bytes } = await connection.exchange(pipelineOf(lines));
  connection.close();
  if (bytes !== '+OK\r\n'.repeat(lines.length)) throw new Error(`${lines.join(', ')}: ${bytes}`);
}
