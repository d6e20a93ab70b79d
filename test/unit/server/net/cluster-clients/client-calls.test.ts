import test from 'ava';
import { encode, prefixed } from '../../../../../cluster/bytes/codecs.js';
import { CLIENT_CALLS, type ClientCall } from '../../../../../server/net/cluster-clients/client-calls.js';

function bytesOf<Q, R>(call: ClientCall<Q, R>, request: Q, response: R): string {
  const parts = [encode(prefixed(call.code, call.request), request), encode(call.response, response)];
  return parts.map((part) => part.toString('hex')).join(' ');
}

test('the calls about clients keep their bytes', (t) => {
  const { find, list, kill, unblock, invalidate } = CLIENT_CALLS;
  t.is(bytesOf(find, [7], []), '01010000000700000000000000 00000000');
  t.is(bytesOf(list, ['a'], 'b'), '02010000000100000061 0100000062');
  t.is(bytesOf(kill, ['a'], 2), '03010000000100000061 02000000');
  t.is(bytesOf(unblock, { id: 7, isError: true }, false), '04070000000000000001 00');
  t.is(
    bytesOf(invalidate, { stream: 9, isFirst: true, byTarget: new Map([[7, [['a'], undefined]]]) }, []),
    '05090000000000000001010000000700000000000000020000000101000000010000006100 0100000000',
  );
});
