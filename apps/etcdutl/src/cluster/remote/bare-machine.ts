/** Observes a machine that has no programs, by a shell script. A member may still run there, because its programs may have been deleted under it. */
import { systemClock } from '@kv/base';
import type { InstallRecord } from '../model/installed.js';
import { parseManifest } from '../model/member-folder.js';
import type { HostReport } from './host.js';
import { fieldIn } from './programs.js';
import { outputOf, type Connection } from './ssh.js';

/** The settings have secrets, so only the install record and the two folders leave the machine. A member holds its store's lock file open. */
const OBSERVE = [
  'value() { sed -n "s/^$1//p" /etc/default/etcd 2>/dev/null | tail -n 1; }',
  'echo "record=$(value "# installed: [0-9a-f]* ")"',
  `folder() { value "$1=" | tr -d "'"'"'; }`,
  'data=$(folder ETCD_DATA_DIR); wal=$(folder ETCD_WAL_DIR)',
  'echo "wal=$(ls "${wal:-${data:-/var/lib/etcd}/member/wal}" 2>/dev/null | grep -c "[.]wal$" || true)"',
  'echo "unit=$(systemctl show --property=MainPID --value etcd.service 2>/dev/null || true)"',
  'echo "stores=$(find /proc/[0-9]*/fd -maxdepth 1 -lname "*/member/snap/db.lock" 2>/dev/null | wc -l)"',
  'echo "seconds=$(date +%s.%N)"',
];

export async function observeBareMachine(
  connection: Connection,
  limitMs: number,
): Promise<HostReport> {
  const field = fieldIn(await outputOf(connection, { script: OBSERVE, limitMs }));
  const wallMs = Math.round(parseFloat(field('seconds')) * 1000);
  const record: InstallRecord | undefined =
    field('record') === '' ? undefined : parseManifest(field('record'), '/etc/default/etcd');
  const member = record && {
    name: record.name,
    clusterId: record.clusterId,
    version: record.version,
    lastChange: record.ancestry?.at(-1),
    contents: record.contents,
    dataId: record.dataId,
    peerUrl: record.peerUrl,
    programs: record.programs,
    isEdited: false,
    isRestartDue: false,
    isRunning: Number(field('unit')) > 0 || Number(field('stores')) > 0,
    isInMaintenance: false,
    hasData: Number(field('wal')) > 0,
    voters: [],
    problems: [],
  };
  return {
    report: { format: 1, wallMs, programs: '', member },
    clockOffsetMs: wallMs - systemClock.wallMs(),
  };
}
