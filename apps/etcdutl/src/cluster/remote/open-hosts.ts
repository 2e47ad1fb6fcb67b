/** Gives the workstation's commands their hosts. Only this file tells the practice cluster from a real one. */
import { join } from 'node:path';
import { failure } from '../../utility.js';
import { isPracticeCluster } from '../machine/laptop/machines.js';
import { readManifestIn } from '../machine/member-copy.js';
import { isInstalledHere } from '../machine/server/server.js';
import { hostOf } from '../model/addresses.js';
import type { MemberManifest } from '../model/member-folder.js';
import type { Host } from './host.js';
import { practiceHost } from './practice-host.js';
import { readArchive } from './programs.js';
import { SshHost } from './ssh-host.js';
import { Connection, loginTurns } from './ssh.js';

export interface HostOptions {
  /** The operator's options, each as for `ssh -o`. */
  readonly sshOptions: readonly string[];
  /** The path of an archive whose programs the machines get with an install. */
  readonly archive?: string | undefined;
  /** How long ssh tries to reach a machine. */
  readonly connectSeconds?: number | undefined;
}

/** `name` is a member's folder in the cluster's. `destination` replaces the machine that this folder names. */
export type HostOf = (name: string, destination?: string) => Host;

const destinationOf = ({ sshHost, clientUrl }: MemberManifest): string =>
  sshHost ?? hostOf(new URL(clientUrl));

export function manifestIn(folder: string): MemberManifest {
  const manifest = readManifestIn(folder);
  if (manifest !== undefined) return manifest;
  throw failure(`${folder} is not the folder of a member. Name one such as DIR/m1`);
}

export async function hostsOf(dir: string, options: HostOptions): Promise<HostOf> {
  const { sshOptions, connectSeconds } = options;
  if (isPracticeCluster(dir)) {
    if (options.archive !== undefined)
      throw failure('the practice cluster runs the programs of this kvutl, so leave out --archive');
    return (name) => practiceHost(dir, manifestIn(join(dir, name)));
  }
  const archive = options.archive === undefined ? undefined : await readArchive(options.archive);
  const inTurn = loginTurns();
  return (name, destination) => {
    const manifest = manifestIn(join(dir, name));
    const remote = { destination: destination ?? destinationOf(manifest), options: sshOptions };
    const isHere = destination === undefined && isInstalledHere(manifest);
    const connection = new Connection({ ...remote, connectSeconds, isHere }, inTurn);
    return new SshHost(connection, { dir, name, manifest, archive });
  };
}
