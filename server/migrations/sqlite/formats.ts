/** Versions 0.1 and 0.2 wrote the first of these formats, and 0.3 wrote the last. */
export const SQLITE_FORMATS = { first: 4, last: 5 }
