/**
 * The remedies for a cluster that has a folder, each worded once. `kvctl doctor` and `kvutl cluster status` choose among them, and so never give
 * two versions of one remedy. They all go through the folder, because a change by hand would leave it out of date.
 */

/** `member` is a name that needs no quoting. */
export type Advice =
  | {
      readonly code:
        | 'start'
        | 'start-to-repair'
        | 'restart'
        | 'read-logs'
        | 'read-logs-if-lasting'
        | 'apply-after-archive'
        | 'replace-if-lost'
        | 'replace-removed'
        | 'replace-damaged'
        | 'end-maintenance';
      readonly member: string;
    }
  | { readonly code: 'revoke'; readonly serials: readonly string[] }
  | {
      readonly code:
        | 'ask-status'
        | 'run-practice'
        | 'apply'
        | 'apply-with-archive'
        | 'apply-instead-of-start'
        | 'sync'
        | 'recover'
        | 'recover-if-lasting'
        | 'recover-unless-new'
        | 'finish-recovery'
        | 'grow'
        | 'renew'
        | 'replace-ca'
        | 'begin-backup'
        | 'verify-backup';
    };

const NEW_ADDRESSES = 'Append NAME=HOST for each member that has a new address.';

/** Returns whole sentences, except for `grow`, which continues one. `dir` is the cluster's folder as one argument of a shell. */
export function wordAdvice(advice: Advice, dir: string): string {
  const on = (verb: string, ...args: readonly string[]): string =>
    `\`${['kvutl cluster', verb, dir, ...args].join(' ')}\``;
  const recover = `run ${on('recover')}, which finds the newest data. ${NEW_ADDRESSES}`;
  const replace = (member: string): string =>
    `${on('replace', member)}, and then ${on('apply', '--set-aside-data')}`;
  switch (advice.code) {
    case 'start':
      return `${on('logs', advice.member)} may say why. Start it with ${on('start', advice.member)}.`;
    case 'start-to-repair':
      return `Start it with ${on('start', advice.member)}. It gets its data from a quorum of the others.`;
    case 'restart':
      return `Read ${on('logs', advice.member)}, and then run ${on('restart', advice.member)}.`;
    case 'read-logs':
      return `Read ${on('logs', advice.member)}.`;
    case 'read-logs-if-lasting':
      return `If that lasts, read ${on('logs', advice.member)}.`;
    case 'apply-after-archive':
      return `Run ${on('apply')}. If its machine lacks the programs, first run ${on('apply', advice.member, '--archive', 'FILE')}.`;
    case 'replace-if-lost':
      return `If the machine is lost, run ${on('replace', `${advice.member}=HOST`)}.`;
    case 'replace-removed':
      return `Do not start it. Run ${replace(advice.member)}.`;
    case 'replace-damaged':
      return `To replace it, run ${on('stop', advice.member)}, ${replace(advice.member)}.`;
    case 'end-maintenance':
      return `Ask the operator who has stopped ${advice.member} to end its maintenance with ${on('start', advice.member)}.`;
    case 'revoke':
      return `Run ${on('revoke', ...advice.serials.flatMap((each) => ['--serial', each]))}, and then ${on('apply')}.`;
    case 'ask-status':
      return `Run ${on('status')} where you have the cluster's folder. It also asks the machines, and names the remedy.`;
    case 'run-practice':
      return `Start the practice cluster with ${on('run')}.`;
    case 'apply':
      return `Run ${on('apply')}.`;
    case 'apply-with-archive':
      return `Run ${on('apply')}, with --archive FILE if its machine lacks the programs.`;
    case 'apply-instead-of-start':
      return `Do not start it, because the folder has a restore or a replacement for it. Run ${on('apply', '--set-aside-data')}.`;
    case 'sync':
      return `Use the current copy of the folder. If that is lost, run ${on('sync')}.`;
    case 'recover':
      return `Too few voters were seen with their data. Unless the others come back, ${recover}`;
    case 'recover-if-lasting':
      return `If you cannot bring them together, ${recover}`;
    case 'recover-unless-new':
      return `No machine was seen with data. A new cluster needs all its members. If this one has run before, ${recover}`;
    case 'finish-recovery':
      return `A recovery has begun, and is not finished. Repeat ${on('recover')} with the flags that it had.`;
    case 'grow':
      return `run ${on('add', 'NAME=HOST')}, and then ${on('apply')}`;
    case 'renew':
      return `Run ${on('renew')}, and then ${on('apply')}. Give the applications their new certificates too.`;
    case 'replace-ca':
      return `Run ${on('replace-ca')}, which makes one step at a time and prints the next. After each step, run ${on('apply')}. If the CA has already expired, add --at-once.`;
    case 'begin-backup':
      return `Run ${on('set', 'backup-dir=URL')}, and then ${on('apply')}.`;
    case 'verify-backup':
      return `Run \`kvutl snapshot verify ${dir}\` every day, on a machine that has the cluster's folder and can reach the backup.`;
  }
}
