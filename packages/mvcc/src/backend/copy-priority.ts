/**
 * The nice increment of a thread that copies a store while the member serves requests. The thread gets about a quarter
 * of a contended core and all of an idle one. It must not be starved, because SQLite's WAL grows for as long as the
 * copy takes. The increment is applied only on Linux: elsewhere it would affect the whole process.
 */
export const copyNiceness = 5;
