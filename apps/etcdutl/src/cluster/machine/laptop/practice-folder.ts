/** Creates the folder of the practice cluster, or opens it again. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { failure } from '../../../utility.js';
import { changeSettings, createCluster, readDescription, withFolder } from '../../folder/open.js';
import { load, render } from '../../folder/render.js';
import { isLoopback } from '../../model/addresses.js';
import { busyAddresses } from '../addresses.js';
import { makeFolder, readIfPresent } from '../files.js';
import { machinesFolder, practiceMarker } from './machines.js';

const HOST = '127.0.0.1';
const DEFAULT_PORT = 2379;
/** The client ports of the members, counted from the first. Each member also uses the two ports after its own. */
const OFFSETS = [0, 10, 20];
const PORT_MAX = 65_535 - 22;
/** In an exercise, a restore or an undo follows a write within seconds. */
const SHORT_INTERVALS = { ETCD_BACKUP_INTERVAL: '1s', ETCD_REVISION_TIMES: '1s' };

async function create(dir: string, port: number): Promise<void> {
  if (port < 1 || port > PORT_MAX) throw failure(`--port must be between 1 and ${PORT_MAX}`);
  const ports = OFFSETS.flatMap((offset) => [0, 1, 2].map((next) => port + offset + next));
  const busy = await busyAddresses(ports.map((each) => new URL(`tcp://${HOST}:${each}`)));
  if (busy.length > 0) {
    throw failure(
      `another process listens on ${busy.join(', ')}. Stop it, or choose other ports with --port`,
    );
  }
  const members = OFFSETS.map((offset, index) => `m${index + 1}=${HOST}:${port + offset}`);
  await createCluster(dir, { members, backup: join(dir, 'backup'), settings: SHORT_INTERVALS });
}

/** Returns the names of the members. `dir` is absolute, and `port` is undefined unless the user has chosen one. */
export async function openPracticeFolder(dir: string, port: number | undefined): Promise<string[]> {
  if (readDescription(dir) === undefined) await create(dir, port ?? DEFAULT_PORT);
  const { members = [], backup } = readDescription(dir) ?? {};
  const remote = members.find(({ host }) => !isLoopback(host));
  if (remote !== undefined) {
    throw failure(
      `${dir} is not a practice cluster, because ${remote.name} runs on ${remote.host}. Name another folder`,
    );
  }
  if (port !== undefined && port !== members[0]?.port) {
    throw failure(
      `the cluster in ${dir} already has other ports. Leave out --port, or name another folder`,
    );
  }
  const formerDir = readIfPresent(practiceMarker(dir))?.toString();
  if (formerDir !== dir) {
    if (formerDir === undefined) {
      // This completes a creation that was interrupted.
      await withFolder(dir, (draft) => {
        render(draft, load(draft));
        draft.write();
        return [];
      });
    } else if (backup?.target === join(formerDir, 'backup')) {
      // A folder that was moved or copied must not write its backup to the old place.
      await changeSettings(dir, { ETCD_BACKUP_DIR: join(dir, 'backup') });
    }
    makeFolder(machinesFolder(dir), 0o700);
    writeFileSync(practiceMarker(dir), dir);
  }
  return members.map(({ name }) => name);
}
