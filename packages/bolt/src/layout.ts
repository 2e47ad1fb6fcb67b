/**
 * The numbers of the file format (bbolt internal/common/page.go, bucket.go, meta.go). All integers are little endian.
 *
 * ```
 *   page:     id (8) | type (2) | count (2) | overflow (4) | elements | keys and values
 *   leaf:     flags (4) | position (4) | key bytes (4) | value bytes (4)
 *   branch:   position (4) | key bytes (4) | page of the child (8)
 *   bucket:   root page (8) | sequence (8) [ | a leaf page, if the root is 0 ]: the value of a leaf element with flag 1
 * ```
 *
 * A page is `overflow` pages longer than one. A position counts from the start of its element.
 */

/** Pages 0 and 1: the newer one of those that are whole is the one that counts. */
export const META_PAGES = 2;

export const PAGE_HEADER_BYTES = 16;
/** Of a leaf and of a branch alike. */
export const ELEMENT_BYTES = 16;
export const BUCKET_HEADER_BYTES = 16;

export const PageType = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const;

/** Of a leaf element whose value is a bucket. */
export const BUCKET_FLAG = 1;

/** `MaxKeySize` and `MaxValueSize` of bbolt. */
export const KEY_BYTES_MAX = 32_768;
export const VALUE_BYTES_MAX: number = 2 ** 31 - 2;

/** In place of the page of the free list, when there is none: it is then what no bucket uses. */
export const NO_FREE_LIST: bigint = 0xffff_ffff_ffff_ffffn;

/** What page sizes bbolt looks for. */
export const PAGE_BYTES_MIN = 1024;
export const PAGE_BYTES_MAX: number = 16 * 1024 * 1024;
