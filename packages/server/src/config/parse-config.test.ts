/**
 * Tests the syntax of flags, the precedence of their sources, and validation. Where etcd 3.7.1 has a message, the
 * expected text is its output.
 */
import { describe, expect, it } from 'vitest';
import type { ParsedConfig } from './daemon-config.js';
import { fileKeyOf } from './flags/flag-spec.js';
import { ALL_FLAGS, COMMAND_FLAGS } from './flags/table.js';
import { flagListing, usage } from './help.js';
import { versionText } from './version.js';
import { bootstrapProblem } from '@kv/member';
import { parseConfig } from './parse-config.js';
import { withoutSecrets } from './secrets.js';

type Run = Extract<ParsedConfig, { type: 'run' }>;

const noFile = (path: string): { readonly error: string } => ({
  error: `open ${path}: no such file or directory`,
});

const parse = (words: readonly string[], env: Record<string, string> = {}): ParsedConfig =>
  parseConfig(words, env, noFile);

const parseYaml = (text: string): ParsedConfig =>
  parseConfig(['--config-file', 'c.yaml'], {}, () => ({ text }));

function run(found: ParsedConfig): Run {
  if (found.type !== 'run') throw new Error(`not a run: ${JSON.stringify(found)}`);
  return found;
}

/** Returns the texts of all errors in a parse result, in order. */
function errors(found: ParsedConfig): readonly string[] {
  if (found.type === 'usage') return [found.text];
  if (found.type !== 'problems') return [];
  return found.problems.map((problem) => {
    switch (problem.type) {
      case 'invalid':
        return problem.error;
      case 'fatal':
        return problem.message;
      case 'printed':
      case 'panic':
        return problem.text;
    }
  });
}

const notes = (found: ParsedConfig): readonly string[] =>
  'notes' in found ? found.notes.map((note) => note.message) : [];

it('--cors takes an origin with or without its port', () => {
  expect(
    run(parse(['--cors=https://app.example, http://[::1],http://a:8080'])).daemon.corsOrigins,
  ).toEqual(['http://[::1]', 'http://a:8080', 'https://app.example']);
});

describe('defaults', () => {
  it('without any argument a member on localhost is described', () => {
    const { member, daemon } = run(parse([]));
    expect(member).toMatchObject({
      name: 'default',
      dataDir: 'default.etcd',
      advertiseClientUrls: ['http://localhost:2379'],
      initialCluster: [{ name: 'default', peerUrls: ['http://localhost:2380'] }],
      heartbeatIntervalMs: 100,
      electionTimeoutMs: 1000,
      requestTimeoutMs: 7000,
      maxRequestBytes: 1_572_864,
      watchProgressNotifyIntervalMs: 600_000,
      watchRestMsMax: 50,
      revisionTimesIntervalMs: 0,
      autoCompaction: { mode: 'off' },
      compactionBatchLimit: 1000,
      compactionSleepIntervalMs: 10,
    });
    expect(daemon.listenClientUrls.map((url) => url.text)).toEqual(['http://localhost:2379']);
    expect(daemon.maxConcurrentStreams).toBe(4_294_967_295);
    expect(bootstrapProblem(member, undefined)).toBeUndefined();
  });

  it('the result cannot be changed', () => {
    const { member, daemon } = run(parse([]));
    expect(Object.isFrozen(member) && Object.isFrozen(daemon)).toBe(true);
  });

  it('every flag is in the help with its default, and in the file at most once', () => {
    const help = flagListing();
    for (const flag of COMMAND_FLAGS.filter(
      (f) => !['version', 'check-config', 'config-file'].includes(f.name),
    )) {
      expect(help).toContain(`\n  --${flag.name} '${flag.default}'\n    `);
    }
    const keys = ALL_FLAGS.map(fileKeyOf).filter((key) => key !== '');
    expect(new Set(keys).size).toBe(keys.length);
  });

  it('the help has the headings of etcd in their order', () => {
    const headings = [...flagListing().matchAll(/^(\S.*):$/gm)].map((match) => match[1]);
    expect(headings).toEqual([
      'Member',
      'Clustering',
      'Security',
      'Auth',
      'Profiling and Monitoring',
      'Logging',
      'Distributed tracing',
      'Backup',
      'Following another cluster',
      'Features',
      'Unsafe feature',
    ]);
    expect(usage).toContain('etcd -h | --help');
    expect(flagListing()).toContain('    CompactHashCheck=true|false (ALPHA - default=false)\n');
  });

  it('the version has four lines of etcd and one of ours', () => {
    const text = versionText({
      packageVersion: '0.1.0',
      nodeVersion: 'v26.10.0',
      platform: 'linux',
      arch: 'x64',
    });
    expect(text.split('\n')).toEqual([
      'etcd Version: 3.7.1',
      'Git SHA: Not provided (use ./build instead of go build)',
      'Go Version: node26.10.0',
      'Go OS/Arch: linux/amd64',
      'Package Version: 0.1.0',
      '',
    ]);
  });
});

describe('command line', () => {
  it.each([
    [['--bogus'], 'flag provided but not defined: -bogus'],
    [['--discover=x'], 'flag provided but not defined: -discover'],
    [['--data-dir'], 'flag needs an argument: -data-dir'],
    [['---x'], 'bad flag syntax: ---x'],
    [['-=x'], 'bad flag syntax: -=x'],
    [['--heartbeat-interval=x'], 'invalid value "x" for flag -heartbeat-interval: parse error'],
    [
      ['--heartbeat-interval=99999999999999999999'],
      'invalid value "99999999999999999999" for flag -heartbeat-interval: value out of range',
    ],
    [['--pre-vote=maybe'], 'invalid boolean value "maybe" for -pre-vote: parse error'],
    [
      ['--max-concurrent-streams=x'],
      'invalid value "x" for flag -max-concurrent-streams: strconv.ParseUint: parsing "x": invalid syntax',
    ],
    [
      ['--max-concurrent-streams=99999999999'],
      'invalid value "99999999999" for flag -max-concurrent-streams: strconv.ParseUint: parsing "99999999999": value out of range',
    ],
    [
      ['--grpc-keepalive-min-time=5'],
      'invalid value "5" for flag -grpc-keepalive-min-time: parse error',
    ],
    [
      ['--initial-cluster-state='],
      'invalid value "" for flag -initial-cluster-state: invalid value',
    ],
    [
      ['--v2-deprecation=never'],
      'invalid value "never" for flag -v2-deprecation: invalid value "never"',
    ],
    [
      ['--cors=https://app.example/page'],
      'invalid value "https://app.example/page" for flag -cors: URL address does not have the form "host:port": https://app.example/page',
    ],
    [
      ['--cors=foo'],
      'invalid value "foo" for flag -cors: URL scheme must be http, https, unix, or unixs: foo',
    ],
    [
      ['--feature-gates=foo'],
      'invalid value "foo" for flag -feature-gates: missing bool value for foo',
    ],
    [
      ['--feature-gates=Foo=true'],
      'invalid value "Foo=true" for flag -feature-gates: unrecognized feature gate: Foo',
    ],
    [
      ['--feature-gates=AllAlpha=x'],
      'invalid value "AllAlpha=x" for flag -feature-gates: invalid value of AllAlpha=x, err: strconv.ParseBool: parsing "x": invalid syntax',
    ],
  ])('%j is a syntax error', (words, text) => {
    expect(parse(words)).toMatchObject({ type: 'usage', text });
  });

  it('a mistyped flag gets a suggestion', () => {
    expect(parse(['--data-dri=x'])).toMatchObject({ hint: 'did you mean --data-dir?' });
    expect(parse(['--zzzzzzzzzz'])).toMatchObject({ hint: undefined });
  });

  it('a duration without a unit gets a suggestion, and another wrong number does not', () => {
    const hint = 'a duration needs a unit, as in 10ms or 10s';
    expect(parse(['--commit-window=10'])).toMatchObject({ hint });
    expect(parse(['--heartbeat-interval=1.5'])).toMatchObject({ type: 'usage', hint: undefined });
  });

  it('a stray word is named, also after --version and after a switch that takes no value', () => {
    expect(errors(parse(['--version', 'stray']))).toEqual(['"stray" is not a valid flag']);
    expect(errors(parse(['--pre-vote', 'false']))).toEqual(['"false" is not a valid flag']);
    expect(errors(parse(['--', '--name']))).toEqual(['"--name" is not a valid flag']);
  });

  it('one and two dashes, = and the next word are the same; the last of equals wins', () => {
    expect(run(parse(['-name', 'a', '--name=b'])).member.name).toBe('b');
    expect(run(parse(['--pre-vote=F'])).member.preVote).toBe(false);
    expect(run(parse(['--max-txn-ops', '0x10'])).member.maxTxnOps).toBe(16);
  });

  it('--help and --version win over what is wrong elsewhere', () => {
    expect(parse(['-h']).type).toBe('help');
    expect(parse(['--heartbeat-interval=0', '--help']).type).toBe('help');
    expect(parse(['--version'], { ETCD_HEARTBEAT_INTERVAL: 'x' }).type).toBe('version');
  });

  it('feature gates accumulate', () => {
    const { daemon } = run(
      parse(['--feature-gates=LeaseCheckpoint=true', '--feature-gates=CompactHashCheck=true']),
    );
    expect([...daemon.featureGates.keys()]).toEqual(['LeaseCheckpoint', 'CompactHashCheck']);
  });

  it('flags of old versions parse and do nothing', () => {
    expect(run(parse(['--force', '--v=true', '--snapshot'])).member.name).toBe('default');
  });
});

describe('environment', () => {
  it('counts below the command line and above the default', () => {
    const found = run(parse([], { ETCD_NAME: 'e', ETCD_PRE_VOTE: '' }));
    expect(found.member.name).toBe('e');
    expect(notes(found)).toContain('recognized and used environment variable');
  });

  it('a variable that a flag shadows is fatal', () => {
    const found = parse(['--name=a'], { ETCD_NAME: 'b' });
    expect(errors(found)).toEqual([
      'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))',
    ]);
    expect(errors(parse(['--name=a'], { ETCD_NAME: '' }))).toHaveLength(1);
  });

  it('unknown variables only warn, without their values, and so does an empty known one', () => {
    const found = run(
      parse([], { ETCD_PORT: '1', ETCD_PRE_VOTE: '', PATH: 'x', ETCD_VERSION: 'true' }),
    );
    expect(found.notes).toEqual(
      expect.arrayContaining([
        {
          level: 'warn',
          message: 'unrecognized environment variable',
          fields: { 'environment-variable': 'ETCD_PORT=***' },
        },
        {
          level: 'warn',
          message: 'unrecognized environment variable',
          fields: { 'environment-variable': 'ETCD_PRE_VOTE=' },
        },
        {
          level: 'warn',
          message: 'cannot set special environment variable',
          fields: { key: 'ETCD_VERSION', value: 'true' },
        },
      ]),
    );
  });

  it('a bad value names the variable', () => {
    expect(errors(parse([], { ETCD_HEARTBEAT_INTERVAL: 'x' }))).toEqual([
      'invalid value "x" for ETCD_HEARTBEAT_INTERVAL: parse error',
    ]);
  });
});

describe('checks between settings', () => {
  const listen = ['--listen-client-urls=http://127.0.0.1:1', '--advertise-client-urls=http://a:1'];

  it.each([
    [['--heartbeat-interval=0'], '--heartbeat-interval must be >0 (set to 0ms)'],
    [['--election-timeout=0'], '--election-timeout must be >0 (set to 0ms)'],
    [
      ['--election-timeout=400'],
      '--election-timeout[400ms] should be at least as 5 times as --heartbeat-interval[100ms]',
    ],
    [
      ['--election-timeout=60000'],
      '--election-timeout[60000ms] is too long, and should be set less than 50000ms',
    ],
    [
      ['--listen-peer-urls=http://foo.example:1'],
      'expected IP in URL for binding (http://foo.example:1)',
    ],
    [['--listen-metrics-urls=http://:1'], 'expected IP in URL for binding (http://:1)'],
    [
      [...listen, '--listen-client-http-urls=http://127.0.0.1:1'],
      'cannot bind both --listen-client-urls and --listen-client-http-urls on the same url http://127.0.0.1:1',
    ],
    [
      ['--advertise-client-urls=http://:2379'],
      '--advertise-client-urls "http://:2379" must be in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket" (unexpected empty host (http://:2379))',
    ],
    [
      ['--listen-client-urls=http://127.0.0.1:1'],
      '--advertise-client-urls is required when --listen-client-urls is set explicitly',
    ],
    [
      ['--listen-client-urls='],
      '--advertise-client-urls is required when --listen-client-urls is set explicitly',
    ],
    [
      ['--initial-cluster=a'],
      'error setting up initial cluster: URL scheme must be http, https, unix, or unixs: ',
    ],
    [['--discovery-token=x'], 'both --discovery-token and --discovery-endpoints must be set'],
    [
      ['--initial-cluster=a=http://127.0.0.1:1', '--discovery-srv=x'],
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
    ],
    [['--auto-compaction-mode=x'], 'unknown auto-compaction-mode "x"'],
    [['--auto-compaction-mode='], 'undefined auto-compaction-mode'],
    [
      ['--auto-compaction-retention=5x'],
      'error parsing CompactionRetention: time: unknown unit "x" in duration "5x"',
    ],
    [
      ['--auto-compaction-retention=-1'],
      'error parsing CompactionRetention: time: missing unit in duration "-1"',
    ],
    [
      ['--auto-compaction-retention=-1h'],
      'error parsing CompactionRetention: negative retention "-1h"',
    ],
    [['--tls-min-version=x'], 'unexpected TLS version "x" (must be one of: TLS1.2, TLS1.3)'],
    [
      ['--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'],
      'min version (TLS1.3) is greater than max version (TLS1.2)',
    ],
    [
      ['--tls-min-version=TLS1.3', '--cipher-suites=a'],
      'cipher suites cannot be configured when only TLS1.3 is enabled',
    ],
    [['--name='], '--name must not be empty'],
    [
      ['--listen-peer-urls=unix:p.sock'],
      '--listen-peer-urls names no socket: write unix://NAME or unix:///PATH',
    ],
    [
      ['--feature-gates=LeaseCheckpointPersist=true'],
      'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
    ],
    [['--max-learners=-1'], '--max-learners must not be negative (set to -1)'],
    [['--revision-times=99ms'], '--revision-times must be 0 or at least 100ms (set to 99ms)'],
    [['--revision-times=-1s'], '--revision-times must be 0 or at least 100ms (set to -1s)'],
    [['--compact-hash-check-time=0'], '--compact-hash-check-time must be >0 (set to 0s)'],
    [['--logger=foo'], 'unknown logger option "foo"'],
    [['--logger=capnslog'], '--logger=capnslog is removed in v3.5'],
    [['--log-format=x'], 'unknown log format: x, supported values json, console'],
    [['--log-outputs=default,stderr'], 'multi logoutput for "default" is not supported yet'],
    [
      ['--enable-log-rotation'],
      '--log-outputs requires a single file path when --log-rotate-config-json is defined',
    ],
    [['--log-level=foo'], 'unrecognized level: "foo"'],
  ])('%j', (words, text) => {
    expect(errors(parse(words))[0]).toBe(text);
  });

  it.each([
    [
      '{"maxsize":"1"}',
      'invalid',
      'string into Go struct field logRotationConfig.Logger.maxsize of type int',
    ],
    [
      '{"maxsize":1.5}',
      'invalid',
      'number 1.5 into Go struct field logRotationConfig.Logger.maxsize of type int',
    ],
    [
      '{"compress":1}',
      'invalid',
      'number into Go struct field logRotationConfig.Logger.compress of type bool',
    ],
    ['[]', 'invalid', 'array into Go value of type embed.logRotationConfig'],
    ['{', 'improperly formatted', undefined],
  ])('a rotation %s is %s', (json, kind, why) => {
    const words = ['--enable-log-rotation', '--log-outputs=stderr,/a.log'];
    const [error] = errors(parse([...words, `--log-rotation-config-json=${json}`]));
    expect(error).toMatch(new RegExp(`^${kind} log rotation config: `));
    if (why !== undefined) expect(error).toContain(`: json: cannot unmarshal ${why}`);
  });

  it('a log file is rotated as lumberjack reads its settings', () => {
    const words = ['--enable-log-rotation', '--log-outputs=stderr,/a.log', '--log-level=Warning'];
    const json = '--log-rotation-config-json={"MaxSize": 3, "maxage": 7, "compress": true, "x": 1}';
    expect(run(parse([...words, json])).daemon.logging).toEqual({
      level: 'warn',
      format: 'json',
      outputs: ['/a.log', 'stderr'],
      rotation: {
        bytesMax: 3 * 1024 * 1024,
        ageDaysMax: 7,
        backupsMax: 0,
        localTime: false,
        compress: true,
      },
    });
    const [both] = errors(parse(['--log-outputs=systemd/journal,stderr']));
    expect(both).toMatch(
      /^running with systemd\/journal but other .*\["stderr" "systemd\/journal"\]/,
    );
  });

  it('finds all problems at once', () => {
    const found = errors(parse(['--heartbeat-interval=0', '--auto-compaction-mode=x', '--name=']));
    expect(found).toEqual([
      '--heartbeat-interval must be >0 (set to 0ms)',
      'unknown auto-compaction-mode "x"',
      '--name must not be empty',
    ]);
  });

  it('finds its cluster by DNS or by a token, when told so', () => {
    expect(run(parse([])).daemon.discovery).toEqual({ type: 'none' });
    const bySrv = run(parse(['--discovery-srv=example.com', '--discovery-srv-name=x']));
    expect(bySrv.daemon.discovery).toEqual({ type: 'srv', domain: 'example.com', suffix: 'x' });
    expect(bySrv.member.initialCluster).toEqual([]);
    const byToken = run(
      parse(['--discovery-token=t', '--discovery-endpoints=b:1,a:1', '--discovery-user=root']),
    );
    expect(byToken.daemon.discovery).toMatchObject({
      type: 'token',
      token: 't',
      endpoints: ['a:1', 'b:1'],
      requestTimeoutMs: 5000,
      dialTimeoutMs: 2000,
      keepaliveTimeMs: 2000,
      keepaliveTimeoutMs: 6000,
      insecureTransport: true,
      user: 'root',
      authToken: '',
    });
    const inFile =
      'discovery-config:\n  token: t\n  client:\n    endpoints: [a:1]\n' +
      '    secure: { server-name: s }\n    auth: { token: secret }';
    const fromFile = run(parseYaml(inFile));
    expect(fromFile.daemon.discovery).toMatchObject({ serverName: 's', authToken: 'secret' });
  });

  it('settings that only the file has are no flags and no variables', () => {
    const words = ['--discovery-auth-token=x'];
    expect(parse(words)).toMatchObject({
      type: 'usage',
      text: 'flag provided but not defined: -discovery-auth-token',
    });
    const found = parse([], { ETCD_CLIENT_CERT_ALLOWED_CN: 'x' });
    expect(notes(found)).toContain('unrecognized environment variable');
  });

  it('a password is written into no log, given as a variable or as a flag', () => {
    const said = JSON.stringify(run(parse([], { ETCD_DISCOVERY_PASSWORD: 'secret' })).notes);
    expect(said).not.toContain('secret');
    expect(said).toContain('ETCD_DISCOVERY_PASSWORD');
    const words = ['etcd', '--discovery-password=secret', '--name=a', '-discovery-password'];
    expect(withoutSecrets([...words, 'secret', '--discovery-user', 'u'])).toEqual([
      ...['etcd', '--discovery-password=***', '--name=a', '-discovery-password', '***'],
      ...['--discovery-user', 'u'],
    ]);
  });

  it('warns of every flag that has no effect', () => {
    const found = run(parse(['--memory-mlock', '--backend-batch-limit=5', '--name=a']));
    expect(found.notes.filter((note) => note.message === 'flag has no effect')).toHaveLength(2);
  });

  it('warns of TLS material beside plain addresses in the words of etcd', () => {
    const found = notes(
      parse([
        '--cert-file=a',
        '--client-cert-auth',
        '--peer-client-cert-auth',
        '--allow-plaintext',
      ]),
    );
    expect(found).toContain(
      'scheme is http or unix while key and cert files are present; ignoring key and cert files',
    );
    expect(found.join()).toContain('--client-cert-auth is enabled; ignoring client cert auth');
    expect(found.join()).toContain('--peer-client-cert-auth is enabled');
  });

  it('warns of values that change nothing yet', () => {
    const found = run(parse(['--feature-gates=PriorityRequest=true']));
    const flags = found.notes
      .filter((note) => note.message === 'flag has no effect')
      .map((note) => note.fields?.['flag']);
    expect(flags).toEqual(['feature-gates']);
  });

  it('warns of deprecated flags with the texts of etcd', () => {
    const found = notes(parse(['--max-snapshots=3', '--v2-deprecation=gone']));
    expect(found).toContain(
      '--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.',
    );
    expect(found.join()).toContain('--v2-deprecation is deprecated and scheduled');
  });

  it('zero means the default for counts of entries, and negative no quota', () => {
    const { member } = run(parse(['--snapshot-count=0', '--quota-backend-bytes=-1']));
    expect(member.snapshotCount).toBe(10_000);
    expect(member.quotaBackendBytes).toBe(-1);
    expect(notes(parse(['--max-request-bytes=20000000']))).toContain(
      'exceeded recommended request limit',
    );
  });

  it('retention counts hours, durations, or revisions', () => {
    const compaction = (...words: string[]): unknown => run(parse(words)).member.autoCompaction;
    expect(compaction('--auto-compaction-retention=2')).toEqual({
      mode: 'periodic',
      retentionMs: 7_200_000,
    });
    expect(compaction('--auto-compaction-retention=5m')).toEqual({
      mode: 'periodic',
      retentionMs: 300_000,
    });
    expect(
      compaction('--auto-compaction-mode=revision', '--auto-compaction-retention=1000'),
    ).toEqual({
      mode: 'revision',
      retentionRevisions: 1000,
    });
  });

  it.each([
    ['1h', '3600000000000', { mode: 'off' }],
    ['1ms', '1000000', { mode: 'revision', retentionRevisions: 1_000_000 }],
  ])('revision mode reads %s as etcd does, and warns', (text, kept, autoCompaction) => {
    const { member, notes } = run(
      parse(['--auto-compaction-mode=revision', `--auto-compaction-retention=${text}`]),
    );
    expect(member.autoCompaction).toEqual(autoCompaction);
    const note = notes.find(({ fields }) => fields?.['kept-revisions'] === kept);
    expect(note?.level).toBe('warn');
  });

  it('a changed name makes its own initial cluster, a changed address does not', () => {
    const named = run(
      parse(['--name=a', '--initial-advertise-peer-urls=http://127.0.0.1:1']),
    ).member;
    expect(named.initialCluster).toEqual([{ name: 'a', peerUrls: ['http://127.0.0.1:1'] }]);
    const moved = run(parse(['--initial-advertise-peer-urls=http://127.0.0.1:1'])).member;
    expect(bootstrapProblem(moved, 'they differ')).toBe(
      '--initial-cluster has default=http://localhost:2380 but missing from --initial-advertise-peer-urls=http://127.0.0.1:1 (they differ)',
    );
  });

  it('a member that is not in its own initial cluster', () => {
    const { member } = run(parse(['--initial-cluster=a=http://127.0.0.1:1']));
    expect(bootstrapProblem(member, undefined)).toBe(
      `couldn't find local name "default" in the initial cluster configuration`,
    );
  });
});

describe('configuration file', () => {
  const goField = 'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal';

  it('replaces flags and environment altogether', () => {
    const found = run(
      parseConfig(['--config-file=x', '--name=flag'], { ETCD_DATA_DIR: 'env' }, () => ({
        text: 'name: file\nlisten-client-urls: http://127.0.0.1:1\ncorrupt-check-time: 1000000000\n',
      })),
    );
    expect(found.member.name).toBe('file');
    expect(found.member.dataDir).toBe('file.etcd');
    // In a file, setting the listen URLs does not clear the default of the advertised URLs.
    expect(found.member.advertiseClientUrls).toEqual(['http://localhost:2379']);
    expect(notes(found)[0]).toMatch(/^loaded server configuration, other configuration/);
  });

  it('is found by its variable', () => {
    const found = parseConfig([], { ETCD_CONFIG_FILE: 'y' }, () => ({ text: 'name: file' }));
    expect(run(found).member.name).toBe('file');
  });

  it('reads nested sections and lists', () => {
    const { daemon, member } = run(
      parseYaml(
        'socket-options:\n  reuse-port: true\nlog-outputs: [stderr]\nfeature-gates: InitialCorruptCheck=true\npre-vote: false\nauto-compaction-retention: "5m"\n',
      ),
    );
    expect(daemon.socketReusePort).toBe(true);
    expect(daemon.logging.outputs).toEqual(['stderr']);
    expect(member).toMatchObject({ initialCorruptCheck: true, preVote: false });
  });

  it('a missing file, and an empty one', () => {
    expect(errors(parse(['--config-file=/nope']))).toEqual([
      'open /nope: no such file or directory',
    ]);
    expect(run(parseYaml('')).member.name).toBe('default');
  });

  it.each([
    [
      'snapshot-count: "x"',
      `${goField} string into Go struct field configYAML.Config.snapshot-count of type uint64`,
    ],
    [
      'snapshot-count: -1',
      `${goField} number -1 into Go struct field configYAML.Config.snapshot-count of type uint64`,
    ],
    [
      'snapshot-count: 1.5',
      `${goField} number 1.5 into Go struct field configYAML.Config.snapshot-count of type uint64`,
    ],
    [
      'max-concurrent-streams: 99999999999',
      `${goField} number 99999999999 into Go struct field configYAML.Config.max-concurrent-streams of type uint32`,
    ],
    ['name: 5', `${goField} number into Go struct field configYAML.Config.name of type string`],
    ['name: [a]', `${goField} array into Go struct field configYAML.Config.name of type string`],
    [
      'name: {a: 1}',
      `${goField} object into Go struct field configYAML.Config.name of type string`,
    ],
    ['name: true', `${goField} bool into Go struct field configYAML.Config.name of type string`],
    [
      'auto-compaction-retention: 1',
      `${goField} number into Go struct field configYAML.Config.auto-compaction-retention of type string`,
    ],
    [
      'corrupt-check-time: 10m',
      `${goField} string into Go struct field configYAML.Config.corrupt-check-time of type time.Duration`,
    ],
    [
      'listen-client-urls: 5',
      `${goField} number into Go struct field configYAML.configJSON.listen-client-urls of type string`,
    ],
    [
      'listen-client-urls: foo',
      'unexpected error setting up listen-client-urls: URL scheme must be http, https, unix, or unixs: foo',
    ],
    [
      'advertise-client-urls: foo',
      'unexpected error setting up advertise-peer-urls: URL scheme must be http, https, unix, or unixs: foo',
    ],
    [
      'cors: [a]',
      `${goField} array into Go struct field configYAML.configJSON.cors of type string`,
    ],
    ['feature-gates: x', 'missing bool value for x'],
    [
      'client-transport-security: x',
      `${goField} string into Go struct field configYAML.configJSON.client-transport-security of type embed.securityConfig`,
    ],
    [
      'client-transport-security:\n  cert-file: 5',
      `${goField} number into Go struct field securityConfig.configJSON.client-transport-security.cert-file of type string`,
    ],
    [
      'peer-transport-security:\n  allowed-cn: x',
      `${goField} string into Go struct field securityConfig.configJSON.peer-transport-security.allowed-cn of type []string`,
    ],
    [
      'log-outputs: x',
      `${goField} string into Go struct field configYAML.Config.log-outputs of type []string`,
    ],
    [
      'log-outputs: [5]',
      `${goField} number into Go struct field configYAML.Config.log-outputs of type string`,
    ],
    [
      'discovery-config: x',
      `${goField} string into Go struct field configYAML.Config.discovery-config of type v3discovery.DiscoveryConfig`,
    ],
    [
      'discovery-config:\n  client: x',
      `${goField} string into Go struct field DiscoveryConfig.Config.discovery-config.client of type clientv3.ConfigSpec`,
    ],
    [
      'discovery-config:\n  client:\n    endpoints: x',
      `${goField} string into Go struct field ConfigSpec.Config.discovery-config.client.endpoints of type []string`,
    ],
    [
      'socket-options: 1',
      `${goField} number into Go struct field configYAML.Config.socket-options of type transport.SocketOpts`,
    ],
    ['[]', `${goField} array into Go value of type embed.configYAML`],
    ['x', `${goField} string into Go value of type embed.configYAML`],
    ['initial-cluster-state: foo', 'unexpected clusterState "foo"'],
  ])('%j', (text, expected) => {
    expect(errors(parseYaml(text))[0]).toBe(expected);
  });

  it('broken YAML names its line', () => {
    expect(errors(parseYaml('name: a\nx: [\n'))[0]).toMatch(
      /^error converting YAML to JSON: yaml: line \d+: /,
    );
  });

  it('unknown keys are reported, not fatal', () => {
    const found = run(parseYaml('nmae: a\nclient-transport-security:\n  cret-file: b\n'));
    expect(
      found.notes.filter((n) => n.message === 'unrecognized key in configuration file'),
    ).toEqual([
      expect.objectContaining({ fields: { key: 'nmae', line: 1 } }),
      expect.objectContaining({
        fields: {
          key: 'client-transport-security.cret-file',
          line: 3,
          hint: 'did you mean client-transport-security.cert-file?',
        },
      }),
    ]);
  });

  it('alias bombs and tags of other languages do nothing', () => {
    const bomb = ['a: &a [x, x, x, x, x, x, x, x, x]'];
    for (let level = 0; level < 8; level += 1) {
      const name = String.fromCharCode(97 + level);
      const next = String.fromCharCode(98 + level);
      bomb.push(`${next}: &${next} [${Array(9).fill(`*${name}`).join(', ')}]`);
    }
    expect(errors(parseYaml(bomb.join('\n')))).toEqual([
      'yaml: document contains excessive aliasing',
    ]);
    expect(errors(parseYaml('name: !!js/function "function () {}"\n'))[0]).toMatch(
      /line 1: Unresolved tag/,
    );
  });
});

describe('users', () => {
  it('get simple tokens and passwords of medium cost, unless told otherwise', () => {
    expect(run(parse([])).daemon).toMatchObject({ authTokens: { type: 'simple' }, bcryptCost: 10 });
    expect(run(parse([])).member).toMatchObject({ authTokenTtlMs: 300_000, clientCertAuth: false });
    const words = ['--auth-token=jwt,sign-method=ES256,priv-key=k,ttl=2m', '--auth-token-ttl=7'];
    const { daemon, member } = run(parse([...words, '--bcrypt-cost=4']));
    expect(daemon).toMatchObject({
      authTokens: { type: 'jwt', method: 'ES256', privateKeyFile: 'k', ttlMs: 120_000 },
      bcryptCost: 4,
    });
    expect(member.authTokenTtlMs).toBe(7000);
  });

  it('are not served with tokens that do not exist', () => {
    const error = 'auth: invalid auth options';
    const problems = [{ message: 'discovery failed', fields: { error } }];
    expect(parse(['--auth-token=jwt,sign-method=none'])).toMatchObject({ problems });
  });

  it.each(['3', '32'])('a cost of %s is not taken', (cost) => {
    const found = parse([`--bcrypt-cost=${cost}`]);
    expect(run(found).daemon.bcryptCost).toBe(10);
    expect(notes(found)).toContain('use default bcrypt cost instead of the invalid given cost');
  });
});

it('an advertised peer URL needs a host, unless it is the path of a socket', () => {
  const errorsOf = (url: string) => errors(parse([`--initial-advertise-peer-urls=${url}`]));
  expect(errorsOf('unix:///run/peer.sock')).toEqual([]);
  expect(errorsOf('http://:2380')).toEqual([
    '--initial-advertise-peer-urls "http://:2380" must be "host:port" (unexpected empty host (http://:2380))',
  ]);
});

it("adds etcd's second warning if the advertised client URLs are missing", () => {
  expect(parse(['--listen-client-urls=http://127.0.0.1:1'])).toMatchObject({
    problems: [{ warning: 'advertise client URLs are not set' }],
  });
});
