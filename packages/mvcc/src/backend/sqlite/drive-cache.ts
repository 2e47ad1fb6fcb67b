/**
 * Pragmas for every connection that syncs. On macOS a plain fsync leaves data in the drive's cache, where a power loss
 * destroys them. Node's syncs flush that cache, but SQLite's do so only with these pragmas. They have no effect on
 * other systems.
 */
export const DRIVE_CACHE_SETTINGS: readonly string[] = [
  'fullfsync = 1',
  'checkpoint_fullfsync = 1',
];
