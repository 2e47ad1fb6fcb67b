/** The reference programs: found by the harness, or built by the script that builds them. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { etcdFolder, etcdPath, REFERENCE_VERSION, ROOT, succeed } from '@kv/harness';

const buildScript = join(ROOT, '.ci', 'build-etcd');
const BUILD_MS_MAX = 15 * 60_000;

export interface Reference {
  readonly etcd: string;
  readonly benchmark: string;
  /** The folder for ZooKeeper's jars, which need not exist. */
  readonly zooKeeperJars: string;
}

function installed(): Reference | undefined {
  const found = {
    etcd: etcdPath(),
    benchmark: etcdPath('benchmark'),
    zooKeeperJars: process.env['ZOOKEEPER_JARS'] ?? join(etcdFolder(), 'zookeeper'),
  };
  return existsSync(found.etcd) && existsSync(found.benchmark) ? found : undefined;
}

/** Finds the reference or builds it; rejects with one line that says what to do. */
export async function findReference(say: (line: string) => void): Promise<Reference> {
  const dir = etcdFolder();
  if (installed() === undefined) {
    say(`building etcd ${REFERENCE_VERSION} into ${dir} (about two minutes)`);
    await succeed('bash', [buildScript], { timeoutMs: BUILD_MS_MAX });
  }
  const found = installed();
  if (found === undefined) {
    throw new Error(
      `the reference is not in ${dir}: set REF to a folder with the programs etcd and benchmark (go.etcd.io/etcd/v3/tools/benchmark) of ${REFERENCE_VERSION}`,
    );
  }
  const printed = await succeed(found.etcd, ['--version'], { timeoutMs: 10_000 });
  if (!printed.includes(`etcd Version: ${REFERENCE_VERSION}`)) {
    throw new Error(`${found.etcd} is not ${REFERENCE_VERSION}: ${printed.split('\n')[0] ?? ''}`);
  }
  return found;
}
