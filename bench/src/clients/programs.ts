/** The clients of the suite, and how each is installed from its registry and started. The versions are pinned in `drivers/` and `go-load/`. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { needPatroni, ROOT, succeed } from '@kv/harness';

const DRIVERS = join(ROOT, 'bench/drivers');
const CACHE = join(ROOT, 'node_modules/.cache/drivers');

interface Program {
  readonly install: () => Promise<unknown>;
  /** Whether it uses the JSON gateway, and so needs a password and a certificate without a common name. */
  readonly usesGateway?: true;
}

export interface Library extends Program {
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The interval of requests with all endpoints, if it is shorter than that of the others. */
  readonly intervalMs?: number;
  /** Whether a watch can end without any sign, so that there is no use in waiting for it. */
  readonly hasSilentWatches?: true;
}

export type ClientProgram = Library | (Program & { readonly patroniVersion: string });

/** Fills a folder of the cache, unless it was filled from the same source files before. */
async function cached(
  name: string,
  sources: readonly string[],
  fill: (folder: string) => Promise<unknown>,
): Promise<void> {
  const hash = createHash('sha256');
  for (const source of sources) hash.update(readFileSync(join(DRIVERS, name, source)));
  const folder = join(CACHE, name);
  const stamp = join(folder, `made-from-${hash.digest('hex').slice(0, 16)}`);
  if (existsSync(stamp)) return;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  await fill(folder);
  writeFileSync(stamp, '');
}

const installJava = (): Promise<void> =>
  cached('java', ['pom.xml', 'Driver.java'], async (folder) => {
    const cwd = join(DRIVERS, 'java');
    const goal = 'dependency:copy-dependencies';
    await succeed('mvn', ['-q', '-B', goal, `-DoutputDirectory=${folder}`], { cwd });
    await succeed('javac', ['--release=25', '-cp', `${folder}/*`, '-d', folder, 'Driver.java'], {
      cwd,
    });
  });

const installNpm = (): Promise<void> =>
  cached('npm', ['requirements.txt'], (folder) => {
    const packages = readFileSync(join(DRIVERS, 'npm/requirements.txt'), 'utf8').trim().split('\n');
    const flags = ['--ignore-scripts', '--no-audit', '--no-fund', `--prefix=${folder}`];
    return succeed('npm', ['install', ...flags, ...packages], { cwd: folder });
  });

const python = (script: string): Library => ({
  command: [join(CACHE, 'python/bin/python'), '-B', join(DRIVERS, 'python', script)],
  // The cluster's name is in /etc/hosts, of which gRPC's own resolver takes only the first line. A name server would give it all addresses.
  env: { GRPC_DNS_RESOLVER: 'native' },
  install: () =>
    cached('python', ['.python-version', 'requirements.txt'], async (folder) => {
      await succeed('python3', ['-m', 'venv', folder], { cwd: join(DRIVERS, 'python') });
      const requirements = join(DRIVERS, 'python/requirements.txt');
      await succeed(join(folder, 'bin/pip'), ['install', '--quiet', '-r', requirements]);
    }),
});

const node = (script: string): string[] => [
  process.execPath,
  join(ROOT, 'bench/dist/clients/drivers', script),
];

const patroni = (patroniVersion: string): ClientProgram => ({
  patroniVersion,
  usesGateway: true,
  async install() {
    await succeed(join(ROOT, '.ci/install-patroni'), [patroniVersion]);
    const missing = needPatroni(patroniVersion);
    if (missing !== undefined) throw new Error(missing);
  },
});

export const CLIENTS: Readonly<Record<string, ClientProgram>> = {
  go: {
    command: [join(CACHE, 'go')],
    intervalMs: 40,
    install: () =>
      succeed('go', ['build', '-buildvcs=false', '-o', join(CACHE, 'go'), './driver'], {
        cwd: join(ROOT, 'bench/go-load'),
      }),
  },
  jetcd: {
    // These options halve the CPU time of the start.
    command: [
      ...['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'],
      ...['-cp', `${CACHE}/java:${CACHE}/java/*`, 'Driver'],
    ],
    install: installJava,
  },
  'python-etcd3': python('etcd3_driver.py'),
  etcd3gw: { ...python('etcd3gw_driver.py'), usesGateway: true, hasSilentWatches: true },
  'npm-etcd3': {
    command: node('npm-etcd3.js'),
    env: { NODE_PATH: join(CACHE, 'npm/node_modules') },
    install: installNpm,
  },
  'kv-client': { command: node('kv-client.js'), install: () => Promise.resolve() },
  'patroni-4.0.7': patroni('4.0.7'),
  'patroni-4.1.6': patroni('4.1.6'),
};
