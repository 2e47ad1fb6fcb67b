/** Access to the browser's local storage, which only pages of the same scheme, host and port can read. */

/** A browser that blocks site data throws on any access to the storage. The caller then remembers things only until the page is closed. */
export function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}
