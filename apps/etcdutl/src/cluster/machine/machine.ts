/** A place where one member runs: a real server, or a folder of the practice cluster. The commands treat both alike. */
import { setTimeout as wait } from 'node:timers/promises';
import type { LogRequest, Progress, Topic } from '../model/action.js';
import type { MachineProblem } from '../model/machine-report.js';
import type { Places } from '../model/places.js';
import type { Settings } from '../model/settings.js';

/** Prints one line for the user. A caller that filters the lines decides by their topic. */
export type Print = (line: string, topic?: Topic) => void;

export const progressTo =
  (onProgress: (progress: Progress) => void): Print =>
  (text, topic = { code: 'note' }) => {
    onProgress({ ...topic, text });
  };

export interface Account {
  readonly uid: number;
  readonly gid: number;
}

/** What keeps the member running: systemd, or our supervisor. */
export interface Service {
  /** Whether it can start a member now. A supervisor can only while it runs. */
  isAvailable(): boolean;
  /** Returns a text that identifies the current start of the member, or undefined if the member is not running. */
  currentRun(): string | undefined;
  /** Stops the member if it runs, and starts it. Resolves when the start has been attempted, which is before the member is ready. */
  restart(): Promise<void>;
  /** Like `restart`, with `--force-new-cluster` for this one process. */
  forceNewCluster(): Promise<void>;
  /** Resolves when the member has exited. */
  stop(): Promise<void>;
  /** Says why the member last exited, and where its log is. */
  describeExit(): string;
  /** Returns why the member has exited, unless it runs or was stopped on purpose. */
  lastFailure?(): string | undefined;
  /** Returns the entry module of the daemon that a supervisor starts, or undefined if no supervisor runs. */
  daemon?(): string | undefined;
}

/** What a machine has to do for a member beyond installing its files. */
export interface Preparation {
  /** The files of another installation that are in the way. */
  readonly foreignFiles: readonly string[];
  /** Whether `register` changes something that only a restart picks up. */
  readonly needsRestart: boolean;
  readonly warnings?: readonly string[];
  /** Creates the user and gives it its folders. Returns undefined if the member runs as the caller. */
  provide(): Account | undefined;
  /** Makes the member start with the machine. */
  register(): void;
}

export interface Needs {
  readonly settings: Settings;
  /** The paths of the one-time secrets. */
  readonly secrets: readonly string[];
  readonly isFirstInstall: boolean;
  readonly isRestoring: boolean;
  /** Whether the member keeps a WAL, and so can serve without its backup. */
  readonly hasData?: boolean;
  /** Whether the data belong to a member that the operator has started, and will be given to our user. */
  readonly takesOver?: boolean;
}

/** A member that runs on this machine although no install has started it. */
export interface Stray {
  /** Also keeps its unit from starting it again. */
  stop(): Promise<void>;
}

/** The remedies that differ between the kinds of machine. */
export interface Remedies {
  /** The error if no service can start the member. */
  readonly noService: string;
  /** How to put this kvutl in place of another that supervises the member. */
  readonly otherSupervisor: string;
  /** The command that will start a member which is installed while no service runs. Without it, such an install is refused. */
  readonly laterStart?: string;
}

export interface Machine {
  /** Whether the member's folder lies in the cluster's own folder, and is no copy. */
  readonly hasClusterFolder: boolean;
  /** Whether `wipe` may delete data, instead of setting them aside. */
  readonly mayDeleteData: boolean;
  readonly advice: Remedies;
  readonly places: Places;
  readonly service: Service;
  /** Prints what the service has received from the member. If the request follows the log, this lasts until `signal` aborts. */
  printLog(request: LogRequest, print: Print, signal: AbortSignal): Promise<void>;
  missingMounts?(settings: Settings): readonly MachineProblem[];
  /** Keeps the member from starting with the machine while the file `marker` exists. Undefined takes that back. */
  holdAtBoot?(marker: string | undefined): void;
  /** Throws if the member would miss the disk that was mounted for it. */
  checkDisk?(settings: Settings): void;
  /** Throws if the machine cannot run such a member. Changes nothing. */
  prepare(needs: Needs): Preparation;
  /** Throws if something that we cannot turn off would restart the member. */
  findStray?(dataDir: string): Stray | undefined;
  /** Leaves a supervisor running, on a machine without systemd. */
  readonly startSupervisor?: (print: Print) => Promise<void>;
  /** Undoes `Preparation.register`, and ends a supervisor. */
  unregister?(): Promise<void>;
}

/** Waits between two polls. This is Node's timer, because one of the clock port would not keep the process alive. */
export const pause = (): Promise<void> => wait(200);

/** For a command that has found no member on this machine, or may not act on it. */
export const FROM_WORKSTATION =
  "For a member on another machine, name the cluster's folder and then the member";
