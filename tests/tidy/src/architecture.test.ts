/**
 * Goal: the packages stay strictly bottom-up. Method: read every import of every file and compare it with the one picture
 * of the arrows (docs/architecture.md); an arrow that is not drawn fails.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { BUNDLED, importsOf, readPackages, readSources, root } from './workspace.js';

/** Below everything: each package may import it, and it imports none. */
const bottom = '@kv/wire';

/** What else a package's shipped source may import of ours: packages, or single entry points of them. Tests may also use the package's devDependencies. */
const arrows: Readonly<Record<string, readonly string[]>> = {
  [bottom]: [],
  '@kv/base': [],
  '@kv/threads': [],
  '@kv/proto': [],
  '@kv/raft': [],
  '@kv/mvcc': [
    '@kv/base/data-directory',
    '@kv/base/system',
    '@kv/base/signals',
    '@kv/base/files',
    '@kv/base/sizes',
    '@kv/base/node-version',
    '@kv/threads',
  ],
  '@kv/lease': [],
  '@kv/auth': [],
  '@kv/bolt': [],
  '@kv/age': [],
  '@kv/load': ['@kv/base'],
  '@kv/rpc': ['@kv/base/system', '@kv/load'],
  '@kv/wal': ['@kv/base/system', '@kv/base/files', '@kv/base/node-version', '@kv/raft'],
  '@kv/watch': ['@kv/mvcc'],
  '@kv/snapshot': ['@kv/threads', '@kv/bolt', '@kv/mvcc'],
  '@kv/engine': ['@kv/base/files', '@kv/base/shell', '@kv/base/system', '@kv/threads', '@kv/mvcc'],
  '@kv/engine-rocksdb': ['@kv/engine'],
  '@kv/engine-leveldb': ['@kv/engine'],
  '@kv/member': [
    '@kv/load',
    '@kv/base',
    '@kv/raft',
    '@kv/snapshot',
    '@kv/wal',
    '@kv/mvcc',
    '@kv/lease',
    '@kv/auth',
    '@kv/watch',
    '@kv/rpc',
    '@kv/proto',
  ],
  '@kv/backup': [
    '@kv/age',
    '@kv/base',
    '@kv/threads',
    '@kv/member',
    '@kv/snapshot',
    '@kv/bolt',
    '@kv/mvcc',
    '@kv/raft',
    '@kv/rpc/network',
    '@kv/rpc/tls',
  ],
  '@kv/server': [
    '@kv/load',
    '@kv/base',
    '@kv/threads',
    '@kv/member',
    '@kv/backup',
    '@kv/engine',
    '@kv/mvcc/response-plan',
    '@kv/lease',
    '@kv/raft',
    '@kv/rpc',
    '@kv/proto',
  ],
  '@kv/client': [
    '@kv/base/client-file',
    '@kv/base/key-tree',
    '@kv/base/files',
    '@kv/rpc/client',
    '@kv/rpc/port',
    '@kv/rpc/tls',
    '@kv/proto',
  ],
  '@kv/cli': ['@kv/base/go', '@kv/base/lists', '@kv/base/process-one'],
  '@kv/ctl': [
    '@kv/base/go',
    '@kv/base/process-title',
    '@kv/base/shell',
    '@kv/base/system',
    '@kv/age',
    '@kv/base/signals',
    '@kv/base/client-file',
    '@kv/base/key-tree',
    '@kv/base/files',
    '@kv/base/lists',
    '@kv/base/secrets',
    '@kv/base/errors',
    '@kv/base/build',
    '@kv/base/sizes',
    '@kv/base/urls',
    '@kv/base/terminal',
    '@kv/base/preflight',
    '@kv/base/process-one',
    '@kv/base/recipe',
    '@kv/base/revision-bump',
    '@kv/base/v8-flags',
    '@kv/cli',
    '@kv/client',
    '@kv/proto',
    '@kv/auth',
    '@kv/rpc/network',
    '@kv/rpc/tls',
  ],
  '@kv/console': [
    '@kv/client/browser',
    '@kv/client/browser-admin',
    '@kv/ctl/browser',
    '@kv/ctl/kubernetes',
    '@kv/ctl/kubernetes-recognize',
    '@kv/proto',
  ],
  '@kv/proxy': [
    '@kv/load',
    '@kv/base',
    '@kv/cli',
    '@kv/client',
    '@kv/proto',
    '@kv/rpc',
    '@kv/server/listening',
    '@kv/server/gateway',
  ],
  '@kv/etcdutl': [
    '@kv/cli/bundle',
    '@kv/cli/compile-bundle',
    '@kv/cli/signals',
    '@kv/cli/working-directory',
    '@kv/age',
    '@kv/base',
    '@kv/threads',
    '@kv/backup',
    '@kv/bolt',
    '@kv/client',
    '@kv/ctl',
    '@kv/engine',
    '@kv/member',
    '@kv/mvcc',
    '@kv/proto',
    '@kv/rpc/certificates',
    '@kv/rpc/network',
    '@kv/rpc/port',
    '@kv/rpc/tls',
    '@kv/snapshot',
    '@kv/wal',
  ],
  '@kv/testing': [
    ...['@kv/member', '@kv/server', '@kv/client', '@kv/rpc', '@kv/wal', '@kv/mvcc'],
    '@kv/proto',
  ],
  '@kv/embedded': ['@kv/threads', '@kv/server', '@kv/client', '@kv/rpc/client'],
  '@kv/etcd': [
    '@kv/base/data-directory',
    '@kv/base/process-title',
    '@kv/base/build',
    '@kv/base/ffi',
    '@kv/base/node-version',
    '@kv/base/signals',
    '@kv/base/system',
    '@kv/base/v8-flags',
    '@kv/cli/bundle',
    '@kv/cli/compile-bundle',
    '@kv/cli/signals',
    '@kv/cli/working-directory',
    '@kv/console',
    '@kv/server',
    '@kv/proxy',
  ],
  '@kv/etcdctl': [
    '@kv/base/node-version',
    '@kv/cli/bundle',
    '@kv/cli/signals',
    '@kv/cli/working-directory',
    '@kv/console',
    '@kv/ctl',
    '@kv/proxy/console',
  ],
  '@kv/simulator': [
    '@kv/age',
    '@kv/base',
    '@kv/backup',
    '@kv/client',
    '@kv/engine',
    '@kv/member',
    '@kv/mvcc',
    '@kv/proto',
    '@kv/raft',
    '@kv/auth',
    '@kv/rpc',
    '@kv/etcdutl',
    '@kv/wal',
  ],
};

/** Which packages may use a library from outside: the ports stay ports. */
const outside: Readonly<Record<string, readonly string[]>> = {
  'better-sqlite3': ['@kv/mvcc'],
  'fs-native-extensions': ['@kv/mvcc', '@kv/wal'],
  '@harperfast/rocksdb-js': ['@kv/engine-rocksdb'],
  'classic-level': ['@kv/engine-leveldb'],
  '@grpc/grpc-js': ['@kv/client', '@kv/server', '@kv/rpc'],
  croner: ['@kv/client'],
  'prom-client': ['@kv/server'],
  'age-encryption': ['@kv/age'],
  '@peculiar/asn1-schema': ['@kv/etcdutl', '@kv/rpc', '@kv/server'],
  '@peculiar/asn1-x509': ['@kv/etcdutl', '@kv/rpc', '@kv/server'],
  jose: ['@kv/server'],
  bcrypt: ['@kv/member'],
  'node-gyp-build': ['@kv/member'],
  commander: ['@kv/simulator', '@kv/bench'],
  yaml: ['@kv/server', '@kv/ctl'],
  ws: ['@kv/server'],
};

/** The pure cores, and all that they may import beside {@link bottom}: nothing of Node, and at most the types of another's model. */
const cores: Readonly<Record<string, readonly string[]>> = {
  [bottom]: [],
  '@kv/raft': [],
  '@kv/lease': [],
  '@kv/auth': [],
  '@kv/watch': ['@kv/mvcc/model'],
};

/**
 * The order of the folders in a package's `src`, or in a folder below it: each file imports files of its own folder and of earlier ones. A name ending in `.ts` stands for a
 * file beside the folders, and `*` for all of them that have no name here.
 */
const folderOrders: Readonly<Record<string, readonly string[]>> = {
  '@kv/raft': [
    ...['types.ts', 'errors.ts', 'invariant.ts', 'message.ts', 'conf-change.ts', 'arguments.ts'],
    ...[
      'codec',
      'quorum',
      'confchange',
      'ready.ts',
      'status.ts',
      'events.ts',
      'storage.ts',
      'log',
      'tracker',
      '*',
    ],
    ...['testing', 'internal.ts', 'index.ts'],
  ],
  '@kv/mvcc': [
    '@kv/base/data-directory',
    ...['model.ts', 'errors.ts', 'formats', 'codec', 'backend', 'key-range.ts', 'index'],
    ...['api', 'records', 'state', 'core', 'reads', 'writes', 'maintenance', 'recovery', 'copies'],
    ...['store.ts', 'copying.ts', 'offline', 'testing', 'internal.ts', 'index.ts'],
  ],
  '@kv/load': ['identity.ts', 'budget', 'queue', 'iteration', 'schedulers', 'index.ts'],
  '@kv/rpc': [
    'errors.ts',
    'clock.ts',
    'tls',
    'certificates',
    'network',
    'http2',
    'hpack',
    'server',
    'client',
    'testing',
    'index.ts',
  ],
  '@kv/member': [
    'ports',
    'requests',
    'state',
    'snapshots',
    'startup',
    'replication',
    'member-ports.ts',
    'context',
    'pipeline',
    'tasks',
    'services',
    'autopilot',
    'backup-source.ts',
    'peer-api',
    'member-handle.ts',
    'member-metrics.ts',
    'assemble-core.ts',
    'assemble.ts',
    'after-apply.ts',
    'member-progress.ts',
    'housekeeping.ts',
    'member-services.ts',
    'member.ts',
    'follow',
    'offline.ts',
    'scratch-member.ts',
    'take-over.ts',
    'testing',
    'index.ts',
  ],
  '@kv/member/pipeline': [
    ...[
      'membership-failures.ts',
      'status.ts',
      'caller.ts',
      'abandoned-call.ts',
      'request-bytes.ts',
      'guarded-stream.ts',
    ],
    ...['audit', 'access', 'fairness', 'traffic', '*'],
  ],
  '@kv/member/tasks': [
    ...['compaction', 'index-keeper.ts', 'integrity', 'features', 'idempotency', 'identity'],
    ...['membership', 'leases', 'watches', 'quotas', 'health', 'priority'],
  ],
  '@kv/member/services': [
    ...['kv', 'watch', 'lease', 'cluster', 'maintenance', 'auth', 'features', 'history'],
    ...['promotion', 'follow', 'idempotency', 'identity', 'top', 'quotas', 'health-service.ts'],
    ...['lock', 'election'],
  ],
  '@kv/member/autopilot': ['space', 'founding-and-repair'],
  '@kv/member/autopilot/founding-and-repair': [
    ...['*', 'member-machine', 'cluster-machine', 'member-io', 'cluster-io'],
  ],
  '@kv/server': [
    ...[
      'auth',
      'logging',
      'tracing',
      'tls',
      'grpc-client.ts',
      'proxy-of-peer.ts',
      'discovery',
      'join',
      'follow',
      'config',
      'http',
      'gateway',
      'keys',
      'transport',
      'threads',
    ],
    ...['peers', 'preflight', 'backup', 'testing', 'handlers.ts', 'warm-up.ts', 'daemon'],
    ...['listening.ts', 'gateway-index.ts', 'internal.ts', 'index.ts'],
  ],
  '@kv/client': [
    ...['calls', 'data', 'transport', 'operations', 'watch', 'kv', 'lease', 'cluster', 'cache'],
    ...['recipes', 'issued-folder.ts', 'base-client.ts', 'client.ts', '*'],
  ],
  '@kv/cli': [
    'bytes.ts',
    'go',
    'grammar',
    'index.ts',
    'code-cache.ts',
    'compile-bundle.ts',
    'bundle.ts',
  ],
  '@kv/ctl': [
    'kubernetes',
    'decompress.ts',
    'changes',
    'top',
    'rpc-store.ts',
    'grants.ts',
    'exit.ts',
    'input-text.ts',
    'kvutl.ts',
    'go',
    'io.ts',
    'print',
    'connect',
    'completion',
    'command-lines.ts',
    'process.ts',
    'console-server.ts',
    'context.ts',
    'doctor',
    'follower',
    'namespace',
    'commands',
    'lost-writes.ts',
    'remedy.ts',
    'waiting.ts',
    'run.ts',
    'browser-index.ts',
    'internal.ts',
    'index.ts',
  ],
  '@kv/proxy': [
    ...['errors.ts', 'ports.ts', 'addresses.ts', 'discovery.ts', 'resolver.ts', 'commands.ts'],
    ...[
      'tcp',
      'relay.ts',
      'renewal-stream.ts',
      'upstream.ts',
      'watch',
      'grpc',
      'console',
      'run.ts',
      'index.ts',
    ],
  ],
  '@kv/etcdutl/cluster': [
    ...['flags.ts', 'installation.ts', 'certificates', 'model', 'plan', 'folder', 'machine'],
    ...['remote', 'recover', 'member-commands.ts', 'commands.ts'],
  ],
  '@kv/console': ['data', 'member', 'ui', 'views', 'styles', 'symbols.ts', 'app.ts', 'main.ts'],
  '@kv/embedded': ['shared', 'host', 'store', 'index.ts'],
  '@kv/testing': ['errors.ts', 'clock', 'network', 'transport', '*', 'index.ts'],
};

/** Folders that must not meet, although the order would allow it: an application that calls loads no server. */
const apart: Readonly<Record<string, readonly (readonly [from: string, to: string])[]>> = {
  '@kv/rpc': [['client', 'server']],
  '@kv/embedded': [
    ['store', 'host'],
    ['index.ts', 'store'],
  ],
};

const packageName = (specifier: string): string =>
  specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/');

/** What a folder may import beside the arrows of its package. The server's timers use the member's clock, which clients need not load. */
const arrowsOfFolders: Readonly<Record<string, string>> = {
  'packages/rpc/src/server/': '@kv/base',
};

const isArrowOfFolder = (path: string, specifier: string): boolean =>
  Object.entries(arrowsOfFolders).some(
    ([folder, arrow]) => path.startsWith(folder) && arrow === specifier,
  );

describe.each(readPackages())('$manifest.name', ({ dir, manifest }) => {
  const sources = readSources(dir);
  const shipped = sources.filter((file) => !file.isTest);

  it('imports only what lies below it', () => {
    const allowed = arrows[manifest.name];
    expect(allowed, `${manifest.name} is missing from the picture of the arrows`).toBeDefined();
    const wrong = shipped.flatMap((file) =>
      importsOf(file)
        .filter((s) => s.startsWith('@kv/') && packageName(s) !== manifest.name)
        .filter((s) => packageName(s) !== bottom && !isArrowOfFolder(file.path, s))
        .filter((s) => !(allowed ?? []).some((arrow) => arrow === s || arrow === packageName(s)))
        .map((s) => `${file.path} imports ${s}`),
    );
    expect(wrong).toEqual([]);
  });

  it('declares what it imports, and imports what it declares', () => {
    const declared = new Set(Object.keys(manifest.dependencies ?? {}));
    const supplied = new Set([...declared, ...Object.keys(manifest.peerDependencies ?? {})]);
    const known = new Set([...declared, ...Object.keys(manifest.devDependencies ?? {})]);
    const external = (file: (typeof sources)[number]): string[] =>
      importsOf(file)
        .filter((s) => !s.startsWith('.') && !s.startsWith('node:'))
        .map(packageName)
        .filter((name) => name !== manifest.name);
    const undeclared = sources.flatMap((file) =>
      external(file)
        .filter(
          (name) => !(file.isTest || BUNDLED.includes(manifest.name) ? known : supplied).has(name),
        )
        .filter((name) => !(file.path.includes('/src/gen/') || (file.isTest && name === 'vitest')))
        .map((name) => `${file.path} imports ${name}`),
    );
    expect(undeclared).toEqual([]);
    // The daemon imports nothing of the console. It only looks up where its files are.
    const resolved = sources.flatMap(({ text }) =>
      [...text.matchAll(/\.resolve\('(@kv\/[\w-]+)/g)].map(([, name]) => name),
    );
    const used = new Set([...sources.flatMap(external), ...resolved]);
    // The importer of this entry point supplies its optional peer dependencies.
    if (shipped.some((file) => importsOf(file).includes('@kv/rpc/certificates')))
      used.add('@peculiar/asn1-schema').add('@peculiar/asn1-x509');
    // This is a peer dependency, which Yarn does not install by itself.
    if (used.has('@peculiar/asn1-schema')) used.add('asn1js');
    // bcrypt is required on demand. Our npm tarballs contain it, so they need its dependency.
    if (sources.some(({ text }) => text.includes("(import.meta.url)('bcrypt')")))
      used.add('bcrypt').add('node-gyp-build');
    expect([...declared].filter((name) => !used.has(name))).toEqual([]);
  });

  it('uses outside libraries only where they belong', () => {
    const wrong = shipped.flatMap((file) =>
      importsOf(file)
        .map(packageName)
        .filter((name) => outside[name] !== undefined && !outside[name].includes(manifest.name))
        .map((name) => `${file.path} imports ${name}`),
    );
    expect(wrong).toEqual([]);
  });

  it('has a README, and a design with a sentence for each dependency', () => {
    expect(existsSync(join(root, dir, 'README.md')), `${dir}/README.md`).toBe(true);
    const dependencies = Object.keys(manifest.dependencies ?? {}).filter(
      (d) => !d.startsWith('@kv/'),
    );
    if (dir.startsWith('apps/') && dependencies.length === 0) return;
    // A small internal package has its design in its README.
    const page = existsSync(join(root, dir, 'DESIGN.md')) ? 'DESIGN.md' : 'README.md';
    const design = readFileSync(join(root, dir, page), 'utf8');
    expect(design, `${dir}/${page}`).toMatch(/^#+ Design\b/m);
    expect(dependencies.filter((name) => !design.includes(name))).toEqual([]);
  });
});

const placeIn = (order: readonly string[], name: string): number =>
  order.includes(name) || !name.endsWith('.ts') ? order.indexOf(name) : order.indexOf('*');

describe.each(Object.entries(folderOrders))('the folders of %s', (name, order) => {
  it('import only earlier ones', () => {
    const found = readPackages().find(({ manifest }) => manifest.name === packageName(name));
    expect(found, name).toBeDefined();
    const src = `${found?.dir ?? ''}/src${name.slice(packageName(name).length)}/`;
    const folderOf = (path: string): string =>
      path
        .slice(src.length)
        .replace(/\.tsx$/, '.ts')
        .split('/')[0] ?? '';
    const wrong = readSources(src)
      .filter((file) => !/\.test\.ts$/.test(file.path))
      .flatMap((file) =>
        importsOf(file)
          .filter((specifier) => specifier.startsWith('.'))
          .map((specifier) => join(dirname(file.path), specifier).replace(/\.js$/, '.ts'))
          // The order of the enclosing folder decides about imports that leave this one.
          .filter((target) => name === packageName(name) || target.startsWith(src))
          .filter((target) => {
            const [from, to] = [folderOf(file.path), folderOf(target)];
            const meets = apart[name]?.some((pair) => pair[0] === from && pair[1] === to) ?? false;
            const [fromAt, toAt] = [placeIn(order, from), placeIn(order, to)];
            return meets || fromAt < 0 || toAt < 0 || toAt > fromAt;
          })
          .map((target) => `${file.path} imports ${target}`),
      );
    expect(wrong).toEqual([]);
  });
});

describe.each(['model', 'plan'])('the %s of kvutl cluster', (folder) => {
  it('imports nothing that reaches a disk, a process or the network', () => {
    const doesIo = /^node:(fs|child_process|http|tls|timers)|^@kv\/(client|mvcc)|installation\.js$/;
    const wrong = readSources(`apps/etcdutl/src/cluster/${folder}/`)
      .filter((file) => !file.isTest)
      .flatMap((file) =>
        importsOf(file)
          .filter((specifier) => doesIo.test(specifier))
          .map((specifier) => `${file.path} imports ${specifier}`),
      );
    expect(wrong).toEqual([]);
  });
});

describe.each(Object.entries(cores))('%s, a core,', (name, allowed) => {
  it('imports nothing but its own files and the model that it is about', () => {
    const found = readPackages().find(({ manifest }) => manifest.name === name);
    expect(found, name).toBeDefined();
    const wrong = readSources(found?.dir ?? '')
      .filter((file) => !file.isTest)
      .flatMap((file) =>
        importsOf(file)
          .filter((s) => !s.startsWith('.') && !allowed.includes(s))
          .filter((s) => name === bottom || packageName(s) !== bottom)
          .map((s) => `${file.path} imports ${s}`),
      );
    expect(wrong).toEqual([]);
  });
});
