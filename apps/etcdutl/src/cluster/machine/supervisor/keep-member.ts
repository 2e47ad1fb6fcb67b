/** Does for one member what its unit does under systemd: starts and stops it, restarts it after a failure, and deletes its one-time secrets. */
import { systemClock } from '@kv/base';
import { failure } from '../../../utility.js';
import { secretPaths, type Installed } from '../../model/installed.js';
import { deleteFiles } from '../files.js';
import { REMOVED } from '../log-lines.js';
import { pause, type Print } from '../machine.js';
import { conditionOf } from '../probes.js';
import { Progress } from '../progress.js';
import { requireInstalled } from '../readiness.js';
import { readRequest, writeStatus, type Status } from './control.js';
import { startProcess, type Launch, type MemberProcess } from './member-process.js';

/** The same as `RestartSec` of the unit. */
const RESTART_MS = 5000;

interface Running extends Installed {
  readonly process: MemberProcess;
  readonly progress: Progress;
  wasReady: boolean;
}

async function becomesReady(running: Running, launch: Launch): Promise<boolean> {
  const condition = await conditionOf(running.settings);
  if (launch.isAlone === true) running.progress.report(condition, systemClock.monotonicMs());
  return condition.state === 'ready';
}

/** Serves the requests for one machine until `signal` aborts, and then stops its member. */
export async function keepMember(launch: Launch, signal: AbortSignal, print: Print): Promise<void> {
  const { places } = launch;
  let running: Running | undefined;
  let requestId: string | undefined;
  let exitReason: string | undefined;
  let startAtMs = Infinity;
  let written: Status | undefined;
  try {
    while (!signal.aborted) {
      const request = readRequest(places);
      const isNew = request !== undefined && request.id !== requestId;
      if (isNew) {
        await running?.process.stop();
        requestId = request.id;
        startAtMs = request.action === 'stop' ? Infinity : -Infinity;
        if (running) print(`${running.manifest.name} has stopped.`);
        running = exitReason = undefined;
      }
      const exit = running?.process.exit();
      if (running && exit) {
        const { name } = running.manifest;
        const { isRemoved } = exit;
        if (isRemoved && launch.isAlone === true) {
          // A command that waits for the member reads the reason here.
          await writeStatus(places, { requestId, run: undefined, exitReason: REMOVED });
          throw failure(`${name} has exited. ${REMOVED}`);
        }
        const isFinal = exit.isClean || isRemoved;
        const what = isFinal ? 'has stopped' : 'has failed, and will be restarted';
        if (exit.reason !== exitReason) print(`${name} ${what}: ${exit.reason}`);
        startAtMs = isFinal ? Infinity : systemClock.monotonicMs() + RESTART_MS;
        exitReason = exit.reason;
        running = undefined;
      }
      if (systemClock.monotonicMs() >= startAtMs) {
        const installed = requireInstalled(launch);
        const settings = new Map(installed.settings);
        if (isNew && request.action === 'force-new-cluster')
          settings.set('ETCD_FORCE_NEW_CLUSTER', 'true');
        const progress = new Progress(installed.manifest.name, systemClock.monotonicMs(), print);
        running = {
          ...installed,
          progress,
          process: startProcess(launch, settings),
          wasReady: false,
        };
        startAtMs = Infinity;
      }
      const status = { requestId, run: running?.process.id, exitReason };
      if (status.requestId !== written?.requestId || status.run !== written?.run) {
        // After a failure, as on a full disk, the member keeps running and the next round tries again.
        written = await writeStatus(places, status).then(
          () => status,
          () => undefined,
        );
      }
      if (running?.wasReady === false && (await becomesReady(running, launch))) {
        deleteFiles(secretPaths(running.manifest, places));
        running.wasReady = true;
        exitReason = undefined;
        print(`${running.manifest.name} is ready.`);
      }
      await pause();
    }
  } finally {
    await running?.process.stop();
  }
}
