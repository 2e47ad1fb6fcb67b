export declare const RELEASES: readonly string[];
