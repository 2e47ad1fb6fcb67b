// npm run check:arm64: runs the archive for arm64 on this machine, under qemu-user. Each storage engine has to serve, keep its data over a
// restart, and restore from its own snapshot.
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { arm64Options } from '../package/options.mjs';
import {
  expect,
  has,
  openConsole,
  putAndGet,
  runIn,
  step,
  withMember,
} from '../package/programs.mjs';
import { run } from '../package/run.mjs';
import { archiveFor, requirePackages, runCheck, version } from './common.mjs';

/** Where Debian's cross packages put the C and C++ libraries for arm64. */
const LIBRARIES = '/usr/aarch64-linux-gnu';

const options = arm64Options(process.argv.slice(2));

/**
 * Unpacks the archive, and puts a script in the place of its Node. The launchers in `bin` then work unchanged, and the kernel needs no
 * binfmt_misc entry, which would change the machine.
 */
function install(archive, work) {
  const folder = join(work, 'kv');
  mkdirSync(folder);
  run('tar', ['-xf', archive, '-C', folder, '--strip-components=1']);
  const node = join(folder, 'lib', 'node');
  renameSync(node, `${node}-arm64`);
  // Without LSE and pointer authentication, this processor is the oldest kind that the archive must run on, and is fast to emulate.
  const script = `#!/bin/sh\nexec qemu-aarch64 -cpu cortex-a53 -L ${LIBRARIES} "$0-arm64" "$@"\n`;
  writeFileSync(node, script, { mode: 0o755 });
  return {
    command: (program) => [join(folder, 'bin', program)],
    options: {
      cwd: work,
      env: { PATH: process.env.PATH, ETCDCTL_DIAL_TIMEOUT: '5m', KV_WARM_UP: 'off' },
    },
    waitMsMax: 15 * 60_000,
  };
}

async function checkEngine(installation, engine) {
  const flagsFor = (dataDir) => [`--data-dir=${dataDir}`, `--storage-engine=${engine}`];
  const snapshot = `${engine}.db`;
  await withMember(installation, flagsFor(engine), putAndGet);
  await withMember(installation, flagsFor(engine), async (member) => {
    expect(member.kvctl('get', 'greeting'), 'hello');
    member.kvctl('snapshot', 'save', snapshot);
    await openConsole(member);
  });
  const restored = flagsFor(`${engine}-restored`);
  runIn(installation, 'kvutl', 'snapshot', 'restore', snapshot, ...restored);
  await withMember(installation, restored, ({ kvctl }) => {
    expect(kvctl('get', 'greeting'), 'hello');
  });
}

await runCheck(async (work) => {
  requirePackages({
    'qemu-user': has('qemu-aarch64'),
    'libc6-arm64-cross': existsSync(`${LIBRARIES}/lib/ld-linux-aarch64.so.1`),
    'libstdc++6-arm64-cross': existsSync(`${LIBRARIES}/lib/libstdc++.so.6`),
  });
  const installation = install(archiveFor('arm64', options.from, work), work);
  await step('version', () => expect(runIn(installation, 'etcd', '--version'), version));
  for (const engine of options.only) await step(engine, () => checkEngine(installation, engine));
});
