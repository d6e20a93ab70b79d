/** Bugs in the order of commands and messages. */
import { Conflicts } from '../../../../cluster/executor/job-precedence.js';
import { isReachable } from '../../../../cluster/placement/target.js';
import { BatchReplica } from '../../../../cluster/quorum/batches/batch-replica.js';
import { placementOf } from '../../../../cluster/quorum/key-placement.js';
import { ClientOrder } from '../../../../cluster/routing/client-order.js';
import { ClientPuts } from '../../../../cluster/routing/client-puts.js';
import { LeaderRequest, type Transport } from '../../../../cluster/routing/leader-request.js';
import { PutRequest } from '../../../../cluster/routing/put-request.js';
import { ClusterPubSub } from '../../../../cluster/services/pubsub/cluster-pubsub.js';
import { Upgrade } from '../../../../cluster/upgrade/upgrade.js';
import { JobContext } from '../../../../server/net/connection/job-context.js';
import type { Outgoing } from '../../../../server/net/connection/transaction.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import { type Mutation, testMutations } from './mutation-search.js';

const MUTATIONS: Readonly<Record<string, Mutation>> = {
  'witnesses that do not check for versions that the leader has missed': {
    expected: /^(?:leader missed a write|writes not serializable)/,
    firstSeed: 14,
    plant(t) {
      const { refusal } = BatchReplica.prototype;
      stubMethod(t, BatchReplica.prototype, 'refusal', function (this: BatchReplica, ...args) {
        const verdict = refusal.apply(this, args);
        return verdict === 'stale' ? refusal.call(this, args[0], args[1], []) : verdict;
      });
    },
  },
  "a SET that ignores the connection's order and the locks": {
    expected: /^(?:writes not serializable|key not linearizable)/,
    firstSeed: 7,
    plant(t) {
      const { put } = ClientPuts.prototype;
      stubMethod(t, ClientPuts.prototype, 'put', function (this: ClientPuts, address, context, written, state, done) {
        const transport: Transport = Reflect.get(this, 'transport');
        const noLocks = { isEmpty: true, isLocked: () => false, waits: () => false };
        const node = Object.create(transport.node, { table: { value: noLocks } });
        const puts = new ClientPuts({ node, send: transport.send.bind(transport) }, new ClientOrder());
        Reflect.apply(put, puts, [address, context, written, state, done]);
      });
    },
  },
  "a TTL that starts when the client's node parses the command": {
    expected: /^(?:writes not serializable|key not linearizable)(?!.* events ).* PX /s,
    firstSeed: 12,
    plant(t) {
      const { has } = Upgrade.prototype;
      stubMethod(t, Upgrade.prototype, 'has', function (this: Upgrade, feature) {
        return feature !== 'relativeTtls' && has.call(this, feature);
      });
    },
  },
  'a plain SET that is repeated after its leader fails': {
    expected: /^SET took effect twice/,
    firstSeed: 4,
    plant(t) {
      const prototype = PutRequest.prototype as unknown as { outcomeOf(): Promise<string> };
      stubMethod(t, prototype, 'outcomeOf', async () => 'not run');
    },
  },
  'a transaction that publishes before it commits': {
    expected: /^message before write/,
    firstSeed: 23,
    plant(t) {
      const [{ nested }, { receivers }] = [JobContext.prototype, ClusterPubSub.prototype];
      const diverted: Outgoing[] = [];
      stubMethod(t, JobContext.prototype, 'nested', function (this: JobContext, kind, keys, outbox) {
        return nested.call(this, kind, keys, kind === 'transaction' ? diverted : outbox);
      });
      // `PUBLISH` counts the receivers right after it has added its message to the outbox.
      stubMethod(t, ClusterPubSub.prototype, 'receivers', function (this: ClusterPubSub, ...args) {
        for (const { kind, channel, message } of diverted.splice(0)) this.publish(kind, channel, message);
        return receivers.apply(this, args);
      });
    },
  },
  'jobs that wait for all others of their batch and queue': {
    expected: /^waited for other keys/,
    firstSeed: 13,
    plant(t) {
      const { add } = Conflicts.prototype;
      stubMethod(t, Conflicts.prototype, 'add', function (this: Conflicts, job) {
        add.call(this, job);
        this.withAny = () => true;
      });
    },
  },
  'an UNSUBSCRIBE that replies before the other nodes know of it': {
    expected: /^departed subscriber counted/,
    firstSeed: 14,
    plant(t) {
      stubMethod(t, ClusterPubSub.prototype, 'withdrawn', function (this: ClusterPubSub, topics, done) {
        this.changed(topics);
        done();
      });
    },
  },
  'requests that are not retried while a node is down': {
    expected: /^refused (?:for too long|without a retry)/,
    firstSeed: 31,
    plant(t) {
      const { start } = LeaderRequest.prototype;
      stubMethod(t, LeaderRequest.prototype, 'start', function (this: LeaderRequest) {
        const isNodeDown = !placementOf(this.node.quorum, this.address).targets.every(isReachable);
        if (isNodeDown && this.acceptedAt !== 0) this.fail();
        else start.call(this);
      });
    },
  },
};

testMutations(MUTATIONS);
