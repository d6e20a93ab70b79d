import test from 'ava';
import { printAclFile, readAclFile } from '../../../../server/acl/acl-file.js';
import { User } from '../../../../server/acl/user.js';
import { catalogue, userOf } from './fixtures.js';

function read(content: string) {
  return readAclFile({ path: 'f', content, allChannels: false, create: (name) => new User(name, catalogue, false) });
}

test('users round-trip through an ACL file', (t) => {
  const user = userOf('on', '>p', '+@read', '-get', '~a', '%R~b', '&c', '(+set ~d)');
  const users = read(printAclFile([user]));
  t.is(typeof users === 'string' ? users : users.get('u')?.describe(), user.describe());
});

test('an ACL file may have a BOM and any line endings, but UTF-16 is reported as an error', (t) => {
  for (const content of ['\xef\xbb\xbfuser u on\nuser v off', 'user u on\r\nuser v off\r\n', 'user u on\ruser v off']) {
    const users = read(content);
    t.deepEqual(typeof users === 'string' ? users : [...users.keys()], ['u', 'v']);
  }
  const inUtf16 = Buffer.from('\ufeffuser u on', 'utf16le').toString('latin1');
  t.regex(String(read(inUtf16)), /^f: it is in UTF-16: save it as UTF-8\. WARNING: .* no change/);
});

test('all invalid lines of an ACL file are reported with their line numbers', (t) => {
  t.is(
    read('user u on\nuser u off\nusers v\nuser w (+get) (~b\nuser x nope\n'),
    "WARNING: Duplicate user 'u' found on line 2. " +
      'f:3 should start with user keyword followed by the username. ' +
      'f:4: Unmatched parenthesis in selector definition.' +
      'f:5: Syntax error. ' +
      'WARNING: ACL errors detected, no change to the previously active ACL rules was performed',
  );
});
