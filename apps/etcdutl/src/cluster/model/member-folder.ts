/** `member.json`, which tells `kvutl cluster install` what a member's folder is. */
import type { MemberUrls } from './addresses.js';
import { checkFields, parseRecord } from './description.js';

export const MANIFEST_FILE = 'member.json';
/** The paths in `etcd.env` expect the files of the member's folder here. */
export const INSTALLED_DIR = '/etc/etcd';
/** A copy of the backup's key, which a member needs only until it has restored. */
export const RESTORE_KEY_FILE = 'restore.key';
/** The list of revoked certificates, once the cluster has one. */
export const REVOKED_FILE = 'revoked.crl';
/** The snapshot of a restore. Its name has a part of its hash, so that it never meets the settings that were made for another. */
export const SNAPSHOT_FILE: RegExp = /^restore-\w+\.db$/;
/** A folder remembers this many changes. */
export const ANCESTRY_MAX = 1000;

/** Matches the path of an installed file in a setting, also in a list such as that of `--auth-token`. */
export const INSTALLED_PATH: RegExp = new RegExp(
  `(?<=^|[=,])${INSTALLED_DIR}/([^/,]+)(?=,|$)`,
  'g',
);

export const namesInSetting = (value: string = ''): string[] =>
  [...value.matchAll(INSTALLED_PATH)].flatMap((match) => match.slice(1));

export interface MemberManifest extends MemberUrls {
  readonly format: 1;
  readonly name: string;
  /** The `id` of the cluster's description. */
  readonly clusterId: string;
  /** The version of the description from which this folder was written. */
  readonly version: number;
  /** A random ID for each change of the cluster's folder, oldest first. Two copies that were changed separately end with different ones. */
  readonly ancestry?: readonly string[] | undefined;
  /** The folder replaces an installed one below this version even if it does not descend from it. */
  readonly supersedesBelow?: number | undefined;
  /** A digest of the settings and of the files that they name. Another one shows an edit that the ancestry does not have yet. */
  readonly contents?: string | undefined;
  /** Changes when the member must no longer use its data. */
  readonly dataId: string;
  /** The files that must not stay on the machine. They may be absent. */
  readonly secrets: readonly string[];
  readonly isRemoved?: true;
  /** The folder does not know the installed `dataId`, because it was an outdated copy. The member keeps the data that it has. */
  readonly adoptsData?: true | undefined;
  /** The ID of an adopted cluster. The install takes over the process and the data of its member, which no install has put there. */
  readonly takesOver?: string | undefined;
  /** The destination for ssh, if it is not the host of `clientUrl`. */
  readonly sshHost?: string | undefined;
  /** See `Restore`. */
  readonly startRevision?: number | undefined;
  readonly snapshot?: { readonly name: string; readonly bytes: number } | undefined;
  /** A digest of each value that was last generated for `etcd.env`. A line with another value is the operator's edit. */
  readonly generated?: Readonly<Record<string, string>>;
}

export function parseManifest(text: string, path: string): MemberManifest {
  const manifest = parseRecord(text, path) as MemberManifest;
  checkFields(
    manifest,
    {
      name: 'string',
      clusterId: 'string',
      version: 'number',
      dataId: 'string',
      secrets: 'array',
      clientUrl: 'string',
      peerUrl: 'string',
      metricsUrl: 'string',
    },
    path,
  );
  return manifest;
}
