// npm run check:systemd: boots Debian in qemu-system, and runs deploy/etcd.service from the x64 archive under its systemd. The guest has no
// network device. It runs systemd-guest.sh, which follows the manual and reports on the serial console.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { systemdOptions } from '../package/options.mjs';
import { has } from '../package/programs.mjs';
import { run } from '../package/run.mjs';
import { archiveFor, requirePackages, runCheck, version } from './common.mjs';

const PACKAGES = 'systemd,systemd-sysv,udev,dbus,linux-image-cloud-amd64';
/** These would only cost time. */
const UNUSED_UNITS = [
  'getty.target',
  'timers.target',
  'systemd-logind.service',
  'e2scrub_reap.service',
];
const RUN_MS_MAX = 45 * 60_000;
/** The guest puts this before each line of its report. */
const PREFIX = 'check: ';

const options = systemdOptions(process.argv.slice(2));

/** Returns the kernel and the initial RAM disk of the Debian in `folder`. */
function bootFiles(folder) {
  const boot = join(folder, 'boot');
  const names = existsSync(boot) ? readdirSync(boot).sort() : [];
  const files = ['vmlinuz-', 'initrd.img-'].map((start) =>
    names.findLast((name) => name.startsWith(start)),
  );
  if (files.every((name) => name !== undefined)) return files.map((name) => join(boot, name));
  throw new Error(
    `${folder} holds no Debian with a kernel. Install the package debootstrap, and run as root:\n` +
      `  debootstrap --arch=amd64 --variant=minbase --include=${PACKAGES} bookworm ${folder}`,
  );
}

/** Writes a disk image that holds the files of a folder. */
function diskOf(folder, image, size) {
  run('mke2fs', ['-q', '-t', 'ext4', '-d', folder, image, size]);
  return ['-drive', `file=${image},format=raw,if=virtio,cache=unsafe`];
}

/** Collects what the guest needs: the archive, the script, and the files that the production guide copies to a machine. */
function gatherFiles(work) {
  const folder = join(work, 'files');
  mkdirSync(folder);
  // The manual names a compressed archive. tar recognizes an uncompressed one under that name.
  cpSync(archiveFor('x64', options.from, work), join(folder, `kv-${version}-linux-x64.tar.gz`));
  cpSync(join(import.meta.dirname, 'systemd-guest.sh'), join(folder, 'check.sh'));
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=etcd-member';
  const files = '-addext subjectAltName=IP:127.0.0.1 -keyout member.key -out member.crt';
  run('openssl', `${request} ${files}`.split(' '), { cwd: folder, stdio: 'pipe' });
  cpSync(join(folder, 'member.crt'), join(folder, 'ca.crt'));
  return folder;
}

/** Boots the guest, prints its report as it arrives, and returns whether the check has passed. */
async function boot([kernel, initrd], disks, consoleLines) {
  // The initial RAM disk ignores quotes, so a word "ro" in here would make the root file system read-only.
  const start = 'mount -r /dev/vdb /mnt && bash /mnt/check.sh >/dev/ttyS0 2>&1; poweroff -ff';
  const parameters = [
    'root=/dev/vda rw console=ttyS0 quiet panic=-1',
    // The guest runs the command as a service, beside the usual start.
    `systemd.run="/bin/sh -c '${start}'"`,
    'systemd.unit=multi-user.target systemd.wants=kernel-command-line.service',
    'systemd.default_timeout_start_sec=infinity',
    ...UNUSED_UNITS.map((unit) => `systemd.mask=${unit}`),
  ];
  const machine =
    '-accel tcg -cpu Westmere -smp 1 -m 1536 -nodefaults -nic none -display none -serial stdio -no-reboot';
  const args = [...machine.split(' '), ...disks, '-kernel', kernel, '-initrd', initrd];
  const qemu = spawn('qemu-system-x86_64', [...args, '-append', parameters.join(' ')], {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: RUN_MS_MAX,
  });
  const closed = once(qemu, 'close');
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => qemu.kill());
  for await (const line of createInterface({ input: qemu.stdout })) {
    consoleLines.push(line);
    const at = line.indexOf(PREFIX);
    if (at >= 0) process.stdout.write(`${line.slice(at + PREFIX.length)}\n`);
  }
  await closed;
  return consoleLines.some((line) => line.includes(`${PREFIX}passed`));
}

await runCheck(async (work) => {
  requirePackages({
    'qemu-system-x86': has('qemu-system-x86_64'),
    e2fsprogs: has('mke2fs'),
    openssl: has('openssl'),
  });
  const debian = resolve(options.debian);
  const files = bootFiles(debian);
  if (process.getuid() !== 0)
    throw new Error(`Run this check as root, who alone can read all of ${debian}.`);
  const disks = [
    ...diskOf(debian, join(work, 'root.img'), '3G'),
    ...diskOf(gatherFiles(work), join(work, 'files.img'), '1G'),
  ];
  const lines = [];
  const hasPassed = await boot(files, disks, lines);
  if (options.log !== undefined) writeFileSync(options.log, lines.join('\n'));
  if (!hasPassed)
    throw new Error(
      `The check failed. The guest's console ends with:\n${lines.slice(-60).join('\n')}`,
    );
});
