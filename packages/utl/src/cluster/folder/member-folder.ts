/** `member.json`, which tells `kvutl cluster install` what a member's folder is. */
import type { MemberUrls } from './addresses.js';
import { checkFields, parseRecord } from './description.js';

export const MANIFEST_FILE = 'member.json';
/** The paths in `etcd.env` expect the files of the member's folder here. */
export const INSTALLED_DIR = '/etc/etcd';
/** A copy of the backup's key, which a member needs only until it has restored. */
export const RESTORE_KEY_FILE = 'restore.key';

export interface MemberManifest extends MemberUrls {
  readonly format: 1;
  readonly name: string;
  /** The `id` of the cluster's description. */
  readonly clusterId: string;
  /** The version of the description from which this folder was written. */
  readonly version: number;
  /** Changes when the member must no longer use its data. */
  readonly dataId: string;
  /** The files that must not stay on the machine. They may be absent. */
  readonly secrets: readonly string[];
  readonly isRemoved?: true;
  /** The folder does not know the installed `dataId`, because it was an outdated copy. The member keeps the data that it has. */
  readonly adoptsData?: true | undefined;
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
