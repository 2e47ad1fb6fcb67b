/** The machines of the practice cluster. Each is a folder `DIR/machines/NAME` with a member's installed files, its data and its log. */
import { appendFileSync, existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Places } from '../../model/places.js';
import { quoted } from '../../model/quoting.js';
import { namesIn } from '../files.js';
import { printLogFile } from '../log-file.js';
import { repairStep } from '../log-lines.js';
import type { Machine, Print } from '../machine.js';
import { supervisedService } from '../supervisor/control.js';
import { supervise, type Supervision } from '../supervisor/supervise.js';

export const machinesFolder = (dir: string): string => resolve(dir, 'machines');

/** Marks a practice cluster. The folder alone is no proof: a server has `/var/lib/machines`, and may get its copy in `/var/lib`. */
export const practiceMarker = (dir: string): string => join(machinesFolder(dir), '.practice');

export const isPracticeCluster = (dir: string): boolean => existsSync(practiceMarker(dir));

export const logPath = (dir: string, name: string): string =>
  join(machinesFolder(dir), name, 'etcd.log');

function placesOf(dir: string, name: string): Places {
  const control = join(machinesFolder(dir), name);
  const files = join(control, 'installed');
  return { control, files, settings: join(files, 'etcd.env'), data: join(control, 'data') };
}

export function practiceMachine(dir: string, name: string): Machine {
  const places = placesOf(dir, name);
  const run = `"kvutl cluster run ${quoted(dir)}"`;
  return {
    hasClusterFolder: true,
    mayDeleteData: true,
    advice: {
      noService: `the practice cluster is not running. Start it with ${run}`,
      otherSupervisor: `end the cluster with "kvutl cluster stop ${quoted(resolve(dir))}", and resume it with "run" of this kvutl`,
      laterStart: run,
    },
    printLog: (...args) => printLogFile(logPath(dir, name), ...args),
    places,
    service: supervisedService(machinesFolder(dir), places, logPath(dir, name)),
    // The member runs as the caller, and does not start with the laptop.
    prepare: () => ({
      foreignFiles: [],
      needsRestart: false,
      provide: () => undefined,
      register: () => undefined,
    }),
  };
}

export function supervisePractice(
  dir: string,
  begin: Supervision['begin'],
  print: Print,
): Promise<void> {
  const home = machinesFolder(dir);
  const launches: Supervision['launches'] = () =>
    namesIn(home)
      .filter((name) => namesIn(join(home, name)).length > 0)
      .map((name) => ({
        places: placesOf(dir, name),
        workingDirectory: join(home, name),
        log: (line) => {
          appendFileSync(logPath(dir, name), `${line}\n`, { mode: 0o600 });
          const step = repairStep(line);
          if (step !== undefined) print(`${name}: ${step}`);
        },
      }));
  return supervise({ home, launches, begin, print });
}
