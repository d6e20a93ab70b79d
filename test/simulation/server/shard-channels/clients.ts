/** Clients that subscribe to, publish on and count a few shard channels, and record what they see. */
import type { Client, Command } from '../client.js';
import type { Stage } from '../stage.js';
import type { History, Subscription } from './oracle.js';

/** Every subscriber also listens here, which checks the order between the two kinds of channel. */
const PLAIN = 'plain';
const NEVER = Number.POSITIVE_INFINITY;
const CALL = 'return redis.call(unpack(ARGV))';
const WRITE_AND_CALL = `redis.call('incr', KEYS[1]) ${CALL}`;

/** Each form's last reply contains that of the command. */
const FORMS: readonly ((command: Command, key: string) => Command[])[] = [
  (command) => [command],
  (command) => [command],
  (command, key) => [['SET', key, 1], command],
  (command) => [['MULTI'], command, ['EXEC']],
  (command, key) => [['MULTI'], ['INCR', key], command, ['EXEC']],
  (command) => [['EVAL', CALL, 0, ...command]],
  (command, key) => [['EVAL', WRITE_AND_CALL, 1, key, ...command]],
];

export class Clients {
  isRunning = true;

  constructor(
    private readonly stage: Stage,
    private readonly history: History,
    private readonly channels: readonly string[],
    private readonly connect: () => Promise<Client>,
  ) {}

  async subscriber(): Promise<void> {
    const { stage, history } = this;
    const { random } = stage;
    while (this.isRunning) {
      const client = await this.connect();
      const inbox: string[] = [];
      client.onPush = (push) => inbox.push(`${push.at(-1)}`);
      await client.call('SUBSCRIBE', PLAIN);
      const subscriptions: Subscription[] = [];
      for (const channel of new Set([random.pick(this.channels), random.pick(this.channels)])) {
        const possible = { fromUs: stage.nowUs, toUs: NEVER };
        const subscription: Subscription = { channel, machine: client.machine, possible, certain: undefined, inbox };
        history.subscriptions.push(subscription);
        subscriptions.push(subscription);
        const { outcome } = await client.call('SSUBSCRIBE', channel);
        if (outcome === 'ok') subscription.certain = { fromUs: stage.nowUs, toUs: NEVER };
      }
      await this.#pause([2_000, 300_000, 1_500_000, 6_000_000]);
      const leave = random.pick(['SUNSUBSCRIBE', 'SUNSUBSCRIBE', 'RESET', 'QUIT']);
      for (const { channel, certain, possible } of subscriptions) {
        if (certain !== undefined) certain.toUs = Math.min(certain.toUs, stage.nowUs);
        if (leave !== 'SUNSUBSCRIBE') continue;
        await client.call(leave, channel);
        possible.toUs = stage.nowUs;
      }
      if (leave !== 'SUNSUBSCRIBE') await client.call(leave);
      for (const { possible } of subscriptions) possible.toUs = Math.min(possible.toUs, stage.nowUs);
      client.close();
      await this.#pause([1, 200_000]);
    }
  }

  async publisher(): Promise<void> {
    const { stage } = this;
    while (this.isRunning) {
      const client = await this.connect();
      const name = stage.unique('publisher');
      const forms = stage.someOf(FORMS);
      for (let number = 0; number < 40 && this.isRunning;) {
        const length = stage.random.pick([1, 1, 5]);
        await Promise.all(
          Array.from({ length }, () => this.#send(client, stage.random.pick(forms), `${name} ${number++}`)),
        );
        await this.#pause([1, 50_000, 400_000]);
      }
      client.close();
    }
  }

  async #send(client: Client, form: (typeof FORMS)[number], message: string): Promise<void> {
    const { random } = this.stage;
    const channel = random.pick(this.channels);
    const publish = ['SPUBLISH', channel, message];
    const others = [
      ['PUBLISH', PLAIN, message],
      ['PUBSUB', 'SHARDNUMSUB', channel],
      ['PUBSUB', 'SHARDCHANNELS', channel],
    ];
    const command = random.chance(0.6) ? publish : random.pick(others);
    const key = `key${random.below(20)}`;
    const commands = form(command, key);
    const isJobOnKey = commands.at(-1) !== command && commands.flat().includes(key);
    const { outcome, value, sentUs, endedUs } = (await client.pipeline(commands))[commands.length - 1];
    if (outcome !== 'ok' || command[0] === 'PUBLISH') return;
    const last = [value].flat(2).at(-1);
    this.history.observations.push({
      text: commands.map((words) => words.join(' ')).join('; '),
      channel,
      machine: client.machine,
      leader: isJobOnKey ? this.stage.leaderOf(key) : undefined,
      count: command[1] !== 'SHARDCHANNELS' ? Number(last) : last === channel ? 'some' : 0,
      message: command === publish ? message : undefined,
      fromUs: sentUs,
      toUs: endedUs,
    });
  }

  #pause(usMax: readonly number[]): Promise<void> {
    const { stage } = this;
    return stage.until(() => !this.isRunning, stage.random.below(stage.random.pick(usMax)));
  }
}
