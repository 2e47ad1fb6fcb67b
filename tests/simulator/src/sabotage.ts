/** The hooks through which a planted defect can interfere with members, machines and clients (see `defects.ts`). */
import type { Backend } from '@kv/mvcc';
import type { FileSystem } from '@kv/wal';

/** The hooks that one defect has installed for one simulation. */
export interface Sabotage {
  readonly fileSystem?: (fileSystem: FileSystem, machine: number) => FileSystem;
  readonly backend?: (backend: Backend, machine: number) => Backend;
  /** Rewrites a client's unary request before the member gets it. */
  readonly request?: (path: string, request: Uint8Array) => Uint8Array;
  /** Rewrites one response of a stream into the messages that the client gets. */
  readonly written?: (path: string, message: Uint8Array) => readonly Uint8Array[];
  /** Rewrites the body of a snapshot that was corrupted in transit, before the member gets it. */
  readonly arrived?: (sent: Buffer, damaged: Buffer) => Buffer;
  /** Substitutes the bytes that a member verifies before it installs a received store. */
  readonly verified?: (image: Uint8Array) => Uint8Array;
  /** If true, clients resend a request whose outcome is unknown. */
  readonly resends?: boolean;
  /** If true, watchers resume after the revision in some response header, and not after their last event. */
  readonly resumesFromHeader?: boolean;
  /** Restores the methods that the defect has replaced. */
  readonly remove?: () => void;
}

/**
 * Replaces a method on a class's prototype, and so for all its instances. Returns a function that restores the
 * original.
 */
export function replaced<K extends string, T extends Record<K, unknown>>(
  prototype: T,
  name: K,
  make: (original: T[K]) => T[K],
): () => void {
  const original = prototype[name];
  prototype[name] = make(original);
  return () => {
    prototype[name] = original;
  };
}

/** Combines the functions that remove the parts of one defect. */
export function all(...removers: readonly (() => void)[]): () => void {
  return () => {
    for (const remove of removers) remove();
  };
}

/** Wraps a port, replacing some of its methods. */
export function changed<Port extends object>(port: Port, changes: Partial<Port>): Port {
  return new Proxy(port, {
    get: (target, name) => {
      const own: unknown = Reflect.get(changes, name);
      if (own !== undefined) return own;
      const value: unknown = Reflect.get(target, name);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}
