// npm run check:systemd: boots Debian in qemu-system, and runs deploy/etcd.service from the x64 archive under its systemd. The guest has no
// network device. It runs systemd-guest.sh, which follows the manual and reports on the serial console.
// The steps for the .deb have a boot of their own, because they need a machine on which nothing was installed before.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { systemdOptions } from '../package/options.mjs';
import { has } from '../package/programs.mjs';
import { run } from '../package/run.mjs';
import { archiveFor, pack, requirePackages, runCheck, version } from './common.mjs';

const PACKAGES =
  'systemd,systemd-sysv,udev,dbus,linux-image-cloud-amd64,openssh-server,openssh-client,sudo';
/** The guest needs none of these, and under emulation they take most of the time of a boot. */
const UNUSED_UNITS =
  `getty.target timers.target systemd-logind.service e2scrub_reap.service ldconfig.service modprobe@.service ssh.service
  systemd-udevd-control.socket systemd-udevd-kernel.socket
  systemd-udevd.service systemd-udev-trigger.service systemd-hwdb-update.service systemd-journal-catalog-update.service`.split(
    /\s+/,
  );
const CHECK_UNIT = `[Unit]
After=dbus.socket
[Service]
ExecStart=/bin/sh -c 'mount -r /dev/vdb /mnt && bash /mnt/check.sh; poweroff -ff'
StandardOutput=file:/dev/ttyS0
`;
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
  const hasTools = ['usr/sbin/sshd', 'usr/bin/sudo'].every((path) =>
    existsSync(join(folder, path)),
  );
  if (hasTools && files.every((name) => name !== undefined))
    return files.map((name) => join(boot, name));
  throw new Error(
    `${folder} holds no Debian with a kernel, sshd and sudo. Install the package debootstrap, and run as root, with a new folder:\n` +
      `  debootstrap --arch=amd64 --variant=minbase --include=${PACKAGES} bookworm ${folder}`,
  );
}

/** Writes a disk image that holds the files of a folder. */
function diskOf(folder, image, size) {
  rmSync(image, { force: true });
  run('mke2fs', ['-q', '-t', 'ext4', '-d', folder, image, size]);
  return ['-drive', `file=${image},format=raw,if=virtio,cache=unsafe`];
}

/**
 * Adds the unit that runs the check to the root image. Options on the kernel's command line would depend on systemd's generators, which
 * have a time limit that a slow guest can miss.
 */
function addUnits(image, work) {
  writeFileSync(join(work, 'check.service'), CHECK_UNIT);
  const commands = [
    'cd /etc/systemd/system',
    'write check.service check.service',
    ...UNUSED_UNITS.map((unit) => `symlink ${unit} /dev/null`),
    'cd multi-user.target.wants',
    'symlink check.service ../check.service',
  ];
  run('debugfs', ['-w', '-f', '-', image], {
    cwd: work,
    input: commands.join('\n'),
    stdio: 'pipe',
  });
}

/** Adds the archive to the guest's files, and the guide whose commands the guest runs. */
function addArchive(folder, from) {
  // The manual names a compressed archive. tar recognizes an uncompressed one under that name.
  const archive = join(folder, `kv-${version}-linux-x64.tar.gz`);
  cpSync(archiveFor('x64', from), archive);
  const guide = `kv-${version}-linux-x64/docs/guides/install.md`;
  run('tar', ['-xf', archive, '-C', folder, '--strip-components=3', guide]);
  if (options['only-install']) writeFileSync(join(folder, 'only-install'), '');
}

/** Adds the .deb to the guest's files, and a copy with a higher version and another commit, which stands for the next release. */
function addPackages(folder, from) {
  const first = join(folder, 'first.deb');
  cpSync(join(from, `kv-${version}-linux-x64.deb`), first);
  const tree = join(folder, 'tree');
  run('dpkg-deb', ['--raw-extract', first, tree]);
  for (const path of globSync('opt/kv/lib/*/dist/commit.txt', { cwd: tree }))
    writeFileSync(join(tree, path), '00000002');
  const control = join(tree, 'DEBIAN', 'control');
  writeFileSync(control, readFileSync(control, 'utf8').replace(/^Version: .*/m, '$&+next'));
  rmSync(join(tree, 'DEBIAN', 'md5sums'));
  run('dpkg-deb', ['--build', '-Znone', tree, join(folder, 'second.deb')]);
  rmSync(tree, { recursive: true });
}

/** Returns the boots that the options ask for, by the kind of artifact that each one tries. */
function chosenKinds() {
  const only = { archive: options['only-install'], deb: options['only-package'] };
  const kinds = Object.keys(only);
  return kinds.some((kind) => only[kind]) ? kinds.filter((kind) => only[kind]) : kinds;
}

/** Collects what the guest needs for one boot, and returns its folder. */
function gatherFiles(kind, from, work) {
  const folder = join(work, `${kind}-files`);
  mkdirSync(folder);
  (kind === 'deb' ? addPackages : addArchive)(folder, from);
  cpSync(join(import.meta.dirname, 'systemd-guest.sh'), join(folder, 'check.sh'));
  return folder;
}

/** Boots the guest, prints its report as it arrives, and returns whether the check has passed. */
async function boot([kernel, initrd], disks, consoleLines) {
  const parameters = 'root=/dev/vda rw console=ttyS0 quiet panic=-1 fsck.mode=skip mitigations=off';
  const machine =
    '-accel tcg -cpu Westmere -smp 1 -m 1536 -nodefaults -nic none -display none -serial stdio -no-reboot';
  const args = [...machine.split(' '), ...disks, '-kernel', kernel, '-initrd', initrd];
  const qemu = spawn('qemu-system-x86_64', [...args, '-append', parameters], {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: RUN_MS_MAX,
  });
  const closed = once(qemu, 'close');
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => qemu.kill());
  for await (const line of createInterface({ input: qemu.stdout })) {
    consoleLines.push(line);
    if (options.log !== undefined) appendFileSync(options.log, `${line}\n`);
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
  });
  const debian = resolve(options.debian);
  const files = bootFiles(debian);
  if (process.getuid() !== 0)
    throw new Error(`Run this check as root, who alone can read all of ${debian}.`);
  const kinds = chosenKinds();
  const from = resolve(options.from ?? pack(kinds, 'x64', work));
  const folders = kinds.map((kind) => gatherFiles(kind, from, work));
  if (options.log !== undefined) writeFileSync(options.log, '');
  for (const folder of folders) {
    const disks = [
      ...diskOf(debian, join(work, 'root.img'), '3G'),
      ...diskOf(folder, join(work, 'files.img'), '1G'),
    ];
    addUnits(join(work, 'root.img'), work);
    const lines = [];
    const hasPassed = await boot(files, disks, lines);
    if (!hasPassed)
      throw new Error(
        `The check failed. The guest's console ends with:\n${lines.slice(-60).join('\n')}`,
      );
  }
});
