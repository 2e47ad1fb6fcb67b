import { describe, expect, it } from 'vitest';
import type { ParsedConfig } from './daemon-config.js';
import { parseConfig } from './parse-config.js';
import { withoutSecrets } from './secrets.js';

const PEER = '--initial-advertise-peer-urls=http://b:2380';
const JOIN = ['--join=https://a:2379', PEER];

const parse = (
  words: readonly string[],
  env: Record<string, string> = {},
  text = '',
): ParsedConfig => parseConfig(words, env, () => ({ text }));

describe('--join', () => {
  it('leaves the member no cluster to found', () => {
    expect(parse(['--join=https://a:2379, HTTP://c:2379', PEER, '--name=b'])).toMatchObject({
      member: { initialCluster: [], initialClusterState: 'existing' },
      daemon: { join: { addresses: ['https://a:2379', 'http://c:2379'] } },
    });
    expect(parse([])).not.toHaveProperty('daemon.join');
  });

  it('takes its credentials from variables or the file, and logs no password', () => {
    const expected = { daemon: { join: { user: 'root', password: 'se:cret' } } };
    const file =
      'join: https://a:2379\ninitial-advertise-peer-urls: http://b:2380\njoin-user: root:se:cret';
    expect(parse(['--config-file=f'], {}, file)).toMatchObject(expected);
    for (const env of [
      { ETCD_JOIN_USER: 'root', ETCD_JOIN_PASSWORD: 'se:cret' },
      { ETCD_JOIN_USER: 'root:se:cret' },
    ]) {
      const found = parse(JOIN, env);
      expect(found).toMatchObject(expected);
      expect(JSON.stringify('notes' in found && found.notes)).not.toContain('cret');
    }
    const words = [
      '--join-user',
      'root:secret',
      '--join-user=root:secret',
      '--join-password=secret',
    ];
    expect(withoutSecrets(words).join()).not.toContain('secret');
  });

  it("falls back to the member's own TLS files", () => {
    const own = ['--trusted-ca-file=ca', '--cert-file=c', '--key-file=k', '--allow-plaintext'];
    expect(parse([...JOIN, ...own])).toMatchObject({
      daemon: { join: { caFile: 'ca', certFile: 'c', keyFile: 'k' } },
    });
    expect(
      parse([...JOIN, ...own, '--join-cacert=A', '--join-cert=C', '--join-key=K']),
    ).toMatchObject({
      daemon: { join: { caFile: 'A', certFile: 'C', keyFile: 'K' } },
    });
  });

  it.each([
    [[...JOIN, '--initial-cluster=b=http://b:2380'], 'cannot be combined with --initial-cluster:'],
    [[...JOIN, '--initial-cluster-state=new'], 'never founds a cluster'],
    [[...JOIN, '--force-new-cluster'], 'cannot be combined with --force-new-cluster'],
    [[...JOIN, '--discovery=http://d:1'], 'cannot be combined with --discovery:'],
    [[...JOIN, '--discovery-srv=d'], 'cannot be combined with --discovery-srv'],
    [[...JOIN, '--discovery-token=t', '--discovery-endpoints=d:1'], 'with --discovery-endpoints'],
    [[...JOIN, '--max-learners=0'], '--max-learners of at least 1'],
    [['--join=', PEER], '--join must not be empty'],
    [['--join=a', PEER], 'needs client URLs such as'],
    [['--join=http://a', PEER], 'needs client URLs such as'],
    [['--join=http://a:99999', PEER], 'needs client URLs such as'],
    [['--join=,', PEER], '--join must not be empty'],
    [['--join=http://root:secret@a:2379', PEER], 'must not contain a user or password'],
    [['--join=http://a:2379'], '--join needs --initial-advertise-peer-urls'],
    [['--join=http://a:2379', '--initial-advertise-peer-urls=http://0.0.0.0:1'], 'cannot connect'],
    [['--join=http://a:2379', '--initial-advertise-peer-urls=http://[::]:1'], 'cannot connect'],
    [[...JOIN, '--join-user=root'], '--join-user needs'],
    [[...JOIN, '--join-password=secret'], 'needs --join-user'],
    [[...JOIN, '--join-user=u', '--join-password=secret', '--join-password-file=f'], 'only one of'],
    [[...JOIN, '--join-cert=c'], 'must be set together'],
    [['--join-user=root:secret'], '--join-user needs --join'],
  ])('refuses %j', (words, text) => {
    const found = parse(words);
    const problems = JSON.stringify('problems' in found && found.problems);
    expect(problems).toContain(text);
    expect(problems).not.toContain('secret');
  });
});
