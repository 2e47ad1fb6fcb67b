/**
 * Goal: `apply` upgrades a cluster from the previous release and takes it back while a client writes, and refuses older programs.
 * Method: three machines behind real sshd, whose programs are replaced as by a package manager.
 */
import { relative } from 'node:path';
import { need, needs, releaseFolder, ROOT, temporaryDirectory, TOO_OLD_RELEASE } from '@kv/harness';
import { expect, test } from 'vitest';
import { NEEDS_SITE, startSite, underWriter } from './site.js';

const INIT = 'init prod m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3 --set KV_WARM_UP=off';
const END_SUPERVISOR = `rm /var/lib/kvutl/.keep-running; while grep -qs 'backgroun[d]/main' /proc/[0-9]*/cmdline; do sleep 0.2; done`;

/** A supervisor starts the daemon by its real path, so all programs must appear at one. A built release finds Node three folders above it. */
const PLACE = '/opt/programs/a/b/kv';
const PREPARE = `mkdir -p ${PLACE}; ln -sfn ${PLACE} /opt/kv; ln -sfn /run/kv/.toolchain /opt/programs/.toolchain`;

const programsOf = (commit?: string): string => `/run/kv/${relative(ROOT, releaseFolder(commit))}`;

test(
  'upgrades from the previous release, and goes back',
  { ...needs(NEEDS_SITE, need.release(), need.release(TOO_OLD_RELEASE)), timeout: 900_000 },
  async () => {
    using shared = temporaryDirectory();
    await using site = await startSite(shared.path, 3);
    const { workstation, hosts } = site;
    const install = async (programs: string): Promise<void> => {
      for (const host of hosts) await host.shell(`${PREPARE}; mount --bind ${programs} ${PLACE}`);
    };
    await install(programsOf());
    for (const line of [INIT, 'apply prod'])
      await workstation.shell(`${programsOf()}/bin/kvutl cluster ${line}`);

    await install(programsOf(TOO_OLD_RELEASE));
    await expect(workstation.shell('kvutl cluster apply prod')).rejects.toThrow(
      /no machine was changed.*First upgrade the cluster to 0\.8\.0/s,
    );

    await underWriter(workstation, '--cluster-dir=prod', async () => {
      for (const programs of ['/run/kv', programsOf()]) {
        await install(programs);
        // These machines have no systemd, and a supervisor cannot start the programs of the other release.
        await expect(workstation.shell('kvutl cluster apply prod m1')).rejects.toThrow(
          'end that kvutl with SIGTERM',
        );
        for (const [at, host] of hosts.entries()) {
          await host.shell(END_SUPERVISOR);
          const output = await workstation.shell(`kvutl cluster apply prod m${at + 1}`);
          expect(output).toContain('the programs change from');
          expect(output).toContain(`m${at + 1} is ready.`);
        }
      }
    });
  },
);
