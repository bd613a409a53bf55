/** Candidates run in order of priority. A node that never leads has this one, so that it does not delay the others (L6). */
export const BEHIND_ALL = Number.MIN_SAFE_INTEGER;
