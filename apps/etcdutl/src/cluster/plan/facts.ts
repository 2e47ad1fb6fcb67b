/** What a machine has, as far as it matters for installing a member's folder there. `machine/survey.ts` gathers it. */
import type { Installed } from '../model/installed.js';
import type { Peer } from '../model/machine-report.js';
import type { Message } from '../model/message.js';
import type { Places } from '../model/places.js';

/** The data in the folders that the new settings name. */
export interface DataFacts {
  readonly dir: string;
  /** The WAL's folder if it has one of its own, and `dir`. */
  readonly folders: readonly string[];
  /** Those of `folders` that hold data, also in a subfolder. */
  readonly holding: readonly string[];
  readonly hasWal: boolean;
  /** Whether a member would start on what `dir` has. */
  readonly hasMemberData: boolean;
  readonly label: string | undefined;
  /** The ID of the cluster that has written them. */
  readonly etcdId: string | undefined;
  readonly setAsideLabels: readonly (string | undefined)[];
  /** The folders of the installed settings that hold data, and whether they have a WAL. */
  readonly installedHolding: readonly string[];
  readonly installedHasWal: boolean;
}

/** These facts decide whether the member continues with its data. */
export interface Holdings {
  readonly places: Places;
  readonly installed: Installed | undefined;
  readonly data: DataFacts;
}

export interface Facts extends Holdings {
  /** See `Machine`. */
  readonly hasClusterFolder?: boolean;
  /** Whether `stop --maintenance` keeps the installed member stopped. */
  readonly isInMaintenance?: boolean;
  /** The programs that make this plan, and that the member would run. */
  readonly programs: string;
  /** The present contents of the files that either settings name, by their paths. */
  readonly files: ReadonlyMap<string, Buffer>;
  /** Whether there are settings, installed by us or not. */
  readonly hasSettings: boolean;
  readonly isRunning: boolean;
  readonly isReady: boolean;
  readonly isLeader: boolean;
  /** Whether an interrupted install has left a restart to do. */
  readonly isRestartDue: boolean;
  readonly runsWithData: boolean;
  readonly storeBytes: number | undefined;
  readonly voters: readonly Peer[];
  /** The other members that still run the cluster which this change leaves behind. */
  readonly oldMembers: readonly string[];
  /** The files of another installation's unit. */
  readonly foreignFiles: readonly string[];
  readonly isUnitChanged: boolean;
  /** What keeps the member from running here with these settings, such as a wrong address or a folder that it cannot write. */
  readonly obstacles: readonly Message[];
  /** What other processes occupy. It is reported last, because the remedy of another refusal may end them. */
  readonly occupied: readonly Message[];
  readonly warnings: readonly string[];
}
