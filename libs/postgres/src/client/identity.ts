/** Tells one database from all others. A copy of a server differs from the original only in its start time. */
export const IDENTITY = `encode(textsend(current_database()) || timestamptz_send(pg_postmaster_start_time()), 'hex')`;
