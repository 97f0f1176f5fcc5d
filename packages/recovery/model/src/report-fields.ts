// The schemas of reports are generated from their types. These aliases tell the generator what a receiver accepts.

/** It has 1 to 1024 characters. */
export type Name = string;

export type Integer = number;

/** A later version may send other words. */
export type OpenSet<Known extends string> = Known;
