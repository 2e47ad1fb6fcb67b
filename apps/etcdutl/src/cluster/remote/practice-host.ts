/** A machine of the practice cluster. It is a folder on the workstation, so it needs no connection. */
import { join } from 'node:path';
import { failure } from '../../utility.js';
import { installMember } from '../machine/install-member.js';
import { practiceMachine } from '../machine/laptop/machines.js';
import { progressTo } from '../machine/machine.js';
import { onDisk, readMemberCopy } from '../machine/member-copy.js';
import { perform, showLog, type Identity } from '../machine/perform.js';
import { reportOn } from '../machine/report.js';
import { requireOwnSupervisor } from '../machine/supervisor/other-programs.js';
import { planInstall, surveyInstall } from '../machine/survey.js';
import type { Examiner } from '../model/copies.js';
import { quoted } from '../model/quoting.js';
import { worded, type Host } from './host.js';

export function practiceHost(dir: string, identity: Identity): Host {
  const { name } = identity;
  const [machine, folder] = [practiceMachine(dir, name), join(dir, name)];
  const target = { machine, identity, folder };
  const reader = { dir, name, isRemote: false };
  const disposed = new AbortController();
  const examine = <T>(work: (examiner: Examiner) => Promise<T>): Promise<T> =>
    worded(reader, async () =>
      work((await import('../machine/examiner.js')).localExaminer(machine.places)),
    );
  return {
    inspectDisk: (source) => examine((examiner) => examiner.inspectDisk(source)),
    inspectBackup: (source) => examine((examiner) => examiner.inspectBackup(source)),
    exportCopy: (order, path) => examine((examiner) => examiner.exportCopy(order, path)),
    place: undefined,
    reader,
    observe: () =>
      worded(reader, async () => ({
        report: await reportOn(machine),
        clockOffsetMs: 0,
      })),
    plan: (consent, pending) =>
      worded(reader, async () => {
        // A command that stops members also starts the supervisor, once its checks have passed.
        if (!machine.service.isAvailable() && consent.stopped === undefined)
          throw failure(
            `the practice cluster is not running. "kvutl cluster run ${quoted(dir)}" starts it with the present folder`,
          );
        requireOwnSupervisor(machine);
        const copy = readMemberCopy(folder, onDisk(folder, pending));
        return (await surveyInstall(copy, machine, consent)).summary;
      }),
    act: (action, onProgress) =>
      worded(reader, async () => {
        const print = progressTo(onProgress);
        if (action.type !== 'install') return perform(target, action, print);
        const plan = await planInstall(readMemberCopy(folder), machine, action);
        return installMember(plan, { ...action, rollsBack: true }, print);
      }),
    logs: (request, print) =>
      worded(reader, () => showLog(target, request, print, disposed.signal)),
    [Symbol.asyncDispose]() {
      disposed.abort();
      return Promise.resolve();
    },
  };
}
