/** A cluster's folder in memory, with a model of the running cluster. It keeps the state that a crash after each write would leave. */
import type { Member } from '@kv/client';
import { clusterIdOf, foundingMemberId } from '@kv/member';
import { isIssuedBy } from '../cluster/certificates/index.js';
import { urlsOf } from '../cluster/folder/addresses.js';
import { parseDescription, type Description } from '../cluster/folder/description.js';
import { Draft } from '../cluster/folder/draft.js';
import { parseEnv } from '../cluster/folder/env-file.js';
import type { Report } from '../cluster/folder/next-steps.js';
import type { Files, RunningCluster, View } from '../cluster/folder/ports.js';

export type Command = (draft: Draft) => Report | Promise<Report>;

interface Tls {
  readonly ca: string;
  readonly cert: string;
}

interface State {
  readonly files: Map<string, string>;
  /** The files of the running members, by their client URLs. */
  readonly running: Map<string, Tls>;
  members: Member[];
  token?: string;
  etcdId: string;
  users: readonly string[];
}

export const MEMBERS: readonly string[] = ['m1=10.0.0.1', 'm2=10.0.0.2', 'm3=10.0.0.3'];

let ids = 0;
const verdicts = new Map<string, boolean>();

export function trusts({ ca }: Tls, { cert }: Tls): boolean {
  const verdict =
    verdicts.get(ca + cert) ?? ca.split(/(?=-----BEGIN)/).some((one) => isIssuedBy(cert, one));
  verdicts.set(ca + cert, verdict);
  return verdict;
}

export class World {
  state: State = { files: new Map(), running: new Map(), members: [], etcdId: '', users: [] };
  /** The state after each write of the last command. */
  trail: State[] = [];
  nowMs: number = Date.UTC(2030, 0);

  get description(): Description {
    return parseDescription(this.read('cluster.json'), 'cluster.json');
  }

  read(path: string): string {
    return this.state.files.get(path) ?? '';
  }

  env(name: string): Record<string, string> {
    return Object.fromEntries(parseEnv(this.read(`${name}/etcd.env`)));
  }

  async run(command: Command): Promise<string> {
    this.trail = [];
    const draft = new Draft({
      dir: 'prod',
      files: this.#files(),
      cluster: this.#cluster(),
      nowMs: this.nowMs,
      newId: () => String(++ids),
      hasBackedUp: ({ etcdId }) => Promise.resolve(etcdId === this.state.etcdId),
      tryRestore: ({ from, at }) =>
        Promise.resolve({ restore: { from, at, history: '1e345678' }, lines: [] }),
    });
    return [...(await command(draft)), ...draft.notes].join('\n');
  }

  /** Starts these members, or all, with the files of their folders. A new token founds a cluster, which takes all. */
  install(...names: string[]): void {
    const { state } = this;
    const { token, members } = this.description;
    const isFounding = state.token !== token;
    if (isFounding) {
      state.token = token;
      state.etcdId = clusterIdOf(
        members.map((each) => foundingMemberId([urlsOf(each).peerUrl], token)),
      ).toString(16);
      state.members = [];
      state.running.clear();
    }
    for (const { name, ...address } of members) {
      if (!isFounding && names.length > 0 && !names.includes(name)) continue;
      const { clientUrl, peerUrl } = urlsOf(address);
      state.running.set(clientUrl, {
        ca: this.read(`${name}/ca.crt`),
        cert: this.read(`${name}/member.crt`),
      });
      const id =
        state.members.find((each) => each.peerUrls.includes(peerUrl))?.id ??
        foundingMemberId([peerUrl], token);
      state.members = [
        ...state.members.filter((each) => each.name !== name && !each.peerUrls.includes(peerUrl)),
        { id, name, peerUrls: [peerUrl], clientUrls: [clientUrl], isLearner: false },
      ];
    }
  }

  stop(name: string): void {
    for (const each of this.description.members)
      if (each.name === name) this.state.running.delete(urlsOf(each).clientUrl);
  }

  #written(): void {
    const { files, running } = this.state;
    this.trail.push({ ...this.state, files: new Map(files), running: new Map(running) });
  }

  #files(): Files {
    const { files } = this.state;
    return {
      read: (path) => files.get(path),
      write: (path, text) => {
        files.set(path, text);
        this.#written();
      },
      remove: (path) => {
        files.delete(path);
        this.#written();
      },
      list: () => [...new Set([...files.keys()].map((path) => path.replace(/\/.*/, '')))],
    };
  }

  #cluster(): RunningCluster {
    const { state } = this;
    const change = (members: Member[]): Promise<void> => {
      state.members = members;
      this.#written();
      return Promise.resolve();
    };
    const view = (): View => ({ etcdId: state.etcdId, members: state.members });
    return {
      probe: ({ endpoints: [url = ''], tls }) => {
        const member = state.running.get(url);
        const outcome =
          member && (trusts(member, tls) && trusts(tls, member) ? 'serves' : 'refused');
        return Promise.resolve({ outcome: outcome ?? 'silent', reason: 'down' });
      },
      members: () => Promise.resolve(view()),
      views: ({ endpoints, tls }) =>
        Promise.resolve(
          endpoints.flatMap((url) => {
            const member = state.running.get(url);
            return member && trusts(member, tls) && trusts(tls, member) ? [view()] : [];
          }),
        ),
      users: () => Promise.resolve(state.users),
      addLearner: (_, url) =>
        change([
          ...state.members.filter(({ peerUrls }) => !peerUrls.includes(url)),
          { id: BigInt(++ids), name: '', peerUrls: [url], clientUrls: [], isLearner: true },
        ]),
      remove: (_, id) => {
        state.running.delete(state.members.find((each) => each.id === id)?.clientUrls[0] ?? '');
        return change(state.members.filter((each) => each.id !== id));
      },
      grant: (_, name) => {
        state.users = [...new Set([...state.users, name])];
        return Promise.resolve();
      },
    };
  }
}
