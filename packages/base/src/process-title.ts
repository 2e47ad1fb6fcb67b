/** Sets what `ps` shows of this process. Every user of the machine can read that, so it has no secrets. */
import { system } from './system.js';

const HIDDEN = '***';
/** Matches every argument that has a secret, or precedes one. Most command lines have none, and need no further module. */
const MAY_BE_SECRET = /user|password|jwt-token|:\/\/.*[@?]|AGE-|PRIVATE KEY/is;
const SECRET_FLAG = /^--?(?:[\w-]*(?<!\bno-|without-)password|auth-jwt-token)$/;
/** These flags take `name[:password]`. */
const USER_FLAG = /^--?(?:[\w-]+-)?user$/;

/** Names the process, so that `pidof`, `pgrep -x` and `pgrep -f ^NAME` find it, whichever launcher started Node. */
export async function nameProcess(name: string): Promise<void> {
  setTitle(name, await withoutPasswords(process.argv.slice(2)));
}

/** Like `nameProcess`, but only if the arguments have a secret. Afterwards, `/proc/self/cmdline` no longer has the original ones. */
export async function hidePasswords(name: string): Promise<void> {
  const args = process.argv.slice(2);
  const shown = await withoutPasswords(args);
  if (shown.some((arg, at) => arg !== args[at])) setTitle(name, shown);
}

/** Replaces the secrets in the arguments of any of our programs, as `--flag=secret`, as `--flag secret`, and in URLs. */
export async function withoutPasswords(args: readonly string[]): Promise<readonly string[]> {
  if (!args.some((arg) => MAY_BE_SECRET.test(arg))) return args;
  const { redactUrls } = await import('@kv/wire');
  const shown = (flag: string, value: string): string => {
    if (SECRET_FLAG.test(flag)) return HIDDEN;
    return USER_FLAG.test(flag) ? value.replace(/:.*/s, `:${HIDDEN}`) : redactUrls(value);
  };
  // The argument of `kvctl user add` is `name[:password]` too.
  const addAt = args.includes('user') ? args.indexOf('add', args.indexOf('user')) : -1;
  return args.map((arg, at) => {
    const before = args[at - 1] ?? '';
    if (SECRET_FLAG.test(before) || USER_FLAG.test(before)) return shown(before, arg);
    const [, flag, value = ''] = /^(-[^=]+)=(.*)$/s.exec(arg) ?? [];
    if (flag !== undefined) return `${flag}=${shown(flag, value)}`;
    return shown(addAt >= 0 && at > addAt ? '--user' : '', arg);
  });
}

function setTitle(name: string, args: readonly string[]): void {
  // The title replaces the command line. It keeps the arguments, because operators tell members apart by them in `ps`.
  process.title = [name, ...args].join(' ');
  if (!system.hasLinuxInterfaces) return;
  try {
    // Node has also made the first 15 bytes of the title the name of the process.
    process.getBuiltinModule('node:fs').writeFileSync('/proc/self/comm', name);
  } catch {
    // Without a writable /proc, the title is the only way to set the name.
    process.title = name;
  }
}
